// CloudWatch alarms, with firing ones first.
import { cloudwatch, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { number } from '../ui/format.js';
import { age, badge, card, empty, heading, loaded, note, table } from '../ui/parts.js';

const PAGES_MAX = 5; // Each page has 100 alarms.
const PAUSE_MS = 5000;

/** @type {Record<string, [Tone, string]>} In the order in which they are shown. */
const STATES = { ALARM: ['bad', 'In alarm'], INSUFFICIENT_DATA: ['idle', 'No data'], OK: ['good', 'OK'] };

/** @type {Record<string, string>} */
const SIGNS = { GreaterThanThreshold: '>', GreaterThanOrEqualToThreshold: '≥', LessThanThreshold: '<', LessThanOrEqualToThreshold: '≤' };

/** @type {(page: Page, filter: object) => Source<{alarms: Alarm[], isComplete: boolean}>} */
export const watchAlarms = (page, filter) => page.watch(async () => {
    /** @type {Alarm[]} */
    const alarms = [];
    let NextToken, pages = 0;

    do {
        /** @type {{MetricAlarms?: Alarm[], CompositeAlarms?: Alarm[], NextToken?: string}} */
        const answer = await send(cloudwatch('DescribeAlarms',
            { ...filter, AlarmTypes: ['MetricAlarm', 'CompositeAlarm'], MaxRecords: 100, NextToken }));

        alarms.push(...answer.MetricAlarms ?? [], ...answer.CompositeAlarms ?? []);
        NextToken = answer.NextToken;
    } while (NextToken && ++pages < PAGES_MAX);
    return { alarms, isComplete: !NextToken };
}, { pauseMs: () => PAUSE_MS });

/** @param {Alarm} alarm */
const ruleOf = alarm => alarm.AlarmRule ?? [
    alarm.MetricName ? `${alarm.Statistic ?? alarm.ExtendedStatistic} of ${alarm.MetricName}` : 'An expression',
    SIGNS[alarm.ComparisonOperator ?? ''], number(alarm.Threshold ?? 0)].join(' ');

/** @param {Alarm[]} alarms */
const alarmTable = alarms => table('Alarms',
    Object.keys(STATES).flatMap(state => alarms.filter(alarm => alarm.StateValue === state)), alarm => alarm.AlarmName, {
        'Alarm': alarm => [h('span.name', alarm.AlarmName), alarm.AlarmDescription && h('p.reason', alarm.AlarmDescription),
                           alarm.StateValue === 'ALARM' && h('p.reason', alarm.StateReason)],
        'State': alarm => badge(...STATES[alarm.StateValue]),
        'Rule.wide': alarm => h('span.muted', ruleOf(alarm)),
        'Changed.wide.number': alarm => age(alarm.StateUpdatedTimestamp),
    });

/** @type {(page: Page) => View} */
export function alarmsPage(page) {
    const source = watchAlarms(page, {});

    return () => [
        heading('Alarms', { below: 'CloudWatch alarms, including those that scale services.' }),
        card('All alarms', loaded(source, ({ alarms, isComplete }) => [
            alarms.length > 0 ? alarmTable(alarms) : empty('There are no alarms. ', h('code', 'aws cloudwatch put-metric-alarm'), ' creates one.'),
            !isComplete && note(`These are the first ${number(alarms.length)} by name. The overview lists those that are firing.`),
        ])),
    ];
}
