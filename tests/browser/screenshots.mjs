// Opens the overview page in a browser with each state of its tests, checks it, and takes
// screenshots. Called by scripts/screenshots, which says where everything is:
//   node screenshots.mjs MODULES BROWSER SERVER STATES FOLDER [STATE...]
import { spawn } from 'node:child_process';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { VARIANTS } from './variants.mjs';

const [modules, browserPath, server, stateFiles, folder, ...only] = process.argv.slice(2);
const require = createRequire(join(modules, 'package.json'));
const { chromium } = require('playwright-core');
const axe = await readFile(require.resolve('axe-core/axe.min.js'), 'utf8');

// For a machine that has much else to do.
const PATIENCE_MS = 180_000;

const [DESKTOP, PHONE] = [{ width: 1440, height: 900 }, { width: 390, height: 844 }];
// What axe-core finds depends on the colours more than on the size.
const LOOKS = {
  'desktop-light': { size: DESKTOP, colorScheme: 'light', isAudited: true },
  'desktop-dark': { size: DESKTOP, colorScheme: 'dark' },
  'phone-light': { size: PHONE, colorScheme: 'light' },
  'phone-dark': { size: PHONE, colorScheme: 'dark', isAudited: true },
  // A window of 1280 pixels at 400 %.
  zoomed: { size: { width: 320, height: 256 }, colorScheme: 'light' },
};

const HOSTILE = ['<img src=x onerror=alert(1)><b>', '"\'&amp;`${1}', '\u202e\u2067', 'W'.repeat(10000), '\u0000\u001b[31m\n', 'שלום', 'long name '.repeat(40)];
const WORDS = ['state', 'role', 'standing', 'outcome'];

/** The same state with hostile text in every field that takes any. */
function hostile(value, count = { of: 0 }) {
  if (typeof value === 'string') return `${HOSTILE[count.of++ % HOSTILE.length]}${value}`;
  if (Array.isArray(value)) return value.map((item) => hostile(item, count));
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, WORDS.includes(key) ? item : hostile(item, count)]));
}

/** Starts the server with these states; answers their addresses by name. */
async function serve(states) {
  const count = (await readdir(states)).length;
  const child = spawn(server, [states], { stdio: ['ignore', 'pipe', 'inherit'] });
  const pages = new Map();
  for await (const line of createInterface({ input: child.stdout })) {
    pages.set(new URL(line).pathname.split('/')[1], line);
    if (pages.size === count) break;
  }
  return { child, pages };
}

const problems = [];
let checks = 0;
function check(name, isRight, about) {
  checks += 1;
  if (!isRight) problems.push(`${name}: ${about}`);
}

/** Opens a page, with all that its console says as problems of `name`. */
async function open(browser, name, address, prepare = async () => {}) {
  const page = await browser.newPage({ viewport: DESKTOP });
  page.setDefaultTimeout(PATIENCE_MS);
  // The browser itself says so where a server is silent.
  const isExpected = (text) => name.startsWith('silent') && text.startsWith('Failed to load resource');
  page.on('console', (message) => check(name, message.type() !== 'error' || isExpected(message.text()), `its console says ${message.text()}`));
  page.on('pageerror', (error) => check(name, false, error.message));
  await prepare(page);
  await page.goto(address);
  await page.locator('.verdict h1').waitFor();
  // Not as an element: the policy of the page would refuse it.
  await page.evaluate(axe);
  return page;
}

/** Looks at a page in each size and colour. */
async function inspect(page, state) {
  for (const [title, { size, colorScheme, isAudited }] of Object.entries(LOOKS)) {
    const name = `${state}-${title}`;
    await page.setViewportSize(size);
    await page.emulateMedia({ colorScheme });
    const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    check(name, wide <= 0, `it is ${wide} pixels wider than its window`);
    await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
    if (!isAudited) continue;
    const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ['violations'] }));
    for (const { id, help, nodes } of violations) {
      check(name, false, `${id}: ${help}: ${nodes.slice(0, 3).map((node) => node.html.slice(0, 200)).join(' | ')}`);
    }
  }
}

/** What the page says is what its data says, and names stay text. */
async function compare(page, state, address) {
  const data = await (await page.request.get(`${address}.json`)).json();
  const headline = await page.locator('.verdict h1').innerText();
  const shown = data.nameservices.find((ns) => headline.includes(ns.verdict.headline));
  check(state, shown, `it says ${headline}`);
  const active = shown?.namenodes.filter((node) => node.state === 'active') ?? [];
  if (state !== 'hostile') check(state, active.every((node) => headline.includes(`${node.id} is active.`)), `${headline} does not name the active NameNode`);
  check(state, (await page.locator('main :is(img, script, iframe, object)').count()) === 0, 'a name has become markup');
  check(state, (await page.evaluate(() => document.getAnimations().length)) === 0, 'something moves');
}

