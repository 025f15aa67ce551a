// CloudWatch dashboards: the list, and one with its widgets.
import { ApiError, cloudwatch, send } from '../api/client.js';
import { Page } from '../live/page.js';
import { h } from '../ui/dom.js';
import { spanChoice } from '../ui/metric_chart.js';
import { age, card, empty, heading, loaded, table } from '../ui/parts.js';
import { openWidgets } from '../views/widgets.js';

const PACE = { pauseMs: () => 5000 };

async function readEntries() {
    /** @type {{DashboardName: string, LastModified: number}[]} */
    const entries = [];
    let NextToken;

    do {
        /** @type {{DashboardEntries?: typeof entries, NextToken?: string}} */
        const answer = await send(cloudwatch('ListDashboards', { NextToken }));

        entries.push(...answer.DashboardEntries ?? []);
        NextToken = answer.NextToken;
    } while (NextToken);
    return entries;
}

/** @type {(page: Page) => View} */
export function dashboardsPage(page) {
    const source = page.watch(readEntries, PACE);

    return () => [
        heading('Dashboards', { below: 'CloudWatch dashboards.' }),
        card('All dashboards', loaded(source, entries => entries.length === 0
            ? empty('There are no dashboards. ', h('code', 'aws cloudwatch put-dashboard'), ' creates one.')
            : table('Dashboards', entries, entry => entry.DashboardName, {
                'Dashboard': entry => h('a.name', { href: `#/dashboards/${entry.DashboardName}` }, entry.DashboardName),
                'Changed.number': entry => age(entry.LastModified),
            }))),
    ];
}

/** @type {(DashboardName: string) => Promise<string>} Resolves to "" if there is no such dashboard. */
const readBody = DashboardName => send(cloudwatch('GetDashboard', { DashboardName })).then(
    answer => answer.DashboardBody,
    error => error instanceof ApiError && error.type.includes('NotFound') ? '' : Promise.reject(error));

/** @type {(page: Page, name: string) => View} */
export function dashboardPage(page, name) {
    const source = page.watch(() => readBody(name), PACE);
    const scope = new Page(); // The sources of the current widgets.
    let shown = '', widgets = openWidgets(scope, []);

    page.onClose(() => scope.close());
    return () => {
        const body = source.value ?? '';

        if (body !== shown) {
            scope.close();
            shown = body;
            widgets = openWidgets(scope, body ? JSON.parse(body).widgets : []);
        }
        return [
            heading(name, { above: h('a', { href: '#/dashboards' }, 'Dashboards'), actions: spanChoice(widgets) }),
            loaded(source, () => widgets.length > 0 ? h('div.widgets', { key: body }, widgets.map(widget => widget.view()))
                : empty(body ? 'This dashboard has no widgets.' : 'There is no such dashboard.')),
        ];
    };
}
