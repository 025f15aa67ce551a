#include "server/manager/certificates/credentials.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/base64.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/pem.h"
#include "server/system/random_bytes.h"
#include "storage/env/seal.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

static const char KEY[] = "key.pem";
static const char CERTIFICATE[] = "cert.pem";
static const char AUTHORITY[] = "ca.pem";
static const char CURRENT[] = "current.pem"; /* A key followed by its certificate. */
static const char AUTHORITY_KEY[] = "authority.pem";
static const char LOG_KEY[] = "logs.pem";
static const char TEMP_FILE[] = ".draft";
static const char *const key_files[] = {KEY, CURRENT, AUTHORITY_KEY, LOG_KEY};

static char *path_of(const char *dir, const char *name)
{
    return mem_format("%s/identity/%s", dir, name);
}

/* ---- files */

static int load(const char *dir, const char *name, struct buffer *out)
{
    scope(text_free) char *path = path_of(dir, name);
    uint8_t bytes[IDENTITY_PEM_BYTES + SEAL_BYTES + 1];
    ssize_t len = file_read_into(path, bytes, sizeof bytes);
    int r = len < 0 ? (int)len : len == 0 || len == sizeof bytes ? -EUCLEAN : 0;

    if (r == 0)
        buffer_append(out, bytes, (size_t)len);
    explicit_bzero(bytes, sizeof bytes);
    return err_new(r);
}

static int sync_directory(const char *dir)
{
    char *path = mem_format("%s/identity", dir);
    int r = directory_sync(path);

    free(path);
    return err_up(r);
}

static int save(const char *dir, const char *name, struct bytes text)
{
    scope(text_free) char *temp_path = path_of(dir, TEMP_FILE);
    scope(text_free) char *path = path_of(dir, name);

    return err_up(file_replace_via(path, temp_path, text, 0600, FILE_FSYNC));
}

static int make_directory(const char *dir)
{
    char *path = mem_format("%s/identity", dir);
    int r = directory_make(path);

    free(path);
    return err_up(r);
}

/* Remove a file. Returns whether it existed. */
static bool discard(const char *dir, const char *name)
{
    char *path = path_of(dir, name);
    bool was_there = unlink(path) == 0;

    free(path);
    return was_there;
}

/* ---- files that contain a key */

static bool is_pem(const struct buffer *text)
{
    static const char begin[] = "-----BEGIN ";

    return text->len >= sizeof begin - 1 && memcmp(text->base, begin, sizeof begin - 1) == 0;
}

static int unseal(struct keyring *keys, const char *name, const struct buffer *sealed,
                  struct buffer *out)
{
    struct sealer *sealer;
    int r;

    if (!keys)
        return err_new(-ENOKEY);
    sealer = keyring_borrow_sealer(keys);
    r = sealer_unseal_to(sealer, text_bytes(name), buffer_bytes(sealed), out);
    keyring_return_sealer(sealer);
    return err_up(r);
}

static int load_private(const char *dir, struct keyring *keys, const char *name, struct buffer *out)
{
    struct buffer text = {0};
    int r = load(dir, name, &text);

    if (r == 0 && !is_pem(&text))
        r = unseal(keys, name, &text, out);
    else if (r == 0)
        buffer_append(out, text.base, text.len);
    pem_wipe(&text);
    return err_up(r);
}

static int save_private(const char *dir, struct keyring *keys, const char *name, struct bytes text)
{
    scope(buffer_fini) struct buffer sealed = {0};
    scope(sealer_free) struct sealer *sealer = NULL;

    if (!keys)
        return err_up(save(dir, name, text));
    sealer = sealer_new(keys);
    sealer_seal_to(sealer, text_bytes(name), text, &sealed);
    return err_up(save(dir, name, buffer_bytes(&sealed)));
}

/* Return whether the file is already encrypted as `to` requires. */
static bool is_up_to_date(const char *dir, struct keyring *to, const char *name)
{
    struct buffer text = {0};
    bool is_current =
        load(dir, name, &text) == 0 &&
        (to ? !is_pem(&text) && keyring_is_newest_key(to, buffer_bytes(&text)) : is_pem(&text));

    pem_wipe(&text);
    return is_current;
}

static int reencrypt_file(const char *dir, struct keyring *from, struct keyring *to,
                          const char *name)
{
    struct buffer text = {0};
    int r = is_up_to_date(dir, to, name) ? 0 : load_private(dir, from, name, &text);

    if (r == 0 && text.len > 0)
        r = save_private(dir, to, name, buffer_bytes(&text));
    pem_wipe(&text);
    return r == -ENOENT ? 0 : err_up(r);
}

int credentials_reencrypt(const char *dir, struct keyring *from, struct keyring *to)
{
    int r = 0;

    (void)discard(dir, TEMP_FILE); /* Left by an interrupted attempt; it may contain a key. */
    for (size_t i = 0; r == 0 && i < sizeof key_files / sizeof *key_files; i++)
        r = reencrypt_file(dir, from, to, key_files[i]);
    return err_up(r);
}

void credentials_remove_keys(const char *dir)
{
    (void)discard(dir, TEMP_FILE);
    for (size_t i = 0; i < sizeof key_files / sizeof *key_files; i++)
        (void)discard(dir, key_files[i]);
}

/* ---- keys and certificates */

static const char log_key_header[] = "-----BEGIN CAIS LOG KEY-----\n";

