// The labels and colours of states, the same on every page.
import { sentenceCase } from './format.js';

/** @typedef {[Tone, string]} State */

const SILENT_MS = 2000;

/** @type {Record<Condition, State>} */
export const CONDITIONS = {
    FAILING: ['bad', 'Failing'],
    WAITING: ['warn', 'Waiting'],
    DEGRADED: ['warn', 'Degraded'],
    DEPLOYING: ['busy', 'Deploying'],
    SCALING: ['busy', 'Scaling'],
    STEADY: ['good', 'Steady'],
};

/** @type {Record<string, State>} In the order in which they are shown. */
export const ALARM_STATES = { ALARM: ['bad', 'In alarm'], INSUFFICIENT_DATA: ['idle', 'No data'], OK: ['good', 'OK'] };

/** @type {(lastStatus: string, unhealthy?: boolean, silent?: boolean) => State} */
export function taskState(lastStatus, unhealthy, silent = false) {
    if (silent)
        return ['bad', 'Worker lost'];
    if (lastStatus === 'RUNNING')
        return unhealthy ? ['bad', 'Unhealthy'] : ['good', 'Running'];
    return [lastStatus === 'STOPPED' ? 'idle' : 'busy', sentenceCase(lastStatus)];
}

/** @type {(copy?: VolumeCopy) => State} */
export function copyState(copy) {
    if (!copy)
        return ['idle', 'No copy'];
    if (copy.state === 'missing' || copy.problem)
        return ['bad', copy.problem ? 'Removal failed' : 'Missing'];
    if (copy.state !== 'present' && copy.state !== 'claimed')
        return [copy.state === 'superseded' ? 'idle' : 'busy', sentenceCase(copy.state)];
    if (copy.workerState === 'no-pool')
        return ['bad', 'No pool'];
    if (copy.workerState !== 'connected' && copy.workerState !== 'pool')
        return ['bad', `Worker ${copy.workerState}`];
    if (copy.startedEmpty)
        return ['bad', 'Started empty'];
    return [copy.state === 'present' ? 'good' : 'busy', sentenceCase(copy.state)];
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
