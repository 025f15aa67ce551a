// Reads tasks' output from where the last read stopped, and keeps the newest lines in order of time.
import { cais, logs, send } from '../api/client.js';
import { now } from '../api/manager.js';

const LINES_KEPT = 2000;
const LINE_CHARS = 4000;
const STORED_LINES = 100;
const COLOUR_CODES = /\x1b\[[0-9;]*[A-Za-z]/g;

/** @typedef {{number: number, at?: number, sortAt: number, task: string, order: number, container: string, isError: boolean, text: string}} Line */
/** @typedef {{order: number, cursor?: string, problem?: string, isLookedUp?: boolean}} Position */

export class LogFollower {
    /** @type {Line[]} */
    lines = [];
    /** @type {Map<string, Position>} */
    #positions = new Map();
    #lineCount = 0;
    #taskCount = 0;

    /** @param {string} task */
    problemOf(task) {
        return this.#positions.get(task)?.problem;
    }

    /** @type {(task: string, position: Position, pieces: TaskOutput['pieces']) => void} */
    #add(task, { order }, pieces) {
        for (const { container, standardError: isError, text, writtenAt: at } of pieces)
            for (const line of text.replace(COLOUR_CODES, '').replace(/\r?\n$/, '').split(/\r?\n/).slice(-LINES_KEPT))
                this.lines.push({ number: this.#lineCount++, at, sortAt: at ?? now() / 1000, task, order, container, isError,
                                  text: line.length > LINE_CHARS ? `${line.slice(0, LINE_CHARS)}…` : line });
        this.lines.sort((a, b) => a.sortAt - b.sortAt).splice(0, this.lines.length - LINES_KEPT);
    }

    /**
     * The response to a request without a cursor has the last lines, whatever was read before. If a
     * task writes faster than it is read, the cursor is dropped, so that the newest lines are shown.
     * @type {(output: TaskOutput, position: Position) => void}
     */
    #handleOutput({ task, pieces, cursor, more, problem }, position) {
        if (!position.cursor && pieces.length > 0)
            this.lines = this.lines.filter(line => line.task !== task);
        this.#add(task, position, pieces);
        position.cursor = more ? undefined : cursor;
        position.problem = more ? 'it writes faster than this page reads, so lines are skipped' : problem;
    }

    /**
     * Read lines that the awslogs driver stored on the managers, which outlive the worker.
     * @type {(task: string, position: Position) => Promise<void>}
     */
    async #readStored(task, position) {
        position.isLookedUp = true;
        for (const { container, logGroupName, logStreamName } of (await send(cais('FindTaskLogs', { task }))).logs) {
            /** @type {{events: {message: string, timestamp: number}[]}} */
            const { events } = await send(logs('GetLogEvents', { logGroupName, logStreamName, limit: STORED_LINES }));

            this.#add(task, position, events.map(({ message, timestamp }) =>
                ({ container, standardError: false, text: message, writtenAt: timestamp / 1000 })));
        }
    }

    /** @param {string[]} ids At most 10. */
    async read(ids) {
        const positions = new Map(ids.map(id => [id, this.#positions.get(id) ?? { order: this.#taskCount++ }]));
        /** @type {{tasks: TaskOutput[]}} */
        const answer = ids.length === 0 ? { tasks: [] }
            : await send(cais('GetTaskOutput', { tasks: ids.map(task => ({ task, cursor: positions.get(task)?.cursor })) }));

        this.#positions = positions;
        for (const output of answer.tasks) {
            const position = /** @type {Position} */ (positions.get(output.task));

            this.#handleOutput(output, position);
            if (output.problem && !position.cursor && !position.isLookedUp)
                await this.#readStored(output.task, position).catch(() => {}); // The problem is shown.
        }
        return this;
    }
}
