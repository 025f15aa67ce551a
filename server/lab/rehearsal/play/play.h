/*
 * Shared by the files that execute a scenario's statements (server/lab/rehearsal/rehearse.c). All
 * functions block, and log what happens to the timeline.
 */
#pragma once

#include <jansson.h>
#include <netinet/in.h>

#include "server/base/bytes.h"
#include "server/base/rng.h"
#include "server/lab/faults/target.h"
#include "server/lab/rehearsal/rehearse.h"
#include "server/lab/rehearsal/service.h"

enum { PLAY_API_TIMEOUT_MS = 5000 };

/* A rehearsal's state for one of the scenario's services. */
struct played_service {
    struct service_tasks seen; /* The tasks at the time when all were running. */
    bool has_seen;
    /* The task definition that the scenario deployed last; NULL if it expects a rollback. */
    char *deployed_arn;
    bool is_rolled_back; /* That deployment was seen to be rolled back. */

    struct load_command *load_command; /* Its `load NAME command`, or NULL. */

    struct load *load;           /* NULL if the service has had no load. */
    struct service_entry entry;  /* Of its latest load, unless that goes directly to the tasks. */
    struct discovery *addresses; /* Of those tasks, or of a contested entry's nodes; else NULL. */
    size_t load_step;            /* The step that started that load. */
    char *balancer_error;        /* Why it has no load balancer; NULL if none was attempted. */
    uint64_t from_us;            /* Expectations count the requests from this time on. */
    uint64_t off_us;             /* As in struct load_stats. */
    uint64_t first_key;          /* First key of a store's writes. */
};

struct rehearsal {
    const struct scenario *scenario;
    struct rehearsal_options options;
    struct service_api api;
    struct timeline *timeline;
    size_t step_index;                 /* Index of the current step. */
    struct timeline_evidence evidence; /* Of the condition that was evaluated last. */
    bool interrupted;
    struct rng rng;
    char old[TARGET_PLACE_SIZE]; /* The last chosen node or zone; "" if there is none. */
    json_int_t term;             /* Term of the last leader before the last order. */
    struct played_service services[SCENARIO_SERVICES_MAX];
    json_t *variables;        /* The addresses that the last command got, or NULL. */
    struct history *history;  /* NULL if the scenario does not need one. */
    uint64_t output_found_ms; /* When what the last `prints` found was written, or 0. */
};

#define play_log(rehearsal, ...)                                                                   \
    timeline_log((rehearsal)->timeline, TIMELINE_INFO, (rehearsal)->step_index, __VA_ARGS__)
#define play_fail(rehearsal, ...)                                                                  \
    timeline_log((rehearsal)->timeline, TIMELINE_FAILED, (rehearsal)->step_index, __VA_ARGS__)

/* Sleep. Returns false if a signal has interrupted the rehearsal. */
bool play_sleep(struct rehearsal *rehearsal, unsigned ms);

/* ---- play_orders.c */

/* Return the lab's status, or NULL if it does not respond. The caller frees the result. */
json_t *play_status(const struct rehearsal *rehearsal);

/* Remember the current leader's term, for `new leader`. Without a leader the earlier term is kept,
 * because the status then has a candidate's term or none. */
void play_note_term(struct rehearsal *rehearsal, const json_t *status);

/* Execute an order, a fault or a heal without logging. Appends the lab's output lines to `output`.
 * Returns NULL, or an error message that the caller frees. */
char *play_order_quietly(struct rehearsal *rehearsal, const struct scenario_step *step,
                         json_t *output);
void play_order(struct rehearsal *rehearsal, const struct scenario_step *step);

/* ---- play_services.c */

/* Describe the step's service. Logs a failure and returns NULL if there is none. The caller frees
 * the result. */
json_t *play_find_service(struct rehearsal *rehearsal, const struct scenario_step *step);

