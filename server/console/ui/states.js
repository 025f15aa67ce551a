// The labels and colours of states, the same on every page.
import { sentenceCase } from './format.js';

/** @typedef {[Tone, string]} State */

const SILENT_MS = 2000;

/** @type {Record<Condition, State>} */
export const CONDITIONS = {
    FAILING: ['bad', 'Failing'],
    WAITING: ['warn', 'Waiting'],
    DEPLOYING: ['busy', 'Deploying'],
    SCALING: ['busy', 'Scaling'],
    STEADY: ['good', 'Steady'],
};

/** @type {(lastStatus: string, unhealthy?: boolean) => State} */
export function taskState(lastStatus, unhealthy) {
    if (lastStatus === 'RUNNING')
        return unhealthy ? ['bad', 'Unhealthy'] : ['good', 'Running'];
    return [lastStatus === 'STOPPED' ? 'idle' : 'busy', sentenceCase(lastStatus)];
}

/** @type {(worker: WorkerSummary) => State} */
export function workerState(worker) {
    if (!worker.connected)
        return ['bad', 'Lost'];
    if (worker.status === 'DRAINING')
        return ['warn', worker.runningTasks + worker.pendingTasks > 0 ? 'Draining' : 'Drained'];
    return worker.impairment ? ['warn', 'Impaired'] : ['good', 'Active'];
}

/** @param {Manager} manager */
export const isSilent = manager => !manager.leader && (manager.silentMs ?? Infinity) > SILENT_MS;

/** @type {(manager: Manager) => State} */
export function managerState(manager) {
    if (isSilent(manager))
        return ['bad', 'Silent'];
    if (manager.diskFull)
        return ['warn', 'Disk full'];
    return manager.leader ? ['busy', 'Leader'] : ['idle', manager.role === 'voter' ? 'Voter' : 'Standby'];
}

/** @type {(zone: ZoneSummary) => State} */
export function zoneState(zone) {
    if (zone.lostWorkers === zone.workerCount)
        return ['bad', 'Down'];
    if (zone.status !== 'OPEN')
        return ['warn', sentenceCase(zone.status)];
    return zone.lostWorkers > 0 ? ['warn', 'Degraded'] : ['good', 'Up'];
}
