/*
 * Databases and keys:
 *
 *   meta         "format" -> 1; "worker" -> 32 hex digits; "term" -> u64, big-endian;
 *                "managers" -> supervise.Managers; "credentials" -> supervise.Credentials
 *   tasks        task id -> supervise.Task
 *   reports      task id -> command.TaskReport
 *   definitions  "FAMILY:REVISION" -> worker.Definition
 */
#include "server/worker/session/worker_store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/codec/unpacking.h"
#include "server/base/bytes.h"
#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/rng.h"
#include "server/base/text.h"
#include "server/encryption/encryption.h"
#include "server/model/arn/arn.h"
#include "storage/env/env_rewrite.h"

enum { META, TASKS, REPORTS, DEFINITIONS, DATABASES };

enum { FORMAT = 1 };

static const char *const names[DATABASES] = {"meta", "tasks", "reports", "definitions"};
static const size_t map_first = 16u << 20;
static const size_t map_max = (size_t)4 << 30;
static const size_t initial_reserve = 2u << 20; /* Half of it holds a thousand tasks. */

/* A buffered change: a value to put or, if `value` is NULL, a key to delete. */
struct change {
    struct list link;
    size_t db;
    char *key;
    uint8_t *value;
    size_t len;
};

struct store {
    struct env *env;
    char worker_id[ARN_ID_CHARS + 1];
    uint64_t term;
    struct list changes;
    bool is_encryption_due;
    bool reserves_space;
    size_t reserved; /* Disk space reserved for the database. */
};

/* ---- changes */

static void change_free(struct change *change)
{
    list_remove(&change->link);
    free(change->key);
    free(change->value);
    free(change);
}

/* Copies `key` and takes ownership of `value`. */
static void collect(struct store *store, size_t db, const char *key, uint8_t *value, size_t len)
{
    struct change *change = mem_new(struct change);

    change->db = db;
    change->key = mem_string(key);
    change->value = value;
    change->len = len;
    list_append(&store->changes, &change->link);
}

static void collect_message(struct store *store, size_t db, const char *key,
                            const ProtobufCMessage *message)
{
    size_t len = protobuf_c_message_get_packed_size(message);
    uint8_t *packed = mem_zeroed(1, len + 1);

    protobuf_c_message_pack(message, packed);
    collect(store, db, key, packed, len);
}

static char *definition_key(const char *family, uint32_t revision)
{
    return mem_format("%s:%u", family, revision);
}

void store_put_term(struct store *store, uint64_t term)
{
    uint8_t *value = mem_zeroed(1, sizeof term);

    be64_put(value, term);
    collect(store, META, "term", value, sizeof term);
    store->term = term;
}

void store_put_encryption_due(struct store *store)
{
    if (!store->is_encryption_due && !env_keys(store->env))
        collect(store, META, "encrypt", mem_zeroed(1, 1), 1);
    store->is_encryption_due = true;
}

void store_put_managers(struct store *store, const Supervise__Managers *managers)
{
    collect_message(store, META, "managers", &managers->base);
}

void store_put_credentials(struct store *store, const Supervise__Credentials *credentials)
{
    collect_message(store, META, "credentials", &credentials->base);
}

void store_put_task(struct store *store, const Supervise__Task *task)
{
    collect_message(store, TASKS, task->assignment->task_id, &task->base);
}

void store_put_definition(struct store *store, const Worker__Definition *definition)
{
    scope(text_free) char *key = definition_key(definition->family, definition->revision);

    collect_message(store, DEFINITIONS, key, &definition->base);
}

void store_put_report(struct store *store, const Command__TaskReport *report)
{
    collect_message(store, REPORTS, report->task_id, &report->base);
}

void store_drop_task(struct store *store, const char *task_id)
{
    collect(store, TASKS, task_id, NULL, 0);
    collect(store, REPORTS, task_id, NULL, 0);
}

struct list *store_mark(struct store *store)
{
    return store->changes.prev;
}

void store_roll_back(struct store *store, struct list *mark)
{
    while (store->changes.prev != mark)
        change_free(list_entry(store->changes.prev, struct change, link));
}

static int write_change(struct txn *txn, const struct change *change)
{
    int r = change->value ? txn_put(txn, change->db, text_bytes(change->key),
                                    (struct bytes){change->value, change->len})
                          : txn_del(txn, change->db, text_bytes(change->key));

    return r < 0 ? err_up(r) : 0; /* A missing key is fine. */
}

/* Sets *out_map_full if LMDB's map, which can grow, is full rather than the disk. */
static int write_changes(struct store *store, bool *out_map_full)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = env_write(store->env, &txn);

    *out_map_full = false;
    if (r < 0)
        return err_up(r);
    list_each (link, &store->changes) {
        r = write_change(txn, list_entry(link, struct change, link));
        if (r < 0) {
            *out_map_full = r == -ENOSPC;
            return err_up(r);
        }
    }
    return err_up(txn_commit(steal(txn)));
}

