// The services behind an alarm or a load balancer, and their deployments as marks for its charts.
import { watchConditions } from '../live/conditions.js';
import { card } from '../ui/parts.js';
import { marksOf, readRollouts } from './rollouts.js';
import { serviceTable } from './service_table.js';

const MARKED_MAX = 5; // Services.
const PAUSE_MS = 10e3;

/** @param {string[][]} names Each is a cluster and a service. */
const readMarks = async names => marksOf((await Promise.all(names.map(([cluster, name]) => readRollouts(cluster, name)))).flat());

/** @param {Page} page @param {object} filter */
export function linkedServices(page, filter) {
    const source = watchConditions(page, filter);
    const marksFor = page.watchFor(readMarks, { pauseMs: () => PAUSE_MS });
    const services = () => source.value ?? [];

    return {
        marks: () => marksFor(services().slice(0, MARKED_MAX).map(({ cluster, name }) => [cluster, name])).value,
        card: () => services().length > 0 &&
            card('Services', serviceTable(services().map(each => ({ ...each, problem: each.problems[0]?.text })))),
    };
}
