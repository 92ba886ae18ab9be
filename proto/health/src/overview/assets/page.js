
// ---- The page.

const REFRESH_INTERVAL_MS = 2000;
const REQUEST_TIMEOUT_MS = 5000;
// Older data is marked as stale. Ages are measured by the server's clock and, since the last response,
// by the browser's monotonic clock.
const DATA_TTL_MS = 10000;
const COPIED_TTL_MS = 2000;

// `hover` and `chosen` are times in the charts: the position of the pointer and the position of the slider.
const state = { data: null, got: 0, error: null, isPaused: false, copied: null, hover: null, chosen: null };
const byId = (id) => document.getElementById(id);

function lookOf({ verdict: { level }, failover }) {
  return level === 'warning' && failover ? 'busy' : level ?? 'unknown';
}
const URGENCY = ['ok', 'warning', 'busy', 'unknown', 'trouble'];

// Returns the nameservice that the URL names, or else the nameservice in the worst state.
function choose(nameservices) {
  let wanted = location.hash.slice(1);
  try { wanted = decodeURIComponent(wanted); } catch { /* A malformed name is compared as it is. */ }
  const urgency = (ns) => URGENCY.indexOf(lookOf(ns));
  return nameservices.find((ns) => ns.nameservice === wanted)
    ?? nameservices.reduce((worst, ns) => (urgency(ns) > urgency(worst) ? ns : worst));
}

const elsewhere = { text: 'Open this page on another host, or run:', command: 'zkfc-rs status', host: null };

const NO_NAMESERVICE = {
  look: 'unknown', headline: 'There are no nameservices to check.', sentence: 'The configuration lists only Routers or remote clusters.', steps: [],
};

// An older server does not send `writes`, and sends `since_ms` only for an outage.
const isOutage = (ns) => (ns.verdict.writes ?? 'impossible') === 'impossible';

// `since_ms` is the earliest time at which the outage is known to have existed, so the duration is a lower bound.
function outage(ns, duration) {
  const active = ns.namenodes.find((node) => node.state === 'active' && !known(node.stalled_ms));
  const condition = !active ? 'down' : active.safe_mode ? 'rejecting writes' : 'unable to write';
  return [isOutage(ns) ? `HDFS has been ${condition} for ` : 'This problem has lasted for ', bold(`${atLeast(duration)}.`)];
}

function currentVerdict(data, ns) {
  if (!ns) return NO_NAMESERVICE;
  const current = { ...ns.verdict, look: lookOf(ns) };
  const { since_ms: since } = current;
  if (!known(since)) return current;
  const subject = isOutage(ns) ? 'outage' : 'problem';
  const duration = data.at_ms - since;
  return {
    ...current, outage: duration < 1000 ? `This ${subject} has just been detected.` : outage(ns, duration),
    note: `The ${subject} began at ${day(since) === day(data.at_ms) ? clock(since) : dateTime(since)} or earlier.`,
  };
}

// Returns why the data cannot be taken as current, or null if it can.
function staleReason(age) {
  if (state.isPaused) return 'Refreshing is stopped. Press "Resume refreshing" to see the current state.';
  if (age <= DATA_TTL_MS) return null;
  if (document.hidden) return 'The page is not refreshed while it is in the background.';
  return state.error ? `Reason: ${state.error}.` : 'The page is waiting for a response.';
}

// An operator may stop the refresh in order to read the steps, so a stopped page keeps them.
// The headline names no host, because the host in `data.by` may be healthy while the page's own server is down.
const staleVerdict = (data, last, note) => ({
  look: 'unknown', headline: `This page has not been updated since ${clock(data.at_ms)}.`,
  sentence: `Last known state: ${last.headline} ${last.sentence}`, note, steps: state.error && !state.isPaused ? [elsewhere] : last.steps,
});

function tabs(nameservices, chosen, isStale) {
  const tab = (ns) => {
    const look = isStale ? 'unknown' : lookOf(ns);
    return h('li', { 'data-key': ns.nameservice }, h('a', { href: `#${encodeURIComponent(ns.nameservice)}`, 'aria-current': ns === chosen && 'true' },
      mark(look), hidden(`${MARKS[look].word}: `), bold(brief(ns.nameservice)), ' ', dim(isStale && 'Last known: ', ns.verdict.headline)));
  };
  return nameservices.length > 1 && h('nav', { 'aria-label': 'Nameservices' }, h('ul', null, nameservices.map(tab)));
}

function announce({ look, headline, sentence }, nameservice) {
  const text = `${MARKS[look].word}: ${headline} ${sentence.replaceAll('`', '')}`;
  // A screen reader repeats the text whenever it is set, even if it has not changed.
  if (byId('said').textContent !== text) byId('said').textContent = text;
  document.title = `${{ ok: '✓', warning: '▲', trouble: '✕', busy: '…', unknown: '?' }[look]} ${nameservice}: ${headline}`;
  if (byId('icon').href !== icon(look)) byId('icon').href = icon(look);
}

