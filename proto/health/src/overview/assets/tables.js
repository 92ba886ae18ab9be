
// ---- The verdict, and a table for each kind of server.

function commands(step) {
  const place = step.host ? `on ${brief(step.host)}` : 'on any host';
  return (step.forms ?? [{ command: step.command }]).map(({ label, command }) => {
    const key = `${stepKey(step)} ${command}`;
    return h('p', { class: 'command' }, dim(label ? `${place}, ${label}` : place), h('code', null, command),
      h('button', { type: 'button', 'data-copy': command, 'data-key': key }, state.copied === key ? 'Copied' : 'Copy', hidden(` ${command}`)));
  });
}

// The numbers in the text of a step may change, so only its first words identify the step across refreshes.
const stepKey = (step) => `${step.host} ${step.command} ${step.text.split(' ', 6).filter((word) => !/^\d+$/.test(word))}`;

// `isAllClear` means that nothing on the page calls for action.
function verdict({ look, headline, sentence, outage, note, steps }, isAllClear = false) {
  const advice = steps.length > 0
    ? [h('h2', null, 'What to do'), h('ol', null, steps.map((step) => h('li', { 'data-key': stepKey(step) }, prose(step.text), step.command && commands(step))))]
    : isAllClear && h('h2', null, 'No problem found');
  return h('section', { class: `verdict is-${look}${advice ? '' : ' no-steps'}`, 'aria-label': 'Verdict', tabindex: -1 }, mark(look),
    h('div', null, h('h1', null, hidden(`${MARKS[look].word}: `), headline), outage && h('p', { class: 'outage' }, outage),
      h('p', { class: 'sentence' }, prose(sentence)), note && h('p', { class: 'note' }, note)),
    advice && h('div', { class: 'steps' }, advice));
}

const pause = (paused) => paused && h('section', { class: 'pause' }, h('h2', null, 'Automatic failover is paused'),
  h('p', null, 'Paused by ', bold(paused.by), ` at ${dateTime(paused.at_ms)}.`),
  h('p', null, paused.why ? ['Reason: ', h('span', null, paused.why)] : 'No reason was given.'));

const unchecked = (items) => items.length > 0 && h('section', { class: 'unchecked' }, h('h2', null, 'Not checked'),
  h('ul', null, items.map((item) => h('li', null, prose(item)))));

// Each server is drawn as a square. The kinds differ in shape as well as in colour.
const SQUARES = {
  working: { meaning: 'working' },
  extra: { meaning: 'working, spare', sign: 'M8 4v8M4 8h8' },
  silent: { meaning: 'no response or not checked' },
  lost: { meaning: 'down or not usable', sign: 'm4.5 4.5 7 7m0-7-7 7' },
};
const square = (kind) => s('svg', { class: `square ${kind}`, viewBox: '0 0 16 16', 'aria-hidden': 'true' },
  s('rect', { x: 1, y: 1, width: 14, height: 14 }), SQUARES[kind].sign && s('path', { d: SQUARES[kind].sign }));

function gauge({ spare, total, working, silent, needed }) {
  if (total > 9) return null;
  const kind = (i) => {
    if (i < working) return spare > 0 && i >= needed ? 'extra' : 'working';
    return i < working + silent ? 'silent' : 'lost';
  };
  return h('div', { class: 'gauge' }, Array.from({ length: total }, (_, i) => square(kind(i))));
}

const legend = () => h('p', { class: 'legend' }, h('span', null, 'Each square is one server:'),
  Object.entries(SQUARES).map(([kind, { meaning }]) => h('span', null, square(kind), meaning)));

function margin(title, about, unknownLook = 'unknown') {
  const look = !known(about.spare) ? unknownLook : about.spare < 0 ? 'trouble' : 'warning';
  return h('div', null, h('h2', null, title), gauge(about),
    h('p', { class: 'spare' }, about.spare > 0 ? bold(about.summary) : trouble(about.summary, look)), h('p', { class: 'dim' }, about.detail));
}

function margins({ level, margins: { namenodes, journalnodes, zookeeper } }) {
  // If too few JournalNodes respond, the quorum is unknown from this host, but it may well be lost.
  const mayLackQuorum = level === 'trouble' && journalnodes.working < journalnodes.needed && journalnodes.silent > 0;
  return h('section', { class: 'margins', 'aria-label': 'Failure tolerance' }, margin('NameNodes', namenodes),
    margin('JournalNodes', journalnodes, mayLackQuorum ? 'trouble' : 'unknown'), margin('ZooKeeper', zookeeper), legend());
}

const silent = (data) => data.silent.length > 0 && h('ul', { class: 'silence' }, data.silent.map((source) => h('li', null,
  trouble(`No response from ${source.source}`, 'unknown'), ` for ${span(data.at_ms - source.since_ms)}: ${source.error}.`)));

const section = (title, about, type, ...children) => h('section', { class: type }, h('h2', null, title, about && small(about)), children);

