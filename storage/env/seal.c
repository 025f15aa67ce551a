#include "storage/env/seal.h"

#include <errno.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/env/decrypt_cache.h"

enum {
    RUN_BYTES = 12, /* The key number and the random bits. */
    COUNT_AT = RUN_BYTES,
    TEXT_AT = 16,
    TAG_BYTES = SEAL_BYTES - TEXT_AT,
    NONCE_BYTES = 12,
    RUNS_CACHED = 8,
};

struct key {
    uint16_t number;
    uint8_t key[SEAL_KEY_BYTES];
};

/* Keys are only added, and are looked up without the lock, because guarded work
 * (server/manager/guard.h) reads them and must not take locks. */
struct keyring {
    struct key keys[KEYRING_MAX_KEYS];
    _Atomic size_t count;
    pthread_mutex_t lock;
    struct list idle; /* Pool of idle sealers, most recently used last. */
};

/* A cipher context with a run's derived key. */
struct run {
    uint8_t name[RUN_BYTES];
    EVP_CIPHER_CTX *cipher; /* NULL: none yet. */
};

struct sealer {
    struct list link;
    struct keyring *keys;
    struct run own;
    uint32_t count; /* Values sealed in its own run. */
    struct run others[RUNS_CACHED];
    size_t next; /* The entry of `others` to evict next. */
    struct decrypt_cache *cache;
};

/* ---- keys */

struct keyring *keyring_new(void)
{
    struct keyring *keys = mem_new(struct keyring);

    must_succeed(pthread_mutex_init(&keys->lock, NULL));
    list_init(&keys->idle);
    return keys;
}

void keyring_free(struct keyring *keys)
{
    if (!keys)
        return;
    while (!list_is_empty(&keys->idle)) {
        struct sealer *sealer = list_entry(keys->idle.next, struct sealer, link);

        list_remove(&sealer->link);
        sealer_free(sealer);
    }
    pthread_mutex_destroy(&keys->lock);
    explicit_bzero(keys, sizeof *keys);
    free(keys);
}

void keyring_add(struct keyring *keys, uint16_t number, const uint8_t key[SEAL_KEY_BYTES])
{
    must(keys->count < KEYRING_MAX_KEYS);
    keys->keys[keys->count].number = number;
    memcpy(keys->keys[keys->count].key, key, SEAL_KEY_BYTES);
    keys->count++;
}

static const struct key *newest(const struct keyring *keys)
{
    must(keys->count > 0);
    return &keys->keys[keys->count - 1];
}

void keyring_forget_former(struct keyring *keys)
{
    keys->keys[0] = *newest(keys);
    explicit_bzero(keys->keys + 1, sizeof keys->keys - sizeof *keys->keys);
    keys->count = 1;
}

/* Returns NULL if there is no such key. */
static const struct key *find_key(const struct keyring *keys, uint32_t number)
{
    for (size_t i = 0; i < keys->count; i++)
        if (keys->keys[i].number == number)
            return &keys->keys[i];
    return NULL;
}

struct sealer *keyring_borrow_sealer(struct keyring *keys)
{
    struct sealer *sealer = NULL;

    pthread_mutex_lock(&keys->lock);
    if (!list_is_empty(&keys->idle)) {
        sealer = list_entry(keys->idle.prev, struct sealer, link);
        list_remove(&sealer->link);
    }
    pthread_mutex_unlock(&keys->lock);
    return sealer ? sealer : sealer_new(keys);
}

void keyring_return_sealer(struct sealer *sealer)
{
    struct keyring *keys = sealer->keys;

    pthread_mutex_lock(&keys->lock);
    list_append(&keys->idle, &sealer->link);
    pthread_mutex_unlock(&keys->lock);
}

/* ---- runs */

static uint32_t run_key(const uint8_t name[RUN_BYTES])
{
    return (uint32_t)name[0] << 8 | name[1];
}

/* OpenSSL's calls only fail without memory, or without AES in the library. */
static void run_begin(struct run *run, const uint8_t name[RUN_BYTES], const struct key *key,
                      bool seals)
{
    uint8_t own[SEAL_KEY_BYTES];
    unsigned len = sizeof own;

    if (!run->cipher)
        run->cipher = EVP_CIPHER_CTX_new();
    mem_must_have(run->cipher);
    must_do(HMAC(EVP_sha256(), key->key, sizeof key->key, name, RUN_BYTES, own, &len) != NULL);
    must_do(EVP_CipherInit_ex(run->cipher, EVP_aes_256_gcm(), NULL, own, NULL, seals) == 1);
    memcpy(run->name, name, RUN_BYTES);
    explicit_bzero(own, sizeof own);
}

bool keyring_is_newest_key(const struct keyring *keys, struct bytes sealed)
{
    return sealed.len >= SEAL_BYTES && run_key(sealed.base) == newest(keys)->number;
}

static void start_new_run(struct sealer *sealer)
{
    const struct key *key = newest(sealer->keys);
    uint8_t name[RUN_BYTES];

    name[0] = (uint8_t)(key->number >> 8);
    name[1] = (uint8_t)key->number;
    must_do(getrandom(name + 2, sizeof name - 2, 0) == sizeof name - 2);
    run_begin(&sealer->own, name, key, true);
    sealer->count = 0;
}

