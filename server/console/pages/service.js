// One service: its state and its actions.
import { cais, ecs, send } from '../api/client.js';
import { watchOverview } from '../live/overview.js';
import { h } from '../ui/dom.js';
import { eventText, nameIn, number, sentenceCase } from '../ui/format.js';
import { age, badge, callout, card, empty, heading, loaded, serviceHref, withCode } from '../ui/parts.js';
import { CONDITIONS } from '../ui/states.js';
import { eventRow } from '../views/event_list.js';
import { logView } from '../views/log_view.js';
import { deploymentTable, pauseOf, readRollouts, rolloutTable } from '../views/rollouts.js';
import { serviceActions } from '../views/service_actions.js';
import { serviceMetrics } from '../views/service_metrics.js';
import { readTasks, taskList } from '../views/task_list.js';

const TABS = { '': 'Summary', 'logs': 'Logs', 'metrics': 'Metrics' };
const EVENTS_SHOWN = 12;
const WAITS_SHOWN = 5;
const PAUSE_MS = 2000;

/** @type {(message: string) => Tone} */
function toneOf(message) {
    if (/\) (deployment failed|failed|stopped:)|unhealthy|unable to consistently/.test(message))
        return 'bad';
    if (/unable to|rolling back|avoids/.test(message))
        return 'warn';
    return /steady state|completed/.test(message) ? 'good' : 'idle';
}

/** @param {Service} service */
const serviceEvents = ({ events }) => events.length === 0 ? empty('No events.')
    : h('ol.events', events.slice(0, EVENTS_SHOWN).map(({ createdAt, message }) =>
        eventRow(undefined, createdAt, toneOf(message), eventText(message))));

/** @param {Waits} value */
const waitList = ({ waits, waitCount }) => [
    waits.slice(0, WAITS_SHOWN).map(({ member, since, text }) => callout('warn',
        h('strong', member === undefined ? 'A task is waiting, since ' : `Member ${member} is waiting, since `, age(since), '. '),
        withCode(eventText(text)))),
    waitCount > WAITS_SHOWN && callout('warn', `${number(waitCount - WAITS_SHOWN)} more are waiting.`),
];

/** @type {(summary: ServiceSummary, logsHref: string, hasWaits: boolean) => Child} */
function diagnosis({ condition, reason }, logsHref, hasWaits) {
    if (condition === 'WAITING')
        return !hasWaits && callout('warn', h('strong', 'Tasks are waiting. '), withCode(eventText(reason ?? '')));
    return condition === 'FAILING' && callout('bad', h('strong', 'Tasks are failing. '), reason && `${eventText(reason)} `,
        h('a', { href: logsHref }, 'Read their logs'));
}

/**
 * A failing task's output is often the only clue, so the last stopped tasks are included.
 * @type {(cluster: string, service: string) => Promise<string[]>}
 */
async function tasksToFollow(cluster, service) {
    const [stopped, current] = await Promise.all(
        [readTasks({ cluster, service, stopped: true }, 2), readTasks({ cluster, service }, 8)]);

    return [...new Set([...current.tasks, ...stopped.tasks].map(task => task.id))].reverse();
}

/** @type {(page: Page, cluster: string, name: string, tab?: string) => View} */
export function servicePage(page, cluster, name, tab = '') {
    const href = serviceHref(cluster, name);
    /** @type {Source<Service | null>} */
    const described = page.watch(() => send(ecs('DescribeServices', { cluster, services: [name] }))
        .then(answer => answer.services[0] ?? null));
    const overview = watchOverview(page, () => ({ maxWorkers: 0, maxServices: 1000, match: name }));
    const rollouts = page.watch(() => readRollouts(cluster, name));
    /** @type {Source<Waits>} */
    const waits = page.watch(() => send(cais('ListWaits', { cluster, service: name })));

    /** @returns {(service: Service) => Child} */
    function summaryTab() {
        const tasks = taskList(page, { cluster, service: name }, 10);

        return service => {
            const newest = rollouts.value?.[0];
            const stage = newest?.status.endsWith('IN_PROGRESS') && newest.lifecycleStage;

            return [
                card('Deployments', deploymentTable(service, newest), stage && badge('busy', sentenceCase(stage))),
                tasks(),
                h('div.columns', card('Events', serviceEvents(service)), card('History', loaded(rollouts, rolloutTable))),
            ];
        };
    }

    const body = tab === 'logs' ? logView(page, page.watch(() => tasksToFollow(cluster, name), { pauseMs: () => PAUSE_MS }))
        : tab === 'metrics' ? serviceMetrics(page, cluster, name) : summaryTab();

    return () => {
        const service = described.value;
        const summary = overview.value?.services.find(each => each.cluster === cluster && each.name === name);

        return [
            heading(name, {
                above: [h('a', { href: '#/services' }, 'Services'), ` / ${cluster}`],
                beside: summary ? badge(...CONDITIONS[summary.condition])
                                : service && service.status !== 'ACTIVE' && badge('idle', 'Deleted'),
                below: service && [`${number(service.runningCount)} of ${number(service.desiredCount)} tasks running`,
                                   service.pendingCount > 0 && `, ${number(service.pendingCount)} pending`,
                                   service.taskDefinition && ` · ${nameIn(service.taskDefinition)}`],
                actions: service && serviceActions(cluster, service, rollouts.value ?? []),
            }),
            summary && diagnosis(summary, `${href}/logs`, Boolean(waits.value?.waitCount)),
            waits.value && waitList(waits.value),
            pauseOf(rollouts.value?.[0]) && callout('warn', h('strong', 'The deployment has paused. '),
                'It is waiting for someone to continue it.'),
            h('nav.tabs', { 'aria-label': 'Views of the service' }, Object.entries(TABS).map(([path, title]) =>
                h('a', { href: `${href}/${path}`, 'aria-current': path === tab && 'page' }, title))),
            loaded(described, value => value ? body(value) : empty('There is no such service.')),
        ];
    };
}