static int grow(struct store *store)
{
    size_t used, map;

    env_size(store->env, &used, &map);
    if (map >= map_max)
        return err_new(-ENOSPC);
    return err_up(env_grow(store->env, 2 * map));
}

/* Reserve twice the used space: LMDB writes new pages before it frees old ones. */
static void reserve_space(struct store *store)
{
    size_t used, map, wanted = store->reserved ? store->reserved : initial_reserve;

    env_size(store->env, &used, &map);
    while (wanted < 2 * used)
        wanted *= 2;
    if (wanted > store->reserved && env_allocate(store->env, wanted) == 0)
        store->reserved = wanted;
}

void store_reserve_space(struct store *store)
{
    store->reserves_space = true;
    reserve_space(store);
}

bool store_has_changes(const struct store *store)
{
    return !list_is_empty(&store->changes);
}

int store_commit(struct store *store)
{
    bool map_full = true;
    int r = 0;

    if (list_is_empty(&store->changes))
        return 0;
    while (map_full) {
        r = write_changes(store, &map_full);
        if (!map_full)
            break;
        r = grow(store);
        if (r < 0)
            return err_up(r);
    }
    if (r < 0)
        return err_up(r);
    list_each (link, &store->changes)
        change_free(list_entry(link, struct change, link));
    if (store->reserves_space)
        reserve_space(store);
    return 0;
}

/* ---- reading back */

static void *unpack(const ProtobufCMessageDescriptor *type, struct bytes bytes)
{
    return protobuf_c_message_unpack(type, &unpacking, bytes.len, bytes.base);
}

static int get_report(struct txn *txn, struct bytes task_id, Command__TaskReport **out)
{
    struct bytes value;
    int r = txn_get(txn, REPORTS, task_id, &value);

    *out = NULL;
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    *out = unpack(&command__task_report__descriptor, value);
    return *out ? 0 : err_new(-EUCLEAN);
}

struct task_reader {
    struct txn *txn;
    void (*each)(void *context, const Supervise__Task *task, const Command__TaskReport *report);
    void *context;
    struct buffer used; /* NUL-terminated keys of the definitions in use. */
};

static bool is_task(const Supervise__Task *task, struct bytes key)
{
    return task && task->assignment && id_is_valid(task->assignment->task_id) &&
           key.len == ARN_ID_CHARS && !memcmp(key.base, task->assignment->task_id, key.len);
}

static int read_task(struct task_reader *task_reader, struct bytes key, struct bytes value)
{
    Supervise__Task *task = unpack(&supervise__task__descriptor, value);
    Command__TaskReport *report = NULL;
    int r = is_task(task, key) ? get_report(task_reader->txn, key, &report) : err_new(-EUCLEAN);

    if (r == 0) {
        scope(text_free) char *used =
            definition_key(task->assignment->family, task->assignment->revision);

        buffer_append(&task_reader->used, used, strlen(used) + 1);
        task_reader->each(task_reader->context, task, report);
    }
    if (task)
        supervise__task__free_unpacked(task, NULL);
    if (report)
        command__task_report__free_unpacked(report, NULL);
    return err_up(r);
}

static int read_tasks(struct task_reader *task_reader)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open(task_reader->txn, TASKS, &cursor);

    if (r < 0)
        return err_up(r);
    for (r = cursor_seek(cursor, (struct bytes){0}, &key, &value); r == 0;
         r = cursor_next(cursor, &key, &value)) {
        r = read_task(task_reader, key, value);
        if (r < 0)
            return err_up(r);
    }
    return r < 0 ? err_up(r) : 0;
}

static bool is_used(const struct buffer *used, struct bytes key)
{
    for (size_t at = 0; at < used->len;) {
        const char *one = (const char *)used->base + at;
        size_t len = strlen(one);

        if (len == key.len && !memcmp(one, key.base, len))
            return true;
        at += len + 1;
    }
    return false;
}

static int drop_definitions(struct txn *txn, const struct buffer *used)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open(txn, DEFINITIONS, &cursor);

    if (r < 0)
        return err_up(r);
    for (r = cursor_seek(cursor, (struct bytes){0}, &key, &value); r == 0;
         r = cursor_next(cursor, &key, &value)) {
        int dropped = is_used(used, key) ? 0 : cursor_del(cursor);

        if (dropped < 0)
            return err_up(dropped);
    }
    return r < 0 ? err_up(r) : 0;
}

int store_each_task(struct store *store,
                    void (*each)(void *context, const Supervise__Task *task,
                                 const Command__TaskReport *report),
                    void *context)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct task_reader task_reader = {.each = each, .context = context};
    int r = env_write(store->env, &txn);

    if (r < 0)
        return err_up(r);
    task_reader.txn = txn;
    r = read_tasks(&task_reader);
    if (r == 0)
        r = drop_definitions(txn, &task_reader.used);
    buffer_fini(&task_reader.used);
    return r < 0 ? err_up(r) : err_up(txn_commit(steal(txn)));
}

