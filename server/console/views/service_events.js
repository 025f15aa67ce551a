// A service's own events, with the repetitions of a crash loop as one line and a count.
import { h } from '../ui/dom.js';
import { clockTime, eventText, number } from '../ui/format.js';
import { empty } from '../ui/parts.js';
import { eventRow } from './event_list.js';

const SHOWN = 12;
const REPEATS_MIN = 3;
const ROUTINE = /\) (has begun draining connections on|(de)?registered \d+ targets in) /;

/** @type {(message: string) => Tone} */
function toneOf(message) {
    if (/\) (deployment failed|failed|stopped:)|unhealthy|unable to consistently/.test(message))
        return 'bad';
    if (/unable to|rolling back|avoids/.test(message))
        return 'warn';
    return /steady state|completed/.test(message) ? 'good' : 'idle';
}

/** @param {string} message Return what its repetitions have in common. */
const shapeOf = message => message.replace(/ \((task|instance|container-instance|port) [^)]*\)/g, '').replace(/\d+/g, '');

/** @param {Service} service */
export function serviceEvents({ events }) {
    const notable = events.filter(({ message }) => !ROUTINE.test(message));
    const shapes = notable.map(event => shapeOf(event.message));
    const alike = [...new Set(shapes)].map(shape => notable.filter((_, i) => shapes[i] === shape));
    const hasLoop = alike.some(group => group.length >= REPEATS_MIN && toneOf(group[0].message) === 'bad');
    const rows = hasLoop ? alike : notable.map(event => [event]);

    return rows.length === 0 ? empty('No events.') : h('ol.events', rows.slice(0, SHOWN).map(([{ createdAt, message }, ...older]) =>
        eventRow(undefined, createdAt, toneOf(message), [eventText(message), older.length > 0 &&
            h('strong', ` ${number(older.length + 1)} like this since ${clockTime(older[older.length - 1].createdAt)}.`)])));
}