/** Opens a state with patched data, and checks what the variant expects. */
async function checkVariant(browser, name, pages, { base = 'all-well', patch, texts = {}, counts = {}, verify }) {
  const page = await open(browser, name, pages.get(base), (page) => page.route('**/overview.json', async (route) => {
    const json = await (await route.fetch()).json();
    patch(json.nameservices[0], json);
    await route.fulfill({ json });
  }));
  for (const [selector, patterns] of Object.entries(texts)) {
    const found = await page.locator(selector).allInnerTexts();
    for (const pattern of patterns) check(name, found.length === 1 && pattern.test(found[0]), `${selector} shows ${JSON.stringify(found)}, not ${pattern}`);
  }
  for (const [selector, expected] of Object.entries(counts)) {
    const found = await page.locator(selector).count();
    check(name, found === expected, `${selector} occurs ${found} times, not ${expected} times`);
  }
  await verify?.(page, (isRight, about) => check(name, isRight, about));
  await inspect(page, name);
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.close();
}

/** A server that falls silent and comes back, and one that never answered. */
async function silence(browser, address) {
  const page = await open(browser, 'silent-server', address, (page) => page.clock.install());
  await page.route('**/overview.json', (route) => route.abort());
  await page.clock.runFor(15000);
  const headline = await page.locator('.verdict h1').innerText();
  check('silent-server', headline.includes('No update from nn01 since'), `of a silent server it says ${headline}`);
  await inspect(page, 'silent-server');
  await page.unroute('**/overview.json');
  await page.clock.runFor(3000);
  await page.getByRole('heading', { name: 'nn1 is active.' }).waitFor();
  await page.close();
  const never = await open(browser, 'silent-from-the-start', address, (page) => page.route('**/overview.json', (route) => route.abort()));
  check('silent-from-the-start', (await never.locator('.verdict h1').innerText()).includes('No status is available yet.'), 'it shows something');
  await never.close();
}

/** All that can be clicked can be reached and used with the keyboard, and is seen to be reached. */
async function keyboard(browser, address) {
  const name = 'keyboard';
  const page = await open(browser, name, address);
  const reached = [];
  for (let i = 0; i < 30; i += 1) {
    await page.keyboard.press('Tab');
    const focus = await page.evaluate(() => {
      const { activeElement: element } = document;
      return { what: element.id || element.dataset.copy || element.hash || element.tagName, outline: getComputedStyle(element).outlineStyle };
    });
    if (focus.what === 'BODY') break;
    check(name, focus.outline !== 'none', `${focus.what} does not show that it has the focus`);
    reached.push(focus.what);
    if (focus.what.startsWith('zkfc-rs')) {
      await page.keyboard.press('Enter');
      check(name, (await page.evaluate(() => getSelection().toString())) === focus.what, 'the command is not selected');
    }
    if (focus.what === 'time') {
      await page.keyboard.press('ArrowLeft');
      check(name, (await page.locator('label.time').innerText()).startsWith('Values at'), 'the slider still shows the latest values');
    }
  }
  for (const wanted of ['pause', 'time', '#archive', 'zkfc-rs check-fence']) check(name, reached.includes(wanted), `Tab does not reach ${wanted}, only ${reached}`);
  await page.close();
}

await mkdir(folder, { recursive: true });
const states = await mkdtemp(join(tmpdir(), 'overview-'));
await cp(stateFiles, states, { recursive: true });
const allWell = JSON.parse(await readFile(join(states, 'all-well.json'), 'utf8'));
await writeFile(join(states, 'hostile.json'), JSON.stringify(hostile(allWell)));
const { child, pages } = await serve(states);
const browser = await chromium.launch({
  executablePath: browserPath,
  args: ['--disable-quic', '--disable-background-networking', '--disable-component-update', '--disable-sync'],
});
try {
  for (const [state, address] of pages) {
    if (only.length && !only.includes(state)) continue;
    const page = await open(browser, state, address);
    await compare(page, state, address);
    await inspect(page, state);
    await page.close();
    console.log(state);
  }
  for (const [name, variant] of Object.entries(VARIANTS)) {
    if (only.length && !only.includes(name)) continue;
    await checkVariant(browser, name, pages, variant);
    console.log(name);
  }
  await silence(browser, pages.get('all-well'));
  await keyboard(browser, pages.get('several-nameservices'));
} finally {
  await browser.close();
  child.kill();
  await rm(states, { recursive: true });
}
problems.forEach((problem) => console.error(problem));
console.log(`${checks - problems.length} passed, ${problems.length} failed`);
process.exitCode = problems.length ? 1 : 0;
