// What belongs to a service: its targets, alarms and volumes. A card appears only if it has content.
import { ecs, send } from '../api/client.js';
import { readVolumes, volumeRows, volumeTable } from '../pages/volumes.js';
import { h } from '../ui/dom.js';
import { alarmHref, badge, card, empty, loaded, table } from '../ui/parts.js';
import { ALARM_STATES } from '../ui/states.js';
import { balancerLink, healthBadge, readGroups, targetTable } from './targets.js';

const PAUSE_MS = 2000;

/**
 * The shared volumes that a task definition names, and those that the service's tasks use.
 * @type {(cluster: string, service: Service) => Promise<Volume[] | null>} null: it declares none.
 */
async function volumesOf(cluster, { serviceName, taskDefinition }) {
    /** @type {{name: string, dockerVolumeConfiguration?: {scope?: string}}[]} */
    const declared = taskDefinition && (await send(ecs('DescribeTaskDefinition', { taskDefinition }))).taskDefinition.volumes || [];
    const names = declared.filter(each => each.dockerVolumeConfiguration?.scope === 'shared').map(each => each.name);

    return names.length === 0 ? null : (await readVolumes(cluster)).volumes.filter(({ name, copies }) =>
        names.includes(name) || copies.some(copy => copy.users.some(user => user.service === serviceName)));
}

/** @param {ServiceCondition['alarms']} alarms */
const alarmCard = alarms => card('Alarms', table('Alarms', alarms, alarm => alarm.name, {
    'Alarm': ({ name, description }) => [h('a.name', { href: alarmHref(name) }, name), description && h('p.reason', description)],
    'State': ({ state }) => badge(...ALARM_STATES[state]),
}));

/** @param {import('./targets.js').Group} group */
const groupCard = group => card('Targets', targetTable(group), [
    group.LoadBalancerArns?.map(arn => h('p.muted', 'Load balancer ', balancerLink(arn))), healthBadge([group]),
], group.TargetGroupArn);

/** @type {(page: Page, cluster: string) => (service: Service, condition?: ServiceCondition) => Child} */
export function serviceResources(page, cluster) {
    const pace = { pauseMs: () => PAUSE_MS };
    const groupsOf = page.watchFor(/** @param {string[]} TargetGroupArns */ TargetGroupArns => readGroups({ TargetGroupArns }), pace);
    const volumesFor = page.watchFor(/** @param {Service} service */ service => volumesOf(cluster, service), pace,
        service => service.taskDefinition);

    return (service, condition) => {
        const groups = condition?.targetGroupArns.length ? groupsOf(condition.targetGroupArns) : null;
        const volumes = volumesFor(service).value;
        const cards = [...groups?.value?.map(groupCard) ?? (groups ? [card('Targets', loaded(groups, () => null))] : []),
                       ...condition?.alarms.length ? [alarmCard(condition.alarms)] : []];

        return [
            cards.length > 1 ? h('div.columns', { key: 'resources' }, cards) : cards,
            volumes && card('Volumes', volumes.length > 0 ? volumeTable(volumeRows(volumes)) : empty('No task has created one yet.')),
        ];
    };
}
