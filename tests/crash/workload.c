/*
 * Exercises a manager's storage. `crash_workload DIR SEED TURNS` creates DIR/state and runs turns
 * as the core does. Each turn secures or commits Raft's data, and applies entries, whose effects
 * wait for a commit. Occasionally a snapshot is received and adopted in between. Marks announce the
 * result of each turn and when it is durable; record.c, if preloaded, records everything.
 */
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "storage/log.h"
#include "storage/rewrite.h"
#include "tests/crash/adoption.h"
#include "tests/crash/durable.h"
#include "tests/crash/trace.h"
#include "tests/fuzz/apply_ops.h"

enum {
    RANDOM_BYTES = 1 << 16,
    APPENDED_MAX = 12,
    BIG_BYTES = 20000, /* More than a page, like a large task definition. */
    OWNER = 7,
    FIRST_SNAPSHOT = 2, /* The first snapshot starts after this turn, later ones at random. */
    JOURNAL_CAPACITY = 48 << 10,
};

struct work {
    const char *dir;
    struct env *env;
    struct adoption adoption;
    bool adopted;       /* DIR/incoming now holds the old state. */
    struct txn *txn;    /* Kept from one turn to the next, or NULL. */
    struct txn *reader; /* Held across several turns, so that the pages it sees are not reused. */
    struct rng rng;
    uint8_t random_bytes[RANDOM_BYTES];
    size_t map_bytes;
    uint32_t turn;
    struct log_vote vote;
    uint64_t applied;
    uint64_t committed; /* Applied index as of the last commit. */
    uint64_t last;
    uint64_t command_count; /* Number of commands generated. */
};

static bool one_in(struct work *work, unsigned n)
{
    return rng_below(&work->rng, n) == 0;
}

static int emit_mark(struct work *work, enum durable_mark_kind word,
                     const struct durable_state *state)
{
    __typeof__(&trace_mark) record_mark = dlsym(RTLD_DEFAULT, "trace_mark");
    struct durable_mark mark = {.word = word, .turn = work->turn, .state = *state};

    printf("%s %u %016llx\n", word == DURABLE_INTENDS ? "intends" : "acknowledged", work->turn,
           (unsigned long long)state->digest);
    fflush(stdout);
    if (record_mark)
        record_mark(&mark, sizeof mark);
    return 0;
}

/* A flipped bit can produce a command that this version does not know, and a manager exits on such
 * a command instead of skipping it. */
static bool is_known(const struct buffer *bytes)
{
    Command__Command *command = command__command__unpack(NULL, bytes->len, bytes->base);
    bool known = !command || command->body_case != COMMAND__COMMAND__BODY__NOT_SET ||
                 command->base.n_unknown_fields == 0;

    command__command__free_unpacked(command, NULL);
    return known;
}

static void next_command(struct work *work, struct buffer *out)
{
    struct source source = {.service_seq = 1};

    if (one_in(work, 40)) {
        size_t len = 1 + (size_t)rng_below(&work->rng, BIG_BYTES);

        buffer_clear(out);
        memset(buffer_extend(out, len), 0xff, len);
        return;
    }
    for (size_t i = 0; i < 512; i++)
        work->random_bytes[i] = (uint8_t)rng_next(&work->rng);
    source.at = work->random_bytes;
    source.left = 512;
    if (work->command_count >= OPS_SETUP)
        ops_next(&source, out);
    if (work->command_count < OPS_SETUP || !is_known(out))
        durable_command((unsigned)work->command_count, out);
    work->command_count++;
}

static int append_some(struct work *work, struct txn *txn)
{
    scope(buffer_fini) struct buffer command = {0};
    uint64_t count = rng_below(&work->rng, APPENDED_MAX + 1);
    int r = 0;

    for (uint64_t i = 0; i < count && r == 0; i++) {
        next_command(work, &command);
        r = log_append(txn, ++work->last,
                       &(struct log_entry){.term = work->vote.term,
                                           .type = 1,
                                           .data = {command.base, command.len}});
    }
    return err_up(r);
}

/* Follow a new leader whose log differs from the local one after the committed entries. */
static int follow_another(struct work *work, struct txn *txn)
{
    uint64_t from = work->applied + 1 + rng_below(&work->rng, work->last - work->applied + 1);
    int r = log_truncate(txn, from);

    if (r < 0)
        return err_up(r);
    work->last = from - 1;
    work->vote.voted_for = 1 + rng_below(&work->rng, 3);
    work->vote.term += 1 + rng_below(&work->rng, 2);
    return err_up(log_vote_put(txn, &work->vote));
}

static int apply_some(struct work *work, struct txn *txn)
{
    work->applied += rng_below(&work->rng, work->last - work->applied + 1);
    return err_up(durable_apply(txn, work->applied));
}

