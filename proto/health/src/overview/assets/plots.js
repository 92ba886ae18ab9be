
// ---- Charts of the last hours.

const HEIGHT = 112;
// Up to this number of samples, each sample is marked with a dot.
const FEW_SAMPLES = 12;

// A scale consists of its ticks and a function that maps a value to a y coordinate.
function linear(top) {
  const third = top / 3;
  const unit = 10 ** Math.floor(Math.log10(third));
  const step = Math.max(1, [1, 2, 5, 10].find((factor) => factor * unit >= third) * unit);
  const end = step * Math.max(2, Math.ceil(top / step));
  const ticks = Array.from({ length: Math.round(end / step) + 1 }, (_, i) => i * step);
  return { ticks, y: (value) => HEIGHT - 2 - (value / end) * (HEIGHT - 10) };
}
function logarithmic(top, values) {
  const lowest = Math.min(top, ...values.filter((value) => value > 0));
  const low = Math.floor(Math.log10(Math.max(1, lowest)));
  const high = Math.max(low + 2, Math.ceil(Math.log10(top)));
  const ticks = Array.from({ length: high - low + 1 }, (_, i) => 10 ** (low + i));
  return { ticks, y: (value) => HEIGHT - 2 - ((Math.log10(Math.max(value, 10 ** low)) - low) / (high - low)) * (HEIGHT - 10) };
}

// Splits a series at its gaps. Each run has the index of its first sample.
function runs(values) {
  const found = [];
  values.forEach((value, i) => {
    if (!known(value)) return;
    if (i > 0 && known(values[i - 1])) found.at(-1).values.push(value);
    else found.push({ from: i, values: [value] });
  });
  return found;
}
const points = (run, y) => run.values.map((value, i) => `${run.from + i} ${y(value).toFixed(1)}`).join('L');
const line = (values, y) => runs(values).map((run) => `M${points(run, y)}`).join('');
const area = (values, y) => runs(values).map((run) => `M${run.from} ${y(0)}L${points(run, y)}V${y(0)}z`).join('');
// A sample between two gaps has no line, so it always needs a dot.
const dots = (values, y, hasFewSamples) => runs(values).filter((run) => hasFewSamples || run.values.length === 1)
  .flatMap((run) => run.values.map((value, i) => `M${run.from + i} ${y(value).toFixed(1)}h0`)).join('');

// Labels up to four samples with their times.
function timeAxis(time) {
  const last = time.count - 1;
  const label = (i, share, anchor) => s('text', { x: `${share * 100}%`, y: '85%', 'text-anchor': anchor }, time.name(i));
  const indexes = [...new Set([0, 1, 2, 3].map((third) => Math.round((last * third) / 3)))];
  return s('svg', { class: 'times', 'aria-hidden': 'true' }, last === 0 ? label(0, 0.5, 'middle')
    : indexes.map((i) => label(i, i / last, { 0: 'start', [last]: 'end' }[i] ?? 'middle')));
}

