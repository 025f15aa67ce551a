// Buttons that change something. Each is shown only to a key that may use it, and asks for confirmation.
import { ApiError, send } from '../api/client.js';
import { noteChange } from '../live/pulse.js';
import { may } from '../live/rights.js';
import { draw, h } from './dom.js';
import { notify } from './notice.js';

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {Child} text What will happen.
 * @property {string} label The label of the confirming button.
 * @property {boolean} [isDestructive]
 * @property {Child} [fields]
 * @property {(form: FormData) => Promise<string>} act Returns the message to show afterwards.
 */

/**
 * The dialog stays open, with the reason, if the action is refused.
 * @param {Question} question
 */
export function openDialog({ title, text, label, isDestructive, fields, act }) {
    const dialog = document.body.appendChild(document.createElement('dialog'));
    let problem = '', isBusy = false;

    /** @param {SubmitEvent} event */
    async function submit(event) {
        event.preventDefault();
        if (isBusy)
            return;
        isBusy = true;
        show();
        try {
            notify(await act(new FormData(/** @type {HTMLFormElement} */ (event.target))));
            dialog.close();
        } catch (error) {
            problem = /** @type {Error} */ (error).message;
            if (error instanceof ApiError && error.type === 'NoAnswer')
                problem += ' The change may still have been made.';
            if (!dialog.open)
                notify(problem, 'bad');
        }
        isBusy = false;
        show();
        noteChange();
    }

    const show = () => draw(dialog, h('form', { onsubmit: submit },
        h('h2', { id: 'question' }, title), h('p.muted', text), fields,
        h('div', { role: 'alert' }, problem && h('p.callout.bad', problem)),
        h('div.actions',
            h('button', { type: 'button', onclick: () => dialog.close() }, 'Cancel'),
            h(isDestructive ? 'button.danger' : 'button.primary', { 'aria-disabled': isBusy && 'true' }, label))));

    dialog.setAttribute('aria-labelledby', 'question');
    dialog.onclose = () => dialog.remove();
    show();
    dialog.showModal();
}

/** @type {(label: string, control: VNode) => VNode} */
export const field = (label, control) => h('label.field', label, control);

/**
 * A button that opens a custom dialog.
 * @param {string} label
 * @param {Call} call A call like the one that it will make, for the permission check.
 * @param {() => void} open
 * @param {string} [name] For screen readers, if a page has several with this label.
 */
export const allowedButton = (label, call, open, name) =>
    may(call) && h('button', { onclick: open, 'aria-label': name }, label);

/**
 * A button that asks for confirmation, and then makes this call.
 * @param {Call} call
 * @param {Omit<Question, 'act'> & {done: string, name?: string}} question
 */
export const actionButton = (call, question) => allowedButton(question.label, call,
    () => openDialog({ ...question, act: () => send(call).then(() => question.done) }), question.name);
