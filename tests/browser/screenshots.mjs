// Checks the overview page and the JournalNode's start page in a browser, and takes screenshots.
// Called by scripts/screenshots, which says where everything is:
//   node screenshots.mjs MODULES BROWSER SERVER JOURNALNODE STATES FOLDER [NAME...]
import { spawn } from 'node:child_process';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { Harness } from './harness.mjs';
import { REFRESH_CHECKS } from './refresh.mjs';
import { checkStartPage } from './start-page.mjs';
import { VARIANTS } from './variants.mjs';

const [modules, browserPath, server, journalnode, stateFiles, folder, ...only] = process.argv.slice(2);
const harness = await Harness.launch(modules, browserPath, folder);
const { check, open, inspect } = harness;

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

/** What the page says is what its data says, and names stay text. */
async function compare(page, state, address) {
  const data = await (await page.request.get(`${address}.json`)).json();
  const headline = await page.locator('.verdict h1').innerText();
  const shown = data.nameservices.find((ns) => headline.includes(ns.verdict.headline));
  check(state, shown, `it says ${headline}`);
  const active = shown?.namenodes.filter((node) => node.state === 'active') ?? [];
  if (state !== 'hostile') check(state, active.every((node) => headline.includes(`${node.id} is active.`)), `${headline} does not name the active NameNode`);
  check(state, (await page.locator('main :is(img, script, iframe, object)').count()) === 0, 'a name has become markup');
  check(state, (await page.locator('main :is(table, .pause) code').count()) === 0, 'backticks in a name or a reason have become markup');
  if (state !== 'hostile') check(state, !(await page.locator('main').innerText()).includes('`'), 'a text shows raw backticks');
  check(state, (await page.evaluate(() => document.getAnimations().length)) === 0, 'something moves');
}

/** Opens a state with patched data, and checks what the variant expects. */
async function checkVariant(name, pages, { base = 'all-well', patch, texts = {}, counts = {}, verify }) {
  const prepare = (page) => page.route('**/overview.json', async (route) => {
    const json = await (await route.fetch()).json();
    patch(json.nameservices[0], json);
    await route.fulfill({ json });
  });
  const page = await open(name, pages.get(base), { prepare });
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
}

/** A server that falls silent and comes back, and one that never answered. */
async function silence(address) {
  const page = await open('silent-server', address, { prepare: (page) => page.clock.install(), expectedErrors: /^Failed to load resource/ });
  await page.route('**/overview.json', (route) => route.abort());
  await page.clock.runFor(15000);
  const headline = await page.locator('.verdict h1').innerText();
  check('silent-server', headline.includes('This page has not been updated since'), `of a silent server it says ${headline}`);
  await inspect(page, 'silent-server');
  await page.unroute('**/overview.json');
  await page.clock.runFor(3000);
  await page.getByRole('heading', { name: 'nn1 is active.' }).waitFor();
  await page.close();
  const never = await open('silent-from-the-start', address, {
    prepare: (page) => page.route('**/overview.json', (route) => route.abort()), expectedErrors: /^Failed to load resource/,
  });
  check('silent-from-the-start', (await never.locator('.verdict h1').innerText()).includes('No status is available yet.'), 'it shows something');
}

/** All that can be clicked can be reached and used with the keyboard, and is seen to be reached. */
async function keyboard(address) {
  const name = 'keyboard';
  const page = await open(name, address);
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
}

/** Opens a state as the server sends it. */
async function checkState(state, address) {
  const page = await open(state, address);
  await compare(page, state, address);
  await inspect(page, state);
}

await mkdir(folder, { recursive: true });
const states = await mkdtemp(join(tmpdir(), 'overview-'));
await cp(stateFiles, states, { recursive: true });
const allWell = JSON.parse(await readFile(join(states, 'all-well.json'), 'utf8'));
await writeFile(join(states, 'hostile.json'), JSON.stringify(hostile(allWell)));
const { child, pages } = await serve(states);
const tests = new Map([
  ...[...pages].map(([state, address]) => [state, () => checkState(state, address)]),
  ...Object.entries(VARIANTS).map(([name, variant]) => [name, () => checkVariant(name, pages, variant)]),
  ...Object.entries(REFRESH_CHECKS).map(([name, run]) => [name, () => run(harness, name, pages)]),
  ['silent-server', () => silence(pages.get('all-well'))],
  ['keyboard', () => keyboard(pages.get('several-nameservices'))],
  ['start-page', () => checkStartPage(harness, journalnode)],
]);
try {
  for (const name of only.length ? only : tests.keys()) {
    await harness.run(name, tests.get(name) ?? (() => check(name, false, `no such test; the tests are ${[...tests.keys()].join(', ')}`)));
  }
} finally {
  await harness.close();
  child.kill();
  await rm(states, { recursive: true });
}
process.exitCode = harness.report() ? 0 : 1;
