#include "server/encryption/encryption.h"

#include <errno.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/encryption/own_key.h"
#include "server/system/directory_lock.h"
#include "server/system/disk_secret.h"
#include "server/system/log.h"

/* ---- unlocking */

/* Return the error message for a disk_key_open() result, or NULL if the key was opened or does not
 * exist yet. */
static char *open_error(const struct encryption *encryption, int r)
{
    const char *dir = encryption->dir, *program = encryption->program;

    switch (r) {
    case 0:
    case DISK_KEY_ABSENT:
        return NULL;
    case DISK_KEY_REFUSED:
        return mem_format("this key does not open %s/disk.key: start this %s with the key that "
                          "encrypted it; to change the key, pass the old one with --old-disk-key",
                          dir, program);
    case -EUCLEAN:
        return mem_format("%s/disk.key is damaged, and nothing here can be read without it: "
                          "restore a copy of it, or let this %s join again with an empty directory",
                          dir, program);
    case -EPROTONOSUPPORT:
        return mem_format("%s/disk.key was written by a newer version: use that version", dir);
    default:
        return mem_format("%s/disk.key: %s", dir, strerror(-r));
    }
}

static char *open_former(struct encryption *encryption)
{
    scope(disk_secret_fini) struct buffer old = {0};
    char *problem = disk_secret_read(encryption->options.old_key, NULL, &old);

    if (problem)
        return problem;
    return open_error(encryption,
                      disk_key_open(encryption->dir, buffer_bytes(&old), &encryption->former));
}

/* Without an operator's key, or with a new one, the node's own key opens the directory. */
static char *open_with_own_key(struct encryption *encryption, struct buffer *secret,
                               struct disk_key **out)
{
    char *problem = own_key_read(encryption->dir, secret);
    int r;

    if (problem)
        return problem;
    r = disk_key_open(encryption->dir, buffer_bytes(secret), out);
    encryption->had_own_key = r == 0;
    return open_error(encryption, r);
}

static char *open_with_operators_key(struct encryption *encryption)
{
    const struct disk_options *options = &encryption->options;
    scope(disk_secret_fini) struct buffer own = {0};
    char *problem = disk_secret_read(options->key, options->command, &encryption->secret);
    int r;

    if (problem)
        return problem;
    r = disk_key_open(encryption->dir, buffer_bytes(&encryption->secret), &encryption->key);
    if (r == DISK_KEY_REFUSED && options->old_key)
        return open_former(encryption);
    if (r == DISK_KEY_REFUSED && own_key_exists(encryption->dir) && !options->decrypt)
        return open_with_own_key(encryption, &own, &encryption->former);
    return open_error(encryption, r);
}

char *encryption_unlock(struct encryption *encryption)
{
    char *problem = NULL;

    if (disk_options_have_key(&encryption->options))
        return open_with_operators_key(encryption);
    if (disk_key_exists(encryption->dir) && own_key_exists(encryption->dir))
        problem = open_with_own_key(encryption, &encryption->secret, &encryption->key);
    if (encryption->key || !encryption->options.old_key)
        return problem;
    free(problem);
    return open_former(encryption);
}

struct keyring *encryption_keys(const struct encryption *encryption)
{
    const struct disk_key *key = encryption->former ? encryption->former : encryption->key;

    return key ? key->keys : NULL;
}

char *encryption_locked_error(const struct encryption *encryption)
{
    if (disk_key_exists(encryption->dir))
        return mem_format(
            "%s is encrypted: start this %s with its key, using --disk-key or --disk-key-command",
            encryption->dir, encryption->program);
    return mem_format("%s is encrypted, and nothing here can be read because its disk.key is "
                      "missing: restore it, or let this %s join again with an empty directory",
                      encryption->dir, encryption->program);
}

char *encryption_check_files(const char *dir, bool has_own_key)
{
    scope(disk_secret_fini) struct buffer secret = {0};
    scope(disk_key_free) struct disk_key *key = NULL;
    char *problem;

    if (!disk_key_exists(dir))
        return mem_format("%s/disk.key is missing", dir);
    problem = has_own_key ? own_key_read(dir, &secret) : NULL;
    if (problem || !has_own_key || disk_key_open(dir, buffer_bytes(&secret), &key) == 0)
        return problem;
    return mem_format("the key that %s/key-name names does not open %s/disk.key", dir, dir);
}

/* ---- converting */

static int create_key(struct encryption *encryption)
{
    int r = encryption->key ? 0
                            : disk_key_create(encryption->dir, buffer_bytes(&encryption->secret),
                                              encryption->former, &encryption->key);

    if (r == -EMLINK)
        log_error("disk.many_keys dir=\"%s\" error=\"too many previous keys: start this %s once "
                  "with the current --old-disk-key as --disk-key, then change the key\"",
                  encryption->dir, encryption->program);
    return err_up(r);
}

static int write_files(const struct encryption_parts *parts, struct keyring *from,
                       struct keyring *to)
{
    return parts->write_files ? err_up(parts->write_files(parts->context, from, to)) : 0;
}

/* Encrypt the state first and then the other files, so that the state shows whether anything needs
 * a key. If there is no space to get rid of previous keys, the program starts anyway, since they
 * open nothing without the current one. */
