// Services, each with its condition and tasks.
import { h } from '../ui/dom.js';
import { number, problemText } from '../ui/format.js';
import { badge, empty, meter, serviceHref, table } from '../ui/parts.js';
import { CONDITIONS } from '../ui/states.js';

/** @param {{runningCount: number, pendingCount: number, desiredCount: number}} counts */
export const taskCounts = ({ runningCount, pendingCount, desiredCount }) => h('span.gauge',
    meter(Math.max(desiredCount, runningCount + pendingCount), [runningCount, 'good'], [pendingCount, 'busy']),
    h('span', `${number(runningCount)} of ${number(desiredCount)}`));

/** @param {ServiceSummary[]} services */
export function serviceTable(services) {
    if (services.length === 0)
        return empty('There are no services. ', h('code', 'cais run IMAGE'), ' creates one.');
    return table('Services', services, service => `${service.cluster}/${service.name}`, {
        'Service': ({ cluster, name, problem }) => [
            h('a.name', { href: serviceHref(cluster, name) }, name), problem && h('p.reason', problemText(problem))],
        'Condition': service => badge(...CONDITIONS[service.condition]),
        'Running': taskCounts,
        'Task definition.wide': services.some(service => service.taskDefinition) && (service => h('span.muted', service.taskDefinition)),
        'Cluster.wide': services.some(service => service.cluster !== 'default') && (service => service.cluster),
    });
}
