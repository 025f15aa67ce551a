/*
 * Encrypts ("seals") data on disk with AES-256-GCM, using keys from a keyring.
 *
 * No key is ever used twice with the same nonce, whatever is copied, restored or interrupted. A
 * sealer starts a "run" by drawing 80 random bits for its first value and after every 2^32 values.
 * The run's key is derived from the keyring's newest key, and the nonce is the value's counter
 * within the run.
 *
 * Sealed format: key number (2 bytes), run (10), counter (4), ciphertext, tag (12). `aad` is
 * associated data that identifies what the plaintext belongs to. It is not stored, and must be the
 * same when unsealing.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"

enum {
    SEAL_BYTES = 28, /* Overhead over the plaintext. */
    SEAL_KEY_BYTES = 32,
    KEYRING_MAX_KEYS = 64,
};

/* Keys by number. Any thread may use the keyring while one thread adds a key. */
struct keyring;

struct keyring *keyring_new(void);
void keyring_free(struct keyring *keys); /* Free its sealers first. Accepts NULL. */

/* Add a key, which is used for sealing from now on. A keyring holds at most KEYRING_MAX_KEYS. */
void keyring_add(struct keyring *keys, uint16_t number, const uint8_t key[SEAL_KEY_BYTES]);

/* Drop all keys but the newest. No other thread may be using the keyring. */
void keyring_forget_former(struct keyring *keys);

/* Return whether this data was sealed with the newest key. */
bool keyring_is_newest_key(const struct keyring *keys, struct bytes sealed);

/* Seals and unseals data. For one thread at a time. */
struct sealer;

struct sealer *sealer_new(struct keyring *keys); /* Borrows `keys`. */
void sealer_free(struct sealer *sealer);         /* Accepts NULL. */

/* Return the sealer's cache (storage/env/decrypt_cache.h). Borrowed. */
struct decrypt_cache *sealer_cache(struct sealer *sealer);

/* Borrow a sealer from the keyring's pool, and return it. Cheaper than creating one. */
struct sealer *keyring_borrow_sealer(struct keyring *keys);
void keyring_return_sealer(struct sealer *sealer);

/* Write plaintext.len + SEAL_BYTES bytes to `to`. */
void sealer_seal(struct sealer *sealer, struct bytes aad, struct bytes plaintext, uint8_t *to);

/* Write sealed.len - SEAL_BYTES bytes to `to`. -EUCLEAN: the data was modified, or `aad` differs.
 * -ENOKEY: its key is not in the keyring. */
int sealer_unseal(struct sealer *sealer, struct bytes aad, struct bytes sealed, uint8_t *to);

/* The same, appending to a buffer. */
void sealer_seal_to(struct sealer *sealer, struct bytes aad, struct bytes plaintext,
                    struct buffer *out);
int sealer_unseal_to(struct sealer *sealer, struct bytes aad, struct bytes sealed,
                     struct buffer *out);

SCOPED(struct keyring *, keyring_free);
SCOPED(struct sealer *, sealer_free);
