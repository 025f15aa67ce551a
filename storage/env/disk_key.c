#include "storage/env/disk_key.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    FORMAT = 1,
    FORMAT_AT = 8,
    SALT_AT = 12,
    SEALED_AT = SALT_AT + DISK_SALT_BYTES,
    KEY_AT = 2, /* Offset of a key, after its number. */
    ENTRY_BYTES = KEY_AT + SEAL_KEY_BYTES,
    FILE_MAX_BYTES = SEALED_AT + SEAL_BYTES + KEYRING_MAX_KEYS * ENTRY_BYTES,
    FIRST_KEY_NUMBER = 1, /* Number of a directory's first key. */

    SCRYPT_N = 1 << 15, /* 32 MiB with r = 8. */
    SCRYPT_R = 8,
    SCRYPT_P = 1,
    SCRYPT_MEMORY = 64 << 20,
};

static const char magic[8] = {'C', 'A', 'I', 'S', 'D', 'K', 'E', 'Y'};
static const struct bytes aad = {"disk.key", 8};

int generated_secret_create(int (*fill)(void *out, size_t len),
                            char out[GENERATED_SECRET_CHARS + 1])
{
    uint8_t bits[SEAL_KEY_BYTES];
    int r = fill(bits, sizeof bits);

    if (r == 0)
        hex_put(bits, sizeof bits, stpcpy(out, GENERATED_SECRET_PREFIX));
    explicit_bzero(bits, sizeof bits);
    return err_up(r);
}

const char *generated_secret_find(struct bytes text)
{
    const size_t prefix = strlen(GENERATED_SECRET_PREFIX);
    const char *start, *end;

    if (text.len < GENERATED_SECRET_CHARS)
        return NULL;
    start = memmem(text.base, text.len, GENERATED_SECRET_PREFIX, prefix);
    end = (const char *)text.base + text.len;
    if (!start || end - start < GENERATED_SECRET_CHARS)
        return NULL;
    for (size_t i = prefix; i < GENERATED_SECRET_CHARS; i++)
        if (!isxdigit((unsigned char)start[i]))
            return NULL;
    return start;
}

static void derive(struct bytes secret, const uint8_t *salt, uint8_t out[SEAL_KEY_BYTES])
{
    const char *generated = generated_secret_find(secret);

    if (generated)
        must_do(HMAC(EVP_sha256(), generated, GENERATED_SECRET_CHARS, salt, DISK_SALT_BYTES, out,
                     NULL) != NULL);
    else
        must_do(EVP_PBE_scrypt(secret.base, secret.len, salt, DISK_SALT_BYTES, SCRYPT_N, SCRYPT_R,
                               SCRYPT_P, SCRYPT_MEMORY, out, SEAL_KEY_BYTES) == 1);
}

struct disk_kek *disk_kek_new(struct bytes secret, const uint8_t *salt)
{
    struct disk_kek *kek = mem_new(struct disk_kek);
    uint8_t key[SEAL_KEY_BYTES];

    if (salt)
        memcpy(kek->salt, salt, DISK_SALT_BYTES);
    else
        must_do(getrandom(kek->salt, DISK_SALT_BYTES, 0) == DISK_SALT_BYTES);
    derive(secret, kek->salt, key);
    kek->keys = keyring_new();
    keyring_add(kek->keys, 0, key);
    explicit_bzero(key, sizeof key);
    return kek;
}

void disk_kek_free(struct disk_kek *kek)
{
    while (kek) {
        struct disk_kek *former = kek->former;

        keyring_free(kek->keys);
        free(kek);
        kek = former;
    }
}

/* ---- the file */

static char *path_in(const char *dir, const char *name)
{
    return mem_format("%s/%s", dir, name);
}

bool disk_key_exists(const char *dir)
{
    scope(text_free) char *path = path_in(dir, "disk.key");

    return access(path, F_OK) == 0;
}

static int load_key_file(const char *dir, uint8_t out[FILE_MAX_BYTES], size_t *out_len)
{
    scope(text_free) char *path = path_in(dir, "disk.key");
    ssize_t len = file_read_into(path, out, FILE_MAX_BYTES);

    if (len < 0)
        return len == -ENOENT ? DISK_KEY_ABSENT : err_up((int)len);
    *out_len = (size_t)len;
    return 0;
}

static int write_file(const char *dir, struct bytes bytes)
{
    scope(text_free) char *temp_path = path_in(dir, ".disk.key");
    scope(text_free) char *path = path_in(dir, "disk.key");

    return err_up(file_replace_via(path, temp_path, bytes, 0600, FILE_FSYNC));
}

int disk_key_remove(const char *dir)
{
    scope(text_free) char *path = path_in(dir, "disk.key");

    if (unlink(path) < 0)
        return errno == ENOENT ? 0 : err_new(-errno);
    return err_up(directory_sync(dir));
}

/* ---- the keys in the file */

static struct disk_key *disk_key_new(struct bytes secret, const uint8_t *salt)
{
    struct disk_key *key = mem_new(struct disk_key);

    key->kek = disk_kek_new(secret, salt);
    key->keys = keyring_new();
    return key;
}

static void wipe(struct buffer *buffer)
{
    if (buffer->base)
        explicit_bzero(buffer->base, buffer->cap);
    buffer_fini(buffer);
}

void disk_key_free(struct disk_key *key)
{
    if (!key)
        return;
    disk_kek_free(key->kek);
    keyring_free(key->keys);
    wipe(&key->entries);
    free(key);
}

