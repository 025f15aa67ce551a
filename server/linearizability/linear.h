/*
 * Checks whether the history of one object is linearizable: whether its operations could have
 * produced these results by running one at a time, each at some instant between its invocation and
 * its return.
 *
 * Uses the search of Wing and Gong (1993) with Lowe's memoisation (2017). It covers three models: a
 * register (write, read, compare and set); a resource that may be absent, represented as 0 (create,
 * update, delete by writing 0, read); and a counter (increment, read). An operation with an unknown
 * outcome may have taken effect at any time after its invocation, or never.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define LINEAR_UNKNOWN UINT64_MAX /* As the return time: the outcome is unknown. */

enum linear_kind {
    LINEAR_WRITE, /* Sets the object to `value`. */
    LINEAR_READ,  /* Observed `value`. Ignored if it did not return. */
    LINEAR_ADD,   /* Increments the object; the result is `value` if it returned. */
    /* For the next two kinds, `value` is not 0. */
    LINEAR_CREATE, /* Sets an absent object to `value`; an existing object is unchanged. */
    LINEAR_UPDATE, /* Sets an existing object to `value`. */
    LINEAR_CAS,    /* Changes the object from `expected` to `value`, either of which may be 0. */
};

struct linear_op {
    enum linear_kind kind;
    uint64_t value;
    uint64_t invoked;  /* On the same clock as `returned`, in any unit. */
    uint64_t returned; /* > invoked, or LINEAR_UNKNOWN. */
    uint64_t expected; /* Only for LINEAR_CAS. */
};

enum linear_verdict {
    LINEAR_YES,
    LINEAR_NO,
    LINEAR_UNDECIDED, /* The search exceeded steps_max steps. */
};

/* Check a history. `ops` may be in any order, and `initial` is the object's initial value. For
 * LINEAR_NO, *out_stuck is the earliest-returning operation that could not be linearized; out_stuck
 * may be NULL.
 *
 * Visited states are stored as 128-bit hashes, so LINEAR_NO can be wrong, with a probability of
 * about 2^-64 even for a billion steps. LINEAR_YES is always right. */
enum linear_verdict linear_check(const struct linear_op *ops, size_t count, uint64_t initial,
                                 uint64_t steps_max, size_t *out_stuck);
