// CloudWatch alarms, with firing ones first.
import { cloudwatch, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { number } from '../ui/format.js';
import { age, alarmHref, badge, card, empty, heading, loaded, note, table } from '../ui/parts.js';
import { ALARM_STATES } from '../ui/states.js';

const PAGES_MAX = 5; // Each page has 100 alarms.
const PAUSE_MS = 5000;

export const ALARM_TYPES = ['MetricAlarm', 'CompositeAlarm'];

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
            { ...filter, AlarmTypes: ALARM_TYPES, MaxRecords: 100, NextToken }));

        alarms.push(...answer.MetricAlarms ?? [], ...answer.CompositeAlarms ?? []);
        NextToken = answer.NextToken;
    } while (NextToken && ++pages < PAGES_MAX);
    return { alarms, isComplete: !NextToken };
}, { pauseMs: () => PAUSE_MS });

/** @param {Alarm} alarm */
export const ruleOf = alarm => alarm.AlarmRule ?? [
    alarm.MetricName ? `${alarm.Statistic ?? alarm.ExtendedStatistic} of ${alarm.MetricName}` : 'An expression',
    SIGNS[alarm.ComparisonOperator ?? ''], number(alarm.Threshold ?? 0)].join(' ');

/** @param {Alarm[]} alarms */
export const alarmTable = alarms => table('Alarms',
    Object.keys(ALARM_STATES).flatMap(state => alarms.filter(alarm => alarm.StateValue === state)), alarm => alarm.AlarmName, {
        'Alarm': alarm => [h('a.name', { href: alarmHref(alarm.AlarmName) }, alarm.AlarmName),
                           h('p.reason', alarm.AlarmDescription || alarm.StateValue === 'ALARM' && alarm.StateReason)],
        'State': alarm => badge(...ALARM_STATES[alarm.StateValue]),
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
