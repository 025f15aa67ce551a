// The faults of docs/reference/faults.md: a form to inject any kind, and the active ones.
import { field } from '../ui/dialog.js';
import { h, redraw } from '../ui/dom.js';
import { badge, card, empty } from '../ui/parts.js';
import { runCommand } from './faults.js';

/** @param {SubmitEvent} event */
function inject(event) {
    const form = new FormData(/** @type {HTMLFormElement} */ (event.target));
    const seconds = form.get('seconds');

    event.preventDefault();
    runCommand('inject', [`${form.get('kind')} ${form.get('words')} ${seconds ? `for ${seconds}s` : ''}`.trim()]);
}

/** @type {(fault: LabFault, all: LabFault[]) => VNode} */
function faultRow({ kind, number, statement = '' }, all) {
    const parts = all.filter(fault => fault.part_of === number).map(part => part.statement);

    return h('li.machine', { key: number }, badge('warn', kind),
        h('span.squares', statement.slice(kind.length), parts.length > 0 && h('span.muted', parts.join(', '))),
        h('button', { 'aria-label': `Heal ${statement}`, onclick: () => runCommand('withdraw', [statement], { number }) }, 'Heal'));
}

/**
 * The card remembers which kind is chosen.
 * @returns {(status: LabStatus, kinds: FaultKind[]) => VNode}
 */
export function faultsCard() {
    let name = '';
    /** @param {Event} event */
    const choose = event => {
        name = /** @type {HTMLSelectElement} */ (event.target).value;
        redraw();
    };

    return (status, kinds) => {
        const chosen = kinds.find(each => each.kind === name) ?? kinds[0];
        const topLevel = status.faults.filter(fault => fault.statement && !fault.part_of);

        return card('Faults', [
            chosen && h('form.inline', { key: 'form', onsubmit: inject },
                field('Kind', h('select', { name: 'kind', onchange: choose },
                    kinds.map(({ kind }) => h('option', { key: kind, value: kind }, kind)))),
                field('Target and arguments', h('input', { name: 'words', placeholder: 'one of web, w1 or zone:a', maxlength: 500,
                                                           autocapitalize: 'off', spellcheck: 'false' })),
                field('For seconds', h('input', { name: 'seconds', type: 'number', min: 1, max: 86400, disabled: !chosen.lasts })),
                h('div.actions', h('button', { disabled: Boolean(chosen.why_not) }, 'Inject')),
                h('p.muted', h('code', `${chosen.kind} ${chosen.usage}`), `: ${chosen.summary}.`,
                    chosen.why_not && ` Not in this lab: ${chosen.why_not}.`,
                    chosen.misses && ` It does not affect ${chosen.misses}.`)),
            topLevel.length > 0 ? h('ul.workers', topLevel.map(fault => faultRow(fault, status.faults))) : empty('No faults are active.'),
        ]);
    };
}
