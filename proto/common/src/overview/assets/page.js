
// ---- The page.

const EVERY_MS = 2000;
const PATIENCE_MS = 5000;
// What is older is old news. Ages are counted by the server's clock, and since its last answer by a
// clock of the browser that never jumps.
const STALE_MS = 10000;

// `hover` and `chosen` are times in the plots: where the pointer is, and what the slider says.
const state = { data: null, got: 0, error: null, isPaused: false, copied: null, hover: null, chosen: null };
const byId = (id) => document.getElementById(id);

function lookOf({ verdict: { level }, failover }) {
  return level === 'warning' && failover ? 'busy' : level ?? 'unknown';
}
const URGENCY = ['ok', 'warning', 'busy', 'unknown', 'trouble'];

// The nameservice that the address names, else the one with the worst state.
function choose(nameservices) {
  let wanted = location.hash.slice(1);
  try { wanted = decodeURIComponent(wanted); } catch { /* It stays as it is. */ }
  const urgency = (ns) => URGENCY.indexOf(lookOf(ns));
  return nameservices.find((ns) => ns.nameservice === wanted)
    ?? nameservices.reduce((worst, ns) => (urgency(ns) > urgency(worst) ? ns : worst));
}

const elsewhere = { text: 'Open this page on another host, or run:', command: 'zkfc-rs status', host: null };

// The verdict of now; of what is old, that it is old.
function shown(data, ns, isStale) {
  const { verdict: now } = ns;
  if (isStale) {
    return {
      look: 'unknown', headline: `No news from ${brief(data.by)} since ${clock(data.at_ms)}.`,
      sentence: `Last known: ${now.headline} ${now.sentence}`, note: `Reason: ${state.error}.`, steps: [elsewhere],
    };
  }
  const note = known(now.since_ms) && `Since ${clock(now.since_ms)}, for ${span(data.at_ms - now.since_ms)}.`;
  return { ...now, look: lookOf(ns), note };
}

function tabs(nameservices, chosen) {
  const tab = (ns) => h('li', null, h('a', { href: `#${encodeURIComponent(ns.nameservice)}`, 'aria-current': ns === chosen && 'true' },
    mark(lookOf(ns)), hidden(`${MARKS[lookOf(ns)].word}: `), bold(brief(ns.nameservice)), ' ', dim(ns.verdict.headline)));
  return nameservices.length > 1 && h('nav', { 'aria-label': 'Nameservices' }, h('ul', null, nameservices.map(tab)));
}

function announce({ look, headline, sentence }, nameservice) {
  const text = `${MARKS[look].word}: ${headline} ${sentence}`;
  // A screen reader says it again if it is set again.
  if (byId('said').textContent !== text) byId('said').textContent = text;
  document.title = `${{ ok: '✓', warning: '▲', trouble: '✕', busy: '…', unknown: '?' }[look]} ${nameservice}: ${headline}`;
  if (byId('icon').href !== icon(look)) byId('icon').href = icon(look);
}

function draw() {
  const { data } = state;
  const main = h('main', { id: 'main' });
  if (!data) {
    if (!state.error) return;
    const nothing = { look: 'unknown', headline: 'Nothing is known yet.', sentence: `This page gets no data: ${state.error}.`, steps: [elsewhere] };
    main.append(verdict(nothing));
    announce(nothing, 'HDFS');
    morph(byId('main'), main);
    return;
  }
  const age = performance.now() - state.got;
  const isStale = !state.isPaused && state.error !== null && age > STALE_MS;
  const ns = choose(data.nameservices);
  const now = shown(data, ns, isStale);
  const parts = [tabs(data.nameservices, ns), verdict(now), margins(ns.verdict.margins), silent(data),
    h('div', { class: 'grid' }, [ns.failover && ongoing(data, ns), namenodes(data, ns), journalnodes(data, ns), zookeeper(data), plots(ns), failovers(ns)].filter(Boolean))];
  main.append(...parts.filter(Boolean));
  if (isStale) main.classList.add('stale');
  announce(now, ns.nameservice);
  morph(byId('name'), h('b', { id: 'name' }, brief(ns.nameservice)));
  const news = state.isPaused ? `Not refreshed since ${clock(data.at_ms)}` : `${isStale ? 'Last news' : 'Updated'} ${Math.round(age / 1000)} s ago`;
  morph(byId('news'), h('p', { id: 'news' }, news, h('span', { class: 'by' }, ` by ${brief(host(data.by))}`)));
  morph(byId('main'), main);
}

function render() {
  try {
    draw();
  } catch (error) {
    // A newer server may send what this page does not know.
    byId('news').textContent = `This page cannot show what it gets (${error.message}). Reload it.`;
    throw error;
  }
}

async function load() {
  try {
    const answer = await fetch('overview.json', { cache: 'no-store', signal: AbortSignal.timeout(PATIENCE_MS) });
    if (!answer.ok) throw new Error(`it answers with status ${answer.status}`);
    const data = await answer.json();
    if (!data.nameservices.length) throw new Error('it knows no nameservice');
    // A server whose figures stand still has no news either.
    if (data.at_ms === state.data?.at_ms) throw new Error('its figures stand still');
    Object.assign(state, { data, got: performance.now(), error: null });
  } catch (error) {
    state.error = { TimeoutError: 'no answer within 5 s', TypeError: 'it does not answer' }[error.name] ?? error.message;
  }
}

let next = 0;
async function turn() {
  clearTimeout(next);
  if (!state.isPaused && !document.hidden) await load();
  render();
  clearTimeout(next);
  next = setTimeout(turn, EVERY_MS);
}

// Selects the command too, for browsers that do not let a page copy.
function copy(button) {
  getSelection().selectAllChildren(button.previousElementSibling);
  state.copied = document.execCommand('copy') ? button.dataset.copy : null;
  render();
}

byId('pause').addEventListener('click', ({ target }) => {
  state.isPaused = !state.isPaused;
  target.setAttribute('aria-pressed', state.isPaused);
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
    if (area) {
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
