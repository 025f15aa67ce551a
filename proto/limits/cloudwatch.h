/*
 * Limits on alarms and metrics.
 */
#pragma once

#define LIMIT_ALARMS              5000u
#define LIMIT_ALARM_EVENTS        5000u /* History items of all alarms together. */
#define LIMIT_ALARM_EVENT_KEPT_MS (UINT64_C(14) * 24u * 60u * 60u * 1000u)
#define LIMIT_ALARM_RULE_CHARS    10240u /* This and the next two: as in CloudWatch. */
#define LIMIT_ALARM_RULE_ALARMS   100u   /* In a composite alarm's rule. */
#define LIMIT_ALARM_RULE_STEPS    500u
/* Metrics that a manager stores samples for; each unit counts separately. */
#define LIMIT_METRICS             200000

#define LIMIT_DASHBOARD_BYTES   262144u
#define LIMIT_DASHBOARD_WIDGETS 500u
#define LIMIT_DASHBOARDS_PAGE   100u /* Also per deletion. */
