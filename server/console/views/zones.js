// Zones side by side, each with its managers and workers, and a square for each task.
import { cais } from '../api/client.js';
import { actionButton } from '../ui/dialog.js';
import { COLOURS } from '../ui/chart.js';
import { h } from '../ui/dom.js';
import { counted, number } from '../ui/format.js';
import { badge, empty } from '../ui/parts.js';
import { CONDITIONS, managerState, workerState, zoneState } from '../ui/states.js';

/** @typedef {Map<string, string>} Palette The CSS class of each task group that has a colour. */

/** @param {string} group */
const groupName = group => group.replace(/^service:/, '');

/**
 * The largest groups get a colour, in name order, so that colours are stable while counts change.
 * Services in trouble get the tone of their condition instead, and another shape.
 * @param {ZoneSummary[]} zones
 * @param {ServiceSummary[]} services
 * @returns {Palette}
 */
function paletteOf(zones, services) {
    /** @type {Map<string, number>} */
    const counts = new Map();

    for (const { name, count } of zones.flatMap(zone => zone.workers).flatMap(worker => worker.tasks))
        counts.set(name, (counts.get(name) ?? 0) + count);
    const names = [...counts].sort((a, b) => b[1] - a[1] || a[0].localeCompare(b[0]))
        .slice(0, COLOURS).map(([name]) => name).sort();
    const palette = new Map(names.map((name, i) => [name, `series-${i}`]));
    for (const { name, condition, problem } of services)
        if (problem && counts.has(`service:${name}`))
            palette.set(`service:${name}`, `troubled.${CONDITIONS[condition][0]}`);
    return palette;
}

/** @type {(worker: WorkerSummary, palette: Palette) => VNode} */
function workerRow(worker, palette) {
    const [tone, word] = workerState(worker);
    const groups = [...worker.tasks].sort((a, b) => a.name.localeCompare(b.name));
    const squares = groups.flatMap(({ name, count }) =>
        Array(count).fill(h(`span.swatch.${palette.get(name) ?? 'other'}`, { title: groupName(name) })));
    const description = groups.map(({ name, count }) => `${count} of ${groupName(name)}`).join(', ');

    return h('li', { key: worker.id }, h('a.machine', { href: `#/machines/${worker.id}` },
        h(`span.dot.${tone}`), h('span.name', worker.name),
        h('span.squares', { role: description && 'img' || null, 'aria-label': description || null }, squares),
        tone === 'good' ? h('span.muted', worker.capacityProvider?.replace(/^FARGATE(_SPOT)?$/, (_, spot) => spot ? 'Spot' : 'Fargate'))
                        : badge(tone, word),
        h('span.count', number(worker.runningTasks + worker.pendingTasks))));
}

/** @param {Manager} manager */
function managerRow(manager) {
    const [tone, word] = managerState(manager);

    return h('li', { key: manager.name }, h('a.machine', { href: '#/machines' },
        h(`span.dot.${tone === 'bad' || tone === 'warn' ? tone : 'good'}`), h('span.name', manager.name),
        h('span.squares.muted', 'manager'), badge(tone, word)));
}

/** @param {ZoneSummary} zone */
function zoneButton({ name, status, runningTasks }) {
    if (status !== 'OPEN')
        return actionButton(cais('SetZone', { name, status: 'OPEN' }), {
            label: 'Reopen', name: `Reopen ${name}`, title: `Reopen ${name}?`, done: `${name} is open.`,
            text: 'The zone gets tasks again. Services that balance their zones move some there.',
        });
    return actionButton(cais('SetZone', { name, status: 'EVACUATING' }), {
        label: 'Evacuate', name: `Evacuate ${name}`, title: `Evacuate ${name}?`, isDestructive: true,
        text: `The zone runs ${counted(runningTasks, 'task')}, and gets no new ones until you reopen it. Each task ` +
            'of a service is replaced in another zone, and then stopped. Standalone tasks and managers stay.',
        done: `${name} is being evacuated.`,
    });
}

/** @type {(name: string, zone: ZoneSummary | undefined, managers: Manager[], palette: Palette) => VNode} */
function zoneCard(name, zone, managers, palette) {
    const state = zone && zoneState(zone), hidden = zone ? zone.workerCount - zone.workers.length : 0;

    return h(`section.card.zone.${state?.[0] ?? 'idle'}`, { key: name, 'aria-label': name },
        h('div.card-head', h('h3', name), state && badge(...state)),
        managers.length > 0 && h('ul.managers', managers.map(managerRow)),
        h('ul.workers', zone?.workers.map(worker => workerRow(worker, palette))),
        hidden > 0 && h('a.more', { href: '#/machines' }, `${number(hidden)} more`),
        zone && h('div.zone-foot',
            h('span.muted', `${counted(zone.runningTasks, 'task')} on ${counted(zone.workerCount - zone.lostWorkers, 'worker')}`),
            zoneButton(zone)));
}

/** @type {(zones: ZoneSummary[], managers: Manager[], services: ServiceSummary[]) => VNode} */
export function zoneBoard(zones, managers, services) {
    const names = [...new Set([...zones.map(zone => zone.name), ...managers.map(manager => manager.zone)])].sort();
    const palette = paletteOf(zones, services);

    return h('section',
        h('div.section-head', h('h2', 'Zones'),
            h('p.legend', [...palette].map(([name, colour]) => h('span', h(`span.swatch.${colour}`), groupName(name))))),
        h('div.zones', names.map(name => zoneCard(name, zones.find(zone => zone.name === name),
            managers.filter(manager => manager.zone === name), palette))),
        zones.length === 0 && empty('No worker has joined yet. ', h('code', 'cais setup worker'), ' adds one.'));
}
