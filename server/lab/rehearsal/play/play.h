/*
 * What the parts share that carry out a scenario's statements (server/lab/rehearsal/rehearse.c).
 * All of it blocks, and tells the account what happens.
 */
#pragma once

#include <jansson.h>
#include <netinet/in.h>

#include "proto/base/bytes.h"
#include "proto/base/rng.h"
#include "server/lab/faults/target.h"
#include "server/lab/rehearsal/rehearse.h"
#include "server/lab/rehearsal/service.h"

enum { PLAY_API_MS = 5000 };

/* What a rehearsal knows of one of the scenario's services. */
struct played_service {
    struct service_tasks seen; /* When all were running. */
    bool has_seen;

    struct load *load;           /* NULL: it has had none. */
    struct sockaddr_in balancer; /* Where the load goes, */
    struct discovery *tasks;     /* unless this is set. */
    char *why_direct;            /* Why it got no load balancer; NULL: that was not tried. */
    uint64_t from_us;            /* Expectations count the requests from this time on. */
    uint64_t off_us;             /* As in struct tally. */
    uint64_t first_key;          /* Of a store's writes. */
};

struct rehearsal {
    const struct scenario *scenario;
    struct rehearsal_options options;
    struct service_api api;
    struct account *account;
    size_t at; /* Index of the step. */
    bool interrupted;
    struct rng rng;
    char old[TARGET_PLACE_SIZE]; /* The last random choice; "": none. */
    json_int_t term;             /* Of the last leader before the last order. */
    struct played_service services[SCENARIO_SERVICES_MAX];
    struct history *history; /* NULL: the scenario does not ask for one. */
};

#define play_say(rehearsal, ...)                                                                   \
    account_tell((rehearsal)->account, ACCOUNT_SAID, (rehearsal)->at, __VA_ARGS__)
#define play_fail(rehearsal, ...)                                                                  \
    account_tell((rehearsal)->account, ACCOUNT_FAILED, (rehearsal)->at, __VA_ARGS__)

/* Let time pass. Returns false if a signal has ended the rehearsal. */
bool play_rest(struct rehearsal *rehearsal, unsigned ms);

/* ---- play_orders.c */

/* The lab's status; NULL: no answer. Gives. */
json_t *play_status(const struct rehearsal *rehearsal);

/* Take the status's leader as the one that a new leader follows. Without a leader the earlier one
 * stays, since the status then has the term of a candidate, or none. */
void play_note_term(struct rehearsal *rehearsal, const json_t *status);

/* Carry out an order, a fault or its healing, and tell nothing. Appends the lab's lines to `said`.
 * Returns NULL, or gives a sentence that says why it was not done. */
char *play_order_quietly(struct rehearsal *rehearsal, const struct scenario_step *step,
                         json_t *said);
void play_order(struct rehearsal *rehearsal, const struct scenario_step *step);

/* ---- play_services.c */

/* The step's service, as the API describes it. Gives; NULL, after telling why there is none. */
json_t *play_find(struct rehearsal *rehearsal, const struct scenario_step *step);

void play_service(struct rehearsal *rehearsal, const struct scenario_step *step);
void play_deploy(struct rehearsal *rehearsal, const struct scenario_step *step);

/* ---- play_load.c */

/* Give a service a load balancer, as `cais lab open` does. If that fails, why_direct says why. */
void play_open(struct rehearsal *rehearsal, size_t service);

/* The URL of a service's load balancer, which is made if there is none. With `awaits` it first
 * waits for the service to take requests. `by_name` is for containers, which do not reach the
 * machine's loopback. Gives; NULL, after telling why there is none. */
char *play_url(struct rehearsal *rehearsal, size_t service, bool awaits, bool by_name);

void play_load(struct rehearsal *rehearsal, const struct scenario_step *step);
void play_anew(struct rehearsal *rehearsal, const struct scenario_step *step);

/* The tally that expectations judge, once the requests that are due by now have ended. Gives. */
struct tally play_tally(struct rehearsal *rehearsal, size_t service, struct tally_span *out_span);

/* End all loads, and hand their tallies to the account. */
void play_end_loads(struct rehearsal *rehearsal);

/* ---- play_conditions.c */

void play_expect(struct rehearsal *rehearsal, const struct scenario_step *step);

/* Whether the service's deployment is complete, and all its tasks run. Appends what was found. */
bool play_is_stable(struct rehearsal *rehearsal, size_t service, struct buffer *out);

/* ---- play_chaos.c */

void play_chaos(struct rehearsal *rehearsal, const struct scenario_step *step);
