// Polls the manager's applied index each second. That is very cheap, and pages reload their data
// only when the index has changed. A hidden tab does not poll.
import { readStale, readStatus } from '../api/client.js';
import { redraw } from '../ui/dom.js';

const EVERY_MS = 1000;
const EAGER_EVERY_MS = 250; // The interval after an action, while the user waits for its effects.
const EAGER_FOR_MS = 10e3;  // How long that interval is used.
const LOST_AFTER = 2; // Failures in a row. One is usual when the leader changes.

/** @type {{status: ManagerStatus | null, isLost: boolean, changes: number}} */
export const pulse = { status: null, isLost: false, changes: 0 };

/** @type {Set<() => void>} */
export const listeners = new Set();

let failures = 0;
let eagerUntil = 0;

/** Make pages reload their data, because the user has changed something. */
export function noteChange() {
    eagerUntil = performance.now() + EAGER_FOR_MS;
    pulse.changes++;
    listeners.forEach(listener => listener());
}

async function beat() {
    try {
        const before = pulse.status, status = await readStatus();

        if (before && (before.applied_index !== status.applied_index || before.serves !== status.serves))
            pulse.changes++;
        pulse.status = status;
        readStale(!status.serves);
        failures = 0;
    } catch {
        failures++;
    }
    pulse.isLost = failures >= LOST_AFTER;
    listeners.forEach(listener => listener());
    redraw();
}

export async function startPulse() {
    for (;;) {
        if (!document.hidden)
            await beat();
        await new Promise(resolve => setTimeout(resolve, performance.now() < eagerUntil ? EAGER_EVERY_MS : EVERY_MS));
    }
}
