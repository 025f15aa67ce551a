// Recent state changes.
import { watchEvents } from '../live/event_log.js';
import { redraw } from '../ui/dom.js';
import { card, choice, heading, loaded, search } from '../ui/parts.js';
import { eventList } from '../views/event_list.js';

const KEPT = 500;
const KINDS = { All: '', Services: 'service deployment', Tasks: 'task', Workers: 'instance' };

/** @type {(page: Page) => View} */
export function eventsPage(page) {
    const events = watchEvents(page, KEPT);
    const filter = { kinds: KINDS.All, text: '' };

    /** @param {Partial<typeof filter>} change */
    const narrow = change => Object.assign(filter, change) && redraw();

    /** @param {StateChange} event */
    const fits = ({ kind, service, worker, id }) => (!filter.kinds || filter.kinds.includes(kind)) &&
        [service, worker, id].join(' ').toLowerCase().includes(filter.text.toLowerCase());

    return () => [
        heading('Events', { below: 'Changes to services, tasks and workers, as they happen.' }),
        card(`The newest ${KEPT}`, loaded(events, all => eventList(all.filter(fits))), [
            search('Service, worker or id', text => narrow({ text })),
            choice('Kinds of events', KINDS, filter.kinds, kinds => narrow({ kinds })),
        ]),
    ];
}