// On a phone each row is a card. The roles keep it a table for screen readers.
function table(label, heads, rows) {
  if (!rows.length) return h('p', { class: 'dim' }, 'Not available, because no servers are known.');
  const cell = ([title, type], content, i) => (i === 0 ? h('th', { scope: 'row', role: 'rowheader' }, content)
    : h('td', { class: type, role: 'cell', 'data-label': title }, h('div', null, content)));
  return h('table', { 'aria-label': label, role: 'table' },
    h('thead', { role: 'rowgroup' }, h('tr', { role: 'row' }, heads.map(([title, type]) => h('th', { scope: 'col', class: type, role: 'columnheader' }, title)))),
    h('tbody', { role: 'rowgroup' }, rows.map((row) => h('tr', { role: 'row', class: row.isOld && 'old' }, row.cells.map((content, i) => cell(heads[i], content, i))))));
}

function fencingTest(test, tester, now) {
  const by = brief(test.by);
  const tested = known(test.tested_ms) && `tested ${ago(now - test.tested_ms)}`;
  const result = (answer, ...details) => h('div', null, answer, small(details.filter(Boolean).join('; ')));
  if (test.ok === false) return result(trouble(`no, ${by} cannot fence it`), test.found, tested);
  // An older server keeps reporting the last successful test of a controller that is down.
  const isTesterDown = tester?.controller_listens === false;
  if (test.ok && !isTesterDown) return result(`dry run passed on ${by}`, test.method, test.found, tested);
  // A controller whose tests are turned off reports that fact instead of a result.
  if (!tested && !test.method && test.found && !isTesterDown) return result(`not tested by ${by}`, test.found);
  const reason = (!test.ok && test.found) || (isTesterDown && `the controller for ${by} is not responding`);
  return result(trouble(`not confirmed by ${by}`, 'unknown'), reason, tested && `last ${tested}`);
}

function fencing(node, ns, now) {
  const tests = node.fencing.map((test) => fencingTest(test, ns.namenodes.find((other) => other.id === test.by), now));
  const hadoop = ns.namenodes.filter((other) => other !== node && other.controller_java && other.state !== 'observer'
    && !node.fencing.some((test) => test.by === other.id));
  if (!hadoop.length) return tests.length ? tests : ['not tested', small('no test result is available')];
  const by = tests.length ? ` by ${join(hadoop.map((other) => brief(other.id)))}` : '';
  return [tests, h('div', null, `not tested${by}`, small("Hadoop's ZKFC does not test fencing"))];
}

const unanswered = (node, error) => [trouble(node.access_denied ? 'access denied' : 'no response', 'unknown'), small(error)];

const PRESSURES = { heap: 'short of heap', gc: 'long GC pauses', 'rpc-queue': 'RPC queue full' };

function namenodes(data, ns) {
  const lock = ns.election?.lock;
  const role = (node) => {
    if (node.startup) return [trouble('starting', 'busy'), small(node.startup)];
    if (node.is_stopped) return [trouble('not running', 'warning'), small(node.state_error)];
    if (!known(node.state)) return node.state_error || node.access_denied ? unanswered(node, node.state_error) : trouble('unknown', 'unknown');
    return [h('span', { class: `role ${node.state}` }, node.state), known(node.since_ms) && small(`for ${span(data.at_ms - node.since_ms)}`),
      known(node.lag_txns) && small(`${short(node.lag_txns)} transaction${node.lag_txns === 1 ? '' : 's'} behind`)];
  };
  const health = (node) => {
    const isActive = node.state === 'active';
    const fault = (title, look, detail) => h('div', null, trouble(title, look), detail && small(detail));
    // A NameNode passes its health check while it is stalled or in safe mode, so "healthy" would mislead.
    const stall = ns.verdict.level === 'trouble' ? ['stalled', 'trouble'] : ['slow or stalled', 'warning'];
    const faults = [
      known(node.stalled_ms) && fault(...stall, `for ${atLeast(node.stalled_ms)}`),
      node.safe_mode && (isActive ? fault('in safe mode', 'trouble', isOutage(ns) && 'writes are rejected') : fault('in safe mode', 'warning')),
      node.failed_starts > 0 && fault('exits while loading', 'warning', `${node.failed_starts} starts in a row`),
      node.missing_blocks > 0 && fault('blocks are missing', 'warning', `${node.missing_blocks} without a replica`),
      node.has_stopped_following && fault('not following', 'warning', 'its readers wait'),
      ...(node.pressure ?? []).map((kind) => fault(PRESSURES[kind] ?? kind, 'warning')),
      known(node.state) && node.healthy === false && fault('unhealthy', 'warning', node.health_error),
      known(node.state) && node.healthy && node.ready === false && fault('not ready', 'warning', node.not_ready_reason),
    ].filter(Boolean);
    if (faults.length) return faults;
    if (!known(node.state) || node.startup) return orDash(null);
    if (!known(node.healthy)) return node.health_error && !node.access_denied ? ['unknown', small(node.health_error)] : 'not checked';
    return ['healthy', node.ready && small('reports that it is ready')];
  };
  const controller = (node) => orDash(node.controller_listens, (listens) => (listens
    ? ['running', known(node.controller_java) && small(node.controller_java ? "Hadoop's ZKFC" : ['zkfc-rs', node.controller_version && ` ${brief(node.controller_version)}`])]
    : node.state === 'observer' ? 'not required' : [trouble('no response', 'warning'), small(node.controller_error)]));
  const holds = (node) => {
    if (!ns.election || (lock && !known(lock.namenode))) return orDash(null);
    return lock?.namenode.split('/').pop() === node.id ? [bold('yes'), small(`for ${span(data.at_ms - lock.written_ms)}`)] : 'no';
  };
  const heads = [['NameNode'], ['Role'], ['Health'], ['Holds the lock'], ['Controller'], ['Can be fenced', 'wide']];
  return section('NameNodes', null, 'cards', table('NameNodes', heads, ns.namenodes.map((node) => ({
    cells: [[bold(brief(node.id)), small(brief(node.address))], role(node), health(node), holds(node), controller(node), fencing(node, ns, data.at_ms)],
  }))));
}

