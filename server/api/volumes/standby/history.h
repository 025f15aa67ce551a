/*
 * The earlier states of volumes, as workers report them (volume.History).
 */
#pragma once

#include "server/api/volumes/read.h"
#include "server/api/volumes/tables.h"

static inline struct key history_key(uint64_t worker_seq, const char *name)
{
    return key_with_text(key_number(worker_seq), name);
}

/* Return NULL, or a static string that says why the inventory's store or histories are malformed.
 */
const char *history_problem(const Volume__Inventory *inventory);

/* Get whether they differ from the tables. An inventory without a store says nothing. */
int history_compare(struct txn *txn, uint64_t worker_seq, const Volume__Inventory *inventory,
                    bool *out_differs);

struct found_state {
    uint64_t worker_seq; /* 0: there is none. */
    uint64_t state_ms;
    uint64_t oldest_ms; /* Of all states that were searched, or 0. */
};

/* Find a volume's newest state at or before `time_ms` on the worker, or with a seq of 0 on any
 * connected worker of its cluster. Of equal states, that on the volume's own worker is chosen. */
int history_find(struct txn *txn, const Volume__Volume *volume, uint64_t worker_seq,
                 uint64_t time_ms, struct found_state *out);

/* Get the line (lines.h) of a state that the worker has. */
int history_find_line(struct txn *txn, const Volume__Volume *volume, uint64_t worker_seq,
                      uint64_t state_ms, uint64_t *out_line_ms);

extern const struct field_rule volume_states_rules[];
int render_list_volume_states(struct render *render);
