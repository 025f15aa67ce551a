// Reads the rows of GetCost, and turns them into curves and CSV.
import { cais, send } from '../api/client.js';
import { COLOURS } from '../ui/chart.js';

/**
 * Read all periods of a range, across as many responses as needed.
 * @type {(request: object) => Promise<Cost>}
 */
export async function readPeriods(request) {
    /** @type {Cost} */
    const cost = await send(cais('GetCost', request));

    for (let since = cost.nextSince; since;) {
        /** @type {Cost} */
        const more = await send(cais('GetCost', { ...request, since, until: cost.until }));

        cost.periods = cost.periods.concat(more.periods);
        cost.rows = cost.rows.concat(more.rows);
        since = more.nextSince;
    }
    return cost;
}

/** @param {Partial<CostRow>} row */
export const labelOf = ({ cluster, service, family, launchType, spot, zone }) => [
    cluster !== 'default' && cluster, service, family && `family:${family}`, launchType,
    spot !== undefined && (spot ? 'Spot' : 'On demand'), zone,
].filter(Boolean).join(' / ') || cluster || 'No zone';

/**
 * Return a row's cost or, without prices, its reserved vCPU hours.
 * @param {CostRow} row
 */
export const amountOf = row => row.cost ?? row.vcpuHours;

/**
 * A curve for each of the largest groups, and one for the rest. Each period's value lasts until the next.
 * @type {(whole: Cost, byPeriod: Cost) => import('../ui/chart.js').Curves}
 */
export function curvesOf(whole, { periods, rows, since, until }) {
    const all = [...whole.rows].sort((a, b) => amountOf(b) - amountOf(a)).map(labelOf);
    const labels = all.length > COLOURS ? [...all.slice(0, COLOURS - 1), 'All others'] : all;
    const sums = new Map(periods.map(period => [period.since, labels.map(() => 0)]));

    for (const row of rows) {
        const column = labels.indexOf(labelOf(row)), sum = sums.get(row.since);

        if (sum && labels.length > 0)
            sum[column < 0 ? labels.length - 1 : column] += amountOf(row);
    }
    const points = [...sums].map(([at, amounts]) => [at * 1000, ...amounts]);
    const last = points.at(-1);
    return { labels, rows: last ? [...points, [until * 1000 - 1, ...last.slice(1)]] : [],
             window: [since * 1000, until * 1000], steps: true, stacked: true };
}

/**
 * RFC 4180. An apostrophe keeps spreadsheets from evaluating a name as a formula.
 * @param {unknown} value
 */
function csvField(value) {
    const text = typeof value === 'string' && /^[=+\-@\s]/.test(value) ? `'${value}` : String(value ?? '');

    return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/**
 * The columns are those of `cais cost --csv`.
 * @type {(cost: Cost, groups: string[]) => string}
 */
export function csvOf({ periods, rows, currency }, groups) {
    const members = [...groups.flatMap(group => group === 'service' ? [group, 'family'] : group),
                     'taskHours', 'measuredTaskHours', 'vcpuHours', 'usedVcpuHours', 'gbHours', 'usedGbHours',
                     'gpuHours', 'cost', 'unpriced'];
    const names = members.map(member => member.replace(/[A-Z]/g, capital => `_${capital.toLowerCase()}`));
    const timeOf = (/** @type {number} */ seconds) => new Date(seconds * 1000).toISOString().replace(/\.\d+/, '');
    const starts = new Map(periods.map(({ since, until, missingSeconds }) =>
        [since, [timeOf(since), timeOf(until), missingSeconds ?? 0]]));
    const lines = rows.map(row =>
        [...starts.get(row.since) ?? ['', '', ''], ...members.map(member => Reflect.get(row, member)), currency]);

    return [['since', 'until', 'missing_seconds', ...names, 'currency'], ...lines]
        .map(line => `${line.map(csvField).join(',')}\r\n`).join('');
}
