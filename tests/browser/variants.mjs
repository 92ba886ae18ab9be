// Variants of the overview page's data that the example server cannot produce, because it drops the
// keys that the released types lack. Each variant patches the JSON of a state in the browser:
//   base     the state to patch; all-well by default
//   patch    changes the first nameservice, or the whole response
//   texts    for each selector, the patterns that the text of its one element must match
//   counts   for each selector, the number of elements that it must find
//   verify   further checks

const cell = (table, row, column) => `table[aria-label="${table}"] tbody tr:nth-child(${row}) td[data-label="${column}"]`;
const fenced = (row) => cell('NameNodes', row, 'Can be fenced');
const health = (row) => cell('NameNodes', row, 'Health');
const journalState = (row) => cell('JournalNodes', row, 'State');
const controller = (row) => cell('NameNodes', row, 'Controller');
const holdsLock = (row) => cell('NameNodes', row, 'Holds the lock');
const tile = (column) => `.margins > div:nth-child(${column})`;
const FAILOVERS = 'section:has(> .failovers)';
const LONG_REASON = `Run \`rm -rf\` <b>later</b>. ${'new disks '.repeat(30)}`.padEnd(496, 'W') + ' end';
const NO_PROBLEM_FOUND = 'h2:text-is("No problem found")';
const ROUTERS = 'Nameservice fed is not checked because its servers are Routers, not NameNodes. List only this cluster\'s own nameservices in dfs.internal.nameservices.';

/** Pads the series as the server does when the JournalNodes have taken only `count` samples. */
function keepSamples({ hours }, count) {
  const series = [hours.txns_per_second, ...hours.nodes.flatMap((node) => [node.sync_p99_micros, node.lag_txns])];
  for (const values of series) values.fill(null, 0, values.length - count);
}

/** Returns the left and right end of the chart of transactions, as shares of the chart's width. */
const extent = (page) => page.locator('figure:nth-child(2) .data').evaluate((chart) => {
  const [line, view] = [chart.querySelector('.line').getBBox(), chart.viewBox.baseVal];
  return [line.x, line.x + line.width].map((x) => (x - view.x) / view.width).join();
});

