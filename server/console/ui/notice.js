// Shows the result of an action for a few seconds.
import { h, redraw } from './dom.js';

const SHOWN_MS = 6000;

/** @type {VNode | null} */
let notice = null;
let timer = 0;

export const currentNotice = () => notice;

/** @type {(text: string, tone?: Tone) => void} */
export function notify(text, tone = 'good') {
    notice = h('p.notice', h(`span.dot.${tone}`), text);
    clearTimeout(timer);
    timer = setTimeout(() => {
        notice = null;
        redraw();
    }, SHOWN_MS);
    redraw();
}