static int find_run(struct sealer *sealer, const uint8_t name[RUN_BYTES], struct run **out)
{
    const struct key *key;
    struct run *run;

    for (size_t i = 0; i < RUNS_CACHED; i++) {
        run = &sealer->others[i];
        if (run->cipher && memcmp(run->name, name, RUN_BYTES) == 0) {
            *out = run;
            return 0;
        }
    }
    key = find_key(sealer->keys, run_key(name));
    if (!key)
        return err_new(-ENOKEY);
    run = &sealer->others[sealer->next];
    sealer->next = (sealer->next + 1) % RUNS_CACHED;
    run_begin(run, name, key, false);
    *out = run;
    return 0;
}

/* ---- sealing */

struct sealer *sealer_new(struct keyring *keys)
{
    struct sealer *sealer = mem_new(struct sealer);

    list_init(&sealer->link);
    sealer->keys = keys;
    return sealer;
}

void sealer_free(struct sealer *sealer)
{
    if (!sealer)
        return;
    EVP_CIPHER_CTX_free(sealer->own.cipher);
    for (size_t i = 0; i < RUNS_CACHED; i++)
        EVP_CIPHER_CTX_free(sealer->others[i].cipher);
    decrypt_cache_free(sealer->cache);
    free(sealer);
}

struct decrypt_cache *sealer_cache(struct sealer *sealer)
{
    if (!sealer->cache)
        sealer->cache = decrypt_cache_new();
    return sealer->cache;
}

static void begin_value(EVP_CIPHER_CTX *cipher, const uint8_t *count, struct bytes aad)
{
    uint8_t nonce[NONCE_BYTES] = {0};
    int len;

    memcpy(nonce + NONCE_BYTES - 4, count, 4);
    must_do(EVP_CipherInit_ex(cipher, NULL, NULL, NULL, nonce, -1) == 1);
    must_do(EVP_CipherUpdate(cipher, NULL, &len, aad.base, (int)aad.len) == 1);
}

void sealer_seal(struct sealer *sealer, struct bytes aad, struct bytes plaintext, uint8_t *to)
{
    int len = 0, rest = 0;

    must(plaintext.len <= INT32_MAX);
    if (!sealer->own.cipher || sealer->count == UINT32_MAX ||
        run_key(sealer->own.name) != newest(sealer->keys)->number)
        start_new_run(sealer);
    memcpy(to, sealer->own.name, RUN_BYTES);
    be32_put(to + COUNT_AT, sealer->count++);
    begin_value(sealer->own.cipher, to + COUNT_AT, aad);
    must_do(EVP_EncryptUpdate(sealer->own.cipher, to + TEXT_AT, &len, plaintext.base,
                              (int)plaintext.len) == 1);
    must_do(EVP_EncryptFinal_ex(sealer->own.cipher, to + TEXT_AT + len, &rest) == 1);
    must_do(EVP_CIPHER_CTX_ctrl(sealer->own.cipher, EVP_CTRL_GCM_GET_TAG, TAG_BYTES,
                                to + TEXT_AT + plaintext.len) == 1);
}

int sealer_unseal(struct sealer *sealer, struct bytes aad, struct bytes sealed, uint8_t *to)
{
    const uint8_t *at = sealed.base;
    uint8_t tag[TAG_BYTES];
    int len = 0, rest = 0;
    struct run *run;
    int r;

    if (sealed.len < SEAL_BYTES || sealed.len - SEAL_BYTES > INT32_MAX)
        return err_new(-EUCLEAN);
    r = find_run(sealer, at, &run);
    if (r < 0)
        return err_up(r);
    memcpy(tag, at + sealed.len - TAG_BYTES, TAG_BYTES);
    begin_value(run->cipher, at + COUNT_AT, aad);
    must_do(EVP_DecryptUpdate(run->cipher, to, &len, at + TEXT_AT,
                              (int)(sealed.len - SEAL_BYTES)) == 1);
    must_do(EVP_CIPHER_CTX_ctrl(run->cipher, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, tag) == 1);
    return EVP_DecryptFinal_ex(run->cipher, to + len, &rest) == 1 ? 0 : err_new(-EUCLEAN);
}

void sealer_seal_to(struct sealer *sealer, struct bytes aad, struct bytes plaintext,
                    struct buffer *out)
{
    sealer_seal(sealer, aad, plaintext, buffer_extend(out, plaintext.len + SEAL_BYTES));
}

int sealer_unseal_to(struct sealer *sealer, struct bytes aad, struct bytes sealed,
                     struct buffer *out)
{
    size_t before = out->len;
    int r;

    if (sealed.len < SEAL_BYTES)
        return err_new(-EUCLEAN);
    r = sealer_unseal(sealer, aad, sealed, buffer_extend(out, sealed.len - SEAL_BYTES));
    if (r < 0)
        out->len = before;
    return err_up(r);
}
