// A live view of tasks' output.
import { LogFollower } from '../live/log_follower.js';
import { h, redraw } from '../ui/dom.js';
import { shortId } from '../ui/format.js';
import { COLOURS } from '../ui/chart.js';
import { card, choice, empty, loaded, note, search } from '../ui/parts.js';

const AT_END_PX = 30;

/**
 * @param {Page} page
 * @param {Source<string[]>} tasks Ids.
 * @returns {View}
 */
export function logView(page, tasks) {
    const follower = new LogFollower();
    let follows = true, isAtEnd = true, text = '', isStarted = false;
    const source = page.watch(async () => follows && tasks.value && await follower.read(tasks.value) || follower,
        { everyMs: 2000 });

    /** @param {{target: Element}} event */
    function scrolled({ target }) {
        isAtEnd = target.scrollHeight - target.scrollTop - target.clientHeight < AT_END_PX;
    }

    /** @param {Element} element */
    function stayAtEnd(element) {
        if (isAtEnd)
            element.scrollTop = element.scrollHeight;
    }

    /** @param {string[]} ids */
    function lineList(ids) {
        const lines = follower.lines.filter(line => line.text.toLowerCase().includes(text));
        const namesContainers = new Set(lines.map(line => line.container)).size > 1;

        if (lines.length === 0)
            return empty(text ? 'No lines match.' : ids.length > 0 ? 'Nothing has been written yet.' : 'There are no tasks.');
        return h('div.log', { tabindex: 0, role: 'group', 'aria-label': 'Lines', onscroll: scrolled, after: stayAtEnd },
            lines.map(line => h(line.isError ? 'p.error' : 'p', { key: line.number },
                ids.length > 1 && h('span.from', h(`span.swatch.series-${line.order % COLOURS}`), shortId(line.task)),
                namesContainers && h('span.from', line.container), h('span', line.text))));
    }

    return () => card('Logs', loaded(tasks, ids => {
        if (!isStarted) {
            isStarted = true;
            source.reload();
        }
        return source.error && (source.isDenied || follower.lines.length === 0) ? empty(source.error.message)
            : [lineList(ids), ids.map(id => follower.problemOf(id) && note(`Task ${shortId(id)}: ${follower.problemOf(id)}.`))];
    }), [
        search('Search the logs', typed => {
            text = typed.toLowerCase();
            redraw();
        }),
        choice('New lines', { Follow: true, Pause: false }, follows, chosen => {
            follows = chosen;
            redraw();
        }),
    ]);
}
