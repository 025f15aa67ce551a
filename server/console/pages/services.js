// All services, those in trouble first.
import { watchOverview } from '../live/overview.js';
import { number } from '../ui/format.js';
import { card, empty, heading, loaded, note, search } from '../ui/parts.js';
import { serviceTable } from '../views/service_table.js';

const SHOWN = 200;

/** @type {(page: Page) => View} */
export function servicesPage(page) {
    let match = '';
    const overview = watchOverview(page, () => ({ maxServices: SHOWN, maxWorkers: 0, match }));

    return () => [
        heading('Services', { below: 'Services of all clusters, with those in trouble first.' }),
        card('All services', loaded(overview, ({ services, matchingServices, serviceCount }) => [
            services.length === 0 && serviceCount > 0 ? empty('No services match.') : serviceTable(services),
            matchingServices > services.length &&
                note(`These are ${SHOWN} of ${number(matchingServices)}. Type part of a name to find the others.`),
        ]), search('Find a service', text => {
            match = text;
            overview.reload();
        })),
    ];
}
