// The widgets of a dashboard. Their JSON is the user's and unchecked, so every value is converted to
// a string or a number before it is drawn: h() would accept an object as an element.
import { alarmTable, watchAlarms } from '../pages/alarms.js';
import { h } from '../ui/dom.js';
import { metricChart } from '../ui/metric_chart.js';
import { card, empty, loaded, note } from '../ui/parts.js';

const COLUMNS = 24, WIDTH_MIN = 6;

/** @typedef {{view: View, reload: () => unknown}} Widget */

/** @type {(content: Child) => Widget} */
const fixed = content => ({ view: () => content, reload: () => {} });

/**
 * Expand a metric's shorthand: "." repeats one name of the previous metric, and "..." all that are missing.
 * @type {(names: string[], previous: string[]) => string[]}
 */
const expand = (names, previous) => names
    .flatMap(name => name === '...' ? Array(Math.max(previous.length - names.length + 1, 0)).fill('.') : name)
    .map((name, i) => name === '.' ? previous[i] : name);

/** @type {(properties: any) => import('../ui/metric_chart.js').Series[]} */
function seriesOf({ metrics, stat = 'Average', period: usual = 300 }) {
    /** @type {{names: string[], options: any}[]} */
    const rows = metrics.map((/** @type {unknown[]} */ row) =>
        ({ names: row.filter(each => typeof each === 'string'), options: row.find(each => typeof each === 'object') ?? {} }));
    const period = Math.max(...rows.map(row => Number(row.options.period ?? usual))); // A chart has one.
    /** @type {string[]} */
    let previous = [];
    const queries = rows.map(/** @returns {MetricQuery} */ ({ names, options }, i) => {
        const common = { Id: String(options.id ?? `row${i}`), ReturnData: options.visible !== false };

        if (options.expression)
            return { ...common, Label: String(options.label ?? options.expression), Expression: String(options.expression) };
        const [Namespace, MetricName, ...pairs] = previous = expand(names, previous);
        const Dimensions = pairs.flatMap((Name, n) => n % 2 ? [] : { Name, Value: pairs[n + 1] });
        const Stat = String(options.stat ?? stat);

        return { ...common, Label: String(options.label ?? [MetricName, ...Dimensions.map(each => each.Value), Stat].join(' ')),
                 MetricStat: { Metric: { Namespace, MetricName, Dimensions }, Period: period, Stat } };
    });
    const hidden = queries.filter(query => !query.ReturnData);

    return queries.filter(query => query.ReturnData).map(({ Label = '', ...query }, i) =>
        ({ label: Label, period, queries: i === 0 ? [query, ...hidden] : [query] }));
}

/** @type {(page: Page, properties: any) => Widget} */
function metricWidget(page, properties) {
    const series = seriesOf(properties), chart = metricChart(page, () => series);
    const line = properties.annotations?.horizontal?.[0]?.value;

    return { reload: chart.reload, view: () => chart.view({ threshold: typeof line === 'number' ? line : undefined }) };
}

/** @type {(page: Page, arns: string[]) => Widget} */
function alarmWidget(page, arns) {
    const names = arns.map(arn => arn.replace(/^arn:.*?:alarm:/, '')), source = watchAlarms(page, { AlarmNames: names });

    return {
        reload: () => source.reload(),
        view: () => loaded(source, ({ alarms }) => [alarms.length > 0 && alarmTable(alarms),
            names.map(name => !alarms.some(alarm => alarm.AlarmName === name) && note(`There is no alarm ${name}.`))]),
    };
}

/** @type {(markdown: string) => Widget} Only headings are formatted. */
const textWidget = markdown => fixed(markdown.split('\n').filter(Boolean).map(line =>
    note(/^#+ /.test(line) ? h('strong', line.replace(/^#+ /, '')) : line)));

/** @type {(page: Page, widget: any) => Widget} */
function contentOf(page, { type = 'metric', properties }) {
    const alarms = properties.alarms ?? properties.annotations?.alarms;

    try {
        if (type === 'text')
            return textWidget(properties.markdown);
        if (alarms?.length > 0)
            return alarmWidget(page, alarms);
        return type === 'metric' ? metricWidget(page, properties) : fixed(empty(`Cais does not draw ${type} widgets.`));
    } catch {
        return fixed(empty('This widget’s properties are invalid.'));
    }
}

/** @type {(value: unknown, fallback: number) => number} */
const numberOr = (value, fallback) => typeof value === 'number' ? Math.round(value) : fallback;

/** @type {(page: Page, widgets: any[]) => Widget[]} */
export const openWidgets = (page, widgets) => [...widgets]
    .sort((a, b) => numberOr(a.y, Infinity) - numberOr(b.y, Infinity) || numberOr(a.x, 0) - numberOr(b.x, 0))
    .map(widget => {
        const { view, reload } = contentOf(page, widget), { title } = widget.properties;
        const style = { '--width': String(Math.min(Math.max(numberOr(widget.width, 0), WIDTH_MIN), COLUMNS)) };

        return { reload, view: () => h('div', { style }, title && typeof title === 'string' ? card(title, view()) : h('section.card', view())) };
    });
