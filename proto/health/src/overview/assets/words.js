
// ---- Formatting. An unknown value is null, or absent if an older server responds.

const known = (value) => value !== null && value !== undefined;
// Truncates overlong names, which would break the layout.
const brief = (text) => (text.length > 80 ? `${[...text].slice(0, 79).join('')}…` : text);
const name = (id) => brief(id.split('/').pop());
const join = (words) => (words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`);
const orDash = (value, show) => (known(value) ? show(value) : [h('span', { class: 'dim', 'aria-hidden': 'true' }, '–'), hidden('unknown')]);

// The end of the year 9999, the latest time that ISO 8601 writes with four digits.
const LAST_MS = 253402300799999;
const iso = (ms) => new Date(Math.min(ms, LAST_MS)).toISOString();
const clock = (ms) => `${iso(ms).slice(11, 19)} UTC`;
const day = (ms) => iso(ms).slice(0, 10);
const dateTime = (ms) => `${day(ms)} ${clock(ms)}`;

function span(ms) {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 59950) return `${+(ms / 1000).toFixed(ms < 9950 ? 1 : 0)} s`;
  const minutes = Math.floor(ms / 60000);
  const hours = Math.floor(minutes / 60);
  if (minutes < 60) return `${minutes} min${minutes < 10 ? ` ${Math.floor(ms / 1000) % 60} s` : ''}`;
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}
// A lower bound must be rounded down.
const atLeast = (ms) => `at least ${span(Math.floor(ms / 1000) * 1000)}`;
const ago = (ms) => `${span(ms).replace(/ \d+ s$/, '')} ago`;

const short = (n) => {
  if (n < 1e4) return String(Math.round(n));
  return n < 1e7 ? `${+(n / 1e3).toFixed(n < 1e5 ? 1 : 0)} k` : `${+(n / 1e6).toFixed(1)} M`;
};
const micros = (us) => {
  if (us < 1000) return `${Math.round(us)} µs`;
  return us < 1e6 ? `${+(us / 1000).toFixed(us < 1e4 ? 1 : 0)} ms` : `${+(us / 1e6).toFixed(1)} s`;
};
const bytes = (n) => {
  if (n < 2 ** 30) return `${Math.round(n / 2 ** 20)} MiB`;
  return n < 2 ** 40 ? `${Math.round(n / 2 ** 30)} GiB` : `${(n / 2 ** 40).toFixed(1)} TiB`;
};

// Digits are displayed in groups of three, but are copied as one number.
const digits = (n) => String(n).split(/(?=(?:\d{3})+$)/).map((part) => h('span', { class: 'digits' }, part));

// A host is shown by its first DNS label if that label is unique.
const host = (address) => (/^[\d[]/.test(address) ? address : address.split(/[.:]/)[0]);
function named(nodes) {
  const hosts = nodes.map((node) => host(node.address));
  const isUnique = (one) => hosts.indexOf(one) === hosts.lastIndexOf(one);
  return nodes.map((node, i) => ({ ...node, name: isUnique(hosts[i]) ? hosts[i] : node.address }));
}
const address = (node) => {
  const rest = node.address.startsWith(node.name) ? node.address.slice(node.name.length) : '';
  return [bold(brief(node.name)), dim(brief(rest).split(/(?=\.)/).map((part) => [h('wbr'), part]))];
};
