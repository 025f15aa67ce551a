// One worker, with its tasks.
import { cais } from '../api/client.js';
import { watchOverview } from '../live/overview.js';
import { actionButton } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { bytes, counted, number } from '../ui/format.js';
import { badge, callout, empty, heading, loaded, tile } from '../ui/parts.js';
import { workerState } from '../ui/states.js';
import { taskList } from '../views/task_list.js';

/** @param {WorkerSummary} worker */
function drainButton({ id, name, status, runningTasks }) {
    if (status === 'DRAINING')
        return actionButton(cais('ActivateWorker', { name: id }), {
            label: 'Activate', title: `Activate ${name}?`, text: 'The worker gets tasks again.', done: `${name} is active.`,
        });
    return actionButton(cais('DrainWorker', { name: id }), {
        label: 'Drain', title: `Drain ${name}?`, isDestructive: true, done: `${name} is draining.`,
        text: `The worker runs ${counted(runningTasks, 'task')}, and gets no new ones until you activate it. Each task ` +
            'of a service is replaced on another worker, and then stopped. Standalone tasks stay, and so do tasks that a volume holds.',
    });
}

/** @type {(worker: WorkerSummary, zone: string) => Child} */
const summary = (worker, zone) => [
    !worker.connected && callout('bad', 'This worker is not responding. Its services’ tasks are replaced elsewhere, if there is capacity and nothing ties them to it.'),
    worker.impairment && callout('warn', worker.impairment),
    h('div.tiles',
        tile('Zone', zone, [`Cluster ${worker.cluster}`, worker.capacityProvider && `, pool ${worker.capacityProvider}`]),
        tile('Running tasks', number(worker.runningTasks), `${number(worker.pendingTasks)} pending`),
        tile('CPU reserved', number(worker.reservedCpu / 1024), `of ${counted(worker.cpu / 1024, 'vCPU')}`),
        tile('Memory reserved', bytes(worker.reservedMemory * 2 ** 20), `of ${bytes(worker.memory * 2 ** 20)}`)),
];

/** @type {(page: Page, id: string) => View} */
export function workerPage(page, id) {
    const overview = watchOverview(page, () => ({ maxServices: 0, match: id }));
    const tasks = taskList(page, { worker: id }, 50);

    return () => {
        const zone = overview.value?.zones.find(each => each.workers.some(worker => worker.id === id));
        const worker = zone?.workers.find(each => each.id === id);

        return [
            heading(worker?.name ?? 'Worker', { above: h('a', { href: '#/machines' }, 'Machines'),
                                                beside: worker && badge(...workerState(worker)), actions: worker && drainButton(worker) }),
            loaded(overview, () => zone && worker ? [summary(worker, zone.name), tasks()]
                                                  : empty('There is no such worker, or it has left the cluster.')),
        ];
    };
}
