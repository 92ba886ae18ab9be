
// ---- Elements. Data from the server is always inserted as text, never as markup.

function build(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value !== undefined && value !== null && value !== false) node.setAttribute(name, value);
  }
  const isShown = (child) => child !== undefined && child !== null && child !== false && child !== '';
  node.append(...children.flat(9).filter(isShown));
  return node;
}
// Ordinary words stay whole. Only a longer word, such as a host name or a path, may break anywhere.
const LONG_WORD = /(\S{16,})/;
function breakable(child) {
  if (typeof child !== 'string') return child;
  return child.split(LONG_WORD).map((part, i) => (i % 2 ? build(document.createElement('span'), { class: 'long' }, [part]) : part));
}
const h = (tag, attributes, ...children) => build(document.createElement(tag), attributes, children.flat(9).map(breakable));
const s = (tag, attributes, ...children) =>
  build(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

// Identifies a node among its siblings: by its `data-key` if it has one, and otherwise by its first class.
const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? node.classList?.[0]}`;

// Changes only what differs, so that a refresh does not disturb selections, the focus or screen readers.
function morph(old, next) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== next.data) old.data = next.data;
    return;
  }
  for (const { name } of [...old.attributes]) if (!next.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  if (old.nodeName === 'INPUT' && old.value !== next.value) old.value = next.value;
  const unmatched = [...old.childNodes];
  const children = [...next.childNodes].map((child) => {
    const at = unmatched.findIndex((candidate) => identity(candidate) === identity(child));
    if (at < 0) return child;
    const [kept] = unmatched.splice(at, 1);
    morph(kept, child);
    return kept;
  });
  unmatched.forEach((child) => child.remove());
  children.forEach((child, i) => old.childNodes[i] === child || old.insertBefore(child, old.childNodes[i] ?? null));
}

const dim = (...children) => h('span', { class: 'dim' }, children);
const hidden = (...children) => h('span', { class: 'hidden' }, children);
const small = (...children) => h('small', null, children);
const bold = (...children) => h('b', null, children);
// The daemons' own texts mark commands with backticks. Never use this function for a user's text.
const prose = (text) => text.split(/`([^`]+)`/).map((part, i) => (i % 2 ? h('code', null, part) : part));

// Each level has a shape and a word, so that no information depends on colour alone.
const CIRCLE = 'M8 0a8 8 0 0 1 0 16A8 8 0 0 1 8 0z';
const MARKS = {
  ok: { word: 'No problem found', colour: '#17734a', shape: CIRCLE, sign: 'M4.5 8.4 7 10.8l4.6-5.2' },
  warning: { word: 'Needs attention', colour: '#b26a00', shape: 'M8 .6 16 15H0z', sign: 'M8 6v3.6M8 12.2v.1' },
  trouble: {
    word: 'Trouble', colour: '#b3261e',
    shape: 'M4.7 0h6.6L16 4.7v6.6L11.3 16H4.7L0 11.3V4.7z', sign: 'm5.2 5.2 5.6 5.6m0-5.6-5.6 5.6',
  },
  busy: { word: 'In progress', colour: '#1d5fb8', shape: CIRCLE, sign: 'M8 4v4.2l2.8 1.7' },
  unknown: { word: 'Unknown', colour: '#55616d', shape: 'M1 1h14v14H1z', sign: 'M4.5 8h7' },
};

const mark = (look) => s('svg', { class: `mark ${look}`, viewBox: '0 0 16 16', 'aria-hidden': 'true' },
  s('path', { d: MARKS[look].shape }), s('path', { class: 'sign', d: MARKS[look].sign }));

function icon(look) {
  const { colour, shape, sign } = MARKS[look];
  const svg = s('svg', { viewBox: '0 0 16 16' }, s('path', { fill: colour, d: shape }),
    s('path', { fill: 'none', stroke: '#fff', 'stroke-width': 2, 'stroke-linecap': 'round', d: sign }));
  return `data:image/svg+xml,${encodeURIComponent(new XMLSerializer().serializeToString(svg))}`;
}

const trouble = (text, look = 'trouble') => h('span', { class: look }, mark(look), ' ', bold(text));
