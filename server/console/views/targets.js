// The targets of target groups, and their health.
import { elb, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { number, sentenceCase } from '../ui/format.js';
import { badge, empty, note, table } from '../ui/parts.js';

const SHOWN = 20;

/** @type {Record<string, Tone>} In the order in which they are shown. */
const TONES = { unhealthy: 'bad', initial: 'busy', draining: 'idle', unused: 'idle', healthy: 'good' };

/** @typedef {TargetGroup & {targets: TargetHealth[]}} Group */

/** @type {(groups: TargetGroup[]) => Promise<Group[]>} */
const withTargets = groups => Promise.all(groups.map(async group => ({
    ...group, targets: (await send(elb('DescribeTargetHealth', { TargetGroupArn: group.TargetGroupArn }))).TargetHealthDescriptions ?? [],
})));

/** @type {(filter: object) => Promise<Group[]>} */
export const readGroups = async filter => withTargets((await send(elb('DescribeTargetGroups', filter))).TargetGroups ?? []);

/** @param {string} arn A load balancer's or a target group's. */
export const balancingName = arn => arn.split('/').at(-2) ?? '';

/** @param {string} arn */
export const balancerLink = arn => h('a', { href: `#/balancers/${balancingName(arn)}` }, balancingName(arn));

/** @param {Group[]} groups */
export function healthBadge(groups) {
    const states = groups.flatMap(group => group.targets).map(each => each.TargetHealth.State).filter(state => state !== 'draining');
    const healthy = states.filter(state => state === 'healthy').length;

    if (states.length === 0)
        return badge('idle', 'No targets');
    return badge(states.includes('unhealthy') ? 'bad' : healthy < states.length ? 'busy' : 'good',
        `${number(healthy)} of ${number(states.length)} healthy`);
}

/** @param {Group} group */
export function targetTable({ TargetGroupName, targets }) {
    const rows = Object.keys(TONES).flatMap(state => targets.filter(each => each.TargetHealth.State === state));

    if (rows.length === 0)
        return empty('No targets are registered.');
    return [table(`Targets of ${TargetGroupName}`, rows.slice(0, SHOWN), ({ Target }) => `${Target.Id}:${Target.Port}`, {
        'Target': ({ Target, TargetHealth }) => [h('span.name', `${Target.Id}:${Target.Port}`),
                                                 TargetHealth.State === 'unhealthy' && h('p.reason', TargetHealth.Description)],
        'Health': ({ TargetHealth: { State } }) => badge(TONES[State], sentenceCase(State)),
        'Zone.wide': ({ Target }) => h('span.muted', Target.AvailabilityZone),
    }), rows.length > SHOWN && note(`These are ${SHOWN} of ${number(rows.length)}, with unhealthy ones first.`)];
}
