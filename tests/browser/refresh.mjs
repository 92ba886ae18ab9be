// Checks of what the overview page does over time: when its data changes, and when it is not refreshed.
import { eventually } from './harness.mjs';

const STEP = { text: 'Test fencing:', command: 'zkfc-rs check-fence', host: 'nn02' };
const OTHER_STEP = { text: 'Show the history:', command: 'zkfc-rs history', host: null };

/**
 * Opens two healthy nameservices, with a clock that the test can advance. The test changes the responses through the
 * returned `server`: `patch` edits the data, and `fault` replaces the handling of the request.
 */
async function openHealthy({ open }, name, pages, expectedErrors) {
  const server = { responses: 0 };
  async function respond(route) {
    if (server.fault) return server.fault(route);
    const json = await (await route.fetch()).json();
    server.responses += 1;
    json.by = `host${server.responses}`;
    json.nameservices.push({ ...structuredClone(json.nameservices[0]), nameservice: 'other' });
    server.patch?.(json.nameservices[0], json);
    return route.fulfill({ json });
  }
  async function prepare(page) {
    await page.clock.install();
    await page.route('**/overview.json', respond);
  }
  const page = await open(name, `${pages.get('all-well')}#nsd1907`, { prepare, expectedErrors });
  const advanceUntil = (isDone) => eventually(isDone, () => page.clock.runFor(1000));
  // Returns when the page shows a response that has this patch.
  async function refresh(patch) {
    const before = server.responses;
    server.patch = patch;
    const isShown = async () => Number((await page.locator('.by').textContent()).match(/\d+/)) > before;
    if (!(await advanceUntil(isShown))) throw new Error('the page does not refresh');
  }
  return { page, server, advanceUntil, refresh };
}

/** Returns the parts of the page that say that all is well. */
const allClearSigns = (page) => page.evaluate(() => Object.entries({
  title: document.title.includes('✓'),
  icon: decodeURIComponent(document.getElementById('icon').href).includes('#17734a'),
  verdict: document.querySelector('.verdict.is-ok'),
  tabs: document.querySelector('nav .mark.ok'),
  tiles: document.querySelector('main:not(.stale) .margins'),
  text: document.body.textContent.replace(document.scripts[0].text, '').includes('No problem found'),
}).filter(([, isShown]) => isShown).map(([part]) => part));

async function checkNoAllClear({ check }, name, page, when) {
  const signs = await allClearSigns(page);
  check(name, signs.length === 0, `${when}, these parts show an all-clear: ${signs}`);
}
const isAllClear = async (page) => (await allClearSigns(page)).length === 6;

const setHidden = (page, value) => page.evaluate((isHidden) => {
  Object.defineProperty(document, 'hidden', { value: isHidden, configurable: true });
  document.dispatchEvent(new Event('visibilitychange'));
}, value);

async function stopRefreshing(harness, name, pages) {
  const { check, inspect } = harness;
  const { page, server, advanceUntil, refresh } = await openHealthy(harness, name, pages);
  const button = page.locator('#pause');
  check(name, await isAllClear(page), 'a healthy cluster shows no all-clear');
  await refresh((ns) => { ns.verdict.steps = [STEP]; });
  await button.click();
  await checkNoAllClear(harness, name, page, 'after "Stop refreshing"');
  check(name, (await button.innerText()) === 'Resume refreshing', 'the button does not say how to resume');
  check(name, (await page.locator('.steps').innerText()).includes(STEP.command), 'the steps are gone');
  await inspect(page, name);
  await page.clock.runFor(60_000);
  const held = [];
  Object.assign(server, { patch: null, fault: (route) => held.push(route) });
  await button.click();
  await page.locator('nav a').last().click();
  await checkNoAllClear(harness, name, page, 'after resuming, before the first response');
  check(name, (await button.innerText()) === 'Stop refreshing', 'the button does not offer to stop again');
  server.fault = null;
  await Promise.all(held.map((route) => route.continue()));
  check(name, await advanceUntil(() => isAllClear(page)), 'the page does not recover');
}

