#include "server/services/events/manager/job.h"

#include <inttypes.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/definition/pin.h"
#include "server/api/ecs/tables.h"
#include "server/api/logs/names.h"
#include "server/api/logs/tables.h"
#include "server/model/arn/arn.h"
#include "server/services/events/api/json/document.h"
#include "server/services/events/api/tables.h"
#include "server/services/events/api/targets/input.h"
#include "server/services/events/api/targets/run_task.h"

#define NO_RESOURCE       "NO_RESOURCE"
#define NO_PERMISSIONS    "NO_PERMISSIONS"
#define INVALID_PARAMETER "INVALID_PARAMETER"

void job_free(struct job *job)
{
    if (!job)
        return;
    for (size_t i = 0; i < job->n_attempts; i++)
        command__attempt__free_unpacked(job->attempts[i], NULL);
    free(job->attempts);
    free(job->source_arn);
    message_free(job->request);
    http_call_fini(&job->http);
    free(job->method);
    free(job->body);
    free(job);
}

void attempt_end(Command__Attempt *attempt, const struct job_end *end)
{
    attempt->outcome = end->outcome;
    attempt->retry_after_ms = end->retry_after_ms;
    message_set_text(&attempt->error_code, mem_string(text_or(end->error_code, "")));
    message_set_text(&attempt->error, mem_string(text_or(end->error, "")));
    if (end->outcome != COMMAND__ATTEMPT_OUTCOME__ATTEMPT_DELIVERED)
        return;
    attempt->has_input = false; /* The log does not need the input. */
    message_set_text(&attempt->input, mem_string(""));
}

/* ---- state shared by all invocations of a target */

static int find_destination(struct invoking *invoking)
{
    struct txn *txn = invoking->rights.txn;
    int r = table_api_destination_by_arn(txn, invoking->rights.backlog->target->arn,
                                         &invoking->destination);

    if (r == 0)
        r = table_connection_by_arn(txn, invoking->destination->spec->connection_arn,
                                    &invoking->connection);
    if (r > 0)
        invoking->error =
            mem_string(invoking->destination ? "The connection of the API destination was deleted."
                                             : "The API destination does not exist.");
    return r < 0 ? err_up(r) : 0;
}

static int find_log_group(struct invoking *invoking)
{
    scope(text_free) char *name = log_group_of(invoking->rights.backlog->target->arn);
    scope(log_group_record_free) State__LogGroup *group = NULL;
    int r = table_get(invoking->rights.txn, &log_group_table, key_text(name), &group);

    if (r > 0)
        invoking->error = mem_string("The log group does not exist: aws logs create-log-group.");
    return r < 0 ? err_up(r) : 0;
}

int invoking_read(struct txn *txn, const State__Settings *settings,
                  const State__TargetBacklog *backlog, struct invoking *out)
{
    int r;

    *out = (struct invoking){.rights = {.txn = txn, .settings = settings, .backlog = backlog},
                             .kind = target_kind_of(backlog->target->arn)};
    r = target_rights_read(&out->rights);
    if (r < 0)
        return err_up(r);
    if (out->kind != TARGET_CLUSTER) /* For a cluster, it depends on each request. */
        r = target_refusal(&out->rights, NULL, &out->error);
    if (r < 0 || out->error) {
        out->error_code = NO_PERMISSIONS;
        return err_up(r);
    }
    if (out->kind == TARGET_DESTINATION)
        r = find_destination(out);
    else if (out->kind == TARGET_LOG_GROUP)
        r = find_log_group(out);
    else if (out->kind == TARGET_UNKNOWN)
        out->error = mem_string("This manager does not support this kind of target.");
    out->error_code = out->error ? NO_RESOURCE : NULL;
    return err_up(r);
}

void invoking_fini(struct invoking *invoking)
{
    target_rights_fini(&invoking->rights);
    free(invoking->error);
    api_destination_record_free(invoking->destination);
    event_connection_record_free(invoking->connection);
}

/* ---- one invocation */

