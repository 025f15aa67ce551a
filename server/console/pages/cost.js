// What tasks reserve and use, and what that costs.
import { cais, send } from '../api/client.js';
import { now } from '../api/manager.js';
import { Chart } from '../ui/chart.js';
import { h } from '../ui/dom.js';
import { duration, number } from '../ui/format.js';
import { callout, card, choice, empty, heading, loaded, meter, note, serviceHref, table, tile } from '../ui/parts.js';
import { csvOf, curvesOf, labelOf, readPeriods } from '../views/cost_rows.js';

const ROWS_SHOWN = 200;
const EVERY_MS = 300e3;
const GROUPS = { 'Service': ['cluster', 'service'], 'Launch type': ['launchType'], 'Spot': ['spot'], 'Zone': ['zone'] };
/** @type {Record<string, {days?: number, period: string}>} */
const SPANS = { '24 h': { days: 1, period: 'hour' }, '7 days': { days: 7, period: 'day' },
                '30 days': { days: 30, period: 'day' }, 'This month': { period: 'day' } };

/** @type {(amount: number, currency?: string, digits?: number) => string} */
const money = (amount, currency, digits = 2) =>
    amount.toLocaleString('en', { style: 'currency', currency, maximumFractionDigits: digits, minimumFractionDigits: 2 });

/** @type {(rows: CostRow[], of: (row: CostRow) => number | undefined) => number} */
const sum = (rows, of) => rows.reduce((total, row) => total + (of(row) ?? 0), 0);

/** @type {(used: number, reserved: number) => string} */
const usedShare = (used, reserved) => `${reserved > 0 ? Math.round(100 * used / reserved) : 0} % used`;

/** @type {(used: number, reserved: number) => VNode} */
const usage = (used, reserved) =>
    h('span.gauge', meter(reserved, [used, 'busy']), h('span', `${number(used)} of ${number(reserved)}`));

/** @param {{cluster?: string, service?: string}} row */
const rowName = row => row.cluster && row.service
    ? h('a.name', { href: serviceHref(row.cluster, row.service) }, labelOf(row)) : h('span.name', labelOf(row));

/** @param {Cost} cost */
function totals({ rows, currency }) {
    const cpu = sum(rows, row => row.vcpuHours), memory = sum(rows, row => row.gbHours);

    return h('div.tiles',
        tile('Cost', currency ? money(sum(rows, row => row.cost), currency) : '–',
            !currency ? 'No prices are set' : rows.some(row => row.unpriced) ? 'Some resources have no price' : 'For reserved resources'),
        tile('Task hours', number(sum(rows, row => row.taskHours)), 'From placement to stop'),
        tile('vCPU hours', number(cpu), usedShare(sum(rows, row => row.usedVcpuHours), cpu)),
        tile('GB hours', number(memory), usedShare(sum(rows, row => row.usedGbHours), memory)));
}

/** @param {Cost} cost */
function gaps({ periods, silentManagers }) {
    const missing = periods.reduce((total, period) => total + (period.missingSeconds ?? 0), 0);

    return missing > 0 && callout('warn', `The managers have no records for ${duration(missing)} of this period.`,
        silentManagers.length > 0 && ` These managers did not respond, and may have them: ${silentManagers.join(', ')}.`);
}

/** @param {Cost} cost */
const costTable = ({ rows, currency }) => rows.length === 0 ? empty('No tasks are recorded for this period. Each minute is recorded when it ends.') : [
    table('Cost', rows.slice(0, ROWS_SHOWN), labelOf, {
        'Name': rowName,
        'Task hours.number': row => number(row.taskHours),
        'vCPU hours used.wide': row => usage(row.usedVcpuHours, row.vcpuHours),
        'GB hours used.wide': row => usage(row.usedGbHours, row.gbHours),
        'GPU hours.wide.number': rows.some(row => row.gpuHours > 0) && (row => number(row.gpuHours)),
        'Cost.number': Boolean(currency) && (row => money(row.cost ?? 0, currency)),
    }),
    rows.length > ROWS_SHOWN && note(`These are ${ROWS_SHOWN} of ${number(rows.length)}. The CSV has all rows.`),
];

/** @param {Cost} cost */
const adviceTable = ({ advice, currency }) => advice.length === 0
    ? empty('No task with a day of data reserves far more than it uses.')
    : table('Advice', advice, labelOf, {
        'Name': rowName,
        'CPU units': each => [`${number(each.cpu)} → ${number(each.advisedCpu)}`, h('p.reason', `peak ${number(each.peakCpu)}`)],
        'MiB': each => [`${number(each.memory)} → ${number(each.advisedMemory)}`, h('p.reason', `peak ${number(each.peakMemory)}`)],
        'Saves.number': Boolean(currency) && (each => money(each.saving ?? 0, currency)),
    });

/** @param {Prices} value */
function priceTable({ prices, currency }) {
    /** @param {number | undefined} rate */
    const hourly = rate => rate === undefined ? '–' : money(rate, currency, 6);

    return prices.length === 0 ? empty('No prices are set. ', h('code', 'cais cost prices set'), ' sets them.')
        : table('Prices', prices, price => labelOf(price), {
            'For': price => price.launchType || price.zone || price.spot !== undefined ? labelOf(price) : 'All tasks',
            'vCPU.number': price => hourly(price.vcpuHour),
            'GB.number': price => hourly(price.gbHour),
            'GPU.number': price => hourly(price.gpuHour),
        });
}

/** @type {(name: string, text: string) => void} */
function download(name, text) {
    const href = URL.createObjectURL(new Blob([text], { type: 'text/csv' }));

    Object.assign(document.createElement('a'), { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60e3);
}

/** @type {(page: Page) => View} */
export function costPage(page) {
    let groups = GROUPS.Service, span = SPANS['24 h'];
    const chart = new Chart(page);
    /** @type {Source<Prices>} */
    const prices = page.watch(() => send(cais('GetPrices')), { everyMs: EVERY_MS });
    const report = page.watch(async () => {
        const groupBy = groups, { days, period } = span;
        /** @type {Cost} */
        const byPeriod = await readPeriods({ groupBy, period, since: days && Math.floor(now() / 1000) - days * 86400 });
        /** @type {Cost} */
        const whole = await send(cais('GetCost', { groupBy, since: byPeriod.since, until: byPeriod.until, advice: true }));

        return { whole, byPeriod, groupBy, period, curves: curvesOf(whole, byPeriod) };
    }, { everyMs: EVERY_MS });

    return () => [
        heading('Cost', { below: 'What tasks reserve and use, at your own prices. Days are in UTC.', actions: [
            choice('Grouped by', GROUPS, groups, to => { groups = to; report.reload(); }),
            choice('Time shown', SPANS, span, to => { span = to; report.reload(); }),
        ] }),
        loaded(report, ({ whole, byPeriod, groupBy, period, curves }) => [
            gaps(whole), totals(whole),
            card(`${whole.currency ? 'Cost' : 'Reserved vCPU hours'} by ${period}`,
                chart.view(curves, amount => whole.currency ? money(amount, whole.currency) : number(amount)), null, 'chart'),
            card('Totals', costTable(whole),
                h('button', { onclick: () => download('cais-cost.csv', csvOf(byPeriod, groupBy)) }, 'Download CSV')),
            h('div.columns.even', card('Advice', adviceTable(whole)), card('Hourly prices', loaded(prices, priceTable))),
        ]),
    ];
}
