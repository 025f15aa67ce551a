/*
 * Decides whether an alarm may publish to a topic. As in AWS, a topic without a policy admits the
 * account's alarms, and a policy must allow the service.
 */
#pragma once

#include "server/api/render.h"
#include "server/model/doctor/findings.h"

#define ALARMS_PRINCIPAL "cloudwatch.amazonaws.com"

/* Set *out to whether the topic exists, and its policy refuses the alarm. */
int topic_refuses_alarm(struct txn *txn, const State__Settings *settings, const char *topic_arn,
                        const char *alarm_name, bool *out);

/* Report the alarms that one of their topics refuses, or will refuse after an upgrade. */
int inspect_alarm_rights(const struct render *render, Operator__Inspection *inspection);
