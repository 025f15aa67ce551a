/*
 * Helpers to use a manager's storage and verify it. workload.c writes the storage, and images.c
 * checks it after a power cut.
 *
 * A storage state is identified by a digest of everything that must be durable: term and vote, log
 * entries, applied position, configuration and tables. A turn either commits, which makes all of it
 * durable, or secures only its changes to the log, and leaves the rest as of the last commit. The
 * state found after a cut must be exactly the state after the last acknowledged turn or after the
 * turn in progress. Adopting a snapshot counts as a turn.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "storage/env/env.h"

enum { DURABLE_MAP_BYTES = 64 << 20 };

struct durable_state {
    uint64_t term;
    uint64_t voted_for;
    uint64_t first, last; /* Log bounds; both 0 when it is empty. */
    uint64_t applied;
    uint64_t digest; /* Digest of the whole state. */
};

/* The workload's marks: one before a turn's commit, one after it returns. */
enum durable_mark_kind {
    DURABLE_INTENDS = 1,
    DURABLE_ACKNOWLEDGED,
};

struct durable_mark {
    uint32_t word;
    uint32_t turn; /* Counted from 1. */
    struct durable_state state;
};

/* Return the keys that encrypt the storage, or NULL if it is not encrypted. Setting CAIS_DISK_KEY,
 * which managers also read, turns encryption on; the keys are the same whatever its value. */
struct keyring *durable_keys(void);

/* Open DIR as a starting manager does: create DIR/state if needed, open it, and remove any leftover
 * DIR/incoming. The caller frees *out, even on failure. */
int durable_start(const char *dir, size_t map_bytes, struct env **out);

/* Read the state: term, vote and entries from `log`, the rest from `tables` (which may be the same
 * transaction). Return -EUCLEAN if the log or a table is damaged, with details in *out_text, which
 * the caller frees. */
int durable_inspect(struct txn *log, struct txn *tables, struct durable_state *out,
                    char **out_text);

/* Like durable_inspect(), for the state that the next turn would start with. */
int durable_inspect_env(struct env *env, struct durable_state *out, char **out_text);

/* Append one more entry, apply all entries, and commit. */
int durable_continue(struct env *env, char **out_text);

/* Apply the entries up to an index. */
int durable_apply(struct txn *txn, uint64_t until);

/* Pack into `out` the n-th of the commands that every history starts with, so that entries have an
 * effect. */
struct buffer;
void durable_command(unsigned number, struct buffer *out);
