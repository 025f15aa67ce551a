/*
 * Takes the states of a group of volumes on its source.
 */
#pragma once

#include <stdbool.h>

#include "proto/volume.pb-c.h"

/* The volumes of an order that have a directory. The names and `dir` are borrowed. */
struct capture {
    const char *dir;
    char **names;
    size_t count;
    bool is_outside_store; /* capture_init() has failed for a volume that can still move in. */
};

/* Find the volumes, and fail unless there are some and all are in the store. Release *out in any
 * case. */
char *capture_init(struct capture *out, const char *dir, const Volume__StandbyOrder *order);
void capture_fini(struct capture *capture);

static inline void capture_fini_scoped(struct capture *capture)
{
    capture_fini(capture);
}

/* Return the time of the group's newest state if no volume has changed since, and otherwise 0. Call
 * states_flush() first. */
uint64_t capture_current_ms(const struct capture *capture);

/* Take a state of all volumes at the same instant, with a time after `after_ms` and after all their
 * states. Call with their locks, and after states_flush(), which shortens the tasks' pause. */
char *capture_take(const struct capture *capture, uint64_t after_ms, uint64_t *out_ms);
