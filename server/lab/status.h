/*
 * The output of `cais lab status`. Scripts rely on the form of the JSON:
 *
 *     {"endpoint": "http://127.0.0.1:4510", "leader": "m1" or null, "term": 3,
 *      "managers": [{"name", "zone", "pid", "state", "api": "127.1.1.1:4510", "role",
 *                    "member"}],
 *      "workers": [{"name", "zone", "pid", "state", "tasks"}],
 *      "faults": [{"kind", "a", "b", "one_way"}, ...], "workers_awaited": 0}
 *
 * state is running, stopped or dead; pid is null for a dead one; role is leader, follower,
 * candidate, or unknown while the manager does not answer; member is voter, standby, none (it has
 * not joined yet) or unknown; tasks is the count of running ones. Spare workers are there while
 * a pool has them, and have its name as "pool". workers_awaited, if there is a leader, counts the
 * workers that it takes for connected, but has not heard from yet.
 */
#pragma once

#include <jansson.h>
#include <stdio.h>

struct daemon;

/* Gives. */
json_t *status_of(const struct daemon *daemon);

/* Print it for people. Borrows. */
void status_print(const json_t *status, FILE *to);
