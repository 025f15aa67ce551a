// The managers' verdict on services: condition, problems, addresses and alarms.
import { cais, send } from '../api/client.js';
import { FRESH_MS } from './overview.js';

/** @type {(filter: object) => Promise<ServiceCondition[]>} */
const read = async filter => (await send(cais('ListServiceConditions', filter))).services;

/** @type {(page: Page, filter: object) => Source<ServiceCondition[]>} */
export const watchConditions = (page, filter) => page.watch(() => read(filter), { freshMs: FRESH_MS });

/** @type {(page: Page, cluster: string, name: string) => Source<ServiceCondition[]>} Empty if there is no such service. */
export const watchCondition = (page, cluster, name) => watchConditions(page, { cluster, names: [name] });
