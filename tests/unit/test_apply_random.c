/* Apply long random command sequences, as fuzzing does, for a fixed number of seeds. */
#include "server/base/rng.h"
#include "tests/fuzz/apply_ops.h"
#include "tests/unit/apply_world.h"

enum {
    SEEDS = 20,
    COMMANDS = 250,
    BYTES = 1 << 16,
};

static void fill(uint8_t *bytes, uint64_t seed)
{
    struct rng rng;

    rng_seed(&rng, seed);
    for (size_t i = 0; i < BYTES; i++)
        bytes[i] = (uint8_t)rng_next(&rng);
}

/* A corrupted byte can turn a command into one of a newer version, which apply must not skip. */
static bool is_newer(const struct buffer *packed)
{
    Command__Command *command =
        command__command__unpack(NULL, packed->len, (const uint8_t *)packed->base);
    bool result = command && !command->body_case && command->base.n_unknown_fields > 0;

    command__command__free_unpacked(command, NULL);
    return result;
}

/* Apply one command sequence and return the final hash. apply_raw() checks each step. */
static uint64_t run_history(uint32_t level, const uint8_t *bytes, unsigned *out_changed)
{
    struct buffer command = {0};
    struct source source = {.at = bytes, .left = BYTES};

    txn_abort(w.txn);
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
    w.index = 0;
    for (unsigned i = 0; i < COMMANDS && source.left > 0; i++) {
        if (i == 0)
            ops_bootstrap(level, &command);
        else if (i < OPS_SETUP)
            ops_setup(i, &command);
        else
            ops_next(&source, &command);
        if (is_newer(&command))
            continue;
        apply_raw((struct bytes){command.base, command.len});
        *out_changed += !w.result->problem && w.changes.count > 0;
    }
    buffer_fini(&command);
    return world_hash();
}

TEST(random_commands_keep_every_count_and_index)
{
    uint8_t *bytes = mem_zeroed(1, BYTES);
    unsigned done = 0;

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        fill(bytes, seed);
        run_history(CURRENT_LEVEL, bytes, &done);
    }
    /* Enough of the commands must change the state. */
    ck_assert_uint_gt(done, SEEDS * COMMANDS / 8);
    free(bytes);
}

TEST(a_random_log_of_an_old_level_is_applied_and_migrated)
{
    uint8_t *bytes = mem_zeroed(1, BYTES);
    unsigned done = 0;

    for (uint32_t level = 1; level < levels_known.highest; level++) {
        for (uint64_t seed = 1; seed <= SEEDS / 8; seed++) {
            fill(bytes, level * SEEDS + seed);
            run_history(level, bytes, &done);
            world_upgrade();
        }
    }
    free(bytes);
}

TEST(the_same_history_gives_the_same_tables)
{
    uint8_t *bytes = mem_zeroed(1, BYTES);
    unsigned done = 0;
    uint64_t hash;

    fill(bytes, 99);
    hash = run_history(CURRENT_LEVEL, bytes, &done);
    ck_assert_uint_eq(run_history(CURRENT_LEVEL, bytes, &done), hash);
    fill(bytes, 100);
    ck_assert_uint_ne(run_history(CURRENT_LEVEL, bytes, &done), hash);
    free(bytes);
}

SUITE(.set_up = world_open_empty, .tear_down = world_close);
