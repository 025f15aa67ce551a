/*
 * The faults of the lab's network: a list of rules for pairs of nodes, and the failed zones. No
 * I/O.
 *
 * Rules are kept as they were given, and the last one for a pair wins: after `cut m1 '*'` and `heal
 * m1 m2`, m1 is connected only to m2. A machine that is off has no connections, regardless of the
 * rules.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "server/base/scope.h"
#include "server/lab/layout.h"
#include "server/lab/network/conditions/impairment.h"

struct faults;

enum { FAULTS_MAX = 256 }; /* Maximum number of rules. */

enum faults_outcome {
    FAULTS_UNKNOWN_A = 1, /* Argument a is not a node or zone. */
    FAULTS_UNKNOWN_B,     /* Argument b is not a node or zone. */
    FAULTS_NO_LINK,       /* The two never connect, because only managers accept connections. */
    FAULTS_TOO_MANY,
};

/* The links between A and B, in both directions or only from A to B. */
struct faults_between {
    const char *a;
    const char *b;
    bool one_way;
};

/* Borrows `layout` until faults_free(). The caller frees the result. */
struct faults *faults_new(const struct layout *layout);
void faults_free(struct faults *faults);

int faults_cut(struct faults *faults, struct faults_between between);
int faults_delay(struct faults *faults, struct faults_between between, unsigned delay_ms,
                 unsigned jitter_ms);

/* Remove the faults between A and B. faults_heal_all() removes all faults except failed zones. */
int faults_heal(struct faults *faults, struct faults_between between);
void faults_heal_all(struct faults *faults);

/* A failed zone is only listed. Its machines are switched off one by one. */
void faults_set_zone_failed(struct faults *faults, unsigned zone, bool failed);
bool faults_zone_has_failed(const struct faults *faults, unsigned zone);

/* For server/lab/faults/power.h. */
void faults_set_off(struct faults *faults, size_t node, bool off);
bool faults_has_power(const struct faults *faults, size_t node);

/* Return the faults that apply to bytes sent from node `from` to node `to`. */
struct impairment faults_line(const struct faults *faults, size_t from, size_t to);

/* Mark the affected pairs in a node_count x node_count array, with one row per sender. Return 0,
 * FAULTS_UNKNOWN_* or FAULTS_NO_LINK. */
int faults_pairs(const struct layout *layout, struct faults_between between, bool *out_pairs);

/* Return the rules as JSON, in order. The caller frees the result. */
json_t *faults_describe(const struct faults *faults);

SCOPED(struct faults *, faults_free);
