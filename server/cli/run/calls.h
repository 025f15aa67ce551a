/*
 * A sequence of API calls that stops at the first error, for the files of this folder. The error is
 * printed, and later calls return NULL without being sent.
 *
 * All functions take ownership of `request`, and the caller frees the JSON that they return.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "server/cli/connection/contact.h"

#define EC2 "AmazonEC2."
#define ECS "AmazonEC2ContainerServiceV20141113."
#define ELB "ElasticLoadBalancing_v10."

enum { WEB_CALL_TIMEOUT_MS = 20000, WEB_POLL_INTERVAL_MS = 200 };

struct web_calls {
    const char *program; /* "cais run", for messages. NULL prints nothing. */
    struct contact *contact;
    bool failed;
    bool is_unanswered; /* The call that failed may have been executed. */
};

/* Print an error and stop the sequence, unless it has already stopped. Return false. */
bool web_fail(struct web_calls *calls, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Return the response, or NULL. An error whose type starts with `expected` (may be NULL) is not
 * printed, and does not stop the sequence. */
json_t *web_call(struct web_calls *calls, const char *target, json_t *request,
                 const char *expected);
/* Return whether the call succeeded. */
bool web_do(struct web_calls *calls, const char *target, json_t *request);
/* Return the elements of the response's member `list`, from all pages. */
json_t *web_list(struct web_calls *calls, const char *target, json_t *request, const char *list);

/* These return NULL if there is no such resource. `cluster` is NULL for the default one. A service
 * is ACTIVE or DRAINING. */
json_t *web_find_service(struct web_calls *calls, const char *cluster, const char *name);
json_t *web_find_group(struct web_calls *calls, const char *name);
json_t *web_find_balancer(struct web_calls *calls, const char *name);
/* Return NULL if `balancer` is NULL. */
json_t *web_listeners(struct web_calls *calls, const json_t *balancer);
/* Return whether a resource of ELB has origin.h's tag for the service `name`. `arn` may be NULL. */
bool web_is_tagged(struct web_calls *calls, const char *arn, const char *name);
/* Return whether the listener has no other rule than to forward to the target group. */
bool web_leads_only_to(struct web_calls *calls, const json_t *listener, const json_t *group);

/* Return the first element of an object's member `list` (borrowed), or NULL. */
json_t *web_first(const json_t *object, const char *list);
/* Sleep for WEB_POLL_INTERVAL_MS. */
void web_pause(void);