/* Trim some of the entries that have been applied. */
static int trim(struct work *work, struct txn *txn)
{
    uint64_t removed;

    return err_up(log_trim(txn, rng_below(&work->rng, work->applied + 1), 1000, &removed));
}

static int configure(struct work *work, struct txn *txn)
{
    char text[64];

    snprintf(text, sizeof text, "configuration of turn %u", work->turn);
    return err_up(log_configuration_put(txn, (struct bytes){text, strlen(text)}));
}

static int change_log(struct work *work, struct txn *txn)
{
    int r = work->turn == 1 ? log_format(txn) : 0;

    if (r == 0 && work->turn == 1)
        r = log_owner(txn, OWNER);
    if (r == 0 && one_in(work, 8))
        r = follow_another(work, txn);
    if (r == 0)
        r = append_some(work, txn);
    return err_up(r);
}

/* Make the changes that only a commit makes durable. */
static int change_rest(struct work *work, struct txn *txn)
{
    int r = apply_some(work, txn);

    if (r == 0 && one_in(work, 12))
        r = trim(work, txn);
    if (r == 0 && one_in(work, 16))
        r = configure(work, txn);
    return err_up(r);
}

static int must_inspect(struct txn *log, struct txn *tables, struct durable_state *out)
{
    char *text = NULL;
    int r = durable_inspect(log, tables, out, &text);

    must(text == NULL);
    return err_up(r);
}

/* Commit the turn's transaction, with a mark before and after. */
static int commit(struct work *work)
{
    struct durable_state state = {0};
    int r = change_rest(work, work->txn);

    if (r == 0)
        r = must_inspect(work->txn, work->txn, &state);
    if (r < 0)
        return err_up(r);
    emit_mark(work, DURABLE_INTENDS, &state);
    r = txn_commit(steal(work->txn));
    work->committed = work->applied;
    return r < 0 ? err_up(r) : emit_mark(work, DURABLE_ACKNOWLEDGED, &state);
}

/* Secure only the turn's log changes, with the same marks. What is applied afterwards is not
 * guaranteed to be durable. */
static int secure(struct work *work)
{
    scope(txn_abort) struct txn *committed = NULL;
    struct durable_state state = {0};
    int r = env_read(work->env, &committed);

    if (r == 0)
        r = must_inspect(work->txn, committed, &state);
    if (r < 0)
        return err_up(r);
    txn_abort(steal(committed));
    emit_mark(work, DURABLE_INTENDS, &state);
    r = txn_sync_journal(work->txn);
    if (r == ENV_JOURNAL_FULL)
        return err_up(commit(work));
    if (r < 0)
        return err_up(r);
    emit_mark(work, DURABLE_ACKNOWLEDGED, &state);
    return err_up(apply_some(work, work->txn));
}

static int turn(struct work *work)
{
    int r = work->txn ? 0 : env_write(work->env, &work->txn);

    if (r < 0)
        return err_up(r);
    work->turn++;
    r = change_log(work, work->txn);
    if (r < 0)
        return err_up(r);
    return work->turn == 1 || one_in(work, 4) ? err_up(commit(work)) : err_up(secure(work));
}

static void read_for_a_while(struct work *work)
{
    if (!one_in(work, 10))
        return;
    if (work->reader)
        txn_abort(steal(work->reader));
    else
        must(env_read(work->env, &work->reader) == 0);
}

/* ---- snapshots */

static int inspect_snapshot(struct work *work, struct durable_state *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = env_read(work->adoption.next, &txn);

    return r < 0 ? err_up(r) : err_up(must_inspect(txn, txn, out));
}

/* A manager stores its own term and vote in the snapshot. This sometimes skips that, because their
 * commit would make durable what should be durable already. */
static int finish(struct work *work)
{
    int r = adoption_finish(&work->adoption);

    if (r < 0)
        return err_up(r);
    if (!one_in(work, 3))
        return err_up(adoption_own(&work->adoption, OWNER, &work->vote));
    work->vote = (struct log_vote){0};
    return 0;
}

/* Commit any open transaction, before a step that needs the environment exclusively. */
static int commit_if_open(struct work *work)
{
    return work->txn ? err_up(commit(work)) : 0;
}

static int adopt(struct work *work)
{
    struct durable_state state = {0};
    int r = commit_if_open(work);

    if (r == 0)
        r = finish(work);
    if (r == 0)
        r = inspect_snapshot(work, &state);
    if (r < 0)
        return err_up(r);
    txn_abort(steal(work->reader));
    emit_mark(work, DURABLE_INTENDS, &state);
    r = env_swap(work->env, work->adoption.next);
    if (r < 0)
        return err_up(r);
    work->applied = work->committed = work->last = work->adoption.index;
    work->adopted = true;
    emit_mark(work, DURABLE_ACKNOWLEDGED, &state);
    return err_up(env_journal_enable(work->env, JOURNAL_CAPACITY));
}