static void add_all(struct disk_key *key, const uint8_t *entries, size_t len)
{
    buffer_append(&key->entries, entries, len);
    for (size_t at = 0; at < len; at += ENTRY_BYTES)
        keyring_add(key->keys, (uint16_t)(entries[at] << 8 | entries[at + 1]),
                    entries + at + KEY_AT);
}

static int unseal(struct disk_key *key, struct bytes sealed)
{
    scope(sealer_free) struct sealer *sealer = sealer_new(key->kek->keys);
    uint8_t entries[KEYRING_MAX_KEYS * ENTRY_BYTES];
    size_t len = sealed.len - SEAL_BYTES;
    int r = sealer_unseal(sealer, aad, sealed, entries);

    if (r == 0 && (len == 0 || len % ENTRY_BYTES != 0))
        r = err_new(-EUCLEAN);
    if (r == 0)
        add_all(key, entries, len);
    explicit_bzero(entries, sizeof entries);
    return err_up(r);
}

int disk_key_open(const char *dir, struct bytes secret, struct disk_key **out)
{
    scope(disk_key_free) struct disk_key *key = NULL;
    uint8_t file[FILE_MAX_BYTES];
    size_t len = 0;
    int r = load_key_file(dir, file, &len);

    if (r != 0)
        return r < 0 ? err_up(r) : DISK_KEY_ABSENT;
    if (len < SEALED_AT + SEAL_BYTES || memcmp(file, magic, sizeof magic) != 0)
        return err_new(-EUCLEAN);
    if (be32_get(file + FORMAT_AT) != FORMAT)
        return err_new(-EPROTONOSUPPORT);
    key = disk_key_new(secret, file + SALT_AT);
    r = unseal(key, (struct bytes){file + SEALED_AT, len - SEALED_AT});
    if (r < 0)
        return DISK_KEY_REFUSED;
    *out = steal(key);
    return 0;
}

static int save(const char *dir, const struct disk_kek *kek, const struct buffer *entries)
{
    scope(sealer_free) struct sealer *sealer = sealer_new(kek->keys);
    scope(buffer_fini) struct buffer file = {0};

    buffer_append(&file, magic, sizeof magic);
    be32_put(buffer_extend(&file, 4), FORMAT);
    buffer_append(&file, kek->salt, DISK_SALT_BYTES);
    sealer_seal_to(sealer, aad, (struct bytes){entries->base, entries->len}, &file);
    return err_up(write_file(dir, (struct bytes){file.base, file.len}));
}

/* Return the entry of the key that encrypts. */
static const uint8_t *newest(const struct disk_key *key)
{
    return key->entries.base + key->entries.len - ENTRY_BYTES;
}

/* Generate a random key with the next number. */
static void generate_entry(const struct disk_key *former, uint8_t out[ENTRY_BYTES])
{
    const uint8_t *last = former ? newest(former) : (const uint8_t[]){0, FIRST_KEY_NUMBER - 1};

    out[1] = (uint8_t)(last[1] + 1);
    out[0] = (uint8_t)(last[0] + (out[1] == 0));
    must_do(getrandom(out + KEY_AT, SEAL_KEY_BYTES, 0) == SEAL_KEY_BYTES);
}

int disk_key_create(const char *dir, struct bytes secret, const struct disk_key *former,
                    struct disk_key **out)
{
    scope(disk_key_free) struct disk_key *key = NULL;
    uint8_t entry[ENTRY_BYTES];
    int r;

    if (former && former->entries.len >= (size_t)KEYRING_MAX_KEYS * ENTRY_BYTES)
        return err_new(-EMLINK);
    key = disk_key_new(secret, NULL);
    generate_entry(former, entry);
    if (former)
        add_all(key, former->entries.base, former->entries.len);
    add_all(key, entry, sizeof entry);
    explicit_bzero(entry, sizeof entry);
    r = save(dir, key->kek, &key->entries);
    if (r < 0)
        return err_up(r);
    *out = steal(key);
    return 0;
}

int disk_key_change(const char *dir, struct bytes secret, struct disk_key *key)
{
    scope(disk_kek_free) struct disk_kek *kek = NULL;
    struct buffer entries = {0};
    uint8_t entry[ENTRY_BYTES];
    int r;

    /* Leave one slot for disk_key_create. */
    if (key->entries.len >= (size_t)(KEYRING_MAX_KEYS - 1) * ENTRY_BYTES)
        return DISK_KEY_FULL;
    kek = disk_kek_new(secret, NULL);
    generate_entry(key, entry);
    buffer_append(&entries, key->entries.base, key->entries.len);
    buffer_append(&entries, entry, sizeof entry);
    r = save(dir, kek, &entries);
    wipe(&entries);
    /* Switch only now, so that nothing is encrypted with a key that is not on disk. */
    if (r == 0) {
        add_all(key, entry, sizeof entry);
        kek->former = key->kek;
        key->kek = steal(kek);
    }
    explicit_bzero(entry, sizeof entry);
    return err_up(r);
}

bool disk_key_has_former(const struct disk_key *key)
{
    return key->entries.len > ENTRY_BYTES;
}

int disk_key_forget_former(const char *dir, struct disk_key *key)
{
    int r;

    buffer_consume(&key->entries, key->entries.len - ENTRY_BYTES);
    r = save(dir, key->kek, &key->entries);
    if (r == 0)
        keyring_forget_former(key->keys);
    return err_up(r);
}