static int encrypt_all(struct encryption *encryption, const struct env *env,
                       const struct encryption_parts *parts)
{
    int r = create_key(encryption);
    bool changes = r == 0 && disk_key_has_former(encryption->key);
    bool can_wait = changes && env_keys(env) == encryption->key->keys;

    if (r == 0 && (changes || !env_keys(env))) {
        log_info("disk.enciphering dir=\"%s\"", encryption->dir);
        r = parts->write_state(parts->context, encryption->key->keys);
    }
    if (r == -ENOSPC && can_wait) {
        log_warning("disk.unrenewed dir=\"%s\" error=\"%s\"", encryption->dir, strerror(-r));
        changes = false;
        r = 0;
    }
    if (r == 0)
        r = write_files(parts, encryption->key->keys, encryption->key->keys);
    if (r == 0 && changes)
        r = disk_key_forget_former(encryption->dir, encryption->key);
    return err_up(r);
}

/* Decrypt in the opposite order. */
static int decrypt_all(struct encryption *encryption, const struct env *env,
                       const struct encryption_parts *parts)
{
    int r = encryption->key ? write_files(parts, encryption->key->keys, NULL) : 0;

    if (r == 0 && env_keys(env)) {
        log_info("disk.deciphering dir=\"%s\"", encryption->dir);
        r = parts->write_state(parts->context, NULL);
    }
    if (r == 0) /* Also remove a key that was created but never used. */
        r = disk_key_remove(encryption->dir);
    return err_up(r);
}

/* A manager and a worker in one directory would overwrite each other's key. */
static bool is_shared(const char *dir)
{
    return directory_has(dir, "state") && directory_has(dir, "db/data.mdb");
}

int encryption_erase(const char *dir)
{
    int r = is_shared(dir) ? 0 : own_key_erase(dir);

    return err_up(r < 0 || is_shared(dir) ? r : disk_key_remove(dir));
}

static int provide_own_key(struct encryption *encryption)
{
    const bool is_set_up = encryption->options.is_set_up;
    int r;

    if (encryption->key)
        return is_set_up ? err_up(own_key_adopt(encryption->dir, buffer_bytes(&encryption->secret)))
                         : 0;
    disk_secret_fini(&encryption->secret);
    r = own_key_generate(&encryption->secret);
    return err_up(
        r < 0 ? r : own_key_save(encryption->dir, is_set_up, buffer_bytes(&encryption->secret)));
}

/* Nobody asked for this start to encrypt the directory, so a full disk does not prevent it. */
static int encrypt_with_own_key(struct encryption *encryption, const struct env *env,
                                const struct encryption_parts *parts)
{
    int r = provide_own_key(encryption);

    if (r == 0)
        r = encrypt_all(encryption, env, parts);
    if (r != -ENOSPC || env_keys(env))
        return err_up(r);
    log_warning("disk.unencrypted dir=\"%s\" error=\"%s\"", encryption->dir, strerror(-r));
    disk_key_free(steal(encryption->key));
    return 0;
}

/* The node's own key opens nothing once the operator's is in disk.key. */
static int encrypt_with_operators_key(struct encryption *encryption, const struct env *env,
                                      const struct encryption_parts *parts)
{
    int r = create_key(encryption);

    if (r == 0 && encryption->had_own_key)
        r = own_key_erase(encryption->dir);
    return err_up(r < 0 ? r : encrypt_all(encryption, env, parts));
}

static int convert(struct encryption *encryption, const struct env *env,
                   const struct encryption_parts *parts)
{
    const struct disk_options *options = &encryption->options;
    const bool is_due = parts->is_due && !is_shared(encryption->dir);
    int r;

    if (!options->decrypt && disk_options_have_key(options))
        return err_up(encrypt_with_operators_key(encryption, env, parts));
    if (!options->decrypt && (is_due || encryption_keys(encryption)))
        return err_up(encrypt_with_own_key(encryption, env, parts));
    r = decrypt_all(encryption, env, parts);
    return err_up(r == 0 && encryption->had_own_key ? own_key_erase(encryption->dir) : r);
}

int encryption_apply(struct encryption *encryption, const struct env *env,
                     const struct encryption_parts *parts)
{
    int r = convert(encryption, env, parts);

    if (r == 0) /* Otherwise the state is still read with it. */
        disk_key_free(steal(encryption->former));
    disk_secret_fini(&encryption->secret);
    return err_up(r);
}

/* ---- changing the key at run time */

static enum encryption_change change(struct encryption *encryption, struct bytes secret,
                                     char **out_problem)
{
    scope(disk_key_free) struct disk_key *current = NULL;
    int r = disk_key_open(encryption->dir, secret, &current);

    if (r == 0)
        return ENCRYPTION_SAME;
    if (r == DISK_KEY_REFUSED)
        r = disk_key_change(encryption->dir, secret, encryption->key);
    if (r == 0)
        return ENCRYPTION_CHANGED;
    *out_problem =
        r == DISK_KEY_FULL
            ? mem_format("the key was changed %d times since this %s started: restart it first",
                         KEYRING_MAX_KEYS - 2, encryption->program)
            : mem_format("%s/disk.key: %s", encryption->dir,
                         r < 0 ? strerror(-r) : "file not found");
    return ENCRYPTION_FAILED;
}

enum encryption_change encryption_change(struct encryption *encryption, int stop,
                                         char **out_problem)
{
    const struct disk_options *options = &encryption->options;
    scope(disk_secret_fini) struct buffer secret = {0};

    *out_problem = disk_secret_await(options->key, options->command, stop, &secret);
    return *out_problem ? ENCRYPTION_FAILED
                        : change(encryption, buffer_bytes(&secret), out_problem);
}

void encryption_fini(struct encryption *encryption)
{
    disk_secret_fini(&encryption->secret);
    disk_key_free(encryption->former);
    disk_key_free(encryption->key);
}