// The title and the default explanation of each state in which a JournalNode is not in sync.
const JOURNALNODE_FAULTS = {
  lagging: ['lagging', 'missing committed transactions'],
  excluded: ['excluded', 'the writer skips this node until the next segment'],
  resuming: ['resuming', 'waiting for its peers or the writer after a restart'],
  'out-of-service': ['out of service', 'the disk has failed or is full'],
  'not-formatted': ['not formatted', 'the journal does not exist on this node'],
};
// A controller of release 0.2.0 sends no `sync_state`. Its `state` is `behind` for an excluded node that lacks transactions.
const olderSyncState = ({ state, standing }) => ({ ok: 'in-sync', behind: standing === 'out-of-step' ? 'excluded' : 'lagging', 'out-of-step': 'excluded' }[state] ?? state);
const syncState = (node) => node.sync_state ?? olderSyncState(node);

function journalnodes(data, ns) {
  const nodes = named(ns.journal.nodes);
  const hadoop = nodes.filter((node) => node.java).map((node) => brief(node.name));
  const stateCell = (node) => {
    const current = syncState(node);
    if (!known(current)) return orDash(null);
    if (current === 'unreachable') return unanswered(node, node.reason);
    if (current === 'in-sync') return ['in sync', node.java ? small('based on its last transaction ID') : node.standing === 'idle' && small('no writer')];
    const [title, explanation] = JOURNALNODE_FAULTS[current] ?? [current];
    return [trouble(title, 'warning'), small(node.reason ?? explanation)];
  };
  const lag = (node) => orDash(node.lag_txns, (txns) => (txns > 0 && syncState(node) !== 'in-sync' ? h('b', { class: 'warning' }, digits(txns)) : digits(txns)));
  const heads = [['JournalNode'], ['State'], ['Last txid', 'number'], ['Lag', 'number'], ['Sync p50', 'number'], ['Sync p99', 'number'], ['Free space', 'number']];
  return section('JournalNodes', known(ns.journal.committed_txid) && `committed txid: ${ns.journal.committed_txid}`, 'cards two',
    table('JournalNodes', heads, nodes.map((node) => ({
      isOld: known(node.as_of_ms),
      cells: [[address(node), known(node.as_of_ms) && small(`data is ${span(data.at_ms - node.as_of_ms)} old`)], stateCell(node),
        orDash(node.last_txid, digits), lag(node), orDash(node.sync_p50_micros, micros), orDash(node.sync_p99_micros, micros), orDash(node.free_bytes, bytes)],
    }))),
    hadoop.length > 0 && h('p', { class: 'dim' }, `${join(hadoop)} ${hadoop.length > 1 ? 'run' : 'runs'} Hadoop's JournalNode, which reports fewer metrics.`),
    backup(data, ns.journal.archive));
}

function backup(data, archive) {
  if (!archive) return null;
  const error = archive.error && ['. ', trouble(archive.error, 'warning')];
  return h('p', { class: 'dim' }, `Backup at ${archive.place}: ${span(data.at_ms - archive.at_ms)} old`,
    known(archive.last_txid) && `, up to transaction ${archive.last_txid}`, error);
}

function zookeeper(data) {
  const role = (server) => {
    const shownRole = server.role ?? 'unknown';
    // A server that refuses to report its role may well be healthy.
    if (server.error) return [trouble(shownRole, shownRole === 'unknown' ? 'unknown' : 'warning'), small(server.error)];
    return orDash(server.role, (word) => h(word === 'leader' ? 'b' : 'span', { class: word.length < 12 && 'word' }, word));
  };
  const heads = [['Server'], ['Role'], ['Avg latency', 'number'], ['Max', 'number']];
  const ms = (value) => `${+value.toFixed(1)} ms`;
  return section('ZooKeeper', null, 'one', table('ZooKeeper', heads, named(data.zookeeper.servers).map((server) => ({
    cells: [address(server), role(server), orDash(server.latency_avg_ms, ms), orDash(server.latency_max_ms, ms)],
  }))));
}
