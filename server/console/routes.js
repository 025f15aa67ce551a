// Maps URLs to pages. The whole route follows the "#", so a manager serves only one page.
import { alarmPage } from './pages/alarm.js';
import { alarmsPage } from './pages/alarms.js';
import { backupsPage } from './pages/backups.js';
import { balancerPage, balancersPage } from './pages/balancers.js';
import { certificatesPage } from './pages/certificates.js';
import { costPage } from './pages/cost.js';
import { dashboardPage, dashboardsPage } from './pages/dashboards.js';
import { eventsPage } from './pages/events.js';
import { inventoryPage } from './pages/inventory.js';
import { labPage } from './pages/lab.js';
import { machinesPage } from './pages/machines.js';
import { metricsPage } from './pages/metrics.js';
import { overviewPage } from './pages/overview.js';
import { queuePage, queuesPage } from './pages/queues.js';
import { servicePage } from './pages/service.js';
import { servicesPage } from './pages/services.js';
import { taskPage } from './pages/task.js';
import { tasksPage } from './pages/tasks.js';
import { volumesPage } from './pages/volumes.js';
import { workerPage } from './pages/worker.js';
import { empty, heading } from './ui/parts.js';

/** @typedef {(page: Page, ...segments: string[]) => View} Opener */

/**
 * `item` is the page for one item of a section, which is named by `segments` path segments.
 * @type {{path: string, title: string, list: Opener, item?: Opener, segments?: number}[]}
 */
export const SECTIONS = [
    { path: '', title: 'Overview', list: overviewPage },
    { path: 'services', title: 'Services', list: servicesPage, item: servicePage, segments: 2 },
    { path: 'tasks', title: 'Tasks', list: tasksPage, item: taskPage, segments: 2 },
    { path: 'machines', title: 'Machines', list: machinesPage, item: workerPage, segments: 1 },
    { path: 'balancers', title: 'Load balancers', list: balancersPage, item: balancerPage, segments: 1 },
    { path: 'queues', title: 'Queues', list: queuesPage, item: queuePage, segments: 1 },
    { path: 'volumes', title: 'Volumes', list: volumesPage },
    { path: 'certificates', title: 'Certificates', list: certificatesPage },
    { path: 'inventory', title: 'Inventory', list: inventoryPage },
    { path: 'events', title: 'Events', list: eventsPage },
    { path: 'metrics', title: 'Metrics', list: metricsPage },
    { path: 'dashboards', title: 'Dashboards', list: dashboardsPage, item: dashboardPage, segments: 1 },
    { path: 'alarms', title: 'Alarms', list: alarmsPage, item: alarmPage, segments: 1 },
    { path: 'cost', title: 'Cost', list: costPage },
    { path: 'backups', title: 'Backups', list: backupsPage },
    { path: 'lab', title: 'Laboratory', list: labPage },
];

/** @type {Opener} */
const missingPage = () => () => [heading('No such page'), empty('The console has no such page.')];

/** @param {string} segment */
function decoded(segment) {
    try {
        return decodeURIComponent(segment);
    } catch {
        return segment;
    }
}

/**
 * @param {string} hash
 * @returns {{section: string, title: string, open: (page: Page) => View}}
 */
export function routeOf(hash) {
    const [path = '', ...segments] = hash.replace(/^#/, '').split('/').filter(Boolean).map(decoded);
    const section = SECTIONS.find(each => each.path === path);

    if (section && segments.length === 0)
        return { section: path, title: section.title, open: section.list };
    const { item, segments: count = 0 } = section ?? {};
    if (!item || segments.length < count)
        return { section: '?', title: 'No such page', open: missingPage };
    return { section: path, title: segments[count - 1], open: page => item(page, ...segments) };
}
