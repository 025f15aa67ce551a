#include "server/manager/dispatch/reports.h"

#include "proto/limits/rpc.h"
#include "server/api/state/apply.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_level.h"
#include "server/manager/dispatch/assignments.h"

enum {
    BATCH_TASKS = 250, /* Tasks per command, unless a single call has more. */
    BATCH_BYTES = LIMIT_COMMAND_BYTES / 2,
    /* This slows the scheduler down, but never stops it. */
    PROPOSED_TASKS = PROPOSE_AHEAD_TASKS - LIMIT_REPORTS,
};

static bool is_refused(const Command__CommandResult *result, uint64_t worker_seq)
{
    for (size_t i = 0; i < result->n_refused_worker_seqs; i++)
        if (result->refused_worker_seqs[i] == worker_seq)
            return true;
    return false;
}

static void reports_applied(void *context, struct proposal *proposal,
                            const Command__CommandResult *result)
{
    struct dispatch *dispatch = context;

    dispatch->reports.proposed_tasks -= proposal->weight;
    list_each (link, &proposal->rpcs) {
        struct rpc *rpc = list_entry(link, struct rpc, link);
        Worker__Outcome outcome = WORKER__OUTCOME__OK;

        list_remove(link);
        if (!result)
            outcome = WORKER__OUTCOME__NOT_LEADER;
        else if (result->problem || is_refused(result, rpc->worker_seq))
            outcome = WORKER__OUTCOME__REGISTER;
        dispatch_answer_outcome(dispatch, rpc, outcome);
    }
}

/* Find out whether applying the report would change anything. */
static int changes_anything(struct dispatch *dispatch, Command__TaskReport *report, bool *out)
{
    State__TaskStatus *status = NULL;
    uint64_t seq;
    int r = table_task_seq(dispatch->turn->txn, report->task_id, &seq);

    if (r == 0)
        r = table_task_status(dispatch->turn->txn, seq, &status);
    if (r < 0)
        return err_up(r);
    *out = r == 0 && report_changes_task(status, report);
    if (status)
        state__task_status__free_unpacked(status, NULL);
    return 0;
}

/* A reconnecting worker reports all its tasks. Drop the reports with nothing new: they are in the
 * tables, so a majority has them. */
static int drop_known(struct dispatch *dispatch, struct rpc *rpc)
{
    Worker__ReportRequest *request = (Worker__ReportRequest *)rpc->request;
    size_t kept = 0;
    int r = 0;

    for (size_t i = 0; i < request->n_reports; i++) {
        Command__TaskReport *report = request->reports[i];
        bool is_new = true;

        if (r == 0)
            r = changes_anything(dispatch, report, &is_new);
        if (is_new)
            request->reports[kept++] = report;
        else
            command__task_report__free_unpacked(report, NULL);
    }
    request->n_reports = kept;
    return err_up(r);
}

void reports_drop_queued(struct dispatch *dispatch, uint64_t worker_seq)
{
    list_each (link, &dispatch->reports.rpcs) {
        struct rpc *rpc = list_entry(link, struct rpc, link);

        if (rpc->worker_seq != worker_seq)
            continue;
        list_remove(link);
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__REGISTER);
    }
}

int dispatch_report_add(struct dispatch *dispatch, const struct session *session, struct rpc *rpc,
                        struct list *reports)
{
    const Worker__ReportRequest *request = (const Worker__ReportRequest *)rpc->request;
    int r = 0;

    if (request->n_reports > LIMIT_REPORTS) {
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__REFUSED);
        return 0;
    }
    rpc->worker_seq = session->worker_seq;
    if (session->is_rejoining) {
        reports_drop_queued(dispatch, session->worker_seq);
        r = drop_known(dispatch, rpc);
    }
    if (r < 0 || request->n_reports > 0)
        list_append(session->is_rejoining ? reports : &dispatch->reports.rpcs, &rpc->link);
    else
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__OK);
    return err_up(r);
}

