// Stores the session's key across reloads. Only IndexedDB can hold a key that scripts cannot read. A
// browser that blocks IndexedDB asks for the key on each load.

const STORE = 'keys';
const NAME = 'session';

/**
 * @template T
 * @param {(store: IDBObjectStore) => IDBRequest<T>} use
 * @returns {Promise<T | undefined>}
 */
function withStore(use) {
    return new Promise((resolve, reject) => {
        const opening = indexedDB.open('cais');

        opening.onupgradeneeded = () => opening.result.createObjectStore(STORE);
        opening.onerror = reject;
        opening.onsuccess = () => {
            const transaction = opening.result.transaction(STORE, 'readwrite');

            transaction.onabort = reject;
            try {
                const request = use(transaction.objectStore(STORE));

                transaction.oncomplete = () => resolve(request.result);
            } catch (error) {
                reject(error);
            }
            opening.result.close();
        };
    }).catch(() => undefined);
}

/** Opening a database takes longer than the rest of the first view, so this flags a stored key. */
const MARK = 'cais.has-key';

/** @param {Key} key */
export async function storeKey(key) {
    localStorage.setItem(MARK, 'yes');
    await withStore(store => store.put(key, NAME));
}

export async function forgetKey() {
    localStorage.removeItem(MARK);
    await withStore(store => store.delete(NAME));
}

/** @returns {Promise<Key | null>} */
export async function storedKey() {
    return localStorage.getItem(MARK) && await withStore(store => store.get(NAME)) || null;
}

/**
 * Signing out in one tab ends the session in the others.
 * @param {() => void} then
 */
export function onKeyForgotten(then) {
    window.addEventListener('storage', event => {
        if (event.key === MARK && !event.newValue)
            then();
    });
}