static int generate_log_key(const char *dir, struct keyring *keys, uint8_t out[SEAL_KEY_BYTES])
{
    scope(buffer_fini) struct buffer text = {0};
    int r = random_bytes(out, SEAL_KEY_BYTES);

    buffer_append_text(&text, log_key_header);
    base64_append((struct bytes){out, SEAL_KEY_BYTES}, &text);
    if (r == 0)
        r = make_directory(dir);
    if (r == 0)
        r = save_private(dir, keys, LOG_KEY, buffer_bytes(&text));
    explicit_bzero(text.base, text.len);
    return err_up(r);
}

int credentials_log_key(const char *dir, struct keyring *keys, uint8_t out[SEAL_KEY_BYTES])
{
    const size_t head = sizeof log_key_header - 1;
    struct buffer text = {0};
    scope(buffer_fini) struct buffer key = {0};
    int r = load_private(dir, keys, LOG_KEY, &text);

    if (r == -ENOENT && keys)
        return err_up(generate_log_key(dir, keys, out));
    if (r == 0 && (text.len <= head || !base64_read(buffer_text(&text) + head, &key) ||
                   key.len != SEAL_KEY_BYTES))
        r = err_new(-EUCLEAN);
    if (r == 0)
        memcpy(out, key.base, SEAL_KEY_BYTES);
    if (key.len > 0)
        explicit_bzero(key.base, key.len);
    pem_wipe(&text);
    return err_up(r);
}

static int generate_key(const char *dir, struct credentials *credentials,
                        struct buffer *out_request)
{
    authority_request(&credentials->key, out_request);
    return err_up(save_private(dir, credentials->keys, KEY, buffer_bytes(&credentials->key)));
}

int credentials_prepare_key(const char *dir, struct credentials *credentials,
                            struct buffer *out_request, char out_name[MEMBER_KEY_CHARS + 1])
{
    int r = make_directory(dir);

    if (r < 0)
        return err_up(r);
    (void)discard(dir, CURRENT); /* Left by a former manager. */
    r = load_private(dir, credentials->keys, KEY, &credentials->key);
    if (r == -ENOENT)
        r = generate_key(dir, credentials, out_request);
    else if (r == 0 && authority_request_again(buffer_bytes(&credentials->key), out_request) != 0)
        r = err_new(-EUCLEAN);
    if (r == 0 && authority_request_key(buffer_bytes(out_request), out_name) != 0)
        r = err_new(-EUCLEAN);
    return err_up(r);
}

int credentials_save(const char *dir, const struct credentials *credentials)
{
    int r = save(dir, AUTHORITY, buffer_bytes(&credentials->authority));

    return r < 0 ? err_up(r)
                 : err_up(save(dir, CERTIFICATE, buffer_bytes(&credentials->certificate)));
}

static int load_first(const char *dir, struct credentials *credentials)
{
    int r = load_private(dir, credentials->keys, KEY, &credentials->key);

    return r < 0 ? err_up(r) : err_up(load(dir, CERTIFICATE, &credentials->certificate));
}

static int load_current(const char *dir, struct credentials *credentials)
{
    static const char begin[] = "-----BEGIN CERTIFICATE-----";
    struct buffer both = {0};
    const uint8_t *at;
    int r = load_private(dir, credentials->keys, CURRENT, &both);

    if (r < 0)
        return err_up(r);
    at = both.len > 0 ? memmem(both.base, both.len, begin, sizeof begin - 1) : NULL;
    if (at) {
        size_t key_len = (size_t)(at - both.base);

        buffer_append(&credentials->key, both.base, key_len);
        buffer_append(&credentials->certificate, at, both.len - key_len);
    }
    pem_wipe(&both);
    return at ? 0 : err_new(-EUCLEAN);
}

int credentials_renew(const char *dir, const struct credentials *credentials)
{
    struct buffer both = {0};
    int r;

    buffer_append(&both, credentials->key.base, credentials->key.len);
    buffer_append(&both, credentials->certificate.base, credentials->certificate.len);
    r = save_private(dir, credentials->keys, CURRENT, buffer_bytes(&both));
    pem_wipe(&both);
    if (r < 0)
        return err_up(r);
    if (discard(dir, CERTIFICATE) + discard(dir, KEY) > 0)
        (void)sync_directory(dir); /* After a crash they may reappear, and are ignored. */
    return 0;
}

void credentials_swap(struct credentials *one, struct credentials *other)
{
    struct credentials kept = *one;

    *one = *other;
    *other = kept;
}

int credentials_load(const char *dir, struct credentials *credentials)
{
    int r = load_current(dir, credentials);

    if (r == -ENOENT)
        r = load_first(dir, credentials);
    if (r == 0)
        r = load(dir, AUTHORITY, &credentials->authority);
    return err_up(r);
}

int credentials_save_authority_key(const char *dir, struct keyring *keys,
                                   struct bytes authority_key)
{
    return err_up(save_private(dir, keys, AUTHORITY_KEY, authority_key));
}

int credentials_load_authority_key(const char *dir, struct keyring *keys,
                                   struct buffer *out_authority_key)
{
    return err_up(load_private(dir, keys, AUTHORITY_KEY, out_authority_key));
}

void credentials_remove_authority_key(const char *dir)
{
    if (discard(dir, AUTHORITY_KEY)) /* After a crash it may reappear, and is removed again. */
        (void)sync_directory(dir);
}

struct tls_files credentials_files(const struct credentials *credentials)
{
    return (struct tls_files){buffer_bytes(&credentials->authority),
                              buffer_bytes(&credentials->certificate),
                              buffer_bytes(&credentials->key)};
}

void credentials_fini(struct credentials *credentials)
{
    buffer_fini(&credentials->authority);
    buffer_fini(&credentials->certificate);
    pem_wipe(&credentials->key);
}
