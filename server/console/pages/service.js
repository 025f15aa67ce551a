// One service: its state and its actions.
import { cais, ecs, send } from '../api/client.js';
import { watchCondition } from '../live/conditions.js';
import { h } from '../ui/dom.js';
import { eventText, nameIn, number, problemText, sentenceCase } from '../ui/format.js';
import { age, alarmHref, badge, callout, card, empty, heading, loaded, serviceHref, withCode } from '../ui/parts.js';
import { CONDITIONS } from '../ui/states.js';
import { logView } from '../views/log_view.js';
import { replicaCard } from '../views/replicas.js';
import { deploymentTable, marksOf, pauseOf, readRollouts, rolloutTable } from '../views/rollouts.js';
import { serviceActions } from '../views/service_actions.js';
import { serviceChanges } from '../views/service_changes.js';
import { serviceEvents } from '../views/service_events.js';
import { serviceMetrics } from '../views/service_metrics.js';
import { serviceResources } from '../views/service_resources.js';
import { readTasks, taskList } from '../views/task_list.js';

const TABS = { '': 'Summary', 'logs': 'Logs', 'metrics': 'Metrics', 'changes': 'Changes' };
const WAITS_SHOWN = 5;
const PAUSE_MS = 2000;

/** @param {Waits} value */
const waitList = ({ waits, waitCount }) => [
    waits.slice(0, WAITS_SHOWN).map(({ member, since, text }) => callout('warn',
        h('strong', member === undefined ? 'A task is waiting, since ' : `Member ${member} is waiting, since `, age(since), '. '),
        withCode(eventText(text)))),
    waitCount > WAITS_SHOWN && callout('warn', `${number(waitCount - WAITS_SHOWN)} more are waiting.`),
];

/** @type {(problem: ServiceProblem, href: string) => Child} */
function problemCallout({ kind, text, alarm }, href) {
    const isFailing = kind === 'TASKS_FAILING' || kind === 'DEPLOYMENT_FAILED' || kind === 'OUTAGE';
    const sentence = problemText(text).replace(/[.]?$/, '. ');

    if (kind === 'WAITING')
        return callout('warn', h('strong', 'Tasks are waiting. '), withCode(sentence));
    return callout(isFailing ? 'bad' : 'warn', kind === 'TASKS_FAILING' && h('strong', 'Tasks are failing. '), sentence,
        alarm ? h('a', { href: alarmHref(alarm) }, 'See the alarm')
              : [h('a', { href: `${href}/logs` }, 'Read the logs'), ' · ', h('a', { href: `${href}/changes` }, 'See what changed')]);
}

/** @param {Service} service While revisions are mixed, the line says which ones the running tasks have. */
function headline({ runningCount, desiredCount, pendingCount, taskDefinition, deployments = [] }) {
    const current = deployments.filter(each => each.status === 'PRIMARY' || each.runningCount > 0).reverse();
    const revisions = current.length > 1 ? current.map(each => `${number(each.runningCount)} of ${nameIn(each.taskDefinition)}`).join(', ')
                                         : taskDefinition && nameIn(taskDefinition);

    return [`${number(runningCount)} of ${number(desiredCount)} tasks running`, pendingCount > 0 && `, ${number(pendingCount)} pending`,
            revisions && ` · ${revisions}`];
}

/** @param {string} address */
const addressLink = address => /^https?:[^*?]*$/.test(address) ? h('a', { href: address, target: '_blank', rel: 'noreferrer' }, address) : address;

/**
 * A failing task's output is often the only clue, so the last stopped tasks are included.
 * @type {(cluster: string, service: string) => Promise<string[]>}
 */
async function tasksToFollow(cluster, service) {
    const [stopped, current] = await Promise.all(
        [readTasks({ cluster, service, stopped: true }, 2), readTasks({ cluster, service }, 8)]);

    return [...new Set([...current.tasks, ...stopped.tasks].map(task => task.id))].reverse();
}

/** @type {(page: Page, cluster: string, name: string, tab?: string, deployment?: string) => View} */
export function servicePage(page, cluster, name, tab = '', deployment = '') {
    const href = serviceHref(cluster, name);
    /** @type {Source<Service | null>} */
    const described = page.watch(() => send(ecs('DescribeServices', { cluster, services: [name] }))
        .then(answer => answer.services[0] ?? null));
    const conditions = watchCondition(page, cluster, name);
    const rollouts = page.watch(() => readRollouts(cluster, name));
    /** @type {Source<Waits>} */
    const waits = page.watch(() => send(cais('ListWaits', { cluster, service: name })));

    /** @returns {(service: Service) => Child} */
    function summaryTab() {
        const tasks = taskList(page, { cluster, service: name }, 10), resources = serviceResources(page, cluster);

        return service => {
            const newest = rollouts.value?.[0];
            const stage = newest?.status.endsWith('IN_PROGRESS') && newest.lifecycleStage;
            const replication = conditions.value?.[0]?.replication;

            return [
                replication && replicaCard(replication),
                card('Deployments', deploymentTable(service, newest), stage && badge('busy', sentenceCase(stage))),
                tasks(), resources(service, conditions.value?.[0]),
                h('div.columns', card('Events', serviceEvents(service)),
                    card('History', loaded(rollouts, value => rolloutTable(value, `${href}/changes`)))),
            ];
        };
    }

    /** @returns {(service: Service) => Child} */
    function metricsTab() {
        const charts = serviceMetrics(page, cluster, name);

        return service => charts(service, { marks: marksOf(rollouts.value ?? []) });
    }

    const body = tab === 'logs' ? logView(page, page.watch(() => tasksToFollow(cluster, name), { pauseMs: () => PAUSE_MS }))
        : tab === 'metrics' ? metricsTab() : tab === 'changes' ? serviceChanges(page, rollouts, deployment) : summaryTab();

    return () => {
        const service = described.value, condition = conditions.value?.[0];

        return [
            heading(name, {
                above: [h('a', { href: '#/services' }, 'Services'), ` / ${cluster}`],
                beside: condition ? badge(...CONDITIONS[condition.condition])
                                  : service && service.status !== 'ACTIVE' && badge('idle', 'Deleted'),
                below: service && [headline(service), condition?.addresses.map(address => [' · ', addressLink(address)])],
                actions: service && serviceActions(cluster, service, rollouts.value ?? []),
            }),
            condition?.problems.filter(({ kind }) => kind !== 'WAITING' || !waits.value?.waitCount).map(each => problemCallout(each, href)),
            waits.value && waitList(waits.value),
            pauseOf(rollouts.value?.[0]) && callout('warn', h('strong', 'The deployment has paused. '),
                'It is waiting for someone to continue it.'),
            h('nav.tabs', { key: 'tabs', 'aria-label': 'Views of the service' }, Object.entries(TABS).map(([path, title]) =>
                h('a', { href: `${href}/${path}`, 'aria-current': path === tab && 'page' }, title))),
            loaded(described, value => value ? body(value) : empty('There is no such service.')),
        ];
    };
}
