/*
 * The rule for a service's condition, which the console and `cais services` both show. It is
 * documented in docs/guides/services.md.
 *
 * A steady service costs a few reads, however many tasks it has.
 */
#pragma once

#include "proto/operator_services.pb-c.h"
#include "server/api/elbv2/coverage.h"
#include "server/api/operator/services/alarm_links.h"
#include "server/api/render.h"

/* These start the sentences about Replication.outage and Replication.risk. */
#define REPLICATION_OUTAGE "the database accepts no commits: "
#define REPLICATION_RISK   "the database may not survive the next failure: "

/* Worst first. */
enum condition {
    CONDITION_FAILING,
    CONDITION_WAITING,
    CONDITION_DEGRADED,
    CONDITION_DEPLOYING,
    CONDITION_SCALING,
    CONDITION_STEADY,
};

struct assessment {
    enum condition condition;
    /* Lacks what the rule does not need: cluster, last error, addresses, groups and alarms. */
    Operator__ServiceCondition *report;
    char *event; /* The service event behind FAILING or WAITING, as ECS words it; or NULL. */
};

/* The caller calls assessment_fini(), also after a failure. */
int service_assess(const struct render *render, const struct alarm_links *alarms,
                   const struct coverage *coverage, const State__Service *service,
                   struct assessment *out);
void assessment_fini(struct assessment *assessment);

static inline void assessment_fini_scoped(struct assessment *assessment)
{
    assessment_fini(assessment);
}
