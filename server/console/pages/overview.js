// The first page: whether all is well, and if not, where to look.
import { watchEvents } from '../live/event_log.js';
import { watchManagers, watchOverview, overZones } from '../live/overview.js';
import { h } from '../ui/dom.js';
import { counted, number, problemText } from '../ui/format.js';
import { alarmHref, card, heading, loaded, serviceHref, tile } from '../ui/parts.js';
import { CONDITIONS, isSilent, zoneState } from '../ui/states.js';
import { eventList } from '../views/event_list.js';
import { serviceTable } from '../views/service_table.js';
import { zoneBoard } from '../views/zones.js';
import { ruleOf, watchAlarms } from './alarms.js';
import { backupTile, backupTrouble, watchBackups } from './backups.js';
import { certificateTroubles, watchCertificates } from './certificates.js';

const SHOWN = 8; // Limit for services, for workers per zone, and for events.
const TROUBLES_SHOWN = 5;

/** @typedef {{tone: Tone, href: string, title: string, text?: string}} Trouble */

/** @type {(overview: Overview) => Trouble[]} */
const serviceTroubles = ({ services }) => services
    .flatMap(({ cluster, name, condition, problem }) => problem ? {
        tone: CONDITIONS[condition][0], href: serviceHref(cluster, name), text: problemText(problem),
        title: `${name} is ${condition.toLowerCase()}`,
    } : []);

/** @type {(overview: Overview) => Trouble[]} */
const zoneTroubles = ({ zones }) => zones.filter(zone => zone.lostWorkers > 0).map(zone => ({
    tone: zoneState(zone)[0], href: '#/machines', text: `It has lost ${zone.lostWorkers} of ${counted(zone.workerCount, 'worker')}.`,
    title: `${zone.name} is ${zone.lostWorkers === zone.workerCount ? 'down' : 'degraded'}`,
}));

/** @type {(managers: Manager[]) => Trouble[]} */
const managerTroubles = managers => managers.filter(manager => isSilent(manager) || manager.diskFull).map(manager => ({
    tone: 'bad', href: '#/machines',
    title: isSilent(manager) ? `Manager ${manager.name} is silent` : `The disk of manager ${manager.name} is full`,
}));

/** @type {(alarms: Alarm[]) => Trouble[]} */
const alarmTroubles = alarms => alarms.map(alarm =>
    ({ tone: 'bad', href: alarmHref(alarm.AlarmName), title: `Alarm ${alarm.AlarmName}`, text: alarm.AlarmDescription || ruleOf(alarm) }));

/** @param {Trouble[]} troubles */
const troubleList = troubles => troubles.length > 0 && h('ul.card.troubles', { key: 'troubles', 'aria-label': 'What needs attention' },
    troubles.slice(0, TROUBLES_SHOWN).map(({ tone, href, title, text }) =>
        h('li', { key: title + href }, h('a', { href }, h(`span.dot.${tone}`), h('strong', title), h('span.muted', text)))),
    troubles.length > TROUBLES_SHOWN && h('li.more.muted', 'There is more: see Services, Machines and Alarms.'));

/** @param {Overview} overview */
function clusterTiles(overview) {
    const workers = overZones(overview, zone => zone.workerCount), lost = overZones(overview, zone => zone.lostWorkers);
    const pending = overZones(overview, zone => zone.pendingTasks), troubled = overview.troubledServices;

    return [
        tile('Services', number(overview.serviceCount), troubled ? `${number(troubled)} in trouble` : 'None in trouble',
            { href: '#/services', tone: troubled ? 'bad' : 'good' }),
        tile('Running tasks', number(overZones(overview, zone => zone.runningTasks)),
            pending ? `${number(pending)} pending` : 'None pending', { href: '#/tasks', tone: pending ? 'busy' : 'good' }),
        tile('Workers', number(workers - lost), lost ? `${number(lost)} lost` : 'None lost',
            { href: '#/machines', tone: lost ? 'bad' : 'good' }),
    ];
}

/** @param {Source<Managers>} source */
function managerTile({ value, error }) {
    if (!value || error)
        return tile('Managers', '–', error ? 'Unknown' : '', { href: '#/machines' });
    const silent = value.managers.filter(isSilent).length;
    return tile('Managers', value.managers.length - silent, `${value.leader} leads${silent ? `, ${silent} silent` : ''}`,
        { href: '#/machines', tone: silent ? 'bad' : 'good' });
}

/** @type {(page: Page) => View} */
export function overviewPage(page) {
    const overview = watchOverview(page, () => ({ maxServices: SHOWN, maxWorkers: SHOWN, tasks: true }));
    const managers = watchManagers(page);
    const events = watchEvents(page, SHOWN);
    const alarms = watchAlarms(page, { StateValue: 'ALARM' });
    const backups = watchBackups(page);
    const certificates = watchCertificates(page);

    return () => {
        const known = !managers.error && managers.value?.managers || [];

        return [heading('Overview'), loaded(overview, value => [
            troubleList([...zoneTroubles(value), ...managerTroubles(known), ...serviceTroubles(value),
                         ...alarmTroubles(alarms.value?.alarms ?? []), ...certificateTroubles(certificates), ...backupTrouble(backups)]),
            h('div.tiles', clusterTiles(value), managerTile(managers), backupTile(backups)),
            zoneBoard(value.zones, known, value.services),
            h('div.columns',
                card('Services', serviceTable(value.services.map(service => ({ ...service, problem: undefined, taskDefinition: undefined }))), h('a', { href: '#/services' }, 'All services')),
                card('Events', loaded(events, eventList), h('a', { href: '#/events' }, 'All events'))),
        ])];
    };
}
