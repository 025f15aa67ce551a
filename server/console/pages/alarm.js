// One alarm: its curve and threshold, what it is about, and its history.
import { cloudwatch, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { duration } from '../ui/format.js';
import { metricChart, spanChoice } from '../ui/metric_chart.js';
import { age, alarmHref, badge, card, empty, facts, heading, loaded } from '../ui/parts.js';
import { ALARM_STATES } from '../ui/states.js';
import { eventRow } from '../views/event_list.js';
import { linkedServices } from '../views/service_links.js';
import { balancerLink } from '../views/targets.js';
import { ALARM_TYPES, ruleOf, watchAlarms } from './alarms.js';

const PAUSE_MS = 5000;

/** @type {(alarm: Alarm) => import('../ui/metric_chart.js').Series[]} */
function seriesOf({ Namespace = '', MetricName, Dimensions, Statistic, ExtendedStatistic, Period, Metrics = [] }) {
    const result = Metrics.find(query => query.ReturnData !== false);

    if (MetricName)
        return [{ label: MetricName, metric: { Namespace, MetricName, Dimensions }, statistic: Statistic ?? ExtendedStatistic, period: Period,
                  isCount: Statistic === 'Sum' && Namespace === 'AWS/ApplicationELB' }];
    return result ? [{ label: result.Label ?? result.Expression ?? result.Id, queries: Metrics,
                       period: Math.max(...Metrics.map(query => query.MetricStat?.Period ?? query.Period ?? 0)) }] : [];
}

/** @type {(alarm: Alarm) => [string, Child][]} */
function dimensionFacts({ Dimensions = [], Metrics = [] }) {
    const all = [...Dimensions, ...Metrics.flatMap(query => query.MetricStat?.Metric.Dimensions ?? [])];

    return [...new Map(all.map(each => [`${each.Name}=${each.Value}`, each])).values()].map(({ Name, Value }) =>
        [Name, Name === 'QueueName' ? h('a', { href: `#/queues/${encodeURIComponent(Value)}` }, Value)
            : Name === 'LoadBalancer' && Value.includes('/') ? balancerLink(Value) : Value]);
}

/** @param {string} rule A composite alarm's. The alarms in it become links. */
const linkedRule = rule => rule.split(/(?<=(?:ALARM|OK|INSUFFICIENT_DATA)\s*\()(\s*"(?:\\.|[^"\\])*"|[^)]*)/).map((part, index) => index % 2
    ? h('a', { href: alarmHref(part.trim().replace(/^"|"$|\\(.)/g, '$1').replace(/^arn:.*?:alarm:/, '')) }, part) : part);

/** @param {Alarm} alarm */
const alarmFacts = alarm => facts([
    ['Rule', alarm.AlarmRule ? linkedRule(alarm.AlarmRule) : ruleOf(alarm)],
    ['Periods', alarm.EvaluationPeriods &&
        `${alarm.DatapointsToAlarm ?? alarm.EvaluationPeriods} of ${alarm.EvaluationPeriods}, each ${duration(seriesOf(alarm)[0]?.period ?? 0)}`],
    ...dimensionFacts(alarm), ['Changed', age(alarm.StateUpdatedTimestamp)], ['Reason', alarm.StateReason],
]);

/** @param {{Timestamp: number, HistorySummary: string}[]} items */
const historyList = items => items.length === 0 ? empty('Nothing is recorded.')
    : h('ol.events', items.map(({ Timestamp, HistorySummary }) =>
        eventRow(undefined, Timestamp, ALARM_STATES[/ to (ALARM|OK)$/.exec(HistorySummary)?.[1] ?? 'INSUFFICIENT_DATA'][0], HistorySummary)));

/** @type {(page: Page, name: string) => View} */
export function alarmPage(page, name) {
    const source = watchAlarms(page, { AlarmNames: [name] });
    const services = linkedServices(page, { alarm: name });
    const history = page.watch(async () => (await send(cloudwatch('DescribeAlarmHistory',
        { AlarmName: name, AlarmTypes: ALARM_TYPES, MaxRecords: 20 }))).AlarmHistoryItems ?? [], { pauseMs: () => PAUSE_MS });
    /** @type {ReturnType<typeof metricChart> | undefined} */
    let chart;

    /** @param {Alarm} alarm */
    function curve(alarm) {
        chart ??= metricChart(page, () => source.value?.alarms.flatMap(seriesOf) ?? []);
        return card('Metric', chart.view({ threshold: alarm.Threshold, marks: services.marks() }), spanChoice([chart]));
    }

    return () => {
        const alarm = source.value?.alarms[0];

        return [
            heading(name, { above: h('a', { href: '#/alarms' }, 'Alarms'), below: alarm?.AlarmDescription,
                            beside: alarm && badge(...ALARM_STATES[alarm.StateValue]) }),
            loaded(source, () => !alarm ? empty('There is no such alarm.') : [
                services.card(), !alarm.AlarmRule && curve(alarm),
                h('div.columns', card('Details', alarmFacts(alarm)), card('History', loaded(history, historyList))),
            ]),
        ];
    };
}