/* Read a message, or return STORE_ABSENT. The caller frees *out. */
static int get(struct store *store, size_t db, const char *key,
               const ProtobufCMessageDescriptor *type, void **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct bytes value;
    void *message;
    int r = env_read(store->env, &txn);

    if (r < 0)
        return err_up(r);
    r = txn_get(txn, db, text_bytes(key), &value);
    if (r != 0)
        return r < 0 ? err_up(r) : STORE_ABSENT;
    message = unpack(type, value);
    if (!message)
        return err_new(-EUCLEAN);
    *out = message;
    return 0;
}

int store_get_definition(struct store *store, const char *family, uint32_t revision,
                         Worker__Definition **out)
{
    scope(text_free) char *key = definition_key(family, revision);
    void *definition;
    int r = get(store, DEFINITIONS, key, &worker__definition__descriptor, &definition);

    if (r == 0)
        *out = definition;
    return r > 0 ? r : err_up(r);
}

int store_get_managers(struct store *store, Supervise__Managers **out)
{
    void *managers;
    int r = get(store, META, "managers", &supervise__managers__descriptor, &managers);

    if (r == 0)
        *out = managers;
    return r > 0 ? r : err_up(r);
}

int store_get_credentials(struct store *store, Supervise__Credentials **out)
{
    void *credentials;
    int r = get(store, META, "credentials", &supervise__credentials__descriptor, &credentials);

    if (r == 0)
        *out = credentials;
    return r > 0 ? r : err_up(r);
}

/* ---- opening */

static int read_meta(struct store *store, bool *out_new)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct bytes value;
    int r = env_read(store->env, &txn);

    if (r < 0)
        return err_up(r);
    r = txn_get(txn, META, text_bytes("format"), &value);
    *out_new = r == ENV_ABSENT;
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (value.len != 1 || *(const uint8_t *)value.base != FORMAT)
        return err_new(-EUCLEAN);
    r = txn_get(txn, META, text_bytes("worker"), &value);
    if (r != 0 || value.len != ARN_ID_CHARS)
        return err_new(-EUCLEAN);
    memcpy(store->worker_id, value.base, value.len);
    r = txn_get(txn, META, text_bytes("term"), &value);
    if (r == 0 && value.len == sizeof(uint64_t))
        store->term = be64_get(value.base);
    if (r >= 0)
        r = txn_get(txn, META, text_bytes("encrypt"), &value);
    store->is_encryption_due = r == 0;
    return r < 0 ? err_up(r) : 0;
}

static int create_meta(struct store *store, uint64_t seed)
{
    static const uint8_t format = FORMAT;
    struct rng rng;

    rng_seed(&rng, seed);
    rng_id(&rng, store->worker_id);
    collect(store, META, "format", mem_copy(&format, 1), 1);
    collect(store, META, "worker", mem_copy(store->worker_id, ARN_ID_CHARS), ARN_ID_CHARS);
    return err_up(store_commit(store));
}

/* Return the sibling directory in which the database is rewritten. */
static char *incoming_of(const struct env *env)
{
    return mem_format("%s.incoming", env_dir(env));
}

static int write_state(void *context, struct keyring *keys)
{
    struct env *env = context;
    scope(text_free) char *incoming = incoming_of(env);
    const struct env_rewrite rewrite = {incoming, names, DATABASES, NULL};

    return err_up(env_rewrite(env, &rewrite, keys));
}

/* Call only after env_open has ensured that no other agent uses the directory. */
static int apply_encryption(struct env *env, struct encryption *encryption, bool is_due)
{
    scope(text_free) char *incoming = incoming_of(env);
    int r = env_remove(incoming); /* Left over from an interrupted rewrite. */

    return r < 0
               ? err_up(r)
               : err_up(encryption_apply(
                     encryption, env, &(struct encryption_parts){write_state, NULL, env, is_due}));
}

int store_open(const char *dir, uint64_t seed, struct store **out)
{
    return err_up(store_open_sealed(dir, seed, NULL, out));
}

int store_open_sealed(const char *dir, uint64_t seed, struct encryption *encryption,
                      struct store **out)
{
    scope(store_free) struct store *store = mem_new(struct store);
    scope(text_free) char *path = mem_format("%s/db", dir);
    bool is_new = false;
    int r;

    list_init(&store->changes);
    if (mkdir(path, 0700) < 0 && errno != EEXIST)
        return err_new(-errno);
    r = env_open_sealed(path, map_first, names, DATABASES,
                        encryption ? encryption_keys(encryption) : NULL, &store->env);
    if (r == 0)
        r = read_meta(store, &is_new);
    if (r == 0 && encryption)
        r = apply_encryption(store->env, encryption, is_new || store->is_encryption_due);
    if (r == 0 && is_new)
        r = create_meta(store, seed);
    if (r < 0)
        return err_up(r);
    *out = steal(store);
    return 0;
}

void store_free(struct store *store)
{
    if (!store)
        return;
    list_each (link, &store->changes)
        change_free(list_entry(link, struct change, link));
    env_free(store->env);
    free(store);
}

const char *store_worker_id(const struct store *store)
{
    return store->worker_id;
}

uint64_t store_term(const struct store *store)
{
    return store->term;
}