async function stopWhileStale(harness, name, pages) {
  const { page, server, advanceUntil } = await openHealthy(harness, name, pages, /^Failed to load resource/);
  server.fault = (route) => route.abort();
  await advanceUntil(() => page.locator('.stale').count());
  await checkNoAllClear(harness, name, page, 'without a response');
  await page.locator('#pause').click();
  await page.clock.runFor(3000);
  await checkNoAllClear(harness, name, page, 'after "Stop refreshing"');
}

async function hiddenTab(harness, name, pages) {
  const { page, advanceUntil } = await openHealthy(harness, name, pages);
  await setHidden(page, true);
  await page.clock.runFor(30_000);
  await page.clock.runFor(30_000);
  await checkNoAllClear(harness, name, page, 'in a background tab');
  await setHidden(page, false);
  harness.check(name, await advanceUntil(() => isAllClear(page)), 'the page does not recover');
}

async function unreadableData(harness, name, pages) {
  const { page, server, advanceUntil } = await openHealthy(harness, name, pages, /TypeError/);
  server.patch = (ns) => { delete ns.journal; };
  await advanceUntil(() => page.getByText("cannot display the server's data").count());
  await checkNoAllClear(harness, name, page, 'with data that the page cannot display');
  server.patch = null;
  harness.check(name, await advanceUntil(() => isAllClear(page)), 'the page does not recover');
}

async function focus(harness, name, pages) {
  const { page, refresh } = await openHealthy(harness, name, pages);
  const changes = {
    'a section appears': (_, data) => { data.notes = ['A note.']; },
    'a pause begins': (ns, data) => { ns.election.paused = { by: 'ann@nn01', at_ms: data.at_ms, why: '' }; },
    'a failover begins': (ns, data) => { ns.failover = { to: 'nn2', why: 'the lock was free', began_ms: data.at_ms, phases: {} }; },
    'the tabs disappear': (_, data) => { data.nameservices.pop(); },
    'the steps are reordered': (ns) => { ns.verdict.steps.reverse(); },
    'another step disappears': (ns) => { ns.verdict.steps.shift(); },
  };
  const withSteps = (change) => (ns, data) => {
    ns.verdict.steps = [OTHER_STEP, STEP];
    change?.(ns, data);
  };
  const copyButton = `[data-copy="${STEP.command}"]`;
  const hasFocus = (selector) => page.evaluate((wanted) => document.activeElement.matches(wanted), selector);
  await refresh(withSteps());
  for (const selector of ['#time', copyButton]) {
    for (const [title, change] of Object.entries(changes)) {
      for (const [when, patch] of [['when', withSteps(change)], ['after undoing that', withSteps()]]) {
        await page.locator(selector).focus();
        await refresh(patch);
        harness.check(name, await hasFocus(selector), `${selector} loses the focus ${when} ${title}`);
      }
    }
  }
  await page.locator(copyButton).focus();
  await refresh(null);
  harness.check(name, await hasFocus('.verdict'), 'the focus does not move to the verdict when its step disappears');
}

async function copied(harness, name, pages) {
  const { page, refresh, advanceUntil } = await openHealthy(harness, name, pages);
  await refresh((ns) => { ns.verdict.steps = [STEP, { ...STEP, host: 'nn01' }]; });
  const marks = async () => (await page.locator('[data-copy]').allInnerTexts()).map((text) => text.startsWith('Copied')).join();
  await page.clock.pauseAt(await page.evaluate(() => Date.now() + 1000));
  await page.locator('[data-copy]').last().click();
  harness.check(name, (await marks()) === 'false,true', `of two steps with one command, these are marked: ${await marks()}`);
  harness.check(name, await advanceUntil(async () => (await marks()) === 'false,false'), 'the mark stays');
}

export const REFRESH_CHECKS = {
  'stop-refreshing': stopRefreshing, 'stop-while-stale': stopWhileStale, 'hidden-tab': hiddenTab, 'unreadable-data': unreadableData, focus, copied,
};
