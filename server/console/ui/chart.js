// Curves over time, drawn by dygraphs, which is loaded when the first is shown.
import { h, redraw } from './dom.js';
import { dateTime, number } from './format.js';

/**
 * @typedef {object} Curves
 * @property {string[]} labels
 * @property {(number | null)[][]} rows Each has a time in milliseconds, and a value for each label.
 * @property {[number, number]} window The times at both ends.
 * @property {boolean} [steps] Each value lasts until the next one.
 * @property {boolean} [stacked]
 */

export const COLOURS = 8; // The number of series colours in style/tokens.css.

/** @type {Promise<void> | undefined} */
let loading;

// The library writes its labels through innerHTML, which this policy allows only for plain text.
// Its legend is markup with inline styles, so the console draws its own.
async function loadLibrary() {
    globalThis.trustedTypes?.createPolicy('default', {
        createHTML: text => /<|&(?!#160;)/.test(text) ? null : text,
    });
    await import('./dygraph.js');
    Dygraph.PLUGINS = Dygraph.PLUGINS.filter(plugin => plugin !== Dygraph.Plugins.Legend);
}

/**
 * Resolve a CSS colour variable, because a canvas cannot use style sheets.
 * @type {(element: HTMLElement, name: string) => string}
 */
function colour(element, name) {
    element.style.color = `var(--${name})`;
    return getComputedStyle(element).color;
}

/** @param {number} value */
const axisNumber = value =>
    value.toLocaleString('en', { notation: value && Math.abs(value) < 1e-4 ? 'scientific' : 'compact', maximumSignificantDigits: 3 });

export class Chart {
    /** @type {Dygraph | undefined} */
    #graph;
    /** @type {Curves | undefined} */
    #shown;
    /** @type {Element | undefined} */
    #element;
    #grid = '';
    /** @type {number | undefined} The row under the pointer. */
    #pointed;

    /** @param {Page} page */
    constructor(page) {
        page.onClose(() => this.#graph?.destroy());
    }

    /** @param {number | undefined} row */
    #point(row) {
        this.#pointed = row;
        redraw();
    }

    /** @type {(element: HTMLElement, curves: Curves) => object} */
    #options(element, { labels, window, steps = false, stacked = false }) {
        return {
            labels: ['time', ...labels.map((_, i) => `curve ${i}`)],
            colors: labels.map((_, i) => colour(element, `series-${i % COLOURS}`)),
            dateWindow: window, stepPlot: steps, stackedGraph: stacked, includeZero: true,
            fillGraph: stacked || labels.length === 1, fillAlpha: stacked ? 0.35 : 0.1,
            strokeWidth: 1.75, pointSize: 2, highlightCircleSize: 3.5, yRangePad: 6,
            gridLineWidth: 1, gridLineColor: this.#grid, axisLineColor: this.#grid, axisLabelFontSize: 11,
            axes: { x: { drawGrid: false, pixelsPerLabel: 80 },
                    y: { axisLabelWidth: 50, axisLabelFormatter: axisNumber } },
            interactionModel: {},
            highlightCallback: (/** @type {any[]} */ ...args) => this.#point(args[3]),
            unhighlightCallback: () => this.#point(undefined),
        };
    }

    /** @type {(element: HTMLElement, curves: Curves) => Promise<void>} */
    async #plot(element, curves) {
        await (loading ??= loadLibrary());
        const grid = colour(element, 'line');

        if (!element.isConnected || (curves === this.#shown && grid === this.#grid && element === this.#element))
            return;
        this.#graph?.destroy();
        [this.#shown, this.#grid, this.#element] = [curves, grid, element];
        this.#graph = new Dygraph(element, curves.rows.map(([at, ...values]) => [new Date(Number(at)), ...values]),
            this.#options(element, curves));
    }

    /**
     * @param {Curves} curves The chart is redrawn when this is a different object.
     * @param {(value: number) => string} format
     */
    view(curves, format = number) {
        const { labels, rows } = curves;
        const row = rows[this.#pointed ?? -1] ?? rows.filter(each => each.slice(1).some(value => value !== null)).at(-1);

        if (!row)
            return h('p.empty.no-curve', 'There are no samples for this period.');
        return h('div.chart',
            h('div.plot', { foreign: true, 'aria-hidden': 'true',
                            after: (/** @type {HTMLElement} */ element) => this.#plot(element, curves) }),
            h('p.legend', labels.map((label, i) => {
                const value = row[i + 1];

                return h('span', h(`span.swatch.series-${i % COLOURS}`), label, h('strong', value === null ? '–' : format(value)));
            }), h('time.muted', dateTime(Number(row[0]) / 1000).slice(5, 16))));
    }
}
