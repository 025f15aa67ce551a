// What changed between two revisions of a service's task definition, and who changed the service.
import { cloudtrail, ecs, send } from '../api/client.js';
import { h, redraw } from '../ui/dom.js';
import { nameIn } from '../ui/format.js';
import { age, badge, card, empty, loaded, note, table } from '../ui/parts.js';

/** @typedef {import('./rollouts.js').Rollout} Rollout */

const AUDIT_EVERY_MS = 15e3;
const NOT_SETTINGS = /^(taskDefinitionArn|revision|status|(de)?registered(At|By)|requiresAttributes|compatibilities)\b/;

/**
 * Each setting with its path. Items of a list go by their names, so that an insertion is one difference.
 * @type {(value: any, path: string) => [string, string][]}
 */
function settingsOf(value, path) {
    if (typeof value !== 'object')
        return [[path, value === '' ? '""' : String(value)]];
    if (!Array.isArray(value))
        return Object.entries(value).flatMap(([key, each]) => settingsOf(each, path ? `${path}.${key}` : key));
    if (value.some(each => typeof each !== 'object'))
        return [[path, JSON.stringify(value)]];
    return value.flatMap(({ name, ...rest }, i) => {
        const keys = Object.keys(rest).join();

        return settingsOf(keys === 'value' ? rest.value : keys ? rest : 'present', `${path}[${name ?? i}]`);
    });
}

/** @param {string[]} pair */
async function readDifferences(pair) {
    const [before, after] = await Promise.all(pair.map(async taskDefinition =>
        new Map(settingsOf((await send(ecs('DescribeTaskDefinition', { taskDefinition }))).taskDefinition, ''))));

    return [...new Set([...before.keys(), ...after.keys()])]
        .filter(path => !NOT_SETTINGS.test(path) && before.get(path) !== after.get(path))
        .map(path => ({ path: path.replace(/^containerDefinitions\[([^\]]*)\]\./, '$1: '), before: before.get(path), after: after.get(path) }));
}

/** @param {Awaited<ReturnType<typeof readDifferences>>} differences */
const differenceList = differences => differences.length === 0
    ? empty('Their settings are the same. The program’s files or the image behind a tag may still differ.')
    : h('ul.differences', differences.map(({ path, before, after }) => h('li', { key: path }, h('span.name', path),
        before !== undefined && h('del.bad', `− ${before}`), after !== undefined && h('ins.good', `+ ${after}`))));

/** @type {(arn: string) => Promise<AuditEvent[]>} */
const readCalls = async arn => (await send(cloudtrail('LookupEvents',
    { LookupAttributes: [{ AttributeKey: 'ResourceName', AttributeValue: arn }], MaxResults: 30 }))).Events ?? [];

/** @param {Record<string, any>} record A request may name only a family, whose revision is then in the response. */
function requestText({ requestParameters, responseElements }) {
    const { cluster, service, serviceName, clientToken, ...changes } = requestParameters ?? {};

    changes.taskDefinition &&= responseElements?.service?.taskDefinition ?? changes.taskDefinition;
    return Object.entries(changes).filter(([, value]) => value.length !== 0) // The record has all lists, even absent ones.
        .map(([key, value]) => typeof value === 'object' ? key : `${key}: ${nameIn(String(value))}`).join(', ');
}

/** @param {AuditEvent[]} events */
function callTable(events) {
    const calls = events.filter(event => event.EventName !== 'ManagerDidNotAnswer')
        .map(event => ({ ...event, record: JSON.parse(event.CloudTrailEvent) }));

    return [calls.length === 0 ? empty('The audit trail has no calls for this service.') : table('Calls', calls, call => call.EventId, {
        'Call': ({ EventName, record }) => [h('span.name', EventName), record.errorCode && [' ', badge('bad', 'Refused')],
                                            h('p.reason', requestText(record))],
        'By': call => call.Username,
        'From.wide': call => h('span.muted', call.record.sourceIPAddress),
        'When.number': call => age(call.EventTime),
    }), calls.length < events.length && note('A manager did not respond, so calls may be missing.')];
}

/** @type {(page: Page, rollouts: Source<Rollout[]>, deployment?: string) => (service: Service) => Child} */
export function serviceChanges(page, rollouts, deployment) {
    const differencesOf = page.watchFor(readDifferences, { everyMs: Infinity });
    const callsOn = page.watchFor(readCalls, { everyMs: AUDIT_EVERY_MS });
    /** @type {{From?: string, To?: string}} */
    const chosen = {};

    /** @type {(label: 'From' | 'To', current: string, names: string[]) => Child} */
    const picker = (label, current, names) => h('label.picker', label, h('select', {
        after: (/** @type {HTMLSelectElement} */ select) => select.value === current || (select.value = current),
        onchange: (/** @type {{target: HTMLSelectElement}} */ { target }) => (chosen[label] = target.value) && redraw(),
    }, names.map(name => h('option', name))));

    function comparison() {
        const history = rollouts.value?.filter(each => each.taskDefinition) ?? [];
        const names = [...new Set(history.map(each => each.taskDefinition))];

        if (names.length < 2)
            return card('What changed', loaded(rollouts, () => empty('Its recent deployments have no two task definitions to compare.')));
        const [shown, ...older] = history.slice(Math.max(0, history.findIndex(each => nameIn(each.serviceDeploymentArn) === deployment)));
        const to = chosen.To ?? shown.taskDefinition;
        const from = chosen.From ?? older.find(each => each.taskDefinition !== shown.taskDefinition)?.taskDefinition ?? to;
        return card('What changed', loaded(differencesOf([from, to]), differenceList), [picker('From', from, names), picker('To', to, names)]);
    }

    return service => [comparison(), card('Who changed the service', loaded(callsOn(service.serviceArn), callTable))];
}
