// The public information and the clock of the manager that served the page.

const CLOCK_TOLERANCE_MS = 3000; // The Date header has whole seconds.

/** @type {{anyKey?: boolean, labPanel?: string}} */
export const manager = {};

let aheadMs = 0;

/**
 * AbortSignal.timeout(), which the TypeScript of Debian 12 does not declare.
 * @type {(ms: number) => AbortSignal}
 */
export const timeout = ms => /** @type {any} */ (AbortSignal).timeout(ms);

/** The manager's time. Signatures and ages use it, because the browser's clock may be wrong. */
export const now = () => Date.now() + aheadMs;

/** @param {string} path @param {Record<string, string>} headers */
export async function get(path, headers = {}) {
    const sent = Date.now();
    const response = await fetch(path, { headers, cache: 'no-store', signal: timeout(5000) });
    const ahead = Date.parse(response.headers.get('date') ?? '') - sent;

    if (!response.ok)
        throw new Error(`${path}: ${response.status}`);
    if (Date.now() - sent < 1000 && Math.abs(ahead - aheadMs) > CLOCK_TOLERANCE_MS)
        aheadMs = ahead;
    return response.json();
}

/** Retry until a manager responds. */
export async function readManager() {
    for (;;) {
        try {
            return void Object.assign(manager, await get('/console/manager.json'));
        } catch {
            await new Promise(resolve => setTimeout(resolve, 1000));
        }
    }
}
