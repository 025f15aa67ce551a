// Tasks, a page at a time, so that their number does not matter to the browser.
import { cais, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { shortId } from '../ui/format.js';
import { age, badge, card, choice, empty, groupLink, loaded, search, table } from '../ui/parts.js';
import { taskState } from '../ui/states.js';

const PAUSE_MS = 2000; // The pause per call, for a list that one call does not read to its end.

/**
 * Read until there are `count` tasks, because a filter may leave a page short.
 * @param {object} request
 * @param {number} count
 * @param {number} [before]
 * @returns {Promise<TaskSummaries & {calls: number}>}
 */
export async function readTasks(request, count, before) {
    /** @type {TaskSummary[]} */
    const tasks = [];
    let next = before, calls = 0;

    do {
        /** @type {TaskSummaries} */
        const answer = await send(cais('ListTaskSummaries', { ...request, before: next, maxResults: count - tasks.length }));

        tasks.push(...answer.tasks);
        next = answer.next;
        calls++;
    } while (next && tasks.length < count);
    return { tasks, next, calls };
}

/** @type {(tasks: TaskSummary[], of: {service?: string, worker?: string}) => VNode} */
const taskTable = (tasks, { service, worker }) => table('Tasks', tasks, task => task.id, {
    'Task': task => [h('a.id', { href: `#/tasks/${task.cluster}/${task.id}`, title: task.id }, shortId(task.id)),
                     task.stoppedReason && h('p.reason', task.stoppedReason)],
    'Status': task => badge(...taskState(task.lastStatus, task.unhealthy, task.silent)),
    'Member': Boolean(service) && tasks.some(task => task.member !== undefined) && (task => task.member),
    'Service': !service && (task => groupLink(task.cluster, task.group)),
    'Definition.wide': task => h('span.muted', task.taskDefinition),
    'Worker': !worker && (task => task.worker && h('a', { href: `#/machines/${task.workerId}` }, task.worker)),
    'Zone.wide': !worker && (task => h('span.muted', task.zone)),
    'Created.wide.number': task => age(task.createdAt),
});

/**
 * @param {Page} page
 * @param {{cluster?: string, service?: string, worker?: string}} of Empty for all tasks.
 * @param {number} count Tasks per page.
 * @returns {View}
 */
export function taskList(page, of, count) {
    const filter = { stopped: false, match: '' };
    /** @type {number[]} The start of each page up to this one, except the first. */
    let starts = [];
    const source = page.watch(() => readTasks({ ...of, ...filter }, count, starts.at(-1)),
        { pauseMs: ({ next, calls }) => next || calls > 1 ? calls * PAUSE_MS : 0 });

    /**
     * @param {number[]} to
     * @param {Partial<typeof filter>} [change]
     */
    function turn(to, change) {
        starts = to;
        Object.assign(filter, change);
        source.reload();
    }

    /** @param {TaskSummaries} value */
    const pager = ({ next }) => Boolean(next || starts.length) && h('div.pager',
        h('button', { disabled: starts.length === 0, onclick: () => turn(starts.slice(0, -1)) }, 'Newer'),
        h('button', { disabled: !next, onclick: () => next && turn([...starts, next]) }, 'Older'));

    return () => card(filter.stopped ? 'Stopped tasks' : 'Current tasks', loaded(source, value => [
        value.tasks.length > 0 ? taskTable(value.tasks, of) : empty('No tasks match.'), pager(value),
    ]), [
        !of.service && search('Service, family or id', match => turn([], { match })),
        !of.worker && choice('Which tasks', { Current: false, Stopped: true }, filter.stopped, stopped => turn([], { stopped })),
    ], 'tasks');
}