export const VARIANTS = {
  'older-controller': {
    patch() {},
    texts: { '.legend': [/working\s+working, spare\s+no response or not checked\s+down or not usable/], [fenced(1)]: [/^dry run passed on nn2/] },
    counts: { [NO_PROBLEM_FOUND]: 1, '.unchecked': 0, '.outage': 0, '.gauge .working': 5, '.gauge .extra': 3 },
    async verify(page, check) {
      const fills = await page.locator('.gauge rect').evaluateAll((squares) => squares.map((square) => getComputedStyle(square).fill));
      const green = await page.locator('.verdict > .mark').evaluate((mark) => getComputedStyle(mark).fill);
      check(fills.every((fill) => fill === green), `working servers are drawn in ${fills}`);
    },
  },
  outage: {
    base: 'no-active',
    // An older server does not send `writes`.
    patch(ns, data) { Object.assign(ns.verdict, { writes: undefined, since_ms: data.at_ms - 51_900 }); },
    texts: { '.is-trouble .outage': [/^HDFS has been down for at least 51 s\.$/] },
    counts: { [NO_PROBLEM_FOUND]: 0 },
  },
  'safe-mode': {
    patch(ns, data) {
      Object.assign(ns.verdict, {
        level: 'trouble', writes: 'impossible', headline: 'nn1 is active, but in safe mode.', sentence: 'Writes are being rejected. It was turned on manually.', since_ms: data.at_ms - 252_000,
        steps: [{ text: 'Check with `hdfs dfsadmin -safemode get`, then leave safe mode:', command: 'hdfs dfsadmin -safemode leave', host: null }],
      });
      Object.assign(ns.namenodes[0], { safe_mode: true, stalled_ms: null });
      Object.assign(ns.namenodes[1], { safe_mode: false, stalled_ms: null });
    },
    texts: {
      '.is-trouble .outage': [/^HDFS has been rejecting writes for at least 4 min 12 s\.$/],
      '.steps li': [/^Check with hdfs dfsadmin -safemode get, then/], '.steps li > code': [/^hdfs dfsadmin -safemode get$/],
      [health(1)]: [/^\s*in safe mode\s+writes are rejected$/], [health(2)]: [/^healthy/],
    },
  },
  'namenode-troubles': {
    patch(ns) {
      const forms = [{ label: 'with systemd', command: 'systemctl start zkfc-rs' }, { label: "with Hadoop's scripts", command: 'hadoop-daemon.sh start zkfc' }];
      Object.assign(ns.verdict, { level: 'warning', steps: [{ text: 'Start the controller:', command: forms[0].command, host: 'nn02', forms }] });
      Object.assign(ns.namenodes[0], { missing_blocks: 18, pressure: ['heap', 'rpc-queue'] });
      Object.assign(ns.namenodes[1], { state: 'initializing', healthy: null, ready: null, startup: 'replaying edits: 25% done (500 of 2000 transactions)' });
    },
    texts: {
      [health(1)]: [/blocks are missing\s+18 without a replica\s+short of heap\s+RPC queue full/],
      [cell('NameNodes', 2, 'Role')]: [/starting\s+replaying edits: 25% done/],
      '.steps li': [/on nn02, with systemd\s+systemctl start zkfc-rs[^]*on nn02, with Hadoop's scripts\s+hadoop-daemon.sh start zkfc/],
    },
    counts: { [NO_PROBLEM_FOUND]: 0 },
  },
  'pause-without-zookeeper': {
    patch(ns, data) { Object.assign(ns, { election: null, paused: { by: 'ann@nn01', at_ms: data.at_ms, why: 'new `disks`' } }); },
    texts: { '.pause': [/Paused by ann@nn01[^]*Reason: new `disks`/] },
  },
  'stalled-without-steps': {
    patch(ns, data) {
      Object.assign(ns.verdict, { level: 'trouble', writes: 'impossible', headline: 'nn1 is active, but has stalled.', sentence: 'A request for the status of the root directory has received no reply.', since_ms: data.at_ms - 34_000 });
      Object.assign(ns.namenodes[0], { safe_mode: null, stalled_ms: 34_000 });
    },
    texts: { '.is-trouble .outage': [/^HDFS has been down for at least 34 s\.$/], [health(1)]: [/^\s*stalled\s+for at least 34 s$/] },
    counts: { [NO_PROBLEM_FOUND]: 0 },
  },
  'warning-without-steps': {
    base: 'paused',
    patch(ns) { ns.verdict.steps = []; },
    counts: { '.is-warning': 1, [NO_PROBLEM_FOUND]: 0 },
  },
  'ok-beside-a-warning': {
    patch(ns) { ns.namenodes[1].safe_mode = true; },
    texts: { [health(2)]: [/^\s*in safe mode$/] },
    counts: { '.is-ok': 1, [NO_PROBLEM_FOUND]: 0 },
  },
  'hadoop-as-ordinary-user': {
    patch(ns, data) {
      ns.verdict.sentence = 'No fault was found in what could be checked.';
      ns.unchecked = [
        'The health of nn1 and nn2. Only the HDFS superuser can run health checks.',
        'Whether nn2 can fence nn1. Hadoop\'s ZKFC does not test fencing. To test it manually, run `zkfc-rs check-fence` on nn02.',
      ];
      data.notes = [ROUTERS];
      ns.hours = null;
      for (const node of ns.namenodes) Object.assign(node, { healthy: null, ready: null, controller_java: true, fencing: [] });
    },
    texts: {
      '.unchecked': [/^Not checked/, /Only the HDFS superuser/, /servers are Routers/, /run zkfc-rs check-fence on/],
      [fenced(1)]: [/^not tested\s+Hadoop's ZKFC does not test fencing$/], [health(1)]: [/^not checked$/],
    },
    counts: { '.is-ok': 1, '.unchecked li': 3, 'table .mark': 0, '.history': 0 },
  },
  'access-denied': {
    patch(ns) {
      const denied = { access_denied: true };
      Object.assign(ns.namenodes[1], denied, { state: null, state_error: 'User alice is not authorized' });
      Object.assign(ns.journal.nodes[0], denied, { state: 'unreachable', reason: 'User alice is not authorized' });
      Object.assign(ns.journal.nodes[1], { access_denied: false, state: 'unreachable', reason: 'timed out' });
      ns.unchecked = ['<img src=x> `<img src=x>` and an unmatched ` backtick'];
    },
    texts: {
      [cell('NameNodes', 2, 'Role')]: [/^\s*access denied/], [journalState(1)]: [/^\s*access denied/], [journalState(2)]: [/^\s*no response/],
      '.unchecked li': [/^<img src=x> <img src=x> and an unmatched ` backtick$/], '.unchecked code': [/^<img src=x>$/],
    },
    counts: { 'main img': 0 },
  },
  'only-routers': {
    patch(_, data) { Object.assign(data, { nameservices: [], notes: [ROUTERS] }); },
    texts: { '.verdict h1': [/There are no nameservices to check\./], '.unchecked li': [/dfs\.internal\.nameservices/] },
    counts: { [NO_PROBLEM_FOUND]: 0 },
  },
  'lagging-and-excluded': {
    base: 'journalnode-left-out',
    patch({ journal: { nodes } }) {
      Object.assign(nodes[0], { state: 'behind', standing: 'in-step', lag_txns: 280, sync_p50_micros: 1_500_000, sync_p99_micros: 1_500_000 });
      Object.assign(nodes[1], { state: 'out-of-step', standing: null });
      delete nodes[2].sync_state;
    },
    texts: { [journalState(1)]: [/^\s*lagging\s+missing committed transactions$/], [journalState(2)]: [/^\s*excluded/], [journalState(3)]: [/^\s*excluded/] },
  },
  'exact-sync-states': {
    base: 'journalnode-left-out',
    patch({ journal: { nodes } }) {
      Object.assign(nodes[0], { state: 'behind', sync_state: 'excluded', standing: 'awaiting-writer', java: true, lag_txns: 280 });
      Object.assign(nodes[1], { state: 'out-of-step', sync_state: 'resuming', standing: 'awaiting-writer' });
    },
    texts: { [journalState(1)]: [/^\s*excluded/], [journalState(2)]: [/^\s*resuming/] },
  },
  'fencing-controller-down': {
    base: 'paused',
    patch({ namenodes }) {
      for (const node of namenodes) Object.assign(node, { controller_listens: false, controller_error: 'timed out' });
      // An older controller leaves the test of the other NameNode successful.
      Object.assign(namenodes[0].fencing[0], { ok: null, found: 'the controller that runs the test is not responding' });
    },
    texts: {
      [fenced(1)]: [/^\s*not confirmed by nn2\s+the controller that runs the test is not responding; last tested/],
      [fenced(2)]: [/^\s*not confirmed by nn1\s+the controller for nn1 is not responding/],
    },
  },
  'unreadable-election': {
    patch(ns) { Object.assign(ns, { election: null, failovers: [] }); },
    texts: { [FAILOVERS]: [/^Failovers\s*unknown: the history cannot be read from ZooKeeper$/], [holdsLock(1)]: [/unknown/] },
  },
  'no-failovers': {
    patch(ns) { ns.failovers = []; },
    texts: { [FAILOVERS]: [/^Failovers\s*none recorded$/] },
    counts: { '.pause': 0 },
  },
  'unknown-values': {
    patch(ns, data) {
      ns.election.lock.namenode = null;
      ns.failovers = [{ ...ns.failovers[0], phases: {} }];
      ns.journal.archive = { at_ms: data.at_ms - 3000, last_txid: null, place: '/backup', error: null };
      ns.journal.nodes = [];
      data.zookeeper.servers = [];
      Object.assign(ns.namenodes[0], { healthy: null, health_error: 'no response within 5 s' });
      ns.namenodes[1].controller_java = true;
    },
    texts: {
      [holdsLock(1)]: [/unknown/], [holdsLock(2)]: [/unknown/], '.failovers .total': [/unknown/], [health(1)]: [/^\s*unknown\s+no response within 5 s$/],
      '.two': [/no servers are known/, /Backup at \/backup: 3 s old$/], '.one': [/no servers are known/],
      [FAILOVERS]: [/Hadoop's ZKFC does not record its failovers/],
    },
  },
  'long-pause-reason': {
    base: 'paused',
    patch(ns) {
      Object.assign(ns.election.paused, { why: LONG_REASON, at_ms: Date.UTC(2026, 10, 25, 2, 27, 7) });
      ns.verdict.steps[0].text = 'A step names a `command`.';
    },
    texts: { '.verdict + .pause': [/ann@nn01/, /2026-11-25 02:27:07 UTC/, /`rm -rf`/], '.steps li': [/^A step names a command\./] },
    counts: { 'main code:not(.command > *)': 1 },
    async verify(page, check) {
      check((await page.locator('main').innerText()).includes(LONG_REASON), 'the reason is not shown whole');
    },
  },
  'pause-without-reason': {
    base: 'killed-under-a-pause',
    patch(ns) { ns.election.paused.why = ''; },
    texts: { '.pause': [/No reason was given\.$/] },
  },
  'writes-unknown': {
    base: 'no-active',
    patch(ns, data) {
      Object.assign(ns.verdict, { level: 'trouble', writes: 'unknown', since_ms: data.at_ms - 51_900 });
      Object.assign(ns.verdict.margins.journalnodes, { spare: null, working: 1, silent: 2, needed: 2, summary: 'Unknown from this host' });
      Object.assign(ns.verdict.margins.zookeeper, { spare: null, working: 1, silent: 2, needed: 2, summary: 'Unknown' });
    },
    texts: { '.outage': [/^This problem has lasted for at least 51 s\.$/], '.note': [/^The problem began at \d\d:\d\d:\d\d UTC or earlier\.$/] },
    counts: { [`${tile(2)} .mark.trouble`]: 1, [`${tile(3)} .mark.unknown`]: 1 },
  },
  'writes-impossible': {
    patch(ns, data) { Object.assign(ns.verdict, { level: 'trouble', writes: 'impossible', since_ms: data.at_ms - 51_900 }); },
    texts: { '.outage': [/^HDFS has been unable to write for at least 51 s\.$/], '.note': [/^The outage began at/] },
  },
  'unchecked-journalnodes': {
    patch(ns) { Object.assign(ns.verdict.margins.journalnodes, { spare: null, working: 0, silent: 3, summary: 'Unknown' }); },
    counts: { [`${tile(2)} .mark.unknown`]: 1 },
  },
  'controller-version': {
    patch({ namenodes }) {
      namenodes[0].controller_version = '0.2.0';
      namenodes[1].controller_version = null;
    },
    texts: { [controller(1)]: [/^running\s+zkfc-rs 0\.2\.0$/], [controller(2)]: [/^running\s+zkfc-rs$/] },
  },
  'no-samples': {
    patch(ns) { keepSamples(ns, 0); },
    texts: { '.history': [/no samples yet/] },
    counts: { figure: 0 },
  },
  'one-sample': {
    patch(ns) { keepSamples(ns, 1); },
    counts: { '.data': 3, '.times text': 3, '#time': 0 },
    async verify(page, check) {
      check((await extent(page)) === '0.5,0.5', 'the sample is not centred');
      await page.locator('.data').first().hover();
    },
  },
  'three-samples': {
    patch(ns) {
      keepSamples(ns, 3);
      for (const node of ns.hours.nodes) node.sync_p99_micros.fill(null);
    },
    texts: { '.history h2': [/last 4 min; times in UTC$/], 'figure:nth-child(1)': [/No samples in this period/] },
    counts: { 'figure:nth-child(2) .times text': 3 },
    async verify(page, check) {
      check((await extent(page)) === '0,1', 'the samples do not span the chart');
      const firstTime = await page.locator('.times text').first().textContent();
      await page.locator('.data').first().hover({ position: { x: 2, y: 50 } });
      check((await page.locator('label.time').innerText()).includes(firstTime), 'the pointer does not select the first sample');
    },
  },
};