/* The state of an attempt while it is being started. */
struct attempt_state {
    const struct invoking *invoking;
    const State__TargetBacklog *backlog;
    const State__Invocation *invocation;
    const char *input; /* If NULL, the target gets the event. */
    Command__Attempt *attempt;
    struct job **job;
    bool has_job;
};

/* An input may be empty. */
static const char *payload_of(const struct attempt_state *attempt_state)
{
    return attempt_state->input ? attempt_state->input : attempt_state->invocation->event;
}

static void refuse(struct attempt_state *attempt_state, const char *code, const char *error)
{
    attempt_end(attempt_state->attempt,
                &(struct job_end){COMMAND__ATTEMPT_OUTCOME__ATTEMPT_REFUSED, code, error, 0});
}

/* Add the attempt to the job, and return the job. */
static struct job *add_to_job(struct attempt_state *attempt_state)
{
    struct job *job = *attempt_state->job;

    if (!job) {
        job = *attempt_state->job = mem_new(struct job);
        list_init(&job->link);
        job->kind = attempt_state->invoking->kind;
        job->target_seq = attempt_state->backlog->target_seq;
        job->source_arn = mem_string(attempt_state->backlog->source_arn);
    }
    ADD(job, attempts, attempt_state->attempt);
    job->bytes += strlen(payload_of(attempt_state));
    attempt_state->has_job = true;
    return job;
}

/* Make the request name the revision whose roles are checked (pin.h). One that does not exist yet
 * must not be requested, because it could be registered before the request is applied. */
static int pin_revision(struct txn *txn, Ecs__RunTaskRequest *request, bool *out_exists)
{
    scope(text_free) char *family = NULL;
    uint32_t revision;
    int r = definition_pin(txn, &request->base);

    if (r == 0)
        r = arn_parse_task_definition(request->task_definition, &family, &revision);
    if (r == 0)
        r = table_has(txn, &task_definition_table, task_definition_key(family, revision));
    *out_exists = r == 0;
    return r < 0 ? err_up(r) : 0;
}

/* A repeat of this attempt uses the same token, and so starts no second task. The next attempt has
 * a different token, because a token also remembers that no task was placed. */
static int begin_tasks(struct attempt_state *attempt_state)
{
    const State__Invocation *invocation = attempt_state->invocation;
    scope(message_free) ProtobufCMessage *message = NULL;
    scope(text_free) char *error =
        run_task_request(attempt_state->backlog->target, attempt_state->input, &message);
    Ecs__RunTaskRequest *request = (Ecs__RunTaskRequest *)message;
    bool exists;
    int r;

    if (error) {
        refuse(attempt_state, INVALID_PARAMETER, error);
        return 0;
    }
    request->started_by = run_task_started_by(attempt_state->backlog->source_arn);
    request->client_token =
        mem_format("events-%" PRIx64 "-%" PRIx64 "-%" PRIu32, invocation->created_ms,
                   invocation->seq, invocation->attempts);
    r = pin_revision(attempt_state->invoking->rights.txn, request, &exists);
    if (r == 0)
        r = target_refusal(&attempt_state->invoking->rights, message, &error);
    if (error)
        refuse(attempt_state, NO_PERMISSIONS, error);
    else if (r == 0 && !exists)
        refuse(attempt_state, "ERROR_FROM_TARGET", "TaskDefinition not found.");
    else if (r == 0)
        add_to_job(attempt_state)->request = steal(message);
    return err_up(r);
}

static void begin_request(struct attempt_state *attempt_state)
{
    const struct invoking *invoking = attempt_state->invoking;
    struct http_call call;
    struct job *job;

    if (!http_call_build(invoking->destination, invoking->connection,
                         attempt_state->backlog->target, attempt_state->invocation->event, &call)) {
        http_call_fini(&call);
        refuse(attempt_state, INVALID_PARAMETER,
               "PathParameterValues must not put . or .. into the path.");
        return;
    }
    job = add_to_job(attempt_state);
    job->http = call;
    job->method = mem_string(text_or(invoking->destination->spec->http_method, "POST"));
    job->body = mem_string(payload_of(attempt_state));
}

