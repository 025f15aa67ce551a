// The tasks of all clusters.
import { heading } from '../ui/parts.js';
import { taskList } from '../views/task_list.js';

/** @type {(page: Page) => View} */
export function tasksPage(page) {
    const list = taskList(page, {}, 50);

    return () => [heading('Tasks', { below: 'Tasks of all clusters, newest first. Stopped tasks are kept for an hour.' }), list()];
}
