// Shared volumes: where their copies are, who uses them, and what needs attention.
import { cais, send } from '../api/client.js';
import { h, redraw } from '../ui/dom.js';
import { bytes, number, sentenceCase, shortId } from '../ui/format.js';
import { age, badge, callout, card, empty, heading, loaded, note, search, serviceHref, table, withCode } from '../ui/parts.js';
import { copyState } from '../ui/states.js';

const PAUSE_MS = 2000; // For each call.
const CALLS_MAX = 10;
const ROWS_SHOWN = 200;
const TROUBLES_SHOWN = 10;

/** @typedef {Volumes & {calls: number}} Listing */
/** @typedef {{volume: Volume, copy?: VolumeCopy}} Row */

/** @param {string} [cluster] */
export async function readVolumes(cluster) {
    /** @type {Listing} */
    const all = { volumes: [], calls: 0 };

    do {
        /** @type {Volumes} */
        const answer = await send(cais('ListVolumes', { cluster, nextToken: all.nextToken }));

        all.volumes.push(...answer.volumes);
        all.nextToken = answer.nextToken;
    } while (++all.calls < CALLS_MAX && all.nextToken);
    return all;
}

/** @param {Row} row */
function users({ volume: { cluster }, copy }) {
    const [first] = copy?.users ?? [];

    if (!copy || !first)
        return h('span.muted', 'No task');
    return [first.service ? h('a', { href: serviceHref(cluster, first.service) }, first.service)
                          : h('a.id', { href: `#/tasks/${cluster}/${first.task}` }, shortId(first.task)),
            copy.userCount > 1 && h('span.muted', ` and ${number(copy.userCount - 1)} more`)];
}

/** @param {Row} row */
const worker = ({ copy }) => copy?.workerState === 'removed' || copy?.workerId === '@pool' ? copy.worker
    : copy && h('a', { href: `#/machines/${copy.workerId}` }, copy.worker);

/** @param {Row} row */
function standby({ volume: { standby, standbyCopy } }) {
    if (!standby)
        return h('span.muted', 'Not needed');
    return [badge(standby === 'current' ? 'good' : standby === 'starting' ? 'busy' : 'bad', sentenceCase(standby)),
            standbyCopy && h('p.reason', `On ${standbyCopy.worker ?? 'a former worker'}, as of `, age(standbyCopy.currentAt))];
}

/** @param {Volume[]} volumes */
export const volumeRows = volumes => volumes
    .flatMap(/** @returns {Row[]} */ volume => volume.copies.length > 0 ? volume.copies.map(copy => ({ volume, copy })) : [{ volume }]);

/** @param {Row[]} rows */
export const volumeTable = rows => table('Volumes', rows, ({ volume, copy }) => `${volume.cluster}/${volume.name}/${copy?.workerId}`, {
    'Volume': ({ volume: { name, job, copies, copyCount }, copy }) => [h('span.name', name), copy === copies[0] && [
        job && h('p.reason', `${sentenceCase(job.kind)} in progress`),
        copyCount > copies.length && h('p.reason', `${number(copyCount)} copies in all`)]],
    'State': ({ copy }) => badge(...copyState(copy)),
    'Worker': worker,
    'Standby copy': standby,
    'Used by.wide': users,
    'Since.wide': ({ copy }) => age(copy?.users[0]?.since),
    'Backup.wide': ({ volume }) => [age(volume.backedUpAt) || h('span.muted', 'None'), volume.backupProblem && [' ', badge('bad', 'Failed')]],
    'Cluster.wide': rows.some(({ volume }) => volume.cluster !== 'default') && (({ volume }) => volume.cluster),
    'Size.number': ({ copy }) => copy?.sizeBytes !== undefined && copy.state !== 'missing' && bytes(copy.sizeBytes),
});

/** @type {(listing: Listing, match: string) => Child} */
function volumeList({ volumes, nextToken }, match) {
    const rows = volumeRows(volumes.filter(volume => volume.name.toLowerCase().includes(match))
        .sort((a, b) => Number(b.troubles.length > 0) - Number(a.troubles.length > 0) || (a.name < b.name ? -1 : 1)));

    if (volumes.length === 0)
        return empty('There are no volumes. A task creates one when it mounts a volume with the scope ', h('code', 'shared'), '.');
    return [rows.length > 0 ? volumeTable(rows.slice(0, ROWS_SHOWN)) : empty('No volumes match.'),
            Boolean(nextToken || rows.length > ROWS_SHOWN) && note('There are more. ', h('code', 'cais volumes list'), ' shows all.')];
}

/** @param {Volume[]} volumes */
const troubles = volumes => volumes.flatMap(({ name, troubles }) => troubles.map(text => ({ name, text }))).slice(0, TROUBLES_SHOWN)
    .map(({ name, text }) => callout('bad', h('strong', `${name}: `), withCode(text)));

/** @type {(page: Page) => View} */
export function volumesPage(page) {
    let match = '';
    const source = page.watch(readVolumes, { pauseMs: ({ calls }) => calls * PAUSE_MS });

    return () => [
        heading('Volumes', { below: ['Data that tasks keep on workers. ', h('code', 'cais volumes'), ' moves, backs up and restores it.'] }),
        source.value && troubles(source.value.volumes),
        card('All volumes', loaded(source, value => volumeList(value, match)), search('Find a volume', text => {
            match = text.toLowerCase();
            redraw();
        })),
    ];
}
