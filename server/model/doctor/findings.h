/*
 * Builds the findings of `cais doctor` (proto/operator_doctor.proto).
 */
#pragma once

#include "proto/operator_doctor.pb-c.h"
#include "server/base/scope.h"

#define SEVERITY_PROBLEM   "problem"   /* Something does not work now. */
#define SEVERITY_RISK      "risk"      /* A failure, or time, will break something. */
#define SEVERITY_UNCHECKED "unchecked" /* The check could not be made. */

enum {
    INSPECTION_FINDINGS_MAX = 500, /* One more finding then says that the rest are omitted. */
    INSPECTED_WORKERS_MAX = 200,   /* The oldest connected ones. Each probes all the others. */
    DATA_BACKUP_DAYS_MAX = 8,      /* The age of a volume's or DB instance's newest backup. */
};

struct finding_kind {
    const char *severity;
    const char *check;
    const char *fix;
};

/* Copies `subject`. The caller frees the result. */
Operator__Inspection *inspection_new(const char *subject);
void inspection_free(Operator__Inspection *inspection);

/* Add a finding. A NULL `subject` stands for the inspection's own. Copies all strings. */
void inspection_add(Operator__Inspection *inspection, const struct finding_kind *kind,
                    const char *subject, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Return the part for `cais doctor --production`, which is created if it is absent. Its presence
 * shows that those checks were made. */
Operator__ProductionInspection *inspection_production(Operator__Inspection *inspection);

/* Like inspection_add(), for a finding that only `cais doctor --production` shows. */
void inspection_add_production(Operator__Inspection *inspection, const struct finding_kind *kind,
                               const char *subject, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Mark the finding that was added last as a consequence of a lost worker. */
void inspection_blame_loss(Operator__Inspection *inspection);

/* Mark the finding that was added last as the reason why `affected` does not survive a zone. Copies
 * all strings. */
void inspection_set_cause(Operator__Inspection *inspection, const char *affected,
                          const char *format, ...) __attribute__((format(printf, 3, 4)));

SCOPED(Operator__Inspection *, inspection_free);
