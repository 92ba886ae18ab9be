'use strict';

const REFRESH_INTERVAL_MS = 5000;
const REQUEST_TIMEOUT_MS = 5000;
// The alert JournalNodeDiskStalled has the same threshold.
const STALL_THRESHOLD_MS = 5000;
const INFO = 'Hadoop:service=JournalNode,name=JournalNodeInfo';
const JOURNALS = 'Hadoop:service=JournalNode,name=Journal-*';
const JVM = 'Hadoop:service=JournalNode,name=JvmMetrics';
const UNKNOWN = 'unknown';
// The values of the attribute Standing with which a journal does not receive the writer's edits.
const STANDINGS = { 'out-of-step': 'excluded by the writer', 'awaiting-writer': 'waiting for the writer' };

const byId = (id) => document.getElementById(id);
const time = (ms) => `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
// A bean has -1 for an unknown number.
const number = (value) => (value >= 0 ? value : UNKNOWN);
const segments = (count, kind) => count > 0 && `${count} ${kind} segment${count === 1 ? '' : 's'}`;

async function beans(pattern) {
  const response = await fetch('/jmx?qry=' + encodeURIComponent(pattern),
    { headers: { Prefer: 'text-attributes' }, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
  if (!response.ok) throw new Error('the JournalNode responded with HTTP status ' + response.status);
  return (await response.json()).beans;
}

function faultOf(bean) {
  if (bean.OutOfService) return 'out of service';
  if (bean.StalledMillis > STALL_THRESHOLD_MS) return `disk stalled for ${Math.floor(bean.StalledMillis / 1000)} s`;
  if (bean.FreeSpaceBytes >= 0 && bean.FreeSpaceBytes < bean.FreeSpaceReserveBytes) return 'disk full';
  return segments(bean.FailedSegments, 'failed') || segments(bean.DamagedSegments, 'damaged')
    || (bean.LastPromisedEpoch >= 0 && STANDINGS[bean.Standing]);
}

// A journal has no bean until the first request for it loads it.
function showJournal(id, bean) {
  const fault = bean && faultOf(bean);
  const state = !bean ? 'not loaded yet' : fault || (bean.LastPromisedEpoch < 0 ? 'not formatted' : 'in service');
  const written = !bean ? UNKNOWN : bean.LastJournalTimestamp > 0 ? time(bean.LastJournalTimestamp) : 'not since startup';
  const values = [id, state, number(bean?.LastWrittenTxId), number(bean?.CurrentLagTxns), written,
    number(bean?.LastPromisedEpoch), number(bean?.LastWriterEpoch)];
  const row = byId('journals').insertRow();
  if (fault) row.className = 'trouble';
  document.querySelectorAll('thead th').forEach((head, i) => {
    Object.assign(row.insertCell(), { textContent: values[i], className: head.className }).dataset.label = head.textContent;
  });
}

function showNode(info, journals, jvm) {
  byId('host').textContent = info.HostAndPort.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, () => jvm?.['tag.Hostname'] ?? location.hostname);
  byId('version').textContent = info.Version;
  byId('started').textContent = time(info.JNStartedTimeInMillis);
  byId('clusters').textContent = info.ClusterIds.join(', ') || UNKNOWN;
  const loaded = new Map(journals.map((bean) => [bean.modelerType.replace(/^Journal-/, ''), bean]));
  const ids = new Set([...loaded.keys(), ...Object.keys(JSON.parse(info.JournalsStatus))]);
  byId('journals').replaceChildren();
  ids.forEach((id) => showJournal(id, loaded.get(id)));
  byId('updated').textContent = time(Date.now());
}

// `reason` is null if the last refresh succeeded. Otherwise, the last values stay, but no journal keeps its state.
function showFailure(reason) {
  const text = reason ? `Cannot refresh: ${reason}. The values below are out of date.` : '';
  // A screen reader repeats the text whenever it is set, even if it has not changed.
  if (byId('state').textContent !== text) byId('state').textContent = text;
  document.title = reason ? 'No update: JournalNode' : 'JournalNode';
  document.body.className = reason ? 'stale' : '';
  if (reason) document.querySelectorAll('[data-label="State"]').forEach((cell) => { cell.textContent = UNKNOWN; });
}

async function refresh() {
  try {
    const [[info], journals, [jvm]] = await Promise.all([beans(INFO), beans(JOURNALS), beans(JVM)]);
    if (!info) throw new Error('the JournalNode sent no data');
    showNode(info, journals, jvm);
    showFailure(null);
  } catch (error) {
    const reasons = { TimeoutError: `the JournalNode did not respond within ${REQUEST_TIMEOUT_MS / 1000} s`, TypeError: 'the JournalNode is not responding' };
    showFailure(reasons[error.name] ?? error.message);
  }
  setTimeout(refresh, REFRESH_INTERVAL_MS);
}

refresh();
