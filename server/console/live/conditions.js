// The managers' verdict on services: condition, problems, addresses and alarms.
import { cais, send } from '../api/client.js';
import { FRESH_MS } from './overview.js';

/** @type {Record<string, string>} */
const KINDS = { FAILING: 'TASKS_FAILING', WAITING: 'WAITING' };

/** @type {(filter: object) => Promise<ServiceCondition[]>} */
const read = async filter => (await send(cais('ListServiceConditions', filter))).services;

/**
 * Policies that were written for 0.2.0 allow only GetOverview, which has the condition and the worst problem.
 * @type {(cluster: string, name: string) => Promise<ServiceCondition[]>}
 */
async function readFromOverview(cluster, name) {
    /** @type {Overview} */
    const { services } = await send(cais('GetOverview', { maxWorkers: 0, maxServices: 1000, match: name }));

    return services.filter(each => each.cluster === cluster && each.name === name).map(({ problem, ...summary }) => ({
        ...summary, addresses: [], targetGroupArns: [], alarms: [], problems: problem ? [{ kind: KINDS[summary.condition], text: problem }] : [],
    }));
}

/** @type {(page: Page, filter: object) => Source<ServiceCondition[]>} */
export const watchConditions = (page, filter) => page.watch(() => read(filter), { freshMs: FRESH_MS });

/** @type {(page: Page, cluster: string, name: string) => Source<ServiceCondition[]>} Empty if there is no such service. */
export const watchCondition = (page, cluster, name) => page.watch(() => read({ cluster, names: [name] })
    .catch(error => /^AccessDenied/.test(error.type) ? readFromOverview(cluster, name) : Promise.reject(error)), { freshMs: FRESH_MS });
