/*
 * Names and ARNs of EventBridge and EventBridge Scheduler. An ARN's region and account are ignored.
 */
#pragma once

#include <stdbool.h>

#include "proto/events_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/api/text.h"
#include "server/services/events/api/quotas.h"

#define DEFAULT_BUS         "default" /* The only bus. */
#define DEFAULT_GROUP       "default"
#define EVENTS_PRINCIPAL    "events.amazonaws.com"
#define SCHEDULER_PRINCIPAL "scheduler.amazonaws.com"
#define STATE_ENABLED       "ENABLED"
#define STATE_DISABLED      "DISABLED"

/* Return whether `name` has 1 to 64 letters, digits, '.', '-' and '_'. NULL is invalid. */
bool events_name_is_valid(const char *name);

/* Return whether a name or ARN refers to the default bus. NULL does. */
bool bus_is_default(const char *text);

/* The caller frees each result. */
char *bus_arn(const State__Settings *settings);
char *event_rule_arn(const State__Settings *settings, const char *name);
char *connection_arn(const State__Settings *settings, const State__EventConnection *record);
char *api_destination_arn(const State__Settings *settings, const State__ApiDestination *record);
char *schedule_arn(const State__Settings *settings, const char *group, const char *name);
char *schedule_group_arn(const State__Settings *settings, const char *name);

/* Parse NAME from arn:aws:SERVICE:REGION:ACCOUNT:KIND/NAME. The /ID that follows in connection and
 * destination ARNs is skipped. Return false if `arn` is NULL or malformed. */
bool events_arn_name(const char *arn, const char *service, const char *kind,
                     char out[EVENTS_NAME_CHARS + 1]);

/* Return whether an invocation's source is a schedule rather than a rule. */
bool source_is_schedule(const char *source_arn);
/* Return the source's service principal, as policies name it. The string is static. */
const char *source_service(const char *source_arn);
/* Return the name of the source rule or schedule, borrowed from the ARN. */
const char *source_name(const char *source_arn);

#define BUS_ABSENT "Event bus %.64s does not exist: Cais has only the default bus."
