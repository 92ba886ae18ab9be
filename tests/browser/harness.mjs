// The browser, and the checks that apply to every page: the console, the layout, the time zone and accessibility.
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';

// Long enough for a machine that has much else to do.
const ACTION_TIMEOUT_MS = 60_000;

const [DESKTOP, PHONE] = [{ width: 1440, height: 900 }, { width: 390, height: 844 }];
// What axe-core finds depends on the colours more than on the size.
const LOOKS = {
  'desktop-light': { size: DESKTOP, colorScheme: 'light', isAudited: true },
  'desktop-dark': { size: DESKTOP, colorScheme: 'dark' },
  'phone-light': { size: PHONE, colorScheme: 'light' },
  'phone-dark': { size: PHONE, colorScheme: 'dark', isAudited: true },
  // A window of 1600 pixels at 200 %. Narrower windows get the layout of a phone.
  'zoom-200': { size: { width: 800, height: 450 }, colorScheme: 'light' },
  // A window of 1280 pixels at 400 %.
  'zoom-400': { size: { width: 320, height: 256 }, colorScheme: 'light' },
  'desktop-text-200': { size: DESKTOP, colorScheme: 'light', fontSize: '200%' },
  'phone-text-200': { size: PHONE, colorScheme: 'light', fontSize: '200%' },
};

/** Runs in the page. Returns the texts that leave the window or a box around them, and the chart labels that overlap. */
function findOverflows() {
  const found = [];
  const labels = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const { parentElement: parent, data } = texts.currentNode;
    const range = document.createRange();
    range.selectNodeContents(texts.currentNode);
    const text = range.getBoundingClientRect();
    if (!data.trim() || text.width === 0 || parent.closest('.hidden')) continue;
    const leaves = (box) => text.left < box.left - 1 || text.right > box.right + 1;
    const isLabel = parent instanceof SVGElement;
    const box = isLabel ? parent.closest('figure') : parent.closest('p, li, th, td, div, h1, h2, h3, button, body');
    if (leaves(box.getBoundingClientRect()) || leaves({ left: -scrollX, right: innerWidth - scrollX })) found.push(data.slice(0, 40));
    if (!isLabel) continue;
    const overlaps = (other) => text.left < other.right && other.left < text.right && text.top < other.bottom - 2 && other.top < text.bottom - 2;
    if (labels.some(overlaps)) found.push(data);
    labels.push(text);
  }
  return found;
}

/** Runs in the page. Returns the ordinary words that are split across lines. */
function findBrokenWords() {
  const found = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const { parentElement: parent, data } = texts.currentNode;
    if (parent.closest('.hidden, .long, svg')) continue;
    for (const { 0: word, index } of data.matchAll(/[A-Za-z]{2,}/g)) {
      const range = document.createRange();
      range.setStart(texts.currentNode, index);
      range.setEnd(texts.currentNode, index + word.length);
      if (word.length < 16 && new Set([...range.getClientRects()].map((box) => Math.round(box.top))).size > 1) found.push(word);
    }
  }
  return found;
}

export class Harness {
  #problems = [];
  #count = 0;

  static async launch(modules, executablePath, folder) {
    const require = createRequire(join(modules, 'package.json'));
    const axe = await readFile(require.resolve('axe-core/axe.min.js'), 'utf8');
    const args = ['--disable-quic', '--disable-background-networking', '--disable-component-update', '--disable-sync'];
    return Object.assign(new Harness(), { axe, folder, browser: await require('playwright-core').chromium.launch({ executablePath, args }) });
  }

  check = (name, isRight, about) => {
    this.#count += 1;
    if (!isRight) this.#problems.push(`${name}: ${about}`);
  };

  /** Opens a page and waits for the element `ready`. Errors on the console fail the test, unless they match `expectedErrors`. */
  open = async (name, address, { prepare, expectedErrors, ready = '.verdict h1' } = {}) => {
    // The time zone differs from UTC in hours and minutes, so a local time cannot pass for UTC.
    const page = await this.browser.newPage({ viewport: DESKTOP, timezoneId: 'Asia/Kolkata' });
    page.setDefaultTimeout(ACTION_TIMEOUT_MS);
    page.on('console', (message) => {
      const text = `${message.text()} at ${message.location().url}`;
      this.check(name, message.type() !== 'error' || expectedErrors?.test(text), `its console says ${text}`);
    });
    page.on('pageerror', (error) => this.check(name, false, error.message));
    await prepare?.(page);
    await page.goto(address);
    await page.locator(ready).first().waitFor();
    // The page's Content Security Policy would refuse a script element.
    await page.evaluate(this.axe);
    return page;
  };

  /** Checks a page in each size and colour scheme, and takes a screenshot of each. */
  inspect = async (page, state) => {
    const unlabelled = (await page.locator('body').innerText()).match(/\d:\d\d:\d\d(?! UTC|Z).{0,20}/g);
    this.check(state, !unlabelled, `times are not marked as UTC: ${unlabelled}`);
    for (const [title, { size, colorScheme, fontSize = '', isAudited }] of Object.entries(LOOKS)) {
      const name = `${state}-${title}`;
      await page.setViewportSize(size);
      await page.emulateMedia({ colorScheme });
      await page.evaluate((value) => { document.documentElement.style.fontSize = value; }, fontSize);
      const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      this.check(name, wide <= 0, `it is ${wide} pixels wider than its window`);
      const overflows = await page.evaluate(findOverflows);
      this.check(name, overflows.length === 0, `text overflows: ${JSON.stringify(overflows.slice(0, 5))}`);
      // At twice its size, a long word may be wider than a phone.
      const broken = title === 'phone-text-200' ? [] : await page.evaluate(findBrokenWords);
      this.check(name, broken.length === 0, `words break in the middle: ${broken.slice(0, 5)}`);
      await page.screenshot({ path: join(this.folder, `${name}.png`), fullPage: true });
      if (!isAudited) continue;
      const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ['violations'] }));
      for (const { id, help, nodes } of violations) {
        this.check(name, false, `${id}: ${help}: ${nodes.slice(0, 3).map((node) => node.html.slice(0, 200)).join(' | ')}`);
      }
    }
    await page.evaluate(() => { document.documentElement.style.fontSize = ''; });
    await page.setViewportSize(DESKTOP);
  };

  /** Runs one test, and closes its pages. An exception fails only that test. */
  async run(name, test) {
    console.log(name);
    try {
      await test();
    } catch (error) {
      this.check(name, false, error.stack);
    }
    for (const page of this.browser.contexts().flatMap((context) => context.pages())) {
      await page.unrouteAll({ behavior: 'ignoreErrors' });
      await page.close();
    }
  }

  close() {
    return this.browser.close();
  }

  /** Prints the failed checks and a summary. Returns whether all checks passed. */
  report() {
    this.#problems.forEach((problem) => console.error(problem));
    console.log(`${this.#count - this.#problems.length} passed, ${this.#problems.length} failed`);
    return this.#problems.length === 0;
  }
}

/** Calls `step` until `isDone` returns true. Returns false if that does not happen within `timeoutMs`. */
export async function eventually(isDone, step, timeoutMs = 30_000) {
  const deadline = performance.now() + timeoutMs;
  while (!(await isDone())) {
    if (performance.now() > deadline) return false;
    await step?.();
    await new Promise((resolve) => { setTimeout(resolve, 100); });
  }
  return true;
}
