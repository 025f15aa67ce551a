/*
 * The state of one command of serve.h. serve.c checks it and changes the service, address.c gives
 * that an address, and rollout.c waits for its tasks.
 *
 * Functions that return bool print an error before they return false.
 */
#pragma once

#include "server/cli/run/calls.h"
#include "server/cli/run/serve.h"
#include "server/model/balancing/node_addresses.h"

enum { SERVING_PORT_MAX = 65535 };

struct serving {
    const struct serve *serve;
    struct web_calls calls;
    /* The resources with the service's name, or NULL. `listeners` are those that existed before. */
    json_t *group, *balancer, *listeners;
    long port, container_port;
    char shared[NODE_ADDRESS_CHARS + 1]; /* The address of all nodes, as in a lab, or "". */
    json_t *undo;      /* The calls that revert the changes, in order: [target, request]. */
    json_t *undo_path; /* The request among them that restores the health check path, or NULL. */
    json_t *service;   /* As it was just after the change. */
    bool is_new;       /* The service was created by this command. */
    bool ran_before;   /* It had running tasks when it was changed. */
};

/* ---- serving.c */

void serving_fini(struct serving *serving);

/* Create a resource, with the tag of origin.h if the caller may tag. Like web_call(). */
json_t *serving_create(struct serving *serving, const char *target, json_t *request);
/* Record the call that deletes a new resource. Does nothing if `arn` is NULL. */
void serving_created(struct serving *serving, const char *target, const char *member,
                     const char *arn);
/* Revert the recorded changes, even after an error. */
bool serving_undo(struct serving *serving);

/* Return the workers' attributes with this name. The caller frees the list. */
json_t *serving_attributes(struct serving *serving, const char *name);

/* ---- address.c */

/* Find the existing resources and choose the port, without changing anything. */
bool address_plan(struct serving *serving);
/* Create the target group, load balancer and listener that are missing. */
bool address_create(struct serving *serving, const char *target_type);
/* Return why no node serves the address, or NULL if one does or the call fails. The caller frees
 * the result. */
char *address_problem(struct serving *serving);
/* Delete the listeners that earlier commands created on other ports, unless their rules were
 * changed. This cannot be reverted. */
bool address_drop_others(struct serving *serving);

/* ---- rollout.c */

enum rollout_outcome {
    ROLLOUT_DONE,
    ROLLOUT_FAILED, /* The deployment has failed. */
    ROLLOUT_OTHER,  /* Another error: the tasks may be running, or may still start. */
};

/* Return the service's newest event since `since` that contains one of `pieces`, a NULL-terminated
 * list, or NULL. */
const char *rollout_find_event(const json_t *service, const char *const *pieces, double since);

/* Wait, unless the user chose not to. Print the progress, and then the address or the error. */
enum rollout_outcome rollout_await(struct serving *serving);
