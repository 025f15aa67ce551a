#include "server/manager/dispatch/worker_health.h"

#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/base/mem.h"

enum { REPORT_INTERVAL_MS = 5000 };

static const char agent_silent[] =
    "its agent is silent, but its machine answers, so its tasks are not replaced yet";

static bool has_changed(const struct session *session, const char *impairment)
{
    return strnlen(impairment, LIMIT_REASON_CHARS + 1) <= LIMIT_REASON_CHARS &&
           !(session->impairment && strcmp(session->impairment, impairment) == 0);
}

/* If the command was not applied, the worker's next Pull proposes it again. */
static void applied(void *context, struct proposal *proposal, const Command__CommandResult *result)
{
    struct dispatch *dispatch = context;
    struct session *session = sessions_find(&dispatch->sessions, proposal->worker_seqs[0]);

    if (!session || (result && !result->problem))
        return;
    free(session->impairment);
    session->impairment = NULL;
}

static void report(struct dispatch *dispatch, const struct session *session)
{
    Command__Command *command = command_new(dispatch->core);
    Command__ReportHealth *body = mem_new(Command__ReportHealth);
    struct proposal *proposal;

    command__report_health__init(body);
    body->worker_seq = session->worker_seq;
    body->session = session->number;
    body->impairment = mem_string(session->impairment);
    command->body_case = COMMAND__COMMAND__BODY_REPORT_HEALTH;
    command->report_health = body;
    proposal = propose(dispatch->core, command, applied, dispatch);
    proposal->worker_seqs = mem_copy(&session->worker_seq, sizeof session->worker_seq);
    proposal->worker_count = 1;
}

void health_record(struct dispatch *dispatch, struct session *session, const char *impairment)
{
    if (!has_changed(session, impairment) || dispatch->turn->now_ms < session->health_due_ms)
        return;
    free(session->impairment);
    session->impairment = mem_string(impairment);
    session->health_due_ms = dispatch->turn->now_ms + REPORT_INTERVAL_MS;
    report(dispatch, session);
}

void health_record_agent_silent(struct dispatch *dispatch, struct session *session)
{
    free(session->impairment);
    session->impairment = mem_string(agent_silent);
    session->health_due_ms = 0;
    report(dispatch, session);
}

bool health_is_agent_silent(const struct session *session)
{
    return session->impairment && strcmp(session->impairment, agent_silent) == 0;
}
