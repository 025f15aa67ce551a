#include "server/manager/controllers/controller.h"

#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/call_wait.h"

enum { COMMIT_POLL_MS = 10 }; /* Used while a new leader waits for its tables to catch up. */

/* ---- leadership */

static uint64_t leading_term(const struct core_status *status)
{
    return status->ready ? status->term : 0;
}

bool controller_leads(struct controller *controller)
{
    const struct core_handle *handle = &controller->host.handle;
    struct core_status status;

    if (!controller->is_leader || controller->is_stopping)
        return false;
    handle->status(handle->core, &status);
    controller->has_lost_term |= leading_term(&status) != controller->term;
    return !controller->has_lost_term;
}

static void stop(struct controller *controller)
{
    if (!controller->is_leader)
        return;
    controller->is_leader = false;
    controller->wants_changes = false;
    controller->generation++;
    if (controller->type->stop)
        controller->type->stop(controller);
}

static void start(struct controller *controller)
{
    controller->is_leader = true;
    if (controller->type->start)
        controller->due_ms = controller->type->start(controller);
    else if (!controller->type->runs_on_followers)
        controller->due_ms = 0; /* Its deadline is from an earlier term, and may be never. */
}

static void follow_leadership(struct controller *controller)
{
    const struct core_status *status = &controller->status;
    uint64_t term = controller->is_stopping ? 0 : leading_term(status);

    if (term != controller->term || controller->has_lost_term) {
        stop(controller);
        controller->term = term;
        controller->first_index = status->commit_index;
        controller->has_lost_term = false;
    }
    if (term != 0 && !controller->is_leader && status->applied_index >= controller->first_index)
        start(controller);
}

/* ---- submissions */

static bool may_submit(struct controller *controller)
{
    return controller->type->runs_on_followers || controller_leads(controller);
}

/* Returns NULL if the request is dropped. */
static struct submission *submission_new(struct controller *controller, ProtobufCMessage *request,
                                         submission_done *done, void *context)
{
    struct submission *submission;

    if (!may_submit(controller)) {
        message_free(request);
        return NULL;
    }
    submission = mem_new(struct submission);
    submission->request = request;
    submission->context = context;
    submission->controller = controller;
    submission->generation = controller->generation;
    submission->done = done;
    return submission;
}

static void submission_free(struct submission *submission)
{
    command__command_result__free_unpacked(submission->call.result, NULL);
    inquiry_fini(&submission->inquiry);
    buffer_fini(&submission->packed);
    message_free(submission->request);
    free(submission);
}

/* Runs on any thread. */
static void complete(struct submission *submission)
{
    struct controller *controller = submission->controller;
    bool is_first;

    pthread_mutex_lock(&controller->lock);
    is_first = list_is_empty(&controller->completed);
    list_append(&controller->completed, &submission->link);
    pthread_mutex_unlock(&controller->lock);
    if (is_first)
        controller->host.wake(controller->host.context);
}

static void call_done(struct call *call)
{
    struct submission *submission = list_entry(call, struct submission, call);

    submission->succeeded = call->outcome == CALL_DONE && !(call->result && call->result->problem);
    complete(submission);
}

static void inquiry_done(struct inquiry *inquiry)
{
    struct submission *submission = list_entry(inquiry, struct submission, inquiry);

    for (size_t i = 0; i < inquiry->part_count; i++)
        submission->succeeded |= inquiry->parts[i].has_answered;
    complete(submission);
}

static struct call call_of(const struct operation *operation, const ProtobufCMessage *request)
{
    return (struct call){
        .operation = operation, .write = request != NULL, .request = request, .done = call_done};
}

void controller_submit(struct controller *controller, const struct operation *operation,
                       ProtobufCMessage *request, submission_done *done, void *context)
{
    const struct core_handle *handle = &controller->host.handle;
    struct submission *submission = submission_new(controller, request, done, context);

    if (!submission)
        return;
    submission->call = call_of(operation, request);
    handle->submit(handle->core, &submission->call);
}

