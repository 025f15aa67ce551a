// A lab's faults and their effects.
import { readKinds, readTimeline } from '../api/lab.js';
import { manager } from '../api/manager.js';
import { Source } from '../live/page.js';
import { h, redraw } from '../ui/dom.js';
import { callout, card, choice, empty, heading, loaded } from '../ui/parts.js';
import { faultsCard } from '../views/active_faults.js';
import { killLeaderButton, linkCard, nodeBoard } from '../views/faults.js';
import { timelineView } from '../views/timeline.js';

const EVERY_MS = 400;
const SPANS = { '30 s': 30e3, '1 min': 60e3, '5 min': 300e3 };

/** @type {(page: Page) => View} */
export function labPage(page) {
    if (!manager.labPanel)
        return () => [heading('Laboratory'), empty('This cluster is not a lab. ', h('code', 'cais lab up'), ' starts one.')];
    let spanMs = SPANS['1 min'];
    /** @type {Source<Timeline & {status: LabStatus}>} */
    const lab = new Source(() => readTimeline(lab.value), { everyMs: EVERY_MS });
    const kinds = new Source(readKinds, { everyMs: Infinity });
    const injectCard = faultsCard();
    // A separate timer, because the pulse waits for managers, which may be dead.
    const timer = setInterval(() => document.hidden || [lab, kinds].forEach(each => each.reloadIfDue()), EVERY_MS);

    page.onClose(() => clearInterval(timer));
    lab.reload();
    kinds.reload();
    return () => [
        heading('Laboratory', { below: 'Break the cluster on purpose, and see what it does.',
                                actions: lab.value && killLeaderButton(lab.value.status) }),
        lab.value && lab.error && callout('bad', lab.error.message),
        loaded(lab, value => [
            card('Timeline', timelineView(value, spanMs, value.status.managers.map(each => each.name)),
                choice('Time shown', SPANS, spanMs, to => { spanMs = to; redraw(); })),
            injectCard(value.status, kinds.value ?? []), nodeBoard(value.status), linkCard(value.status),
        ]),
    ];
}
