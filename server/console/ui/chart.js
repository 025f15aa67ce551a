// Curves over time, drawn by dygraphs, which is loaded when the first is shown.
import { h, redraw } from './dom.js';
import { counted, dateTime, number } from './format.js';

/**
 * @typedef {object} Curves
 * @property {string[]} labels
 * @property {(number | null)[][]} rows Each has a time in milliseconds, and a value for each label.
 * @property {[number, number]} window The times at both ends.
 * @property {boolean} [steps] Each value lasts until the next one.
 * @property {boolean} [stacked]
 */

/** @typedef {{threshold?: number, marks?: {at: number, label: string}[]}} Guides Lines across a chart. Marks are newest first. */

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

/** @type {(element: HTMLElement, guides: Guides) => (pen: CanvasRenderingContext2D, area: Record<string, number>, graph: Dygraph) => void} */
const guideDrawer = (element, { threshold, marks = [] }) => (pen, area, graph) => {
    let free = Infinity; // Labels are drawn from the right, and omitted where they would overlap.

    pen.save();
    pen.setLineDash([4, 3]);
    pen.font = '11px system-ui, sans-serif';
    pen.strokeStyle = pen.fillStyle = colour(element, 'muted');
    for (const { at, label } of marks) {
        const x = Math.round(graph.toDomXCoord(at * 1000)) + 0.5;

        pen.stroke(new Path2D(`M${x} ${x < free ? area.y : area.y + 14}V${area.y + area.h}`));
        if (x < free) {
            free = x - pen.measureText(label).width - 4;
            pen.fillText(label, free, area.y + 10);
        }
    }
    pen.strokeStyle = colour(element, 'threshold');
    if (threshold !== undefined)
        pen.stroke(new Path2D(`M${area.x} ${Math.round(graph.toDomYCoord(threshold)) + 0.5}h${area.w}`));
    pen.restore();
};

/** @type {(curves: Curves, threshold: number) => number[]} A range that has the threshold in view. */
function rangeWith({ rows }, threshold) {
    const values = [0, threshold, ...rows.flatMap(row => row.slice(1).map(Number))];

    return [Math.min(...values), 1.1 * Math.max(...values) || 1];
}

export class Chart {
    /** @type {Dygraph | undefined} */
    #graph;
    /** @type {Curves | undefined} */
    #shown;
    /** @type {Element | undefined} */
    #element;
    #grid = '';
    #guides = '';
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

    /** @type {(element: HTMLElement, curves: Curves, guides: Guides) => Promise<void>} */
    async #plot(element, curves, guides) {
        await (loading ??= loadLibrary());
        const grid = colour(element, 'line'), guidesKey = JSON.stringify(guides);

        if (!element.isConnected || (curves === this.#shown && grid === this.#grid && element === this.#element && guidesKey === this.#guides))
            return;
        this.#graph?.destroy();
        [this.#shown, this.#grid, this.#element, this.#guides] = [curves, grid, element, guidesKey];
        this.#graph = new Dygraph(element, curves.rows.map(([at, ...values]) => [new Date(Number(at)), ...values]),
            { ...this.#options(element, curves), underlayCallback: guideDrawer(element, guides),
              ...guides.threshold !== undefined && { valueRange: rangeWith(curves, guides.threshold) } });
    }

    /**
     * @param {Curves} curves The chart is redrawn when this is a different object.
     * @param {(value: number) => string} format
     * @param {Guides} guides
     */
    view(curves, format = number, { threshold, marks: allMarks = [] } = {}) {
        const { labels, rows } = curves;
        const marks = allMarks.filter(({ at }) => at * 1000 >= curves.window[0]);
        const row = rows[this.#pointed ?? -1] ?? rows.filter(each => each.slice(1).some(value => value !== null)).at(-1);

        if (!row)
            return h('p.empty.no-curve', 'There are no samples for this period.');
        return h('div.chart',
            h('div.plot', { foreign: true, 'aria-hidden': 'true',
                            after: (/** @type {HTMLElement} */ element) => this.#plot(element, curves, { threshold, marks }) }),
            h('p.legend', labels.map((label, i) => {
                const value = row[i + 1];

                return h('span', h(`span.swatch.series-${i % COLOURS}`), label, h('strong', value === null ? '–' : format(value)));
            }), threshold !== undefined && h('span', h('span.guide.threshold'), 'Threshold', h('strong', format(threshold))),
            marks.length > 0 && h('span', { title: marks.map(({ at, label }) => `${dateTime(at)} ${label}`).join('\n') },
                h('span.guide'), counted(marks.length, 'deployment')),
            h('time.muted', dateTime(Number(row[0]) / 1000).slice(5, 16))));
    }
}
