
// ---- The verdict, and a table for each kind of server.

function command(step) {
  return h('p', { class: 'command' }, dim(step.host ? `on ${brief(step.host)}` : 'on any host'), h('code', null, step.command),
    h('button', { type: 'button', 'data-copy': step.command }, state.copied === step.command ? 'Copied' : 'Copy', hidden(` ${step.command}`)));
}

function verdict({ look, headline, sentence, note, steps }) {
  return h('section', { class: `verdict is-${look}`, 'aria-label': 'Verdict' }, mark(look),
    h('div', null, h('h1', null, hidden(`${MARKS[look].word}: `), headline), h('p', { class: 'sentence' }, sentence), note && h('p', { class: 'note' }, note)),
    h('div', { class: 'steps' }, h('h2', null, steps.length ? 'What to do' : 'Nothing to do'),
      steps.length > 0 && h('ol', null, steps.map((step) => h('li', null, step.text, step.command && command(step))))));
}

// A box for each server: filled if it works, and green if it is more than needed.
function gauge({ spare, total, working, silent, needed }) {
  if (total > 9) return null;
  const serves = known(spare) && spare >= 0;
  const boxes = Array.from({ length: total }, (_, i) => {
    const x = i * 20 + 1;
    const box = (kind) => s('rect', { class: kind, x: x + 1, y: 4, width: 14, height: 14 });
    if (i < working) return serves ? s('rect', { class: i < needed ? 'base' : 'more', x, y: 3, width: 16, height: 16 }) : box('idle');
    return i < working + silent ? box('silent') : [box('lost'), s('path', { class: 'lost', d: `M${x + 4} 7l8 8m0-8-8 8` })];
  });
  return s('svg', { class: 'gauge', width: total * 20, height: 22, 'aria-hidden': 'true' }, boxes);
}

function margin(title, about) {
  const look = !known(about.spare) ? 'unknown' : about.spare < 0 ? 'trouble' : 'warning';
  return h('div', null, h('h2', null, title), gauge(about),
    h('p', { class: 'spare' }, about.spare > 0 ? bold(about.summary) : trouble(about.summary, look)), h('p', { class: 'dim' }, about.detail));
}
const margins = ({ namenodes, journalnodes, zookeeper }) => h('section', { class: 'margins', 'aria-label': 'What may still fail' },
  margin('NameNodes', namenodes), margin('JournalNodes', journalnodes), margin('ZooKeeper', zookeeper));

const silent = (data) => data.silent.length > 0 && h('ul', { class: 'silence' }, data.silent.map((source) => h('li', null,
  trouble(`No answer from ${source.source}`, 'unknown'), ` for ${span(data.at_ms - source.since_ms)}: ${source.error}.`)));

const section = (title, about, type, ...children) => h('section', { class: type }, h('h2', null, title, about && small(about)), children);

// On a phone each row is a card. The roles keep it a table for screen readers.
function table(label, heads, rows) {
  const cell = ([title, type], content, i) => (i === 0 ? h('th', { scope: 'row', role: 'rowheader' }, content)
    : h('td', { class: type, role: 'cell', 'data-label': title }, h('div', null, content)));
  return h('table', { 'aria-label': label, role: 'table' },
    h('thead', { role: 'rowgroup' }, h('tr', { role: 'row' }, heads.map(([title, type]) => h('th', { scope: 'col', class: type, role: 'columnheader' }, title)))),
    h('tbody', { role: 'rowgroup' }, rows.map((row) => h('tr', { role: 'row', class: row.isOld && 'old' }, row.cells.map((content, i) => cell(heads[i], content, i))))));
}

function fencing(node, now) {
  if (!node.fencing.length) return ['not known', small('never tested')];
  return node.fencing.map((test) => {
    const by = brief(test.by);
    const result = { true: `yes, by ${by}`, false: trouble(`no, not by ${by}`) }[test.ok] ?? `not known, by ${by}`;
    const about = [test.ok ? test.method : test.found, known(test.tested_ms) && `tested ${ago(now - test.tested_ms)}`];
    return h('div', null, result, small(about.filter(Boolean).join(', ')));
  });
}

