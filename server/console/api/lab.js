// Speaks with the lab's own process (server/lab/panel/panel.h), which needs no manager.
import { manager, timeout } from './manager.js';

const ENTRIES_KEPT = 1000;

/** @type {(path: string, question: object) => Promise<any>} */
async function askLab(path, question) {
    const answer = await fetch(`${manager.labPanel}${path}`,
        { method: 'POST', body: JSON.stringify(question), signal: timeout(15e3) })
        .then(response => response.json())
        .catch(() => ({ error: `The lab does not answer at ${manager.labPanel}. It has to run, and this page has to ` +
                               'be at the address that `cais lab up` printed. A tunnel needs both ports.' }));

    if (!answer.ok)
        throw new Error(answer.error);
    return answer;
}

/**
 * @param {string} verb As of `cais lab`.
 * @param {string[]} args
 * @param {{tasks?: boolean, one_way?: boolean, number?: number}} flags
 * @returns {Promise<string>} What the lab says to it.
 */
export const order = async (verb, args, flags = {}) => (await askLab('/order', { verb, args, ...flags })).said.join(', ');

/** @type {() => Promise<FaultKind[]>} */
export const readKinds = async () => (await askLab('/kinds', {})).kinds;

/**
 * The timeline with what is new, and the lab's status.
 * @type {(known?: Timeline) => Promise<Timeline & {status: LabStatus}>}
 */
export async function readTimeline(known) {
    const since = known?.now ?? 0, fresh = await askLab('/timeline', { since });
    /** @type {(old: {at: number}[] | undefined, added: {at: number}[]) => any[]} */
    const join = (old = [], added) => [...old.filter(entry => entry.at < since), ...added].slice(-ENTRIES_KEPT);

    return { ...fresh, looks: join(known?.looks, fresh.looks), orders: join(known?.orders, fresh.orders),
             faults: join(known?.faults, fresh.faults) };
}
