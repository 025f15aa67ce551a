/*
 * Names and ARNs of EventBridge and its Scheduler. Region and account of an ARN are not looked at.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"
#include "server/api/events/quotas.h"
#include "server/api/text.h"

#define DEFAULT_BUS         "default" /* The only one. */
#define DEFAULT_GROUP       "default"
#define EVENTS_PRINCIPAL    "events.amazonaws.com"
#define SCHEDULER_PRINCIPAL "scheduler.amazonaws.com"
#define STATE_ENABLED       "ENABLED"
#define STATE_DISABLED      "DISABLED"

/* 1 to 64 letters, digits, '.', '-' and '_'. NULL is not valid. */
bool events_name_is_valid(const char *name);

/* Whether a name or ARN means the default bus. NULL does. */
bool bus_is_default(const char *text);

/* Each gives. */
char *bus_arn(const State__Settings *settings);
char *event_rule_arn(const State__Settings *settings, const char *name);
char *connection_arn(const State__Settings *settings, const State__EventConnection *record);
char *api_destination_arn(const State__Settings *settings, const State__ApiDestination *record);
char *schedule_arn(const State__Settings *settings, const char *group, const char *name);
char *schedule_group_arn(const State__Settings *settings, const char *name);

/* Read NAME from arn:aws:SERVICE:REGION:ACCOUNT:KIND/NAME. A connection's and a destination's ARN
 * goes on with /ID, which is passed over. False: the text, which may be NULL, is no such ARN. */
bool events_arn_name(const char *arn, const char *service, const char *kind,
                     char out[EVENTS_NAME_CHARS + 1]);

/* Whether the source of an invocation is a schedule, and not a rule. */
bool source_is_schedule(const char *source_arn);
/* The service as which it acts, as policies name it. Static. */
const char *source_service(const char *source_arn);
/* The name of that rule or schedule. Borrowed from the ARN. */
const char *source_name(const char *source_arn);

/* What a request is told that names something which is not there. */
#define BUS_ABSENT  "Event bus %.64s does not exist: Cais has only the bus default."
#define RULE_ABSENT "Rule %.64s does not exist on EventBus default."
