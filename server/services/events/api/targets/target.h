/*
 * The target of a rule or schedule: its kind, and its validation.
 */
#pragma once

#include "proto/events.pb-c.h"
#include "proto/scheduler.pb-c.h"
#include "server/api/kit/rules.h"
#include "server/api/validate_check.h"
#include "server/base/scope.h"

enum target_kind {
    TARGET_UNKNOWN,
    TARGET_CLUSTER, /* Runs tasks in an ECS cluster. */
    TARGET_QUEUE,
    TARGET_TOPIC,
    TARGET_BUS,         /* Schedules only. */
    TARGET_LOG_GROUP,   /* Rules only. */
    TARGET_DESTINATION, /* An API destination (HTTP endpoint). Rules only. */
};

/* Classify a target by its ARN, which may be NULL. */
enum target_kind target_kind_of(const char *arn);

bool target_is_fifo(const char *queue_arn);

/* Return whether this kind of target can only be invoked with a role. */
static inline bool target_needs_role(enum target_kind kind)
{
    return kind == TARGET_CLUSTER || kind == TARGET_DESTINATION;
}

/* Convert a schedule's target, which may be NULL, to a rule's target. The caller frees the
 * result. */
Events__Target *target_of_schedule(const Scheduler__Target *target);

/* Return a shallow copy of a rule's target. If it needs a role and has none, it gets the rule's. */
Events__Target target_of_rule(const Events__PutRuleRequest *rule, const Events__Target *target);

/* Return how often, and for how long, a failed invocation is retried. */
uint32_t target_retry_attempts(const Events__Target *target);
uint64_t target_retry_age_ms(const Events__Target *target);

/* Return the borrowed ARN of the target's dead letter queue, or NULL if it has none. */
const char *target_dead_letter_arn(const Events__Target *target);

/* The rules for everything that rule targets and schedule targets have in common. */
extern const struct field_rule event_target_rules[];
/* For the HTTP parameters of a target or a connection. */
extern const struct field_rule http_parameter_rules[];

/* Validate an optional IAM role ARN. */
void check_role_arn(struct check *check, const char *arn);

/* Validate a header that a user adds to requests. */
void check_http_header(struct check *check, const char *name, const char *value);

static inline void event_target_free(Events__Target *target)
{
    events__target__free_unpacked(target, NULL);
}

SCOPED(Events__Target *, event_target_free);
