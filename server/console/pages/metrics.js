// A chart of any metric.
import { cloudwatch, send } from '../api/client.js';
import { h, redraw } from '../ui/dom.js';
import { number } from '../ui/format.js';
import { metricChart, spanChoice } from '../ui/metric_chart.js';
import { card, choice, empty, heading, loaded, note, search, table } from '../ui/parts.js';

const PAGES_MAX = 4; // Each page of ListMetrics has 500 metrics.
const SHOWN = 100;
const STATISTICS = { Average: 'Average', Maximum: 'Maximum', Sum: 'Sum' };

/** @param {Metric} metric */
const dimensionsOf = ({ Dimensions = [] }) => Dimensions.map(each => `${each.Name}=${each.Value}`).join(', ');

/** @param {Metric} metric */
const keyOf = metric => `${metric.Namespace} ${metric.MetricName} ${dimensionsOf(metric)}`;

/** @param {string} namespace "": all. */
async function readMetrics(namespace) {
    /** @type {Metric[]} */
    const metrics = [];
    let NextToken, pages = 0;

    do {
        /** @type {{Metrics: Metric[], NextToken?: string}} */
        const answer = await send(cloudwatch('ListMetrics', { Namespace: namespace || undefined, NextToken }));

        metrics.push(...answer.Metrics);
        NextToken = answer.NextToken;
    } while (NextToken && ++pages < PAGES_MAX);
    return { metrics: metrics.sort((a, b) => keyOf(a).localeCompare(keyOf(b))), isComplete: !NextToken };
}

/** @type {(page: Page) => View} */
export function metricsPage(page) {
    /** @type {Metric | undefined} */
    let chosen;
    let statistic = STATISTICS.Average, namespace = '', words = [''];
    const chart = metricChart(page, () => chosen ? [{ label: statistic, metric: chosen, statistic }] : []);
    const listed = page.watch(async () => {
        const found = await readMetrics(namespace);

        if (!chosen && found.metrics.length > 0)
            choose(found.metrics.find(metric => metric.MetricName === 'CPUUtilization') ?? found.metrics[0]);
        return found;
    }, { everyMs: 60e3 });

    /** @param {Metric} metric */
    function choose(metric) {
        chosen = metric;
        chart.reload();
    }

    /** @param {{metrics: Metric[], isComplete: boolean}} found */
    function metricTable({ metrics, isComplete }) {
        const fitting = metrics.filter(metric => words.every(word => keyOf(metric).toLowerCase().includes(word)));

        return [
            fitting.length === 0 ? empty('No metrics match. A new cluster’s metrics appear after a minute.')
                : table('Metrics', fitting.slice(0, SHOWN), keyOf, {
                    'Metric': metric => h('button.link', {
                        'aria-pressed': String(Boolean(chosen && keyOf(chosen) === keyOf(metric))),
                        onclick: () => { choose(metric); window.scrollTo(0, 0); },
                    }, metric.MetricName),
                    'Dimensions': metric => h('span.muted', dimensionsOf(metric)),
                    'Namespace.wide': metric => h('span.muted', metric.Namespace),
                }),
            fitting.length > SHOWN && note(`These are ${SHOWN} of ${number(fitting.length)}.`),
            !isComplete && note('There are more metrics than this page reads. Enter a namespace.'),
        ];
    }

    return () => [
        heading('Metrics', { below: 'What Cais measures, and what programs publish to CloudWatch.' }),
        chosen && card(chosen.MetricName, [note(dimensionsOf(chosen) || chosen.Namespace), chart.view()], [
            choice('Statistic', STATISTICS, statistic, to => { statistic = to; chart.reload(); }), spanChoice([chart]),
        ], 'chart'),
        card('All metrics', loaded(listed, metricTable), [
            (namespace || listed.value?.isComplete === false) && search('Namespace', text => { namespace = text; listed.reload(); }),
            search('Find a metric', text => { words = text.toLowerCase().split(/\s+/); redraw(); }),
        ]),
    ];
}
