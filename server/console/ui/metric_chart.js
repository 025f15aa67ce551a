// A chart of CloudWatch's metrics, which keeps itself up to date.
import { cloudwatch, send } from '../api/client.js';
import { now } from '../api/manager.js';
import { Chart } from './chart.js';
import { choice, loaded } from './parts.js';

/** @typedef {{label: string, metric: Metric, statistic: string}} Series */
/** @typedef {{seconds: number, period: number}} Span */

const EVERY_MS = 20e3;

/** @type {Record<string, Span>} */
const SPANS = {
    '15 min': { seconds: 900, period: 60 },
    '1 h': { seconds: 3600, period: 60 },
    '6 h': { seconds: 6 * 3600, period: 60 },
    '24 h': { seconds: 86400, period: 300 },
    '7 days': { seconds: 7 * 86400, period: 3600 },
};

let span = SPANS['1 h']; // All charts show the same time span.

/** @type {(series: Series[]) => Promise<import('./chart.js').Curves>} */
async function readCurves(series) {
    const { seconds, period } = span;
    const end = Math.ceil(now() / 1000 / period) * period, start = end - seconds;
    /** @type {{MetricDataResults: {Id: string, Timestamps: number[], Values: number[]}[]}} */
    const answer = await send(cloudwatch('GetMetricData', {
        StartTime: start, EndTime: end,
        MetricDataQueries: series.map(({ metric, statistic }, i) =>
            ({ Id: `m${i}`, MetricStat: { Metric: metric, Period: period, Stat: statistic } })),
    }));
    /** @type {(number | null)[][]} */
    const rows = Array.from({ length: seconds / period }, (_, i) => [(start + i * period) * 1000, ...series.map(() => null)]);

    for (const { Id, Timestamps, Values } of answer.MetricDataResults)
        Timestamps.forEach((at, i) => {
            const row = rows[Math.floor((at - start) / period)];

            if (row)
                row[Number(Id.slice(1)) + 1] = Values[i];
        });
    return { labels: series.map(each => each.label), rows, window: [start * 1000, end * 1000] };
}

/**
 * @param {Page} page
 * @param {() => Series[]} series
 * @param {(value: number) => string} [format]
 */
export function metricChart(page, series, format) {
    const chart = new Chart(page);
    const source = page.watch(async () => series().length > 0 ? readCurves(series()) : null, { everyMs: EVERY_MS });

    return {
        reload: () => source.reload(),
        view: () => loaded(source, curves => curves && chart.view(curves, format)),
    };
}

/** @param {{reload: () => unknown}[]} charts */
export const spanChoice = charts => choice('Time shown', SPANS, span, chosen => {
    span = chosen;
    charts.forEach(chart => chart.reload());
});

/** @type {(Namespace: string, MetricName: string, dimensions: Record<string, string>) => Metric} */
export const metricOf = (Namespace, MetricName, dimensions) =>
    ({ Namespace, MetricName, Dimensions: Object.entries(dimensions).map(([Name, Value]) => ({ Name, Value })) });
