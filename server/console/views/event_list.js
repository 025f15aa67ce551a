// The log of state changes, as `cais events` shows it.
import { h } from '../ui/dom.js';
import { clockTime, dateTime, number, shortId } from '../ui/format.js';
import { empty, serviceHref } from '../ui/parts.js';

/** @typedef {import('../live/event_log.js').Entry} Entry */

/** @type {Record<string, [Tone, string]>} */
const NAMED = {
    SERVICE_STEADY_STATE: ['good', 'has reached a steady state'],
    SERVICE_TASK_PLACEMENT_FAILURE: ['warn', 'cannot place a task'],
    SERVICE_TASK_START_IMPAIRED: ['bad', 'keeps failing to start tasks'],
    SERVICE_DESIRED_COUNT_UPDATED: ['idle', 'has a new desired count'],
    SERVICE_DEPLOYMENT_IN_PROGRESS: ['busy', 'has started a deployment'],
    SERVICE_DEPLOYMENT_COMPLETED: ['good', 'has completed a deployment'],
    SERVICE_DEPLOYMENT_FAILED: ['bad', 'has a failed deployment'],
};

/** @type {(event: Entry) => [Tone, ...Child[]]} */
function describe({ kind, cluster, service, id = '', worker, eventName = '', ...event }) {
    const serviceLink = service && h('a', { href: serviceHref(cluster, service) }, service);
    const taskLink = h('a.id', { href: `#/tasks/${cluster}/${id}` }, shortId(id));

    if (kind === 'instance') {
        const state = event.agentConnected ? String(event.status).toLowerCase() : 'lost';

        return [state === 'active' ? 'good' : state === 'lost' ? 'bad' : 'warn',
                'Worker ', h('a', { href: `#/machines/${id}` }, worker ?? shortId(id)), ` is ${state}`];
    }
    if (event.failures === 1)
        return ['bad', 'Task ', taskLink, ' of ', serviceLink, ` failed: ${event.failure}`];
    if (event.failures)
        return ['bad', h('strong', `${number(event.failures)} tasks`), ' of ', serviceLink,
                ` failed since ${clockTime(event.since ?? event.time)}. The last was `, taskLink, `: ${event.failure}`];
    if (kind === 'task') {
        const stops = event.desiredStatus === 'STOPPED' && event.lastStatus === 'RUNNING';

        return [event.lastStatus === 'RUNNING' && !stops ? 'good' : 'idle',
                'Task ', taskLink, service && [' of ', serviceLink],
                stops ? ' is stopping' : ` is ${String(event.lastStatus).toLowerCase()}`];
    }
    const [tone, text] = NAMED[eventName] ?? ['idle', eventName];
    return [tone, serviceLink, ` ${text}`];
}

/** @type {(key: unknown, at: number, tone: Tone, text: Child) => VNode} */
export const eventRow = (key, at, tone, text) =>
    h('li', { key }, h('time', { title: dateTime(at) }, clockTime(at)), h(`span.dot.${tone}`), h('span', text));

/** @param {Entry[]} events */
export const eventList = events => events.length === 0 ? empty('No events.')
    : h('ol.events', events.map(event => {
        const [tone, ...text] = describe(event);

        return eventRow(event.number, event.time, tone, text);
    }));
