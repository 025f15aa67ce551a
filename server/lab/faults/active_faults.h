/*
 * The active faults of a lab: starts, maintains and ends them.
 */
#pragma once

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "server/lab/faults/fault.h"

enum { ACTIVE_FAULTS_MAX = 64 };

struct active;

struct fault_request {
    const char *statement;
    const char *old; /* The node or zone that `old` refers to, or "". */
    uint64_t seed;   /* Seed for all of the fault's random choices. */
};

/* Borrows `daemon` until active_faults_close(). The caller closes the result. */
struct active *active_faults_new(struct daemon *daemon);

/* There must be no active faults. A later loop iteration frees the memory. */
void active_faults_close(struct active *active);

/* Start a fault, and append its progress to `output`. Return NULL, or an error message that the
 * caller frees. If `leader` or `random` resolved to a node or zone, write it to `out_chosen`;
 * otherwise leave that untouched. */
char *active_faults_inject(struct active *active, const struct fault_request *request,
                           json_t *output, char out_chosen[TARGET_PLACE_SIZE]);

/* For the `begin` or `maintain` of a composite kind: start a fault that ends with `parent` and
 * cannot be healed on its own. If the parent has chosen tasks, the part's first target is limited
 * to them. Returns the same as active_faults_inject(). */
char *active_faults_add_part(struct active *active, struct fault *parent, const char *statement);

/* End the faults whose statements start with `words` ("" for all), newest first. `output` may be
 * NULL. Return how many were ended. */
size_t active_faults_heal(struct active *active, const char *words, json_t *output);

/* End the fault with this number. Return false if it is not active. This does not refresh the task
 * inventory, so kinds may call it for other faults. */
bool active_faults_end(struct active *active, unsigned number, json_t *output);

/* Return the active fault at `index`, oldest first, or NULL past the last. This is for kinds whose
 * effects add up. A fault is not listed while it is starting or ending. */
struct fault *active_faults_at(const struct active *active, size_t index);

/* Append {"kind", "number", "statement"} for each active fault. A part also gets "part_of", its
 * parent's number. */
void active_faults_describe(const struct active *active, json_t *out);