void play_service(struct rehearsal *rehearsal, const struct scenario_step *step);
void play_deploy(struct rehearsal *rehearsal, const struct scenario_step *step);

/* ---- play_load.c */

/* Create a load balancer for a service, as `cais lab open` does. On failure, sets
 * balancer_error. */
void play_open_balancer(struct rehearsal *rehearsal, size_t service);

/* Return the URL of a service's load balancer, creating one if needed. With `awaits`, first wait
 * until the service accepts requests. `by_name` is for containers, which cannot reach the machine's
 * loopback. Logs a failure and returns NULL if there is no load balancer. The caller frees the
 * result. */
char *play_url(struct rehearsal *rehearsal, size_t service, bool awaits, bool by_name);

/* Wait up to 30 seconds for a service to become stable. */
void play_await_stable(struct rehearsal *rehearsal, size_t service);

void play_load(struct rehearsal *rehearsal, const struct scenario_step *step);
void play_reset_stats(struct rehearsal *rehearsal, const struct scenario_step *step);

/* Wait for the requests that are due by now, and return the statistics that expectations are
 * checked against. The caller frees the result. */
struct load_stats play_load_stats(struct rehearsal *rehearsal, size_t service,
                                  struct load_stats_span *out_span);

/* Stop all loads and move their statistics to the timeline. */
void play_end_loads(struct rehearsal *rehearsal);

/* ---- play_variables.c */

/* Return MY_DB_URL for the service my-db and the suffix URL. The caller frees the result. */
char *play_variable_name(const char *service, const char *suffix);

/* Return the variables for a command, as an object that the caller frees, or NULL if the addresses
 * are unknown. */
json_t *play_variables(struct rehearsal *rehearsal);

/* ---- play_tools.c */

/* The text of terraform.sh (deploy/cmake/scripts.cmake). */
extern const char terraform_sh[];

/* Return CLUSTER/NAME of the service that `name` means (service.h), assuming `default` if no
 * manager knows it. Fails the statement and returns NULL if it is ambiguous. The caller frees the
 * result. */
char *play_full_name(struct rehearsal *rehearsal, const char *name);

void play_check_command(struct rehearsal *rehearsal, const struct scenario_step *step);
void play_exec(struct rehearsal *rehearsal, const struct scenario_step *step);
void play_compose(struct rehearsal *rehearsal, const struct scenario_step *step);

#define PLAY_NO_ADDRESSES "not run, because no manager reports the addresses of the services"

/* Start the step's command after `prefix`; `live_fd` is as in struct tool_options. Returns NULL if
 * the addresses are unknown. The caller closes the result. */
struct tool *play_start_tool(struct rehearsal *rehearsal, const struct scenario_step *step,
                             const char *prefix, int live_fd);

/* Log the end of a command's output and, unless `problem` is NULL, a failure that quotes the last
 * line. */
void play_log_tool(struct rehearsal *rehearsal, size_t step, struct buffer *output,
                   const char *problem);

/* ---- play_output.c */

void play_check_output(struct rehearsal *rehearsal, const struct scenario_step *step);

/* ---- play_operations.c */

void play_load_command(struct rehearsal *rehearsal, const struct scenario_step *step);
void play_check_operations(struct rehearsal *rehearsal, const struct scenario_step *step);

/* Stop a service's load command, if any, and log its result under the step that started it. */
void play_end_load_command(struct rehearsal *rehearsal, size_t service);

/* ---- play_conditions.c */

void play_expect(struct rehearsal *rehearsal, const struct scenario_step *step);

/* Return whether the service's deployment is complete and all its tasks are running. Appends the
 * findings to `out`. */
bool play_is_stable(struct rehearsal *rehearsal, size_t service, struct buffer *out);

/* Set timeline.undeployed. */
void play_end_deployments(struct rehearsal *rehearsal);

/* ---- play_chaos.c */

void play_chaos(struct rehearsal *rehearsal, const struct scenario_step *step);
