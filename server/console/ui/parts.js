// The components of pages.
import { h } from './dom.js';
import { ago, dateTime } from './format.js';

/** @type {(title: Child, more?: {above?: Child, beside?: Child, below?: Child, actions?: Child}) => VNode} */
export const heading = (title, { above, beside, below, actions } = {}) =>
    h('div.heading',
        h('div', above && h('p.above', above), h('div.title', h('h1', { tabindex: -1 }, title), beside),
            below && h('p.muted', below)),
        h('div.actions', actions));

/** @type {(title: string, body: Child, tools?: Child, key?: string) => VNode} */
export const card = (title, body, tools, key = title) =>
    h('section.card', { key }, h('div.card-head', h('h2', title), h('div.actions', tools)), body);

/** @type {(...text: Child[]) => VNode} */
export const empty = (...text) => h('p.empty', text);

/** @type {(...text: Child[]) => VNode} */
export const note = (...text) => h('p.note', text);

/** @type {(tone: Tone, text: string) => VNode} */
export const badge = (tone, text) => h(`span.badge.${tone}`, text);

/** @type {(tone: Tone, ...text: Child[]) => VNode} */
export const callout = (tone, ...text) => h(`p.callout.${tone}`, text);

/** @type {(text: string) => Child} A manager's message, whose commands are in backquotes. */
export const withCode = text => text.split('`').map((part, index) => index % 2 ? h('code', part) : part);

/** @type {(at: number | undefined) => Child} */
export const age = at => at !== undefined && h('time', { title: dateTime(at) }, ago(at));

/** @type {(label: string, value: Child, below: Child, more?: {href?: string, tone?: Tone}) => VNode} */
export const tile = (label, value, below, { href, tone } = {}) =>
    h(href ? 'a.tile' : 'div.tile', { href }, h('span.muted', label), h('strong', value),
        h('span.below', tone && h(`span.dot.${tone}`), below));

/**
 * A bar that illustrates the text next to it.
 * @type {(whole: number, ...parts: [number, Tone][]) => VNode}
 */
export const meter = (whole, ...parts) =>
    h('span.meter', parts.map(([part, tone]) =>
        h(`span.${tone}`, { style: { width: `${whole > 0 ? Math.min(100, 100 * part / whole) : 0}%` } })));

/** @type {(pairs: [string, Child][]) => VNode} */
export const facts = pairs =>
    h('dl.facts', pairs.map(([name, value]) => (value || value === 0) && h('div', h('dt', name), h('dd', value))));

/**
 * A column's name may end with classes: ".number" for figures, ".wide" to hide it on narrow screens.
 * @template T
 * @param {string} label
 * @param {T[]} rows
 * @param {(row: T) => unknown} keyOf
 * @param {Record<string, false | ((row: T) => Child)>} columns
 */
export function table(label, rows, keyOf, columns) {
    const shown = Object.entries(columns).flatMap(([name, cell]) => {
        const [title, ...classes] = name.split('.');

        return cell ? { title, classes: ['', ...classes].join('.'), cell } : [];
    });

    return h('div.scrolls', { tabindex: 0, role: 'group', 'aria-label': label }, h('table',
        h('thead', h('tr', shown.map(({ title, classes }) => h(`th${classes}`, { scope: 'col' }, h('span', title))))),
        h('tbody', rows.map(row =>
            h('tr', { key: keyOf(row) }, shown.map(({ classes, cell }) => h(`td${classes}`, cell(row))))))));
}

/**
 * Render a source's value with `view`, or show why it has none.
 * @template T
 * @param {Source<T>} source
 * @param {(value: T) => Child} view
 * @returns {Child}
 */
export function loaded(source, view) {
    if (source.value !== undefined)
        return view(source.value);
    if (source.isDenied)
        return empty(h('strong', 'Your key may not read this. '), source.error?.message);
    return source.error ? empty(source.error.message) : h('p.empty.loading', 'Loading…');
}

/** @type {(label: string, typed: (text: string) => void) => VNode} */
export const search = (label, typed) => h('input', {
    type: 'search', placeholder: label, 'aria-label': label, maxlength: 200, spellcheck: 'false',
    oninput: (/** @type {{target: HTMLInputElement}} */ event) => typed(event.target.value.trim()),
});

/**
 * A group of buttons of which exactly one is selected.
 * @template T
 * @param {string} label
 * @param {Record<string, T>} options
 * @param {T} current
 * @param {(value: T) => void} chosen
 */
export const choice = (label, options, current, chosen) =>
    h('div.choice', { role: 'group', 'aria-label': label }, Object.entries(options).map(([text, value]) =>
        h('button', { 'aria-pressed': String(value === current), onclick: () => chosen(value) }, text)));

/** @type {(cluster: string, name: string) => string} */
export const serviceHref = (cluster, name) => `#/services/${cluster}/${name}`;

/** @param {string} name */
export const alarmHref = name => `#/alarms/${encodeURIComponent(name)}`;

/** @type {(cluster: string, group: string) => Child} */
export function groupLink(cluster, group) {
    const name = /^service:([\w-]+)$/.exec(group)?.[1];

    return name ? h('a', { href: serviceHref(cluster, name) }, name) : group;
}
