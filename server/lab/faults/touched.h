/*
 * A tally of what a fault has touched: a JSON object with a number for each unit that was counted.
 * A fault shares it with its parts and with the fault log. A NULL tally counts nothing.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum touched_unit {
    /* The application's. */
    TOUCHED_TASKS,
    TOUCHED_PROCESSES,
    TOUCHED_CONNECTIONS,
    TOUCHED_PACKETS,
    TOUCHED_REQUESTS,
    TOUCHED_QUERIES,
    TOUCHED_WRITES,
    TOUCHED_DEPLOYMENTS,
    /* Cais's own. */
    TOUCHED_NODES,
    TOUCHED_LINKS,
    TOUCHED_UNITS,
};

/* Adding 0 records that the unit was counted. */
void touched_add(json_t *tally, enum touched_unit unit, uint64_t count);
void touched_add_all(json_t *tally, const json_t *other);

/* Set the member "doubt" to what the fault could not do, as a phrase that follows "the fault in
 * line 5". */
void touched_doubt(json_t *tally, const char *phrase);

/* If units of the application were counted and all are 0, return the first, such as "packet".
 * Otherwise return NULL. */
const char *touched_missed_unit(const json_t *tally);

/* Append "touched 2 tasks, 1 node", or nothing if nothing was counted. */
void touched_format(const json_t *tally, struct buffer *out);