function plot(title, time, lines, show, { least, scale }) {
  const values = lines.flatMap((one) => one.values).filter(known);
  if (!values.length) return h('figure', null, h('figcaption', null, h('h3', null, title)), h('p', { class: 'dim' }, 'No samples in this period.'));
  const highest = values.reduce((a, b) => Math.max(a, b));
  const { ticks, y } = scale(Math.max(highest, least), values);
  const last = time.count - 1;
  // The x coordinate is the index of a sample. A single sample is centred.
  const [left, width] = last === 0 ? [-0.5, 1] : [0, last];
  const key = (one, i) => h('span', null,
    lines.length > 1 && s('svg', { 'aria-hidden': 'true' }, s('path', { class: `line line${i % 5}`, d: 'M0 4H20' })),
    one.name && `${one.name} `, bold(known(one.values[time.at]) ? show(one.values[time.at]) : '–'));
  return h('figure', null,
    h('figcaption', null, h('h3', null, title), h('div', { class: 'key' }, lines.map(key))),
    h('div', { class: 'area' },
      s('svg', { 'aria-hidden': 'true' }, ticks.map((tick) => s('text', { x: '85%', y: `${((y(tick) + 4) / HEIGHT) * 100}%`, 'text-anchor': 'end' }, show(tick)))),
      s('svg', {
        class: 'data', viewBox: `${left} 0 ${width} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img',
        'aria-label': `${title} from ${time.name(0)} to ${time.name(last)} UTC: maximum ${show(highest)}`,
      },
        ticks.map((tick) => s('path', { class: 'rule', d: `M${left} ${y(tick)}h${width}` })),
        lines.length === 1 && s('path', { class: 'fill', d: area(lines[0].values, y) }),
        lines.map((one, i) => [s('path', { class: `line line${i % 5}`, d: line(one.values, y) }),
          s('path', { class: `dots line${i % 5}`, d: dots(one.values, y, time.count <= FEW_SAMPLES) })]),
        time.events.map((i) => s('path', { class: 'event', d: `M${i} 0V${HEIGHT}` })),
        time.isPast && s('path', { class: 'cursor', d: `M${time.at} 0V${HEIGHT}` })),
      timeAxis(time)));
}

// The server pads every series to three hours. Returns the series from the first sample on, or null if there is none.
function withoutLeadingGap(hours) {
  const series = [hours.txns_per_second, ...hours.nodes.flatMap((node) => [node.sync_p99_micros, node.lag_txns])];
  const first = Math.min(...series.map((values) => values.findIndex(known)).filter((i) => i >= 0));
  if (first === Infinity) return null;
  return {
    count: Math.max(...series.map((values) => values.length)) - first,
    from_ms: hours.from_ms + first * hours.step_ms,
    step_ms: hours.step_ms,
    txns_per_second: hours.txns_per_second.slice(first),
    nodes: hours.nodes.map((node) => ({ ...node, sync_p99_micros: node.sync_p99_micros.slice(first), lag_txns: node.lag_txns.slice(first) })),
  };
}

function plots(ns) {
  if (!ns.hours) return null;
  const hours = withoutLeadingGap(ns.hours);
  if (!hours) return section('History', 'no samples yet', 'history');
  const { count } = hours;
  const index = (ms) => (ms - hours.from_ms) / hours.step_ms;
  const chosen = state.hover ?? state.chosen;
  const at = chosen === null ? count - 1 : Math.min(count - 1, Math.max(0, Math.round(index(chosen))));
  const began = [...ns.failovers.map((failover) => failover.at_ms), ns.failover?.began_ms].filter(known);
  const time = {
    count, at, isPast: at < count - 1, name: (i) => clock(hours.from_ms + i * hours.step_ms).slice(0, 5),
    events: began.map(index).filter((i) => i >= 0 && i <= count - 1),
  };
  const nodes = named(hours.nodes);
  const lines = (key) => nodes.map((node) => ({ name: node.name, values: node[key] }));
  const slider = count > 1 && h('label', { class: 'time' }, time.isPast ? `Values at ${time.name(at)} UTC` : 'Latest values', h('input', {
    type: 'range', id: 'time', min: 0, max: count - 1, value: at, 'aria-label': 'Time of the displayed values', 'aria-valuetext': `${time.name(at)} UTC`,
    'data-from': hours.from_ms, 'data-step': hours.step_ms,
  }));
  const period = count > 1 ? `last ${span((count - 1) * hours.step_ms).replace(/ 0 (s|min)$/, '')}` : 'one sample so far';
  const title = h('h2', null, 'History', small(period, '; times in UTC', time.events.length > 0 && '; a dotted vertical line marks a failover'));
  return h('section', { class: 'history' }, h('div', { class: 'title' }, title, slider), h('div', { class: 'plots' },
    plot('Journal sync latency, p99', time, lines('sync_p99_micros'), micros, { least: 1000, scale: logarithmic }),
    plot('Transactions per second', time, [{ values: hours.txns_per_second }], short, { least: 10, scale: linear }),
    plot('Lag in transactions', time, lines('lag_txns'), short, { least: 100, scale: linear })));
}