/* Encrypt a plaintext state or decrypt an encrypted one. Its contents must not change. */
static int rewrite(struct work *work)
{
    struct durable_state state = {0};
    char *incoming;
    int r = commit_if_open(work);

    if (r == 0)
        r = env_write(work->env, &work->txn);
    if (r == 0)
        r = must_inspect(work->txn, work->txn, &state);
    txn_abort(steal(work->txn));
    txn_abort(steal(work->reader));
    if (r < 0)
        return err_up(r);
    emit_mark(work, DURABLE_INTENDS, &state);
    incoming = mem_format("%s/incoming", work->dir);
    r = state_rewrite(work->env, incoming, env_keys(work->env) ? NULL : durable_keys());
    free(incoming);
    if (r < 0)
        return err_up(r);
    emit_mark(work, DURABLE_ACKNOWLEDGED, &state);
    return err_up(env_journal_enable(work->env, JOURNAL_CAPACITY));
}

/* Advance the snapshot transfer by one step. */
static int receive(struct work *work)
{
    struct adoption *adoption = &work->adoption;

    if (!adoption->incoming && durable_keys() && one_in(work, 12))
        return err_up(rewrite(work));
    if (!adoption->incoming)
        return work->turn == FIRST_SNAPSHOT || one_in(work, 12)
                   ? err_up(adoption_begin(adoption, work->env, work->dir))
                   : 0;
    if (work->adopted || one_in(work, 20)) { /* Or the sender has disappeared. */
        work->adopted = false;
        return err_up(adoption_end(adoption));
    }
    if (adoption->written == adoption->chunk_count)
        return err_up(adopt(work));
    return err_up(
        adoption_write(adoption, 1 + (size_t)rng_below(&work->rng, adoption->chunk_count)));
}

static int start(struct work *work)
{
    int r = durable_start(work->dir, work->map_bytes, &work->env);

    return r < 0 ? err_up(r) : err_up(env_journal_enable(work->env, JOURNAL_CAPACITY));
}

/* Reopen the storage as if the process had been killed. */
static int open_again(struct work *work)
{
    txn_abort(steal(work->txn));
    work->applied = work->committed;
    txn_abort(steal(work->reader));
    adoption_drop(&work->adoption);
    work->adopted = false;
    env_free(steal(work->env));
    return err_up(start(work));
}

static int between_turns(struct work *work)
{
    int r = receive(work);

    if (r < 0)
        return err_up(r);
    read_for_a_while(work);
    if (one_in(work, 50))
        return err_up(open_again(work));
    if (work->reader || !one_in(work, 100))
        return 0;
    r = commit_if_open(work);
    return r < 0 ? err_up(r) : err_up(env_grow(work->env, work->map_bytes += 1 << 20));
}

static int run(struct work *work, uint32_t turn_count)
{
    int r = start(work);

    while (r == 0 && work->turn < turn_count) {
        r = turn(work);
        if (r == 0)
            r = between_turns(work);
    }
    return err_up(r);
}

/* Print the state found in `dir`, and check that it accepts further writes. */
static int inspect_dir(const char *dir)
{
    scope(env_free) struct env *env = NULL;
    struct durable_state state = {0};
    char *text = NULL;
    int r = durable_start(dir, DURABLE_MAP_BYTES, &env);

    if (r == 0)
        r = durable_inspect_env(env, &state, &text);
    if (r == 0)
        r = durable_continue(env, &text);
    free(text);
    if (r < 0)
        return err_up(r);
    printf("found %016llx%s\n", (unsigned long long)state.digest,
           state.last == 0 && state.term == 0 && state.applied == 0 ? " nothing" : "");
    return 0;
}

int main(int argc, char **argv)
{
    struct work *work = mem_new(struct work);
    int r;

    if (argc != 4 && !(argc == 3 && strcmp(argv[2], "look") == 0)) {
        fprintf(stderr, "usage: crash_workload DIR SEED TURNS, or DIR look\n");
        return 2;
    }
    work->dir = argv[1];
    work->map_bytes = DURABLE_MAP_BYTES;
    rng_seed(&work->rng, strtoull(argv[2], NULL, 10));
    r = argc == 3 ? inspect_dir(argv[1]) : run(work, (uint32_t)strtoul(argv[3], NULL, 10));
    if (r < 0)
        fprintf(stderr, "workload: turn %u: %s (%s)\n", work->turn, strerror(-r), err_trace());
    txn_abort(work->txn);
    txn_abort(work->reader);
    adoption_drop(&work->adoption);
    env_free(work->env);
    free(work);
    return r < 0;
}
