// Calls operations of the managers' APIs, as any other client does.
import { get, now, timeout } from './manager.js';

const TIMEOUT_MS = 30e3;
const TARGETS = {
    acm: 'CertificateManager.',
    cais: 'Cais.',
    cloudtrail: 'CloudTrail_20131101.',
    ec2: 'AmazonEC2.',
    ecs: 'AmazonEC2ContainerServiceV20141113.',
    elasticloadbalancing: 'ElasticLoadBalancing_v10.',
    fis: 'FaultInjectionSimulator.',
    logs: 'Logs_20140328.',
    monitoring: 'GraniteServiceVersion20100801.',
    servicediscovery: 'Route53AutoNaming_v20170314.',
    sqs: 'AmazonSQS.',
};
const REJECTIONS = ['UnrecognizedClientException', 'InvalidSignatureException', 'ExpiredTokenException'];

export class ApiError extends Error {
    /** @param {string} type @param {string} message */
    constructor(type, message) {
        super(message);
        this.type = type;
    }
}

/** @type {Signer} */
let sign = async () => null;
/** @type {(error: ApiError) => void} */
let rejected = () => {};
let readsStale = false;

/** @param {Signer} signer */
export const useSigner = signer => void (sign = signer);

/** @param {typeof rejected} then Called when the key is no longer accepted. */
export const onRejection = then => void (rejected = then);

/** @param {boolean} stale Whether reads may be answered without a leader. */
export const readStale = stale => void (readsStale = stale);

/** @param {Call} call */
export const targetOf = ({ service, operation }) => TARGETS[service] + operation;

/** @type {(service: Call['service']) => (operation: string, request?: object) => Call} */
const callsOf = service => (operation, request = {}) => ({ service, operation, request });

export const acm = callsOf('acm');
export const cais = callsOf('cais');
export const ecs = callsOf('ecs');
export const elb = callsOf('elasticloadbalancing');
export const sqs = callsOf('sqs');
export const cloudtrail = callsOf('cloudtrail');
export const cloudMap = callsOf('servicediscovery');
export const ec2 = callsOf('ec2');
export const fis = callsOf('fis');
export const logs = callsOf('logs');
export const cloudwatch = callsOf('monitoring');

/**
 * Without a valid key, a manager reports only whether it serves.
 * @returns {Promise<ManagerStatus>}
 */
export async function readStatus() {
    const path = '/cais/status';
    const headers = await sign({ service: 'cais', target: 'Cais.Get', body: '', now: now(), method: 'GET', path });

    return get(path, headers ?? {}).catch(() => get(path));
}

/** @param {Record<string, string>} headers @param {string} body */
async function post(headers, body) {
    try {
        const response = await fetch('/', {
            method: 'POST', body, signal: timeout(TIMEOUT_MS),
            headers: { 'content-type': 'application/x-amz-json-1.1', ...headers,
                       ...readsStale && { 'x-cais-consistency': 'stale' } },
        });
        return { ok: response.ok, answer: await response.json() };
    } catch {
        throw new ApiError('NoAnswer', 'No manager responded.');
    }
}

/**
 * @param {Call} call
 * @returns {Promise<any>} The response, of a type in types.d.ts. Rejects with an ApiError.
 */
export async function send(call) {
    const body = JSON.stringify(call.request);
    const headers = await sign({ service: call.service, target: targetOf(call), body, now: now() });
    const { ok, answer } = headers ? await post(headers, body)
        : { ok: false, answer: { __type: 'ExpiredTokenException', message: 'Your session has ended.' } };

    if (ok)
        return answer;
    const error = new ApiError(String(answer.__type).replace(/.*#/, ''), answer.message ?? answer.Message);
    if (REJECTIONS.includes(error.type))
        rejected(error);
    throw error;
}
