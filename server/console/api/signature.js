// AWS Signature Version 4, using WebCrypto.

const ALGORITHM = 'AWS4-HMAC-SHA256';
const REGION = 'us-east-1'; // A cluster has one region, but accepts signatures for any.
const DAY_MS = 24 * 3600e3;
const SESSION_MS = 12 * 3600e3;

const encoder = new TextEncoder();

/** @param {ArrayBuffer} bytes */
const hex = bytes =>
    Array.from(new Uint8Array(bytes), byte => byte.toString(16).padStart(2, '0')).join('');

/** @param {string} text */
const digest = async text => hex(await crypto.subtle.digest('SHA-256', encoder.encode(text)));

/** @param {BufferSource} bytes */
const hmacKey = bytes =>
    crypto.subtle.importKey('raw', bytes, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign']);

/** @type {(key: CryptoKey, text: string) => Promise<ArrayBuffer>} */
const hmac = (key, text) => crypto.subtle.sign('HMAC', key, encoder.encode(text));

/** @type {(key: CryptoKey, text: string) => Promise<CryptoKey>} */
const derive = async (key, text) => hmacKey(await hmac(key, text));

/** @param {number} ms @returns {string} As in 20261224T080000Z. */
const stamp = ms => new Date(ms).toISOString().replace(/[-:]|\.\d+/g, '');

/** @type {(id: string, scope: string, names: string, signature: string) => string} */
const authorization = (id, scope, names, signature) =>
    `${ALGORITHM} Credential=${id}/${scope}, SignedHeaders=${names}, Signature=${signature}`;

/**
 * The secret is not stored. The keys derived from it are valid only for the days of one session,
 * and scripts cannot read them.
 * @param {{id: string, secret: string, token: string}} credentials
 * @param {number} now
 * @returns {Promise<Key>}
 */
export async function keyOf({ id, secret, token }, now) {
    const root = await hmacKey(encoder.encode(`AWS4${secret}`));
    const endsAt = now + SESSION_MS;
    /** @type {Key['days']} */
    const days = {};

    for (let ms = now - now % DAY_MS; ms <= endsAt; ms += DAY_MS) {
        const day = stamp(ms).slice(0, 8);

        days[day] = await derive(root, day);
    }
    return { id, name: id, token, days, endsAt };
}

/** @type {(key: Key) => Signer} */
export const signerOf = key => async ({ service, target, body, now, method = 'POST', path = '/' }) => {
    const date = stamp(now), day = date.slice(0, 8);
    const scope = `${day}/${REGION}/${service}/aws4_request`;
    const headers = { 'x-amz-date': date, ...key.token && { 'x-amz-security-token': key.token },
                      'x-amz-target': target };
    const covered = Object.entries({ host: location.host, ...headers });
    const names = covered.map(([name]) => name).join(';');
    const canonical = [method, path, '', ...covered.map(pair => pair.join(':')), '', names,
                       await digest(body)].join('\n');
    let signing = key.days[day];

    if (now > key.endsAt || !signing)
        return null;
    for (const part of scope.split('/').slice(1))
        signing = await derive(signing, part);
    const signature = await hmac(signing, [ALGORITHM, date, scope, await digest(canonical)].join('\n'));
    return { ...headers, authorization: authorization(key.id, scope, names, hex(signature)) };
};

/**
 * The signer for managers that accept any key. It needs no WebCrypto, and so no HTTPS.
 * @type {Signer}
 */
export async function LAB_SIGNER({ service, target, now }) {
    const date = stamp(now), scope = `${date.slice(0, 8)}/${REGION}/${service}/aws4_request`;

    return { 'x-amz-date': date, 'x-amz-target': target,
             authorization: authorization('console', scope, 'host;x-amz-date', '0'.repeat(64)) };
}
