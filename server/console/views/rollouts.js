// A service's deployments: the current ones, and their history.
import { ecs, send } from '../api/client.js';
import { h } from '../ui/dom.js';
import { counted, nameIn, number, sentenceCase } from '../ui/format.js';
import { age, badge, empty, meter, table } from '../ui/parts.js';
import { taskCounts } from './service_table.js';

/** @typedef {ServiceDeployment & {taskDefinition: string}} Rollout */

/** @type {Record<string, Tone>} */
const TONES = { SUCCESSFUL: 'good', COMPLETED: 'good', IN_PROGRESS: 'busy', PENDING: 'busy', ROLLBACK_IN_PROGRESS: 'warn',
                ROLLBACK_SUCCESSFUL: 'warn', ROLLBACK_FAILED: 'bad', FAILED: 'bad' };

/** @param {string} status */
const statusBadge = status =>
    badge(TONES[status] ?? 'idle', status === 'ROLLBACK_SUCCESSFUL' ? 'Rolled back' : sentenceCase(status));

/**
 * Newest first.
 * @type {(cluster: string, service: string) => Promise<Rollout[]>}
 */
export async function readRollouts(cluster, service) {
    /** @type {{serviceDeployments: {serviceDeploymentArn: string, targetServiceRevisionArn: string}[]}} */
    const { serviceDeployments: listed } = await send(ecs('ListServiceDeployments', { cluster, service, maxResults: 10 }));

    if (listed.length === 0)
        return [];
    /** @type {[{serviceDeployments: ServiceDeployment[]}, {serviceRevisions: {serviceRevisionArn: string, taskDefinition: string}[]}]} */
    const [{ serviceDeployments }, { serviceRevisions }] = await Promise.all([
        send(ecs('DescribeServiceDeployments', { serviceDeploymentArns: listed.map(each => each.serviceDeploymentArn) })),
        send(ecs('DescribeServiceRevisions', { serviceRevisionArns: listed.map(each => each.targetServiceRevisionArn) })),
    ]);
    const definitions = new Map(serviceRevisions.map(each => [each.serviceRevisionArn, nameIn(each.taskDefinition)]));
    return serviceDeployments.map(each => ({ ...each, taskDefinition: definitions.get(each.targetServiceRevision.arn) ?? '' }));
}

/** @param {Rollout[]} rollouts Return their starts and rollbacks, as marks for a chart. */
export const marksOf = rollouts => rollouts.flatMap(({ createdAt, taskDefinition, rollback }) =>
    [{ at: createdAt, label: taskDefinition }, ...rollback ? [{ at: rollback.startedAt, label: 'rollback' }] : []]).sort((a, b) => b.at - a.at);

/**
 * The hook at which a deployment has paused, if it has.
 * @param {Rollout} [rollout]
 */
export const pauseOf = rollout => rollout?.lifecycleHookDetails?.find(each => each.status === 'AWAITING_ACTION');

/**
 * A deployment's share of the requests, if the newest rollout shifts traffic.
 * @type {(deployment: Deployment, rollout?: Rollout) => number | undefined}
 */
const trafficOf = (deployment, rollout) => rollout?.lifecycleStage
    ? [rollout.targetServiceRevision, ...rollout.sourceServiceRevisions ?? []]
        .find(share => nameIn(share.arn) === nameIn(deployment.id))?.requestedProductionTrafficWeight
    : undefined;

/** @type {(service: Service, rollout?: Rollout) => Child} */
export function deploymentTable(service, rollout) {
    const deployments = [...service.deployments ?? [], ...service.taskSets ?? []];
    const shifts = deployments.some(each => trafficOf(each, rollout) !== undefined);

    if (deployments.length === 0)
        return empty('The service has no deployment.');
    return table('Deployments', deployments, each => each.id, {
        'Task definition': each => [h('span.name', nameIn(each.taskDefinition)),
                                    Boolean(each.failedTasks) && h('p.reason', `${counted(each.failedTasks ?? 0, 'task')} failed`)],
        'State': each => each.status === 'PRIMARY' && each.rolloutState ? statusBadge(each.rolloutState)
            : badge('idle', each.status === 'ACTIVE' && each.rolloutState ? 'Being replaced' : sentenceCase(each.status)),
        'Running': each => taskCounts({ ...each, desiredCount: each.computedDesiredCount ?? service.desiredCount }),
        'Traffic': shifts && (each => {
            const percent = trafficOf(each, rollout) ?? 0;

            return h('span.gauge', meter(100, [percent, 'busy']), h('span', `${number(percent)} %`));
        }),
        'Created.wide.number': each => age(each.createdAt),
    });
}

/** @type {(rollouts: Rollout[], changesHref: string) => Child} */
export const rolloutTable = (rollouts, changesHref) => rollouts.length === 0 ? empty('No deployments are recorded.')
    : table('History', rollouts, each => each.serviceDeploymentArn, {
        'Task definition': each => [h('a.name', { href: `${changesHref}/${nameIn(each.serviceDeploymentArn)}` }, each.taskDefinition),
                                    each.statusReason && h('p.reason', each.statusReason)],
        'Outcome': each => statusBadge(each.status),
        'Started.number': each => age(each.createdAt),
    });
