// Managers and workers.
import { overZones, watchManagers, watchOverview } from '../live/overview.js';
import { h } from '../ui/dom.js';
import { dateTime, duration, number } from '../ui/format.js';
import { badge, card, empty, heading, loaded, meter, note, search, table } from '../ui/parts.js';
import { isSilent, managerState, workerState } from '../ui/states.js';

const SHOWN = 100; // Workers per zone.

/** @type {(part: number, whole: number) => VNode} */
const share = (part, whole) =>
    h('span.gauge', meter(whole, [part, 'busy']), h('span', `${whole ? Math.round(100 * part / whole) : 0} %`));

/** @param {Managers} value */
const managerTable = ({ managers }) => table('Managers', managers, manager => manager.name, {
    'Manager': manager => h('span.name', manager.name),
    'Role': manager => [badge(...managerState(manager)),
                        isSilent(manager) && manager.silentMs && h('span.muted', ` for ${duration(manager.silentMs / 1000)}`)],
    'Zone': manager => manager.zone,
    'Address.wide': manager => h('span.muted', manager.address),
    'Version.wide': manager => h('span.muted', manager.release),
    'Certificate expires.wide': ({ certificateEndsAt: at }) => h('span.muted', at && dateTime(at).slice(0, 10)),
    'Entries behind.wide.number': manager => number(manager.lag ?? 0),
});

/** @param {Overview} overview */
function workerTable(overview) {
    const rows = overview.zones.flatMap(zone => zone.workers.map(worker => ({ ...worker, zone: zone.name })));
    const matching = overZones(overview, zone => zone.matchingWorkers);

    if (rows.length === 0)
        return empty('No workers match.');
    return [table('Workers', rows, worker => worker.id, {
        'Worker': worker => [h('a.name', { href: `#/machines/${worker.id}` }, worker.name),
                             worker.impairment && h('p.reason', worker.impairment)],
        'Status': worker => badge(...workerState(worker)),
        'Zone': worker => worker.zone,
        'Pool.wide': worker => h('span.muted', worker.capacityProvider),
        'CPU reserved.wide': worker => share(worker.reservedCpu, worker.cpu),
        'Memory reserved.wide': worker => share(worker.reservedMemory, worker.memory),
        'Tasks.number': worker => number(worker.runningTasks + worker.pendingTasks),
    }), matching > rows.length &&
        note(`These are ${number(rows.length)} of ${number(matching)}. Type part of a name to find the others.`)];
}

/** @type {(page: Page) => View} */
export function machinesPage(page) {
    let match = '';
    const managers = watchManagers(page);
    const overview = watchOverview(page, () => ({ maxServices: 0, maxWorkers: SHOWN, match }));

    return () => [
        heading('Machines', { below: 'Managers store the state and schedule tasks. Workers run the tasks.' }),
        card('Managers', managers.error ? empty(managers.error.message) : loaded(managers, managerTable),
            managers.value && h('span.muted', `Term ${number(managers.value.term)}`)),
        card('Workers', loaded(overview, workerTable), search('Find a worker', text => {
            match = text;
            overview.reload();
        })),
    ];
}
