// Which calls the key may make. The managers decide, with the code that authorizes real calls.
import { cais, send, targetOf } from '../api/client.js';
import { redraw } from '../ui/dom.js';

const CALLS_MAX = 100; // Per CheckAccess request.
const KEPT_MAX = 1000;
const VALID_FOR_MS = 30e3;
const RETRY_MS = 2000;

/** @typedef {{target: string, request: string, allowed: boolean, expiresAt: number}} Verdict */

/** @type {Map<string, Verdict>} */
const verdicts = new Map();
/** @type {Verdict[]} */
const queued = [];

/** @param {Verdict[]} batch */
async function check(batch) {
    const calls = batch.map(({ target, request }) => ({ target, request }));
    /** @type {{verdicts: {allowed: boolean}[]} | null} */
    const answer = await send(cais('CheckAccess', { calls })).catch(() => null);

    batch.forEach((verdict, i) => {
        verdict.allowed = answer ? answer.verdicts[i].allowed : verdict.allowed;
        verdict.expiresAt = performance.now() + (answer ? VALID_FOR_MS : RETRY_MS);
    });
    redraw();
}

function checkQueued() {
    while (queued.length > 0)
        check(queued.splice(0, CALLS_MAX));
}

/**
 * Return whether the key may make this call. False until the managers respond, which redraws the view.
 * @param {Call} call
 */
export function may(call) {
    const target = targetOf(call), request = JSON.stringify(call.request);
    const verdict = verdicts.get(target + request) ?? { target, request, allowed: false, expiresAt: 0 };

    if (verdict.expiresAt <= performance.now()) {
        if (verdicts.size >= KEPT_MAX)
            verdicts.clear();
        verdicts.set(target + request, verdict);
        verdict.expiresAt = Infinity;
        if (queued.push(verdict) === 1)
            queueMicrotask(checkQueued);
    }
    return verdict.allowed;
}
