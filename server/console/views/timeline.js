// A live version of a rehearsal report's timeline: tasks in each zone, the leader, whether
// services respond, and which faults are active.
import { COLOURS } from '../ui/chart.js';
import { h } from '../ui/dom.js';
import { duration } from '../ui/format.js';

const LABEL_PERCENT = 2.5; // A narrower block has no space for a label.
const TICKS = 6;

/** @typedef {string | number | boolean | null | undefined} Value */
/** @typedef {{value: Value, from: number, to: number}} Run */

/**
 * The intervals in which a value stayed the same, from `start` on.
 * @type {(timeline: Timeline, start: number, valueOf: (seen: Seen) => Value) => Run[]}
 */
function runsOf({ looks, now }, start, valueOf) {
    /** @type {Run[]} */
    const runs = [];

    looks.forEach(({ at, seen }, i) => {
        const value = seen ? valueOf(seen) : undefined, to = looks[i + 1]?.at ?? now, last = runs.at(-1);

        if (last && last.value === value)
            last.to = to;
        else
            runs.push({ value, from: at, to });
    });
    return runs.filter(run => run.to > start && run.value !== undefined && run.value !== null);
}

/**
 * The intervals in which each fault was active, from `start` on.
 * @type {(timeline: Timeline, start: number) => Map<string, Run[]>}
 */
function faultsOf({ faults, now }, start) {
    const ends = new Map(faults.filter(entry => !entry.statement).map(entry => [entry.number, entry.at]));
    /** @type {Map<string, Run[]>} */
    const byStatement = new Map();

    for (const { at, number, statement } of faults) {
        const to = ends.get(number) ?? now;

        if (statement && to > start)
            byStatement.set(statement, [...byStatement.get(statement) ?? [], { value: !ends.has(number), from: at, to }]);
    }
    return byStatement;
}

/** @type {(order: Timeline['orders'][number]) => string} */
const commandOf = ({ verb, args = [] }) => (verb === 'inject' ? args : [verb === 'withdraw' ? 'heal' : verb, ...args]).join(' ');

/** @param {Run[]} runs */
function silenceOf(runs) {
    const longest = Math.max(0, ...runs.filter(run => !run.value).map(run => run.to - run.from));

    return longest > 0 ? `silent for ${(longest / 1000).toFixed(1)} s` : 'always answered';
}

/**
 * @param {Timeline} timeline
 * @param {number} spanMs How far back it goes.
 * @param {string[]} managers Their names.
 */
export function timelineView(timeline, spanMs, managers) {
    const start = timeline.now - spanMs, seen = timeline.looks.at(-1)?.seen;
    const x = (/** @type {number} */ at) => Math.max(0, 100 * (at - start) / spanMs);
    const zones = Object.keys(seen?.zones ?? {}).map(name => ({ name, runs: runsOf(timeline, start, each => each.zones[name]) }));
    const maxTasks = Math.max(1, ...zones.flatMap(zone => zone.runs.map(run => Number(run.value))));
    const orders = timeline.orders.filter(order => order.at >= start);

    /** @type {(run: Run, kind: string, label?: Value, height?: number) => VNode} */
    const block = ({ from, to }, kind, label, height = 100) => h(`span.block.${kind}`,
        { key: from, style: { left: `${x(from)}%`, width: `${x(to) - x(from)}%`, height: `${height}%` } },
        x(to) - x(from) > LABEL_PERCENT && h('span', label));

    /** @type {(kind: string, name: string, now: Child, blocks: Child) => VNode} */
    const row = (kind, name, now, blocks) => h(`div.lane.${kind}`, { key: `${kind} ${name}` },
        h('p', h('span.name', name), h('span.muted', now)),
        h('div.track', { 'aria-hidden': 'true' }, blocks,
            orders.map(order => h('span.mark', { style: { left: `${x(order.at)}%` } }))));

    return h('div.timeline',
        h('div.lane.orders', { 'aria-hidden': 'true' }, h('p'), h('div.track',
            orders.map((order, i) => h('span.pin', { style: { left: `${x(order.at)}%` } }, i + 1)))),
        zones.map(({ name, runs }) => row('tasks', name, `${seen?.zones[name]} running`,
            runs.filter(run => run.value).map(run => block(run, 'level', run.value, 100 * Number(run.value) / maxTasks)))),
        row('bar', 'Leader', seen?.leader ?? 'none', runsOf(timeline, start, each => each.leader).map(run =>
            block(run, `leader.series-${managers.indexOf(String(run.value)) % COLOURS}`, run.value))),
        Object.keys(seen?.services ?? {}).map(name => {
            const runs = runsOf(timeline, start, each => each.services[name]);

            return runs.length > 0 && row('bar', name, silenceOf(runs), runs.map(run => block(run, run.value ? 'good' : 'bad')));
        }),
        [...faultsOf(timeline, start)].map(([statement, runs]) =>
            row('bar.fault', statement, runs.some(run => run.value) ? 'active' : 'ended', runs.map(run => block(run, 'warn')))),
        h('div.lane', { 'aria-hidden': 'true' }, h('p'), h('div.ticks', Array.from({ length: TICKS + 1 }, (_, i) =>
            h('span', i < TICKS ? `−${(TICKS - i) * spanMs / TICKS / 1000} s` : 'now')))),
        orders.length > 0 && h('ol.order-list', { 'aria-label': 'Commands' }, orders.map((order, i) =>
            h('li', h('span.pin', i + 1), h('code', commandOf(order)), h('span.muted', `${duration((timeline.now - order.at) / 1000)} ago`)))));
}
