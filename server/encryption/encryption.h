/*
 * Encryption at rest: a manager's or worker's directory is encrypted with the operator's key, or
 * else with the node's own (own_key.h). It is unlocked before anything is touched, and converted
 * before the program starts. Conversion rewrites the state, so that no file retains the old content
 * (docs/dev/decisions/0070).
 */
#pragma once

#include "server/encryption/disk_options.h"
#include "storage/env/disk_key.h"
#include "storage/env/env.h"

struct encryption {
    /* "manager" or "worker". This and the next two fields are borrowed for the struct's
     * lifetime. */
    const char *program;
    const char *dir;
    struct disk_options options;
    struct disk_key *key;    /* NULL if nothing is encrypted. */
    struct disk_key *former; /* The previous key during a key change, until encryption_apply(). */
    struct buffer secret; /* The operator's secret or the node's own, until encryption_apply(). */
    bool had_own_key;     /* The node's own key has opened `key` or `former`. */
};

/* Read the secret and use it to open the directory's key, if there is one. Return NULL, or an
 * error message that the caller frees. Changes nothing on disk. The first three fields must be
 * set. */
char *encryption_unlock(struct encryption *encryption);

/* Return the keys with which the state may currently be encrypted, or NULL. */
struct keyring *encryption_keys(const struct encryption *encryption);

/* Return the error message for a state that turned out to be encrypted when its keys are
 * unavailable. The caller frees it. */
char *encryption_locked_error(const struct encryption *encryption);

/* Callbacks that rewrite the directory's contents. */
struct encryption_parts {
    /* Rewrite the state, encrypted with `keys`, or plain if that is NULL. */
    int (*write_state)(void *context, struct keyring *keys);

    /* Rewrite the other files that contain secrets, encrypted with `to`, or plain if that is NULL.
     * `from` has the keys with which they may currently be encrypted. Files already in the right
     * form are left alone. NULL if there are no such files. */
    int (*write_files)(void *context, struct keyring *from, struct keyring *to);
    void *context;

    /* Encrypt a plain directory even without an operator's key. False while the previous release,
     * which knows no own keys, may still have to open it. */
    bool is_due;
};

/* Convert the directory to what the flags request. `env` is the state. An interrupted conversion
 * resumes at the next start. After any failure, everything can still be read with the same key. */
int encryption_apply(struct encryption *encryption, const struct env *env,
                     const struct encryption_parts *parts);

/* Return whether the directory is encrypted. Call after encryption_apply(). */
static inline bool encryption_is_on(const struct encryption *encryption)
{
    return encryption->key && !encryption->options.decrypt;
}

/* Return whether the operator's key encrypts it. */
static inline bool encryption_is_operators(const struct encryption *encryption)
{
    return encryption_is_on(encryption) && disk_options_have_key(&encryption->options);
}

/* Check the files that the next start needs to open an encrypted directory. `has_own_key` is false
 * if the operator's key encrypts it. Return NULL, or an error message that the caller frees. May
 * block for seconds. Thread-safe. */
char *encryption_check_files(const char *dir, bool has_own_key);

/* Erase the keys of a directory that is no longer needed, which leaves its encrypted files
 * unreadable. */
int encryption_erase(const char *dir);

enum encryption_change {
    ENCRYPTION_CHANGED,
    ENCRYPTION_SAME, /* The directory already has this key. */
    ENCRYPTION_FAILED,
};

/* Reread the operator's key from the source that the flags name, while the program runs. If it has
 * changed, it replaces the previous key from now on. Existing data stays encrypted with a key that
 * the new one opens, until the next start rewrites it. Callable from any thread, one call at a
 * time. Blocks for as long as the operator's command runs, or until `stop` becomes readable. On
 * failure nothing has changed, and *out_problem is an error message that the caller frees. */
enum encryption_change encryption_change(struct encryption *encryption, int stop,
                                         char **out_problem);

/* Call after freeing the environment. */
void encryption_fini(struct encryption *encryption);

static inline void encryption_fini_scoped(struct encryption *encryption)
{
    encryption_fini(encryption);
}
