#include "tests/crash/durable.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/state/apply.h"
#include "server/api/state/tables.h"
#include "server/api/state/tables_check.h"
#include "server/base/bytes.h"
#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "storage/env/seal.h"
#include "storage/files/directory.h"
#include "storage/log.h"
#include "tests/fuzz/apply_ops.h"

struct keyring *durable_keys(void)
{
    static struct keyring *keys;

    if (!keys && getenv("CAIS_DISK_KEY")) {
        keys = keyring_new();
        keyring_add(keys, 1, (const uint8_t[SEAL_KEY_BYTES]){7});
    }
    return keys;
}

int durable_start(const char *dir, size_t map_bytes, struct env **out)
{
    char *incoming = mem_format("%s/incoming", dir);
    char *state = mem_format("%s/state", dir);
    int r = directory_make(state);

    if (r == 0)
        r = env_open_sealed(state, map_bytes, table_names, TABLE_COUNT, durable_keys(), out);
    if (r == 0)
        r = env_remove(incoming);
    free(incoming);
    free(state);
    return err_up(r);
}

/* FNV-1a over whole words, so every bit and the order both matter. */
static void mix(uint64_t *digest, uint64_t word)
{
    for (int i = 0; i < 64; i += 8)
        *digest = fnv_byte(*digest, (uint8_t)(word >> i));
}

static int mix_entry(void *context, uint64_t index, const struct log_entry *entry)
{
    mix(context, index);
    mix(context, entry->term);
    mix(context, entry->type);
    mix(context, crc32c(0, entry->data.base, entry->data.len));
    return 0;
}

static int inspect_log(struct txn *txn, struct durable_state *state)
{
    int r = log_bounds(txn, &state->first, &state->last);

    if (r == LOG_ABSENT)
        return 0;
    if (r < 0)
        return err_up(r);
    return err_up(log_walk(txn, state->first, mix_entry, &state->digest));
}

static int inspect_meta(struct txn *log, struct txn *txn, struct durable_state *state)
{
    struct log_vote vote;
    struct log_applied applied;
    struct bytes configuration = {0};
    int r = log_vote_get(log, &vote);

    if (r < 0)
        return err_up(r);
    r = log_applied_get(txn, &applied);
    if (r < 0)
        return err_up(r);
    r = log_configuration_get(txn, &configuration);
    if (r < 0)
        return err_up(r);
    state->term = vote.term;
    state->voted_for = vote.voted_for;
    state->applied = applied.index;
    mix(&state->digest, vote.term);
    mix(&state->digest, vote.voted_for);
    mix(&state->digest, applied.index);
    mix(&state->digest, applied.term);
    mix(&state->digest, applied.configuration_index);
    mix(&state->digest, crc32c(0, configuration.base, configuration.len));
    return 0;
}

int durable_inspect(struct txn *log, struct txn *tables, struct durable_state *out, char **out_text)
{
    struct durable_state state = {.digest = FNV_BASIS};
    uint64_t hash;
    int r = inspect_log(log, &state);

    if (r < 0)
        return err_up(r);
    r = inspect_meta(log, tables, &state);
    if (r < 0)
        return err_up(r);
    r = tables_check(tables, out_text);
    if (r < 0)
        return err_up(r);
    if (*out_text)
        return err_new(-EUCLEAN);
    r = table_hash(tables, &hash);
    if (r < 0)
        return err_up(r);
    mix(&state.digest, hash);
    *out = state;
    return 0;
}

int durable_inspect_env(struct env *env, struct durable_state *out, char **out_text)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = env_write(env, &txn);

    return r < 0 ? err_up(r) : err_up(durable_inspect(txn, txn, out, out_text));
}

static int apply_entry(struct txn *txn, uint64_t index, struct log_applied *applied)
{
    struct log_entry entry;
    struct changes changes = {0};
    scope(buffer_fini) struct buffer command = {0};
    int r = log_get(txn, index, &entry);

    if (r != 0)
        return err_new(r < 0 ? r : -EUCLEAN);
    /* Copy it, because apply may overwrite its page. */
    buffer_append(&command, entry.data.base, entry.data.len);
    r = apply(txn, index, (struct bytes){command.base, command.len}, &changes, NULL);
    changes_fini(&changes);
    applied->index = index;
    applied->term = entry.term;
    return r < 0 ? err_up(r) : 0;
}

int durable_apply(struct txn *txn, uint64_t until)
{
    struct log_applied applied;
    int r = log_applied_get(txn, &applied);

    while (r == 0 && applied.index < until)
        r = apply_entry(txn, applied.index + 1, &applied);
    if (r < 0)
        return err_up(r);
    return err_up(log_applied_put(txn, &applied));
}

void durable_command(unsigned number, struct buffer *out)
{
    ops_setup(number % OPS_SETUP, out);
}

static int append_one(struct txn *txn, uint64_t *out_index)
{
    scope(buffer_fini) struct buffer command = {0};
    struct durable_state state = {0};
    struct log_applied applied;
    int r = inspect_log(txn, &state);

    if (r < 0)
        return err_up(r);
    r = log_applied_get(txn, &applied);
    if (r < 0)
        return err_up(r);
    *out_index = (state.last > applied.index ? state.last : applied.index) + 1;
    durable_command((unsigned)*out_index, &command);
    return err_up(log_append(
        txn, *out_index,
        &(struct log_entry){.term = 1000, .type = 1, .data = {command.base, command.len}}));
}

static int commit_one(struct env *env, uint64_t *out_index)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = env_write(env, &txn);

    if (r < 0)
        return err_up(r);
    r = append_one(txn, out_index);
    if (r < 0)
        return err_up(r);
    r = durable_apply(txn, *out_index);
    if (r < 0)
        return err_up(r);
    return err_up(txn_commit(steal(txn)));
}

int durable_continue(struct env *env, char **out_text)
{
    struct durable_state state;
    uint64_t index;
    int r = commit_one(env, &index);

    if (r < 0)
        return err_up(r);
    r = durable_inspect_env(env, &state, out_text);
    if (r < 0)
        return err_up(r);
    return state.last == index && state.applied == index ? 0 : err_new(-EUCLEAN);
}
