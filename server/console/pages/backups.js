// The managers' scheduled backups.
import { cais, send } from '../api/client.js';
import { now } from '../api/manager.js';
import { h } from '../ui/dom.js';
import { ago, bytes, dateTime, duration } from '../ui/format.js';
import { age, callout, card, empty, heading, loaded, table, tile } from '../ui/parts.js';

const PAUSE_MS = 10e3;

/** @type {(page: Page) => Source<Backups>} */
export const watchBackups = page => page.watch(() => send(cais('ListBackups')), { pauseMs: () => PAUSE_MS });

/** @param {Source<Backups>} source */
export function backupTile({ value, error }) {
    const href = '#/backups';

    if (!value)
        return tile('Newest backup', '–', error ? 'Unknown' : '', { href });
    const made = value.lastSuccessAt ? ago(value.lastSuccessAt) : 'None';
    if (value.failure || value.copyFailure)
        return tile('Newest backup', made, value.failure ? 'The last one failed' : 'Its copy failed', { href, tone: 'bad' });
    if (!value.nextDueAt)
        return tile('Newest backup', made, 'No schedule', { href, tone: 'idle' });
    return tile('Newest backup', made, `Next in ${duration(value.nextDueAt - now() / 1000)}`, { href, tone: 'good' });
}

/** @type {(source: Source<Backups>) => import('./overview.js').Trouble[]} */
export function backupTrouble({ value }) {
    const failure = value?.failure ?? value?.copyFailure;

    return failure ? [{ tone: 'bad', href: '#/backups', text: failure.reason,
                        title: value?.failure ? 'The last backup failed' : 'The last backup was not copied' }] : [];
}

/** @type {(what: string, failure?: BackupFailure) => Child} */
const failed = (what, failure) =>
    failure && callout('bad', h('strong', `${what} on ${failure.manager}, ${ago(failure.failedAt)}: `), failure.reason);

/** @param {Backups} value */
const backupTable = ({ backups, schedule }) => backups.length === 0
    ? empty(schedule ? 'No scheduled backup has run yet.'
                     : ['There are no backups. Schedule them with the manager setting ', h('code', 'backup-schedule'), '.'])
    : table('Backups', backups, each => `${each.manager} ${each.name}`, {
        'Created': each => [h('span.name', dateTime(each.createdAt)), h('p.reason', each.name)],
        'Location': each => each.directory ? [each.manager, h('p.reason', each.directory)] : h('span.muted', 'Only the copy'),
        'Copy.wide': each => h('span.muted', each.copy ?? 'None'),
        'Size.number': each => [bytes(each.bytes), each.enciphered && h('p.reason', 'encrypted')],
        'Age.wide.number': each => age(each.createdAt),
    });

/** @type {(page: Page) => View} */
export function backupsPage(page) {
    const source = watchBackups(page);

    return () => [
        heading('Backups', { below: ['Backups of the cluster’s state. ', h('code', 'cais restore'), ' creates a cluster from one.'] }),
        loaded(source, value => [
            failed('A backup failed', value.failure), failed('A copy failed', value.copyFailure),
            h('div.tiles', backupTile(source),
                tile('Schedule', value.schedule ?? 'None', value.keep !== undefined && `Keeps ${value.keep}`),
                tile('Newest copy', value.lastCopyAt ? ago(value.lastCopyAt) : 'None', value.copy ?? 'No copy destination')),
            card('All backups', backupTable(value)),
        ]),
    ];
}
