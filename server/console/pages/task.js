// One task: what it waits for or why it has stopped, its containers, and its logs.
import { ecs, send } from '../api/client.js';
import { actionButton } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { nameIn, sentenceCase, shortId } from '../ui/format.js';
import { age, badge, callout, card, empty, facts, groupLink, heading, loaded, table } from '../ui/parts.js';
import { taskState } from '../ui/states.js';
import { logView } from '../views/log_view.js';
import { readTasks } from '../views/task_list.js';

/** @type {Record<string, string>} */
const DEPENDENCIES = { START: 'has started', COMPLETE: 'has exited', SUCCESS: 'has exited successfully', HEALTHY: 'is healthy' };

/** @type {(task: Task, definitions: ContainerDefinition[]) => string[]} */
const dependenciesOf = (task, definitions) => definitions
    .filter(({ name }) => task.containers.some(each => each.name === name && each.lastStatus === 'PENDING'))
    .flatMap(({ name, dependsOn = [] }) => dependsOn.map(({ containerName, condition }) =>
        `Container ${name} starts when ${containerName} ${DEPENDENCIES[condition]}.`));

/**
 * @param {Task} task
 * @param {ContainerDefinition[]} definitions
 * @returns {string | null} What the task is waiting for.
 */
function awaited(task, definitions) {
    if (task.lastStatus === 'STOPPED')
        return null;
    if (task.desiredStatus === 'STOPPED')
        return task.lastStatus === 'DEACTIVATING' ? 'Waiting for its last requests to finish.' : 'Waiting for its containers to exit.';
    if (task.lastStatus === 'RUNNING')
        return null;
    if (task.pullStartedAt && !task.pullStoppedAt)
        return 'Waiting for its images to be pulled.';
    return dependenciesOf(task, definitions).join(' ') ||
        'Waiting for its worker to prepare its images, network and volumes.';
}

/** @param {Container} container */
const addresses = ({ networkBindings = [], networkInterfaces = [] }) => [
    ...networkBindings.map(each => `${each.bindIP}:${each.hostPort}`), ...networkInterfaces.map(each => each.privateIpv4Address),
].join(', ');

/** @param {Container[]} containers */
const containerTable = containers => table('Containers', containers, each => each.name, {
    'Container': each => [h('span.name', each.name), each.reason && h('p.reason', each.reason)],
    'Status': each => badge(...taskState(each.lastStatus, each.healthStatus === 'UNHEALTHY')),
    'Image.wide': each => h('span.muted', each.image),
    'Address.wide': addresses,
    'Exit code.number': containers.some(each => each.exitCode !== undefined) && (each => each.exitCode),
});

/** @type {(cluster: string, task: Task, summary?: TaskSummary) => VNode} */
const taskFacts = (cluster, task, summary) => facts([
    ['Id', h('span.id', nameIn(task.taskArn))],
    ['Service or group', groupLink(cluster, task.group)],
    ['Member', summary?.member],
    ['Task definition', nameIn(task.taskDefinitionArn)],
    ['Worker', summary?.worker && [h('a', { href: `#/machines/${summary.workerId}` }, summary.worker), `, ${summary.zone}`]],
    ['Reserves', [task.cpu && `${task.cpu} CPU units`, task.memory && `${task.memory} MiB`].filter(Boolean).join(', ')],
    ['Health', task.healthStatus !== 'UNKNOWN' && task.healthStatus && sentenceCase(task.healthStatus)],
    ['Created', age(task.createdAt)], ['Started', age(task.startedAt)], ['Stopped', age(task.stoppedAt)],
]);

/** @type {(cluster: string, id: string, task: Task) => Child} */
const stopButton = (cluster, id, task) => task.desiredStatus !== 'STOPPED' &&
    actionButton(ecs('StopTask', { cluster, task: id, reason: 'Stopped in the console' }), {
        label: 'Stop', title: `Stop task ${shortId(id)}?`, isDestructive: true, done: 'The task is stopping.',
        text: task.group.startsWith('service:') ? 'Its service starts another one.' : 'It will not be restarted.',
    });

/** @type {(page: Page, cluster: string, id: string) => View} */
export function taskPage(page, cluster, id) {
    /** @type {TaskSummary | undefined} */
    let summary;
    let lookupStatus = ''; // The task's status at the last lookup of its worker, which may scan all tasks.
    /** @type {ContainerDefinition[] | undefined} */
    let definitions;

    /** A key that is denied the other calls still sees the task. @returns {Promise<Task | null>} */
    async function read() {
        /** @type {{tasks: Task[]}} */
        const { tasks: [task] } = await send(ecs('DescribeTasks', { cluster, tasks: [id] }));

        if (!task)
            return null;
        definitions ??= await send(ecs('DescribeTaskDefinition', { taskDefinition: task.taskDefinitionArn }))
            .then(answer => answer.taskDefinition.containerDefinitions, () => []);
        if (!summary?.worker && lookupStatus !== task.lastStatus) {
            lookupStatus = task.lastStatus;
            summary = await readTasks({ match: id, stopped: lookupStatus === 'STOPPED' }, 1).then(({ tasks }) => tasks[0], () => undefined);
        } else if (summary?.workerId && task.lastStatus !== 'STOPPED') { // Whether it is silent.
            summary = await readTasks({ worker: summary.workerId, match: id }, 1).then(({ tasks }) => tasks[0] ?? summary, () => summary);
        }
        return task;
    }

    const source = page.watch(read);
    const logs = logView(page, page.watch(async () => [id]));

    return () => {
        const task = source.value, waits = task && awaited(task, definitions ?? []);

        return [
            heading(`Task ${shortId(id)}`, {
                above: [h('a', { href: '#/tasks' }, 'Tasks'), ` / ${cluster}`], actions: task && stopButton(cluster, id, task),
                beside: task && badge(...taskState(task.lastStatus, task.healthStatus === 'UNHEALTHY',
                                                   task.lastStatus !== 'STOPPED' && summary?.silent)),
            }),
            waits && callout('busy', waits),
            task?.stoppedReason && callout('idle', h('strong', 'Why it was stopped: '), task.stoppedReason),
            loaded(source, value => value
                ? [card('Details', taskFacts(cluster, value, summary)), card('Containers', containerTable(value.containers))]
                : empty('There is no such task. Stopped tasks are removed after an hour.')),
            logs(),
        ];
    };
}
