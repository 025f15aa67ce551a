// A page's data sources, which are kept up to date while the page is shown.
import { ApiError } from '../api/client.js';
import { redraw } from '../ui/dom.js';
import { listeners, pulse } from './pulse.js';

const UNCHANGED_MS = 30e3; // Behind a load balancer a change can be missed.
const RETRY_MS = 1000;
const SLACK_MS = 100; // Status polls are not exactly a second apart.

/**
 * `everyMs` is for data that changes outside the Raft log, such as metrics. Anything else is
 * read when the log has grown, but not sooner than `pauseMs` after the last time. `freshMs` is for
 * data that changes in both ways: it is also read that often while the log stands still.
 * @template T
 * @typedef {{everyMs?: number, freshMs?: number, pauseMs?: (value: T) => number}} Pace
 */

/** @template T */
export class Source {
    /** @type {T | undefined} The last response. */
    value;
    /** @type {Error | undefined} Why the last attempt failed. */
    error;
    #generation = 0;
    #isLoading = false;
    #loadedAt = 0;
    #changes = 0;
    #load;
    #pace;

    /** @param {() => Promise<T>} load @param {Pace<T>} pace */
    constructor(load, pace) {
        this.#load = load;
        this.#pace = pace;
    }

    get isDenied() {
        return this.error instanceof ApiError && this.error.type.startsWith('AccessDenied');
    }

    /** Read now. The response to an earlier request is dropped. */
    async reload() {
        const generation = ++this.#generation;

        this.#isLoading = true;
        this.#changes = pulse.changes;
        const outcome = await this.#load().then(value => ({ value, error: undefined }), error => ({ error }));
        if (generation !== this.#generation)
            return;
        Object.assign(this, outcome);
        if (this.isDenied)
            this.value = undefined;
        this.#isLoading = false;
        this.#loadedAt = performance.now();
        redraw();
    }

    #waitMs() {
        const { everyMs, freshMs = UNCHANGED_MS, pauseMs } = this.#pace;
        const pause = pauseMs && this.value !== undefined ? pauseMs(this.value) : 0;

        if (this.error)
            return this.isDenied ? UNCHANGED_MS : RETRY_MS;
        return everyMs ?? (this.#changes === pulse.changes ? Math.max(freshMs, pause) : pause);
    }

    reloadIfDue() {
        if (!this.#isLoading && performance.now() + SLACK_MS - this.#loadedAt >= this.#waitMs())
            this.reload();
    }
}

let pages = 0;

export class Page {
    number = ++pages;
    /** @type {(() => void)[]} */
    #closers = [];

    /**
     * @template T
     * @param {() => Promise<T>} load
     * @param {Pace<T>} pace
     */
    watch(load, pace = {}) {
        const source = new Source(load, pace);
        const listener = () => source.reloadIfDue();

        listeners.add(listener);
        this.onClose(() => listeners.delete(listener));
        source.reload();
        return source;
    }

    /**
     * Like watch(), for a request that depends on another response. A view calls the result with the
     * argument for `load`, and gets a new source whenever the argument's key has changed.
     * @template A, T
     * @param {(argument: A) => Promise<T>} load
     * @param {Pace<T>} pace
     * @param {(argument: A) => unknown} keyOf
     * @returns {(argument: A) => Source<T>}
     */
    watchFor(load, pace, keyOf = JSON.stringify) {
        const scope = new Page();
        /** @type {{key: unknown, source: Source<T>} | undefined} */
        let last;

        this.onClose(() => scope.close());
        return argument => {
            if (!last || last.key !== keyOf(argument)) {
                scope.close();
                last = { key: keyOf(argument), source: scope.watch(() => load(argument), pace) };
            }
            return last.source;
        };
    }

    /** @param {() => void} closer */
    onClose(closer) {
        this.#closers.push(closer);
    }

    close() {
        this.#closers.splice(0).forEach(closer => closer());
    }
}
