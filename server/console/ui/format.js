// Formats numbers, times and names for display.
import { now } from '../api/manager.js';

/**
 * "1,234.5". Intl.NumberFormat would do, but its first use takes longer than all other code of the
 * first view.
 * @param {number} value
 */
export const number = value => String(Math.round(value * 100) / 100).replace(/\B(?=(\d{3})+(?!\d))/g, ',');

/** @type {(count: number, noun: string) => string} */
export const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? '' : 's'}`;

/** @param {number} count */
export function bytes(count) {
    const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];
    const power = Math.min(Math.floor(Math.log2(Math.max(count, 1)) / 10), units.length - 1);

    return `${number(Math.round(10 * count / 1024 ** power) / 10)} ${units[power]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
    const whole = Math.max(0, Math.floor(seconds));

    if (whole < 60)
        return `${whole} s`;
    if (whole < 3600)
        return `${Math.floor(whole / 60)} min`;
    return whole < 48 * 3600 ? `${Math.floor(whole / 3600)} h` : `${Math.floor(whole / 86400)} days`;
}

/** @param {number} at Seconds since the epoch, like all times here. */
export const ago = at => `${duration(now() / 1000 - at)} ago`;

/** @param {number} at In the browser's time zone: "2026-12-24 08:00:00". */
export function dateTime(at) {
    const date = new Date(at * 1000);

    return new Date(+date - date.getTimezoneOffset() * 60e3).toISOString().slice(0, 19).replace('T', ' ');
}

/** @param {number} at Without the day, if that is today. */
export function clockTime(at) {
    const text = dateTime(at);

    return text.slice(text.slice(0, 10) === dateTime(now() / 1000).slice(0, 10) ? 11 : 5);
}

/** @param {string} word "IN_PROGRESS" becomes "In progress". */
export const sentenceCase = word => word[0].toUpperCase() + word.slice(1).toLowerCase().replaceAll('_', ' ');

/** @param {string} text */
const capitalized = text => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {string} text A service's problem. It may start with the name of a task definition. */
export const problemText = text => /^\S+:\d/.test(text) ? text : capitalized(text);

/** @param {string} arn */
export const nameIn = arn => arn.slice(arn.lastIndexOf('/') + 1);

/** @param {string} id Ids start with a timestamp, so they differ at the end. */
export const shortId = id => id.slice(-8);

/** @param {string} message A service event. The boilerplate that all events share is removed. */
export function eventText(message) {
    const text = message.replace(/^\(service [^)]*\) /, '').replace(/ For more information, see .*/, '')
        .replace(/ because no container instance met all of its requirements\. Reason:/, '.')
        .replace(/\(deployment [^)]*\) (?=deployment)/, '').replace(/^(has|was|is) /, '')
        .replace(/\(target-group \S*?\/([^/]+)\/\w+\)/g, 'target group $1').replace(/ due to \(reason (.*)\)/, ': $1')
        .replace(/\(instance (\S+)\) \(port (\d+)\)/, 'at $1:$2').replace(/\b1 (running )?tasks/, '1 $1task')
        .replace(/\) \(task (?=\w{32})/g, '), (task ').replace(/(?<=: |, )\(task (\w{32})\)/g, (_, id) => shortId(id))
        .replace(/\((task|container-instance) (\w{32})\)/g, (_, kind, id) => `${kind === 'task' ? kind : 'worker'} ${shortId(id)}`);

    return capitalized(text);
}
