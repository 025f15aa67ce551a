// The frame around all pages: the navigation, and the state of the connection to the cluster.
import { manager } from './api/manager.js';
import { pulse, startPulse } from './live/pulse.js';
import { Page } from './live/page.js';
import { SECTIONS, routeOf } from './routes.js';
import { h, mount, redraw } from './ui/dom.js';
import { icon } from './ui/icons.js';
import { currentNotice } from './ui/notice.js';
import { nextTheme, theme } from './ui/theme.js';

/** @typedef {{caller: string | null, signOut: () => void}} Session */

function focusHeading() {
    document.querySelector('h1')?.focus({ preventScroll: true });
}

/** @param {string} current */
function navigation(current) {
    const sections = SECTIONS.filter(section => section.path !== 'lab' || manager.labPanel);

    return h('nav', { 'aria-label': 'Sections' }, sections.map(({ path, title }) =>
        h('a', { href: `#/${path}`, 'aria-current': path === current && 'page' },
            icon(path || 'overview'), title)));
}

/** @param {Session} session */
function account({ caller, signOut }) {
    return h('div.account',
        h('span.caller', caller ?? 'No key needed'),
        h('button.quiet', { onclick: nextTheme, 'aria-label': `Colours: ${theme()}`,
                            title: `Colours: ${theme()}` }, icon(theme())),
        h('button.quiet', { onclick: signOut }, caller ? 'Sign out' : 'Use a key'));
}

function trouble() {
    if (pulse.isLost)
        return 'No manager responds at this address. What you see may be out of date.';
    if (pulse.status && !pulse.status.serves)
        return `${pulse.status.name} has no leader. You see its last known state, and nothing can ` +
            'be changed. Tasks keep running.';
    return null;
}

function connection() {
    const { name, version = '' } = pulse.status ?? {};

    return h('p.connection', h(`span.dot.${trouble() ? 'bad' : 'good'}`),
        name && h('span', { title: version }, `${name} · ${version.replace(/~.*/, '-dev')} · `),
        h('a', { href: '/console/licenses.txt' }, 'Licences'));
}

/** @param {Session} session */
export function showFrame(session) {
    let page = new Page();
    let route = routeOf(location.hash);
    let view = route.open(page);

    window.addEventListener('hashchange', () => {
        page.close();
        page = new Page();
        route = routeOf(location.hash);
        view = route.open(page);
        redraw().then(() => {
            window.scrollTo(0, 0);
            focusHeading();
        });
    });
    startPulse();
    mount(() => {
        document.title = `${route.title} · Cais`;
        return h('div.frame',
            h('header.side',
                h('button.skip', { onclick: focusHeading }, 'Skip to the page'),
                h('a.brand', { href: '#/' },
                    h('img', { src: '/console/icon.svg', alt: '', width: 28, height: 28 }), 'Cais'),
                navigation(route.section), account(session), connection()),
            h('main',
                h('div', { role: 'alert' }, trouble() && h('p.banner', trouble())),
                h('div.page', { key: page.number }, view()),
                h('div', { role: 'status' }, currentNotice())));
    });
}
