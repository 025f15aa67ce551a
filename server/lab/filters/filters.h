/*
 * The back end of traffic for containers (server/lab/traffic/traffic.h), which also silences their
 * name servers. Its rules are in the tasks' namespaces and in the machine's, and the kernel removes
 * them when the daemon dies.
 *
 * Runs in the daemon's loop. Rules are changed on another thread, so the answers to orders wait
 * here until what they say is true.
 */
#pragma once

#include "server/lab/control.h"
#include "server/lab/faults/target.h"

struct daemon;
struct filters;

/* Attaches itself to daemon->traffic. Borrows the daemon until filters_close(). Gives. */
struct filters *filters_new(struct daemon *daemon);

/* Answers the calls that wait. Takes it; freed by a later iteration of the loop. */
void filters_close(struct filters *filters);

/* Gives why packets cannot be filtered here; NULL: they can. */
char *filters_lack(struct filters *filters);

/* The name servers of the target's tasks are silent from one call to the other. Borrows the fixed
 * target for that time. */
void filters_silence_names(struct filters *filters, const struct target *target);
void filters_restore_names(struct filters *filters, const struct target *target);

/* Call when daemon->roster may have other tasks. */
void filters_follow_roster(struct filters *filters);

/* control_answer(), as soon as the rules are as all orders so far have made them. If that fails,
 * the answer says so. */
void filters_answer(struct filters *filters, struct control_call *call, json_t *answer);
