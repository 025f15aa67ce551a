// Load balancers: their listeners, the health of their targets, and their traffic.
import { elb, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { number, sentenceCase } from '../ui/format.js';
import { metricChart, metricOf, spanChoice } from '../ui/metric_chart.js';
import { card, empty, heading, loaded, note, search, table } from '../ui/parts.js';
import { linkedServices } from '../views/service_links.js';
import { balancingName, healthBadge, readGroups, targetTable } from '../views/targets.js';

const SHOWN = 30; // Each takes three or more calls.
const PAUSE_MS = 5000;

/** @param {LoadBalancer} balancer */
async function withParts(balancer) {
    const { LoadBalancerArn } = balancer;
    /** @type {[{Listeners?: Listener[]}, import('../views/targets.js').Group[]]} */
    const [{ Listeners = [] }, groups] = await Promise.all([send(elb('DescribeListeners', { LoadBalancerArn })), readGroups({ LoadBalancerArn })]);

    return { ...balancer, listeners: Listeners, groups };
}

/** @param {string} [Marker] @returns {Promise<LoadBalancer[]>} */
async function readAll(Marker) {
    const { LoadBalancers = [], NextMarker } = await send(elb('DescribeLoadBalancers', { Marker }));

    return NextMarker ? [...LoadBalancers, ...await readAll(NextMarker)] : LoadBalancers;
}

/** @param {Listener} listener */
const listenerName = ({ Protocol, Port }) => `${Protocol}:${Port}`;

/** @type {(page: Page) => View} */
export function balancersPage(page) {
    let match = '';
    const source = page.watch(async () => {
        const all = (await readAll()).filter(each => each.LoadBalancerName.toLowerCase().includes(match))
            .sort((a, b) => a.LoadBalancerName.localeCompare(b.LoadBalancerName));

        return { count: all.length, rows: await Promise.all(all.slice(0, SHOWN).map(withParts)) };
    }, { pauseMs: () => PAUSE_MS });

    return () => [
        heading('Load balancers', { below: 'Where requests enter, and whether their targets are healthy.' }),
        card('All load balancers', loaded(source, ({ count, rows }) => [
            count === 0 ? empty(match ? 'No load balancers match.' : 'There are no load balancers.')
                : table('Load balancers', rows, row => row.LoadBalancerArn, {
                    'Load balancer': ({ LoadBalancerName: name }) => h('a.name', { href: `#/balancers/${name}` }, name),
                    'Targets': row => healthBadge(row.groups),
                    'Listeners': row => row.listeners.map(listenerName).join(', '),
                    'DNS name.wide': row => h('span.muted', row.DNSName),
                }),
            count > SHOWN && note(`These are ${SHOWN} of ${number(count)}. Type part of a name to find the others.`),
        ]), search('Find a load balancer', text => {
            match = text.toLowerCase();
            source.reload();
        })),
    ];
}

/** @param {string} name */
async function readBalancer(name) {
    const balancer = await withParts((await send(elb('DescribeLoadBalancers', { Names: [name] }))).LoadBalancers[0]);
    const rules = await Promise.all(balancer.listeners.map(async listener => {
        /** @type {{Rules: ListenerRule[]}} */
        const { Rules } = await send(elb('DescribeRules', { ListenerArn: listener.ListenerArn }));

        return Rules.map(rule => ({ ...rule, listener }));
    }));

    return { ...balancer, rules: rules.flat() };
}

/** @param {ListenerRule} rule */
const conditionText = ({ Conditions = [] }) =>
    Conditions.map(({ Field, Values = [] }) => `${Field} ${Values.join(' or ')}`.trim()).join(', and ') || 'By default';

/** @param {ListenerRule} rule */
function actionText({ Actions: [{ Type, ForwardConfig, FixedResponseConfig }] }) {
    const groups = ForwardConfig?.TargetGroups.map(({ TargetGroupArn, Weight }, _, all) =>
        balancingName(TargetGroupArn) + (all.length > 1 ? ` (weight ${Weight})` : ''));

    return groups ? `Forward to ${groups.join(', ')}` : FixedResponseConfig ? `Respond with ${FixedResponseConfig.StatusCode}` : sentenceCase(Type);
}

/** @param {LoadBalancer} balancer */
function trafficOf({ Type, LoadBalancerArn }) {
    const [space, metrics] = Type === 'network' ? ['AWS/NetworkELB', { 'New connections': 'NewFlowCount' }]
        : ['AWS/ApplicationELB', { 'Requests': 'RequestCount', '5xx of targets': 'HTTPCode_Target_5XX_Count', 'Its own 5xx': 'HTTPCode_ELB_5XX_Count' }];

    return Object.entries(metrics).map(([label, name]) => ({
        label, statistic: 'Sum', isCount: true, metric: metricOf(space, name, { LoadBalancer: LoadBalancerArn.split(':loadbalancer/')[1] }),
    }));
}

/** @type {(page: Page, name: string) => View} */
export function balancerPage(page, name) {
    const source = page.watch(() => readBalancer(name).catch(error => /^LoadBalancerNotFound/.test(error.type) ? null : Promise.reject(error)),
        { pauseMs: () => PAUSE_MS });
    const services = linkedServices(page, { loadBalancer: name });
    /** @type {ReturnType<typeof metricChart> | undefined} */
    let chart;

    return () => [
        heading(name, { above: h('a', { href: '#/balancers' }, 'Load balancers'), beside: source.value && healthBadge(source.value.groups),
                        below: source.value && `${sentenceCase(source.value.Type)} load balancer · ${source.value.DNSName}` }),
        loaded(source, balancer => {
            if (!balancer)
                return empty('There is no such load balancer.');
            chart ??= metricChart(page, () => trafficOf(balancer));
            return [
                services.card(),
                card('Traffic', chart.view({ marks: services.marks() }), spanChoice([chart])),
                card('Listeners', balancer.rules.length === 0 ? empty('It has no listener, so it accepts no connections.')
                    : table('Listeners', balancer.rules, rule => rule.RuleArn,
                        { 'Listener': rule => h('span.name', listenerName(rule.listener)), 'When': conditionText, 'Action': actionText })),
                balancer.groups.map(group => card(`Targets of ${group.TargetGroupName}`, targetTable(group), healthBadge([group]))),
            ];
        }),
    ];
}
