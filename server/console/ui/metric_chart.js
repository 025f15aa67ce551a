// A chart of CloudWatch's metrics, which keeps itself up to date.
import { cloudwatch, send } from '../api/client.js';
import { now } from '../api/manager.js';
import { Chart } from './chart.js';
import { choice, loaded } from './parts.js';

/**
 * A series is a statistic of a metric, or the result of an alarm's queries. `period` overrides the span's.
 * @typedef {{label: string, metric?: Metric, statistic?: string, queries?: MetricQuery[], period?: number, isCount?: boolean}} Series
 */
/** @typedef {{seconds: number, period: number}} Span */

const EVERY_MS = 20e3;
const ARRIVAL_MS = 15e3;
const POINTS_MIN = 10, POINTS_MAX = 10080;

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
    const period = series[0].period || span.period;
    const count = Math.min(Math.max(Math.ceil(span.seconds / period), POINTS_MIN), POINTS_MAX);
    const end = Math.ceil(now() / 1000 / period) * period, start = end - count * period;
    const queries = series.map(/** @returns {MetricQuery[]} */ ({ metric, statistic, queries = [] }, i) =>
        metric ? [{ Id: `m${i}`, MetricStat: { Metric: metric, Period: period, Stat: statistic } }] : queries);
    /** @type {{MetricDataResults: {Id: string, Timestamps: number[], Values: number[]}[]}} */
    const answer = await send(cloudwatch('GetMetricData', { StartTime: start, EndTime: end, MetricDataQueries: queries.flat() }));
    /** @type {(number | null)[][]} */
    const rows = Array.from({ length: count }, (_, i) => [(start + i * period) * 1000, ...series.map(() => null)]);

    if (answer.MetricDataResults.length > series.length)
        throw new Error('An expression with several series cannot be drawn.');
    for (const { Id, Timestamps, Values } of answer.MetricDataResults) {
        const column = 1 + queries.findIndex(own => own.some(query => query.Id === Id));

        Timestamps.forEach((at, i) => rows[Math.floor((at - start) / period)]?.splice(column, 1, Values[i]));
    }
    fillZeros(series, rows, period);
    return { labels: series.map(each => each.label), rows, window: [start * 1000, end * 1000] };
}

/**
 * CloudWatch has no sample for a period in which nothing was counted. That is drawn as 0, from the
 * chart's first sample to the last period whose samples have arrived.
 * @type {(series: Series[], rows: (number | null)[][], period: number) => void}
 */
function fillZeros(series, rows, period) {
    let hasStarted = false;

    for (const row of rows) {
        const hasSample = row.slice(1).some(value => value !== null);

        hasStarted ||= hasSample;
        if (hasSample || hasStarted && Number(row[0]) + period * 1000 + ARRIVAL_MS < now())
            series.forEach(({ isCount }, i) => row[i + 1] ??= isCount ? 0 : null);
    }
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
        /** @param {import('./chart.js').Guides} [guides] */
        view: guides => loaded(source, curves => curves && chart.view(curves, format, guides)),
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