function namenodes(data, ns) {
  const lock = ns.election?.lock;
  const role = (node) => {
    if (node.is_stopped) return [trouble('does not run', 'warning'), small(node.state_error)];
    if (!known(node.state)) return [trouble(node.state_error ? 'no answer' : 'not known', 'unknown'), small(node.state_error)];
    return [h('span', { class: `role ${node.state}` }, node.state), known(node.since_ms) && small(`for ${span(data.at_ms - node.since_ms)}`),
      known(node.lag_txns) && small(`${short(node.lag_txns)} transactions behind`)];
  };
  const health = (node) => {
    if (!known(node.state) || !known(node.healthy)) return orDash(null);
    if (!node.healthy) return [trouble('not healthy', 'warning'), small(node.health_error)];
    if (!known(node.ready)) return 'healthy';
    return node.ready ? ['healthy', small('ready to take over')] : [trouble('not ready', 'warning'), small(node.not_ready_reason)];
  };
  const controller = (node) => orDash(node.controller_listens, (listens) => (listens
    ? ['listens', small(node.controller_java ? "Java's" : 'zkfc-rs')] : [trouble('no answer', 'warning'), small(node.controller_error)]));
  const holds = (node) => {
    if (!ns.election) return orDash(null);
    return lock?.namenode?.split('/').pop() === node.id ? [bold('holds it'), small(`for ${span(data.at_ms - lock.written_ms)}`)] : 'no';
  };
  const heads = [['NameNode'], ['Role'], ['Health'], ['Lock'], ['Controller'], ['Could be fenced now', 'wide']];
  return section('NameNodes', null, 'cards', table('NameNodes', heads, ns.namenodes.map((node) => ({
    cells: [[bold(brief(node.id)), small(brief(node.address))], role(node), health(node), holds(node), controller(node), fencing(node, data.at_ms)],
  }))));
}

// What the writer makes of a JournalNode.
const STATES = {
  behind: 'left out until the next segment', 'out-of-step': 'left out until the next segment',
  'out-of-service': 'its disk failed or is full', 'not-formatted': 'it has no journal',
};
function journalnodes(data, ns) {
  const nodes = named(ns.journal.nodes);
  const java = nodes.filter((node) => node.java).map((node) => brief(node.name));
  const inStep = (node) => node.state === 'ok' && node.standing !== 'out-of-step';
  const inStepCell = (node) => {
    if (!known(node.state)) return orDash(null);
    if (node.state === 'unreachable') return [trouble('no answer', 'unknown'), small(node.reason)];
    if (!inStep(node)) return [trouble('no', 'warning'), small(node.reason ?? STATES[node.state])];
    return node.java ? ['yes', small('by its last transaction')] : ['yes', node.standing === 'idle' && small('no writer')];
  };
  const lag = (node) => orDash(node.lag_txns, (txns) => (txns > 0 && !inStep(node) ? h('b', { class: 'warning' }, digits(txns)) : digits(txns)));
  const heads = [['JournalNode'], ['In step'], ['Last txid', 'number'], ['Lag', 'number'], ['Sync p50', 'number'], ['Sync p99', 'number'], ['Free', 'number']];
  return section('JournalNodes', known(ns.journal.committed_txid) && `committed: ${ns.journal.committed_txid}`, 'cards two',
    table('JournalNodes', heads, nodes.map((node) => ({
      isOld: known(node.as_of_ms),
      cells: [[address(node), known(node.as_of_ms) && small(`figures are ${span(data.at_ms - node.as_of_ms)} old`)], inStepCell(node),
        orDash(node.last_txid, digits), lag(node), orDash(node.sync_p50_micros, micros), orDash(node.sync_p99_micros, micros), orDash(node.free_bytes, bytes)],
    }))),
    java.length > 0 && h('p', { class: 'dim' }, `${join(java)} ${java.length > 1 ? 'are' : 'is'} Java's, which reports less.`),
    backup(data, ns.journal.archive));
}

function backup(data, archive) {
  if (!archive) return null;
  const error = archive.error && ['. ', trouble(archive.error, 'warning')];
  return h('p', { class: 'dim' }, `Backup at ${archive.place}: ${span(data.at_ms - archive.at_ms)} old, up to transaction ${archive.last_txid ?? 0}`, error);
}

function zookeeper(data) {
  const role = (server) => {
    if (server.error) return [trouble(server.role ?? 'not known', 'warning'), small(server.error)];
    return orDash(server.role, (word) => h(word === 'leader' ? 'b' : 'span', { class: word.length < 12 && 'word' }, word));
  };
  const heads = [['Server'], ['Role'], ['Latency', 'number'], ['Highest', 'number']];
  const ms = (value) => `${+value.toFixed(1)} ms`;
  return section('ZooKeeper', null, 'one', table('ZooKeeper', heads, named(data.zookeeper.servers).map((server) => ({
    cells: [address(server), role(server), orDash(server.latency_avg_ms, ms), orDash(server.latency_max_ms, ms)],
  }))));
}
