// Follows the log of state changes, and folds each crash loop into one entry.
import { cais, send } from '../api/client.js';

const LOOP_GAP_S = 600; // Failures of a service that are further apart are separate entries.
const BACKLOG_MAX = 5000;
const SPARE = 100; // Entries beyond those shown, which move up when others are folded.

/** @typedef {StateChange & {failures?: number, since?: number}} Entry */

/**
 * A failure replaces its task's other entries, its service's previous failure, and any steady state between the two.
 * @type {(entries: Entry[], event: StateChange) => Entry[]} Newest first.
 */
function fold(entries, event) {
    if (event.failure === undefined)
        return [event, ...entries];
    /** @param {Entry} entry */
    const isOwn = entry => entry.service === event.service && entry.cluster === event.cluster;
    const loop = entries.find(entry => entry.failures && isOwn(entry) && event.time - entry.time < LOOP_GAP_S);
    /** @param {Entry} entry */
    const isInLoop = entry => loop && isOwn(entry) && entry.number > loop.number && entry.eventName === 'SERVICE_STEADY_STATE';

    return [{ ...event, failures: (loop?.failures ?? 0) + 1, since: loop?.since ?? event.time },
            ...entries.filter(entry => entry !== loop && entry.id !== event.id && !isInLoop(entry))];
}

/**
 * Fold the events from where the request starts to the end of the log into `entries`.
 * @type {(entries: Entry[], request: object) => Promise<Entry[]>}
 */
async function readOn(entries, request) {
    /** @type {{events: StateChange[], cursor: number, last: number}} */
    const { events, cursor, last } = await send(cais('ListEvents', request));
    const folded = events.reduce(fold, entries);

    return cursor < last && events.length > 0 ? readOn(folded, { after: cursor }) : folded;
}

/** @param {number} count Read further back only if tasks fail, which may hide everything else. */
async function readBacklog(count) {
    const entries = await readOn([], { latest: 2 * count });

    return entries.some(entry => entry.failures) ? readOn([], { latest: Math.min(100 * count, BACKLOG_MAX) }) : entries;
}

/**
 * The newest entries, newest first. After the first time only new events are read.
 * @type {(page: Page, count: number) => Source<Entry[]>}
 */
export function watchEvents(page, count) {
    const kept = count + SPARE;
    /** @type {Entry[]} */
    let known = [];

    return page.watch(async () => {
        const after = known[0]?.number ?? 0;
        /** @type {number} The number of new events; negative if the cluster was restored. */
        const fresh = after > 0 ? (await send(cais('ListEvents', { latest: 0 }))).last - after : kept;

        if (fresh !== 0)
            known = (await (fresh < 0 || fresh >= kept ? readBacklog(count) : readOn(known, { after }))).slice(0, kept);
        return known.slice(0, count);
    }, { pauseMs: () => count * 5 });
}
