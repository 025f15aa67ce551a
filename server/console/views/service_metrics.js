// A service's metric charts.
import { cloudwatch, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { number } from '../ui/format.js';
import { metricChart, metricOf, spanChoice } from '../ui/metric_chart.js';
import { card, note } from '../ui/parts.js';

/** @typedef {import('../ui/metric_chart.js').Series} Series */

/** @param {number} value */
const percent = value => `${number(value)} %`;

/**
 * The metrics of a target group also have its load balancer as a dimension, which ListMetrics finds.
 * @type {(groupArn: string) => Promise<Metric | null>}
 */
async function requestsOf(groupArn) {
    /** @type {{Metrics: Metric[]}} */
    const { Metrics } = await send(cloudwatch('ListMetrics', {
        Namespace: 'AWS/ApplicationELB', MetricName: 'RequestCount',
        Dimensions: [{ Name: 'TargetGroup', Value: groupArn.slice(groupArn.lastIndexOf(':') + 1) }, { Name: 'LoadBalancer' }],
    }));

    return Metrics[0] ?? null;
}

/** @type {(page: Page, cluster: string, name: string) => (service: Service, guides: import('../ui/chart.js').Guides) => Child} */
export function serviceMetrics(page, cluster, name) {
    const dimensions = { ClusterName: cluster, ServiceName: name };
    /** @type {Metric | null | undefined} */
    let requests;

    /** @type {(metric: string) => Series[]} */
    const usage = metric => ['Average', 'Maximum'].map(statistic =>
        ({ label: statistic, statistic, metric: metricOf('AWS/ECS', metric, dimensions) }));
    /** @type {(...rows: [string, string, string][]) => Series[]} */
    const traffic = (...rows) => rows.flatMap(([label, MetricName, statistic]) =>
        requests ? { label, statistic, isCount: statistic === 'Sum', metric: { ...requests, MetricName } } : []);

    const cpu = metricChart(page, () => usage('CPUUtilization'), percent);
    const memory = metricChart(page, () => usage('MemoryUtilization'), percent);
    const count = metricChart(page, () => traffic(['Requests', 'RequestCount', 'Sum'], ['5xx', 'HTTPCode_Target_5XX_Count', 'Sum']));
    const latency = metricChart(page, () => traffic(['Median', 'TargetResponseTime', 'p50'], ['p99', 'TargetResponseTime', 'p99']),
        seconds => `${number(seconds * 1000)} ms`);

    return (service, guides) => {
        const group = service.loadBalancers?.[0]?.targetGroupArn;

        if (group && requests === undefined) {
            requests = null;
            requestsOf(group).catch(() => null).then(found => {
                requests = found;
                [count, latency].forEach(chart => chart.reload());
            });
        }
        return [
            h('div.section-head', note('Each point appears when its minute ends.'), spanChoice([cpu, memory, count, latency])),
            h('div.columns.even', card('CPU, in percent of the reservation', cpu.view(guides)),
                card('Memory, in percent of the reservation', memory.view(guides)),
                requests && [card('Requests', count.view(guides)), card('Response time, in seconds', latency.view(guides))]),
        ];
    };
}
