// A live view of tasks' output.
import { LogFollower } from '../live/log_follower.js';
import { h, redraw } from '../ui/dom.js';
import { clockTime, dateTime, shortId } from '../ui/format.js';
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
    let follows = true, isAtEnd = true, text = '', only = '', isStarted = false;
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
        const lines = follower.lines.filter(line => (!only || line.task === only) && line.text.toLowerCase().includes(text));
        const namesContainers = new Set(lines.map(line => line.container)).size > 1;

        if (lines.length === 0)
            return empty(text ? 'No lines match.' : ids.length > 0 ? 'Nothing has been written yet.' : 'There are no tasks.');
        return h('div.log', { tabindex: 0, role: 'group', 'aria-label': 'Lines', onscroll: scrolled, after: stayAtEnd },
            lines.map(line => h(line.isError ? 'p.error' : 'p', { key: line.number },
                line.at !== undefined && h('time.from', { title: dateTime(line.at) }, clockTime(line.at)),
                ids.length > 1 && h('span.from', h(`span.swatch.series-${line.order % COLOURS}`), shortId(line.task)),
                namesContainers && h('span.from', line.container), h('span', line.text))));
    }

    function taskChoice() {
        const ids = [...new Set([...tasks.value ?? [], only])].filter(Boolean);

        return ids.length > 1 && h('label.picker', { key: 'task' }, 'Task', h('select', {
            onchange(/** @type {{target: HTMLSelectElement}} */ { target }) {
                only = target.value;
                redraw();
            },
        }, h('option', { value: '' }, 'All'), ids.sort().map(id => h('option', { key: id, value: id }, shortId(id)))));
    }

    return () => card('Logs', loaded(tasks, ids => {
        if (!isStarted) {
            isStarted = true;
            source.reload();
        }
        return source.error && (source.isDenied || follower.lines.length === 0) ? empty(source.error.message)
            : [lineList(ids), ids.map(id => follower.problemOf(id) && note(`Task ${shortId(id)}: ${follower.problemOf(id)}.`))];
    }), [
        taskChoice(),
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
