
// ---- Failovers, as timelines.

const PHASES = [['detection', 'noticed_ms'], ['lock', 'lock_ms'], ['fencing', 'fence_ms'], ['breadcrumb', 'breadcrumb_ms'], ['transition', 'transition_ms']];
const total = ({ phases }) => (phases.noticed_ms ?? 0) + (phases.total_ms ?? 0);
const way = (failover) => [failover.from ? name(failover.from) : 'none', ' → ', bold(name(failover.to))];

// Shows the failover that is in progress.
function ongoing(data, ns) {
  const { failover } = ns;
  const age = data.at_ms - failover.began_ms;
  // A failover becomes visible once the lock is acquired, so the durations of earlier phases may be unknown.
  const at = Math.max(2, PHASES.findLastIndex(([, key]) => known(failover.phases[key])) + 1);
  const before = PHASES.reduce((sum, [, key]) => sum + (failover.phases[key] ?? 0), 0);
  const phase = ([title, key], i) => {
    const isNow = i === at;
    const took = known(failover.phases[key]) ? span(failover.phases[key]) : isNow ? `for ${span(Math.max(0, age - before))}` : dim(i < at ? 'done' : 'pending');
    return h('li', { class: isNow ? 'now' : i < at && 'done', 'aria-current': isNow && 'step' }, bold(title), ' ', took);
  };
  return section(way(failover), `${failover.cause ?? failover.why}, ${span(age)} ago`, failover.reason ? 'ongoing stuck' : 'ongoing',
    h('ol', { class: 'phases' }, PHASES.map(phase)),
    failover.reason && h('p', { class: 'dim' }, `${known(failover.attempts) ? `${failover.attempts} attempt${failover.attempts === 1 ? '' : 's'}` : 'Attempts'} failed. Last error: ${failover.reason}`));
}

// Shows a past failover. All failovers share one scale, so that a slow failover stands out.
function ended(failover, scale) {
  const { phases } = failover;
  const failed = failover.outcome.failed;
  let x = 0;
  const bars = PHASES.map(([, key], i) => {
    const width = ((phases[key] ?? 0) / scale) * 100;
    const bar = width > 0 && s('rect', { class: `phase${i}`, x: `${x}%`, width: `${width}%`, y: 2, height: 14 });
    x += width;
    return bar;
  });
  const parts = PHASES.map(([title, key], i) => known(phases[key]) && h('span', null, h('span', { class: `dot phase${i}` }), `${title} ${span(phases[key])}`));
  return h('li', null,
    h('p', { class: 'way' }, h('span', { class: 'when' }, dateTime(failover.at_ms)), ' ', way(failover), failed && [' ', trouble('failed')]),
    s('svg', { 'aria-hidden': 'true' }, bars), h('p', { class: 'total' }, orDash(phases.total_ms, () => span(total(failover)))),
    h('p', { class: 'why' }, failover.cause ?? failover.why, failed && `; ${failed}`), h('p', { class: 'parts' }, parts));
}

function failovers(ns) {
  const latest = ns.failovers.slice(0, 6);
  const scale = Math.max(1000, ...latest.map(total));
  // The history is read together with the election.
  const withoutEntries = ns.election ? 'none recorded' : 'unknown: the history cannot be read from ZooKeeper';
  const about = [latest.length ? 'each bar shows how long no NameNode was active' : withoutEntries,
    ns.namenodes.some((node) => node.controller_java) && "; Hadoop's ZKFC does not record its failovers"];
  return section('Failovers', about, 'wide',
    h('ol', { class: 'failovers' }, latest.map((failover) => ended(failover, scale))));
}