static void query_managers(struct controller *controller, ProtobufCMessage *request, uint64_t at_ms,
                           bool is_broadcast, submission_done *done, void *context)
{
    struct inquiries *inquiries = controller->host.inquiries;
    const struct operation *operation = operation_of_request(request->descriptor);
    struct submission *submission = submission_new(controller, request, done, context);

    if (!submission)
        return;
    peer_query_pack(request, &submission->packed);
    submission->inquiry.query =
        (struct peer_query){operation ? operation->name : request->descriptor->short_name,
                            {submission->packed.base, submission->packed.len},
                            at_ms};
    submission->inquiry.is_broadcast = is_broadcast;
    submission->inquiry.done = inquiry_done;
    if (!inquiries || !inquiries_submit(inquiries, &submission->inquiry))
        complete(submission);
}

void controller_broadcast(struct controller *controller, ProtobufCMessage *request, uint64_t at_ms,
                          submission_done *done, void *context)
{
    query_managers(controller, request, at_ms, true, done, context);
}

void controller_inquire(struct controller *controller, ProtobufCMessage *request,
                        submission_done *done)
{
    query_managers(controller, request, controller->wall_ms, false, done, NULL);
}

bool controller_call(struct controller *controller, const struct operation *operation,
                     const ProtobufCMessage *request)
{
    return may_submit(controller) &&
           call_wait(&controller->host.handle, call_of(operation, request));
}

static void deliver_completed(struct controller *controller)
{
    struct list completed;

    list_init(&completed);
    pthread_mutex_lock(&controller->lock);
    list_splice(&completed, &controller->completed);
    pthread_mutex_unlock(&controller->lock);
    list_each (link, &completed) {
        struct submission *submission = list_entry(link, struct submission, link);

        if (submission->done && submission->generation == controller->generation)
            submission->done(controller, submission);
        submission_free(submission);
    }
}

/* ---- for hosts */

void controller_attach(struct controller *controller, const struct controller_host *host)
{
    controller->host = *host;
    must_succeed(pthread_mutex_init(&controller->lock, NULL));
    list_init(&controller->completed);
}

static bool may_run(const struct controller *controller)
{
    return !controller->is_stopping &&
           (controller->is_leader || controller->type->runs_on_followers);
}

/* The flag is cleared before the status is read, so that no change is missed. The status is read
 * before the tables, so that they are at least as recent. */
uint64_t controller_step(struct controller *controller, uint64_t now_ms, uint64_t wall_ms)
{
    const struct core_handle *handle = &controller->host.handle;
    uint64_t deadline_ms;

    if (atomic_exchange(&controller->has_changes, false))
        controller->due_ms = 0;
    controller->now_ms = now_ms;
    controller->wall_ms = wall_ms;
    handle->status(handle->core, &controller->status);
    deliver_completed(controller);
    follow_leadership(controller);
    if (may_run(controller) && controller->due_ms <= now_ms)
        controller->due_ms = controller->type->run(controller);
    if (controller->has_lost_term)
        return now_ms;
    deadline_ms = may_run(controller) ? controller->due_ms : CONTROLLER_NEVER;
    if (controller->term != 0 && !controller->is_leader && deadline_ms > now_ms + COMMIT_POLL_MS)
        return now_ms + COMMIT_POLL_MS;
    return deadline_ms;
}

void controller_notify(struct controller *controller, const struct core_status *status)
{
    bool has_changes = controller->wants_changes && status->ready &&
                       status->applied_index != controller->notified_index;

    if (has_changes)
        controller->has_changes = true;
    if (has_changes || leading_term(status) != controller->notified_term)
        controller->host.wake(controller->host.context);
    controller->notified_term = leading_term(status);
    controller->notified_index = status->applied_index;
}

void controller_interrupt(struct controller *controller)
{
    controller->is_stopping = true;
    if (controller->type->interrupt)
        controller->type->interrupt(controller);
    controller->host.wake(controller->host.context);
}

void controller_free(struct controller *controller)
{
    must(!controller->is_leader);
    list_each (link, &controller->completed)
        submission_free(list_entry(link, struct submission, link));
    pthread_mutex_destroy(&controller->lock);
    if (controller->type->free)
        controller->type->free(controller);
}
