/*
 * The key of a directory whose files are encrypted. It is random, and is stored in DIR/disk.key,
 * encrypted with the operator's secret: a passphrase, or whatever else a key file holds.
 *
 * The secret is stretched with scrypt (a tenth of a second and 32 MiB), so that a passphrase cannot
 * be guessed quickly; one that Cais has generated needs no stretching. The result, with the file's
 * salt, is the key-encryption key (KEK). It encrypts the directory's key and backups; the
 * directory's key encrypts everything else.
 *
 * disk.key: `CAISDKEY`, format u32 (1), salt (16 bytes), and then sealed (storage/env/seal.h,
 * associated data `disk.key`) each key's number u16 and 32 bytes. Integers are big-endian.
 */
#pragma once

#include "storage/env/seal.h"

enum { DISK_SALT_BYTES = 16 };

/* A generated secret is this prefix and 256 random bits in hex. */
#define GENERATED_SECRET_PREFIX "CAIS1-key-"
enum { GENERATED_SECRET_CHARS = sizeof GENERATED_SECRET_PREFIX - 1 + (size_t)2 * SEAL_KEY_BYTES };

/* Generate a secret with `fill`, which returns 0 or an -errno that is passed up. */
int generated_secret_create(int (*fill)(void *out, size_t len),
                            char out[GENERATED_SECRET_CHARS + 1]);

/* Return the start of the generated secret in `text`, or NULL. Whatever surrounds it is ignored,
 * such as the spaces and line ends that pasting adds. */
const char *generated_secret_find(struct bytes text);

enum disk_key_outcome {
    DISK_KEY_ABSENT = 1, /* The file does not exist, so nothing here is encrypted. */
    DISK_KEY_REFUSED,    /* The secret does not decrypt it. */
    DISK_KEY_FULL,       /* It already has the maximum number of former keys. */
};

/* The key-encryption key, derived from the operator's secret and a salt. It encrypts a directory's
 * key and backups. */
struct disk_kek {
    uint8_t salt[DISK_SALT_BYTES];
    struct keyring *keys;
    struct disk_kek *former; /* The previous KEK, kept by disk_key_change. */
};

/* A NULL `salt` generates a random one. */
struct disk_kek *disk_kek_new(struct bytes secret, const uint8_t *salt);
void disk_kek_free(struct disk_kek *kek); /* Accepts NULL. */

struct disk_key {
    struct disk_kek *_Atomic kek; /* A pointer read from here stays valid after a change. */
    struct keyring *keys;         /* The newest key encrypts; former ones still decrypt. */
    struct buffer entries;        /* The keys and their numbers, as in the file. */
};

bool disk_key_exists(const char *dir);

/* Load the key of this directory. The caller frees *out. -EUCLEAN: the file is damaged.
 * -EPROTONOSUPPORT: it is from a newer version. */
int disk_key_open(const char *dir, struct bytes secret, struct disk_key **out);

/* Generate a key and store it durably, replacing any existing one. `former` is the directory's
 * current key, which is retained alongside the new one, or NULL. The caller frees *out. -EMLINK:
 * there are too many former keys, and nothing was done. */
int disk_key_create(const char *dir, struct bytes secret, const struct disk_key *former,
                    struct disk_key **out);

/* Durably change the directory's secret and switch to a new key, so that the old secret cannot
 * decrypt any copy of later writes. After a failure or interruption, one of the two secrets
 * decrypts the file, and so the whole directory. Call from one thread at a time; others may use the
 * key meanwhile. DISK_KEY_FULL: nothing was done. */
int disk_key_change(const char *dir, struct bytes secret, struct disk_key *key);

/* Check for former keys in the file, and remove them. Remove them only once nothing is encrypted
 * with them, and while no other thread uses the key. */
bool disk_key_has_former(const struct disk_key *key);
int disk_key_forget_former(const char *dir, struct disk_key *key);

void disk_key_free(struct disk_key *key); /* Accepts NULL. */

/* Remove the key file. Call once nothing is encrypted with it. */
int disk_key_remove(const char *dir);

SCOPED(struct disk_kek *, disk_kek_free);
SCOPED(struct disk_key *, disk_key_free);