/* ---- into the log */

/* Move the reports out of the request, dropping fields from newer workers that the log may not
 * contain. */
static Command__ReportTasks *take_body(const struct dispatch *dispatch, struct rpc *rpc)
{
    Worker__ReportRequest *request = (Worker__ReportRequest *)rpc->request;
    Command__ReportTasks *body = mem_new(Command__ReportTasks);

    for (size_t i = 0; i < request->n_reports; i++)
        level_trim(&dispatch->config->levels, core_level_now(dispatch->core),
                   &request->reports[i]->base);
    command__report_tasks__init(body);
    body->worker_seq = rpc->worker_seq;
    body->session = request->session;
    body->n_reports = request->n_reports;
    body->reports = request->reports;
    request->n_reports = 0;
    request->reports = NULL;
    return body;
}

/* Return how many of the first calls fit in one command. */
static size_t batch_size(const struct list *reports)
{
    size_t count = 0, tasks = 0, bytes = 0;

    list_each (link, reports) {
        const struct rpc *rpc = list_entry(link, struct rpc, link);

        tasks += ((const Worker__ReportRequest *)rpc->request)->n_reports;
        bytes += protobuf_c_message_get_packed_size(rpc->request);
        if (count > 0 && (tasks > BATCH_TASKS || bytes > BATCH_BYTES))
            break;
        count++;
    }
    return count;
}

/* Takes ownership of `bodies`. */
static Command__Command *command_of(const struct dispatch *dispatch, Command__ReportTasks **bodies,
                                    size_t count)
{
    Command__Command *command = command_new(dispatch->core);

    if (count == 1) {
        command->body_case = COMMAND__COMMAND__BODY_REPORT_TASKS;
        command->report_tasks = bodies[0];
        free(bodies);
        return command;
    }
    command->body_case = COMMAND__COMMAND__BODY_REPORT_WORKERS;
    command->report_workers = mem_new(Command__ReportWorkers);
    command__report_workers__init(command->report_workers);
    command->report_workers->workers = bodies;
    command->report_workers->n_workers = count;
    return command;
}

static void propose_batch(struct dispatch *dispatch, struct list *reports)
{
    size_t count = batch_size(reports), tasks = 0;
    Command__ReportTasks **bodies = mem_new_array(Command__ReportTasks *, count);
    struct proposal *proposal;
    struct list rpcs;

    list_init(&rpcs);
    for (size_t i = 0; i < count; i++) {
        struct rpc *rpc = list_entry(reports->next, struct rpc, link);

        bodies[i] = take_body(dispatch, rpc);
        tasks += bodies[i]->n_reports;
        rpc->deadline_ms = dispatch->turn->now_ms + DISPATCH_APPLY_MS;
        list_remove(&rpc->link);
        list_append(&rpcs, &rpc->link);
    }
    proposal =
        propose(dispatch->core, command_of(dispatch, bodies, count), reports_applied, dispatch);
    list_splice(&proposal->rpcs, &rpcs);
    propose_set_weight(dispatch->core, proposal, tasks);
    dispatch->reports.proposed_tasks += tasks;
}

bool reports_are_due(const struct dispatch *dispatch)
{
    return !list_is_empty(&dispatch->reports.rpcs) &&
           dispatch->reports.proposed_tasks < PROPOSED_TASKS;
}

void dispatch_report(struct dispatch *dispatch, struct list *reports)
{
    while (reports_are_due(dispatch))
        propose_batch(dispatch, &dispatch->reports.rpcs);
    while (!list_is_empty(reports))
        propose_batch(dispatch, reports);
}

void reports_abandon(struct dispatch *dispatch)
{
    list_each (link, &dispatch->reports.rpcs) {
        list_remove(link);
        dispatch_answer_outcome(dispatch, list_entry(link, struct rpc, link),
                                WORKER__OUTCOME__NOT_LEADER);
    }
}
