// Asks for an access key, or explains why sign-in is not possible.
import { ApiError, cais, send, useSigner } from '../api/client.js';
import { storeKey } from '../api/keys.js';
import { manager, now } from '../api/manager.js';
import { keyOf, signerOf } from '../api/signature.js';
import { field } from '../ui/dialog.js';
import { h, mount, redraw } from '../ui/dom.js';
import { callout } from '../ui/parts.js';

/** @type {(title: string, ...body: Child[]) => VNode} */
const entrance = (title, ...body) => h('main.entrance', h('div.card',
    h('img', { src: '/console/icon.svg', alt: '', width: 44, height: 44 }), h('h1', title), body));

/**
 * People paste whole lines of what `cais keys create` prints.
 * @param {FormDataEntryValue | null} typed
 */
const pasted = typed => String(typed ?? '').trim().replace(/^(export\s+)?AWS_\w+\s*=\s*/i, '').replace(/^(['"])(.*)\1$/, '$2');

/** @param {Error} error */
function explain(error) {
    if (error instanceof ApiError && error.type === 'InvalidSignatureException' && /does not match/.test(error.message))
        return 'The secret does not match this key. If it is correct, a proxy is changing the Host header.';
    return error.message;
}

/** @type {(form: FormData) => Promise<Key>} */
async function tryKey(form) {
    const credentials = { id: pasted(form.get('id')), secret: pasted(form.get('secret')), token: pasted(form.get('token')) };

    if (!/^\w+$/.test(credentials.id) || !/^[!-~]*$/.test(credentials.token))
        throw new Error('An access key ID has only letters and digits, and a session token has no spaces.');
    const key = await keyOf(credentials, now());
    useSigner(signerOf(key));
    const { caller } = await send(cais('CheckAccess'));
    return { ...key, name: caller ?? key.id };
}

/** @type {(reason: string, enter: (key: Key | null) => void) => void} */
export function showSignIn(reason, enter) {
    let problem = reason;

    /** @param {SubmitEvent} event */
    async function submit(event) {
        event.preventDefault();
        try {
            const key = await tryKey(new FormData(/** @type {HTMLFormElement} */ (event.target)));

            await storeKey(key);
            enter(key);
        } catch (error) {
            problem = explain(/** @type {Error} */ (error));
            redraw();
        }
    }

    document.title = 'Sign in · Cais';
    mount(() => entrance('Sign in to Cais',
        h('p.muted', 'Use an access key. On a manager’s machine, ', h('code', 'cais keys create NAME'), ' creates one.'),
        h('form', { onsubmit: submit },
            field('Access key ID', h('input', { name: 'id', required: true, autofocus: true, autocomplete: 'username', spellcheck: 'false' })),
            field('Secret access key', h('input', { name: 'secret', type: 'password', required: true, autocomplete: 'current-password' })),
            h('details', h('summary', 'Temporary credentials'),
                field('Session token', h('input', { name: 'token', type: 'password', autocomplete: 'off' }))),
            h('div', { role: 'alert' }, problem && callout('bad', problem)),
            h('button.primary', 'Sign in'),
            manager.anyKey && h('button', { type: 'button', onclick: () => enter(null) }, 'Continue without a key')),
        h('p.muted.small', 'The secret is neither sent nor stored. Your browser signs requests for twelve hours.')));
}

export function showInsecure() {
    const secure = `https://${location.host}/console`;

    document.title = 'HTTPS is needed · Cais';
    mount(() => entrance('The console needs HTTPS',
        h('p', 'Anyone on the network could modify this page and steal your key. Managers serve HTTPS on the same port:'),
        h('p', h('a', { href: secure }, secure)),
        h('p.muted', 'Your browser must trust the cluster’s certificate authority. Import ', h('code', 'identity/ca.pem'),
            ' from the directory of any manager, or give the managers a certificate that it trusts, with ',
            h('code', '--api-certificate'), '. ', h('code', '--api-names'), ' adds host names to their own certificate.'),
        h('p.muted', 'An SSH tunnel also works: ', h('code', `ssh -L 4510:localhost:${location.port || 80} ${location.hostname}`),
            ', and then open http://localhost:4510/console.')));
}
