// The members of a replicated database: which is the primary, and how far the others are behind.
import { bytes, sentenceCase } from '../ui/format.js';
import { badge, card, table } from '../ui/parts.js';

/** @type {Record<string, Tone>} */
const TONES = { primary: 'good', standby: 'good', unreachable: 'bad', stopped: 'bad' };

/** @param {Replication} replication */
const verdict = ({ survivesFailure, outage }) => survivesFailure ? badge('good', 'Survives the loss of a zone')
    : outage ? badge('bad', 'Accepts no commits') : badge('warn', 'May not survive the next failure');

/** @param {Replication} replication */
export const replicaCard = replication => card('Replication', table('Members', replication.replicas, each => String(each.member), {
    'Member': each => String(each.member),
    'State': each => [badge(TONES[each.state] ?? 'busy', sentenceCase(each.state)), each.problem && ` ${each.problem}`],
    'Worker': each => each.worker,
    'Zone': each => each.zone,
    'Lag.number': each => each.lagBytes !== undefined && bytes(each.lagBytes),
    'Disk used.number': each => each.diskPercent !== undefined && `${each.diskPercent}%`,
}), verdict(replication));