/* For a log group, AWS expects a template of the form {"timestamp": ..., "message": ...}. The
 * caller frees the result. */
static char *line_of(const struct attempt_state *attempt_state)
{
    scope(document_free) json_t *input = document_parse(attempt_state->input);
    const char *message = json_string_value(json_object_get(input, "message"));

    if (json_object_get(input, "timestamp") && text_or(message, NULL))
        return mem_string(message);
    return mem_string(payload_of(attempt_state));
}

/* Timestamps in a batch must not decrease, whatever the leaders' clocks did. */
static void begin_line(struct attempt_state *attempt_state)
{
    struct job *job = add_to_job(attempt_state);
    Logs__PutLogEventsRequest *request = (Logs__PutLogEventsRequest *)job->request;
    Logs__InputLogEvent *line =
        (Logs__InputLogEvent *)message_new(&logs__input_log_event__descriptor);

    if (!request) {
        job->request = message_new(&logs__put_log_events_request__descriptor);
        request = (Logs__PutLogEventsRequest *)job->request;
        request->log_group_name = log_group_of(attempt_state->backlog->target->arn);
        request->log_stream_name = mem_string(source_name(job->source_arn));
    }
    SET(line, timestamp, (int64_t)attempt_state->invocation->created_ms);
    if (request->n_log_events > 0 &&
        line->timestamp < request->log_events[request->n_log_events - 1]->timestamp)
        line->timestamp = request->log_events[request->n_log_events - 1]->timestamp;
    line->message = line_of(attempt_state);
    ADD(request, log_events, line);
}

static int begin(struct attempt_state *attempt_state)
{
    const struct invoking *invoking = attempt_state->invoking;

    if (invoking->error_code)
        refuse(attempt_state, invoking->error_code, invoking->error);
    else if (invoking->kind == TARGET_CLUSTER)
        return err_up(begin_tasks(attempt_state));
    else if (invoking->kind == TARGET_DESTINATION)
        begin_request(attempt_state);
    else if (invoking->kind == TARGET_LOG_GROUP && !*payload_of(attempt_state))
        refuse(attempt_state, INVALID_PARAMETER, "The input is empty, but a log line must not be.");
    else if (invoking->kind == TARGET_LOG_GROUP)
        begin_line(attempt_state);
    else
        attempt_state->attempt->outcome = COMMAND__ATTEMPT_OUTCOME__ATTEMPT_SEND;
    return 0;
}

static Command__Attempt *attempt_new(const struct attempt_state *attempt_state)
{
    Command__Attempt *attempt = (Command__Attempt *)message_new(&command__attempt__descriptor);

    attempt->target_seq = attempt_state->backlog->target_seq;
    attempt->seq = attempt_state->invocation->seq;
    attempt->attempts = attempt_state->invocation->attempts;
    attempt->has_input = attempt_state->input != NULL;
    attempt->input = mem_string(text_or(attempt_state->input, ""));
    return attempt;
}

int invoking_begin(const struct invoking *invoking, const State__Invocation *invocation,
                   uint64_t wall_ms, struct job **job, Command__Attempt **out_ended)
{
    const State__TargetBacklog *backlog = invoking->rights.backlog;
    scope(text_free) char *input = NULL;
    bool is_too_large = target_input(backlog, invocation, &input) == INPUT_TOO_LARGE;
    struct attempt_state attempt_state = {invoking, backlog, invocation, input, .job = job};
    int r = 0;

    attempt_state.attempt = attempt_new(&attempt_state);
    if (wall_ms >= invocation->created_ms + target_retry_age_ms(backlog->target))
        attempt_state.attempt->outcome = COMMAND__ATTEMPT_OUTCOME__ATTEMPT_EXPIRED;
    else if (is_too_large)
        refuse(&attempt_state, INVALID_PARAMETER,
               "The output of the InputTransformer is over 256 KiB.");
    else
        r = begin(&attempt_state);
    if (r < 0)
        command__attempt__free_unpacked(attempt_state.attempt, NULL);
    else if (!attempt_state.has_job)
        *out_ended = attempt_state.attempt;
    return err_up(r);
}
