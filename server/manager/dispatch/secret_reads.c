#include "server/manager/dispatch/secret_reads.h"

#include <stdlib.h>

#include "server/api/ecs/api.h"
#include "server/api/iam/principal.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/features/audit/audit_record.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_requires.h"

struct report {
    const struct core_config *config;
    const Worker__PullResponse *response;
    const char *role_arn; /* As in the response's secrets. */
    struct access access; /* Resolves references, and owns their ARNs. */
    const char **sent;    /* ARNs. Several references can name the members of one secret. */
    size_t sent_count;
    struct secrets_read batch; /* Parameters share a record, as they would share a call. */
};

static void flush_batch(struct report *report)
{
    if (report->batch.count > 0)
        report->config->secrets_read(report->config->context, &report->batch);
    report->batch.count = 0;
}

static void report_alone(const struct report *report, const char *arn, const char *problem)
{
    struct secrets_read read = report->batch;

    read.arns[0] = arn;
    read.count = 1;
    read.problem = problem;
    report->config->secrets_read(report->config->context, &read);
}

static void report_sent(struct report *report, const char *arn)
{
    for (size_t i = 0; i < report->sent_count; i++)
        if (text_equals(report->sent[i], arn))
            return;
    report->sent = mem_grow(report->sent, report->sent_count, sizeof *report->sent);
    report->sent[report->sent_count++] = arn;
    if (arn_resource_part(arn, "ssm"))
        report->batch.arns[report->batch.count++] = arn;
    else
        report_alone(report, arn, NULL);
    if (report->batch.count == RECORD_RESOURCES)
        flush_batch(report);
}

static int report_reference(void *context, const char *value_from)
{
    struct report *report = context;
    const Worker__Secret *secret =
        dispatch_secret_in(report->response, value_from, report->role_arn);
    int r = secret ? access_value(&report->access, value_from) : 0;

    if (r < 0 || !secret)
        return err_up(r);
    if (*secret->problem && secret->binary.len == 0)
        report_alone(report, report->access.last->resource, secret->problem);
    else
        report_sent(report, report->access.last->resource);
    return 0;
}

int secret_reads_report(const struct dispatch *dispatch, const State__Settings *settings,
                        uint64_t worker_seq, const Worker__Assignment *task,
                        const struct secrets_wanted *wanted, const Worker__PullResponse *response)
{
    scope(principal_free) struct principal *role = NULL;
    const struct session *session;
    struct report report;
    int r;

    if (!dispatch->config->secrets_read || !task_definition_uses_secrets(wanted->definition))
        return 0;
    r = dispatch_find_role(dispatch->turn->txn, settings, wanted, &role);
    if (r < 0)
        return err_up(r);
    session = sessions_find(&dispatch->sessions, worker_seq);
    report = (struct report){
        .config = dispatch->config,
        .response = response,
        .role_arn = role && wanted->execution_role ? wanted->execution_role : "",
        .access = {.txn = dispatch->turn->txn, .settings = settings},
        .batch = {.settings = settings,
                  .role = role ? role->record : NULL,
                  .task_arn = task ? task->task_arn : NULL,
                  .session = task ? task->task_id : "image-prefetch",
                  .worker = session ? session->name : NULL},
    };
    r = dispatch_each_secret(wanted->definition, report_reference, &report);
    flush_batch(&report);
    free(report.sent);
    access_fini(&report.access);
    return err_up(r);
}
