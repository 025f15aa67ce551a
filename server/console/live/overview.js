// Polls GetOverview, less often the more records a manager must scan for it.
import { cais, send } from '../api/client.js';

const PAUSE_MS_PER_RECORD = 3;
export const FRESH_MS = 10e3; // Failed requests change a service's condition, but not the log.

/** @type {(overview: Overview, of: (zone: ZoneSummary) => number) => number} */
export const overZones = (overview, of) => overview.zones.reduce((sum, zone) => sum + of(zone), 0);

/** @param {Overview} overview */
function pauseMs(overview) {
    const listedTasks = overZones(overview, zone => zone.workers
        .flatMap(worker => worker.tasks).reduce((sum, group) => sum + group.count, 0));

    return PAUSE_MS_PER_RECORD * (overview.serviceCount + overZones(overview, zone => zone.workerCount) + listedTasks / 2);
}

/**
 * @param {Page} page
 * @param {() => object} request
 * @returns {Source<Overview>}
 */
export const watchOverview = (page, request) =>
    page.watch(() => send(cais('GetOverview', request())), { pauseMs, freshMs: FRESH_MS });

/** @type {(page: Page) => Source<Managers>} */
export const watchManagers = page => page.watch(() => send(cais('ListManagers')), { everyMs: 2000 });
