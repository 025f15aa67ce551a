// Starts the console: identifies the user, and then shows the frame or the sign-in page.
import { onRejection, useSigner } from './api/client.js';
import { forgetKey, onKeyForgotten, storedKey } from './api/keys.js';
import { manager, readManager } from './api/manager.js';
import { LAB_SIGNER, signerOf } from './api/signature.js';
import { showFrame } from './frame.js';
import { showInsecure, showSignIn } from './pages/sign_in.js';
import { h, mount } from './ui/dom.js';
import { applyTheme } from './ui/theme.js';

const REASON = 'cais.signed-out';

/**
 * Reloading the page leaves nothing of the session in memory.
 * @param {string} reason Shown on the sign-in page.
 */
async function signOut(reason) {
    sessionStorage.setItem(REASON, reason);
    await forgetKey();
    location.reload();
}

/** @param {Key | null} key Null in a lab, which needs none. */
function enter(key) {
    useSigner(key ? signerOf(key) : LAB_SIGNER);
    onRejection(error => signOut(error.message));
    onKeyForgotten(() => location.reload());
    showFrame({ caller: key && key.name, signOut: () => signOut('') });
}

async function start() {
    const reason = sessionStorage.getItem(REASON);

    sessionStorage.removeItem(REASON);
    applyTheme();
    const [key] = await Promise.all([storedKey(), readManager()]);
    if (key || (manager.anyKey && reason === null))
        enter(key);
    else if (window.isSecureContext)
        showSignIn(reason ?? '', enter);
    else
        showInsecure();
}

start().catch(error => mount(() => h('main.entrance', h('h1', 'The console cannot start'),
    h('p', `It needs a browser from 2024 or later that allows local storage. ${error}`))));
