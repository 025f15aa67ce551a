// The log of state changes, as `cais events` shows it.
import { cais, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { clockTime, dateTime, shortId } from '../ui/format.js';
import { empty, serviceHref } from '../ui/parts.js';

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

/**
 * The newest events, newest first. After the first time only new ones are read.
 * @param {Page} page
 * @param {number} count At most 1,000.
 */
export function watchEvents(page, count) {
    /** @type {StateChange[]} */
    let known = [];

    return page.watch(async () => {
        const after = known[0]?.number ?? 0;
        /** @type {number} The number of new events; negative if the cluster was restored. */
        const fresh = after > 0 ? (await send(cais('ListEvents', { latest: 0 }))).last - after : count;

        if (fresh < 0 || fresh >= count)
            known = (await send(cais('ListEvents', { latest: count }))).events.reverse();
        else if (fresh > 0)
            known = [...(await send(cais('ListEvents', { after }))).events.reverse(), ...known].slice(0, count);
        return known;
    }, { pauseMs: () => count * 5 });
}

/** @type {(event: StateChange) => [Tone, ...Child[]]} */
function describe({ kind, cluster, service, id = '', worker, eventName = '', ...event }) {
    const serviceLink = service && h('a', { href: serviceHref(cluster, service) }, service);

    if (kind === 'instance') {
        const state = event.agentConnected ? String(event.status).toLowerCase() : 'lost';

        return [state === 'active' ? 'good' : state === 'lost' ? 'bad' : 'warn',
                'Worker ', h('a', { href: `#/machines/${id}` }, worker ?? shortId(id)), ` is ${state}`];
    }
    if (kind === 'task') {
        const stops = event.desiredStatus === 'STOPPED' && event.lastStatus === 'RUNNING';

        return [event.lastStatus === 'RUNNING' && !stops ? 'good' : 'idle',
                'Task ', h('a.id', { href: `#/tasks/${cluster}/${id}` }, shortId(id)), service && [' of ', serviceLink],
                stops ? ' is stopping' : ` is ${String(event.lastStatus).toLowerCase()}`];
    }
    const [tone, text] = NAMED[eventName] ?? ['idle', eventName];
    return [tone, serviceLink, ` ${text}`];
}

/** @type {(key: unknown, at: number, tone: Tone, text: Child) => VNode} */
export const eventRow = (key, at, tone, text) =>
    h('li', { key }, h('time', { title: dateTime(at) }, clockTime(at)), h(`span.dot.${tone}`), h('span', text));

/** @param {StateChange[]} events */
export const eventList = events => events.length === 0 ? empty('No events.')
    : h('ol.events', events.map(event => {
        const [tone, ...text] = describe(event);

        return eventRow(event.number, event.time, tone, text);
    }));