const details = (data, ns) => [margins(ns.verdict), silent(data), h('div', { class: 'grid' },
  ns.failover && ongoing(data, ns), namenodes(data, ns), journalnodes(data, ns), zookeeper(data), plots(ns), failovers(ns))];

// A failed failover in the history is not a current fault.
const showsFault = (element) => element.querySelector('.mark:is(.warning, .trouble, .busy):not(.failovers *)') !== null;

function drawWithoutData(headline, sentence) {
  const nothing = { look: 'unknown', headline, sentence, steps: [elsewhere] };
  announce(nothing, 'HDFS');
  byId('news').textContent = '';
  morph(byId('main'), h('main', { id: 'main' }, verdict(nothing)));
}

function draw() {
  const { data } = state;
  if (!data) {
    if (state.error) drawWithoutData('No status is available yet.', `This page cannot load its data: ${state.error}.`);
    return;
  }
  const age = performance.now() - state.got;
  const reason = staleReason(age);
  const isStale = reason !== null;
  const ns = data.nameservices.length > 0 ? choose(data.nameservices) : null;
  const current = currentVerdict(data, ns);
  const shown = isStale ? staleVerdict(data, current, reason) : current;
  const placeholder = h('div');
  const main = h('main', { id: 'main', class: isStale && 'stale' }, tabs(data.nameservices, ns, isStale), placeholder,
    pause(ns?.election?.paused ?? ns?.paused), unchecked([...ns?.unchecked ?? [], ...data.notes ?? []]), ns && details(data, ns));
  placeholder.replaceWith(verdict(shown, shown.look === 'ok' && !showsFault(main)));
  const title = ns?.nameservice ?? 'HDFS';
  announce(shown, title);
  morph(byId('name'), h('b', { id: 'name' }, brief(title)));
  const news = isStale ? `Last updated ${ago(Math.max(age, 1000))}` : `Updated ${Math.round(age / 1000)} s ago`;
  morph(byId('news'), h('p', { id: 'news' }, news, h('span', { class: 'by' }, ` by ${brief(host(data.by))}`)));
  morph(byId('main'), main);
}

function render() {
  const focused = document.activeElement;
  try {
    draw();
  } catch (error) {
    // A newer server may send data that this page does not understand.
    drawWithoutData('No status is available.', `This page cannot display the server's data (${error.message}). Reload the page.`);
    console.error(error);
  }
  // An element loses the focus when it is moved or removed.
  if (document.activeElement !== focused) (focused.isConnected ? focused : document.querySelector('.verdict')).focus({ preventScroll: true });
}

async function load() {
  try {
    const response = await fetch('overview.json', { cache: 'no-store', signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    if (!response.ok) throw new Error(`the server responded with HTTP status ${response.status}`);
    const data = await response.json();
    if (!data.nameservices.length && !data.notes?.length) throw new Error('the server reported no nameservices');
    if (data.at_ms === state.data?.at_ms) throw new Error("the timestamp of the server's data has stopped advancing");
    Object.assign(state, { data, got: performance.now(), error: null });
  } catch (error) {
    state.error = { TimeoutError: `the server at ${location.host} did not respond within 5 s`, TypeError: `the server at ${location.host} is not responding` }[error.name] ?? error.message;
  }
}

let next = 0;
async function turn() {
  clearTimeout(next);
  // The data may have expired, and the request may take seconds.
  render();
  if (!state.isPaused && !document.hidden) await load();
  render();
  clearTimeout(next);
  next = setTimeout(turn, REFRESH_INTERVAL_MS);
}

let copiedTimer = 0;
// Selects the command too, for browsers that do not let a page copy.
function copy(button) {
  getSelection().selectAllChildren(button.previousElementSibling);
  state.copied = document.execCommand('copy') ? button.dataset.key : null;
  clearTimeout(copiedTimer);
  copiedTimer = setTimeout(() => { state.copied = null; render(); }, COPIED_TTL_MS);
  render();
}

byId('pause').addEventListener('click', ({ target }) => {
  state.isPaused = !state.isPaused;
  target.textContent = state.isPaused ? 'Resume refreshing' : 'Stop refreshing';
  turn();
});
addEventListener('click', ({ target }) => {
  const button = target.closest('[data-copy]');
  if (button) copy(button);
});
addEventListener('input', ({ target }) => {
  if (target.id !== 'time') return;
  const { from, step } = target.dataset;
  state.chosen = target.value === target.max ? null : Number(from) + target.value * step;
  render();
});
for (const type of ['pointermove', 'pointerdown']) {
  addEventListener(type, ({ target, clientX }) => {
    const area = target.closest?.('.data');
    const before = state.hover;
    state.hover = null;
    // A single sample has no slider, and no other time to point at.
    if (area && byId('time')) {
      const { left, width } = area.getBoundingClientRect();
      const { from, step } = byId('time').dataset;
      const place = Math.round(Math.min(1, Math.max(0, (clientX - left) / width)) * area.viewBox.baseVal.width);
      state.hover = Number(from) + place * step;
    }
    if (state.hover !== before) render();
  });
}
addEventListener('hashchange', render);
document.addEventListener('visibilitychange', turn);
turn();
