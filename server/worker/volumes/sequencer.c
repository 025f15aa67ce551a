#include "server/worker/volumes/sequencer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/logs/firelens.h"
#include "server/system/log.h"
#include "server/worker/firelens/router.h"
#include "server/worker/session/report.h"
#include "server/worker/spec/spec.h"
#include "server/worker/volumes/locations.h"

enum {
    KILL_TIMEOUT_MS = 120000, /* Time allowed from SIGKILL until a task is gone. */
    STOP_DELAY_MAX_MS =
        10000 /* Longest time that a task keeps serving after it was told to stop. */
};

/* A started task that can write to locations that other tasks may use. */
struct writer {
    struct list link; /* In sequencer.writers. */
    char id[ARN_ID_CHARS + 1];
    struct locations locations;
    uint64_t stop_timeout_ms;  /* Time from the stop order until it counts as unkillable. */
    uint64_t stop_deadline_ms; /* When that time is up, on the steady clock; 0: not set yet. */
    bool is_stopping;
    bool is_draining;     /* It will be told to stop after draining. */
    bool may_be_stopping; /* Adopted after a restart, so it may have been told to stop earlier. */
};

/* A task that waits for writers to stop before it starts. */
struct waiter {
    struct list link; /* In sequencer.waiters, in order of arrival. */
    Worker__Assignment *assignment;
    Ecs__RegisterTaskDefinitionRequest *definition;
    Worker__Secret **secrets;
    size_t secret_count;
    struct locations locations;
    char blocker[ARN_ID_CHARS + 1]; /* The writer named in its last report; "": none. */
};

/* A task that was told to stop, and keeps serving briefly. */
struct delayed_stop {
    struct list link; /* In sequencer.delayed_stops. */
    char id[ARN_ID_CHARS + 1];
    uint32_t after_ms;
    uint64_t stop_ms; /* When to stop it, on the steady clock; 0: the next turn sets this. */
};

struct sequencer {
    struct runtime *runtime;
    struct list delayed_stops;
    struct list writers, waiters;
    struct list events; /* Reports about waiting tasks. */
    uint64_t steady_ms, wall_ms;
};

/* ---- allocation and lookup */

static void drop_writer(struct writer *writer)
{
    list_remove(&writer->link);
    locations_fini(&writer->locations);
    free(writer);
}

static void drop_delayed_stop(struct delayed_stop *delayed_stop)
{
    list_remove(&delayed_stop->link);
    free(delayed_stop);
}

static void drop_waiter(struct waiter *waiter)
{
    list_remove(&waiter->link);
    message_free(&waiter->assignment->base);
    message_free(&waiter->definition->base);
    for (size_t i = 0; i < waiter->secret_count; i++)
        message_free(&waiter->secrets[i]->base);
    free(waiter->secrets);
    locations_fini(&waiter->locations);
    free(waiter);
}

struct sequencer *sequencer_new(struct runtime *runtime)
{
    struct sequencer *sequencer = mem_new(struct sequencer);

    sequencer->runtime = runtime;
    list_init(&sequencer->delayed_stops);
    list_init(&sequencer->writers);
    list_init(&sequencer->waiters);
    list_init(&sequencer->events);
    return sequencer;
}

void sequencer_free(struct sequencer *sequencer)
{
    Command__TaskReport *report;

    if (!sequencer)
        return;
    list_each (link, &sequencer->delayed_stops)
        drop_delayed_stop(list_entry(link, struct delayed_stop, link));
    list_each (link, &sequencer->writers)
        drop_writer(list_entry(link, struct writer, link));
    list_each (link, &sequencer->waiters)
        drop_waiter(list_entry(link, struct waiter, link));
    while ((report = report_pop(&sequencer->events)))
        report_free(report);
    free(sequencer);
}

static struct writer *find_writer(const struct sequencer *sequencer, const char *task_id)
{
    list_each (link, &sequencer->writers) {
        struct writer *writer = list_entry(link, struct writer, link);

        if (!strcmp(writer->id, task_id))
            return writer;
    }
    return NULL;
}

static struct waiter *find_waiter(const struct sequencer *sequencer, const char *task_id)
{
    list_each (link, &sequencer->waiters) {
        struct waiter *waiter = list_entry(link, struct waiter, link);

        if (!strcmp(waiter->assignment->task_id, task_id))
            return waiter;
    }
    return NULL;
}

/* ---- writers */

static struct locations find_locations(const struct sequencer *sequencer,
                                       const Ecs__RegisterTaskDefinitionRequest *definition,
                                       const char *member_name)
{
    struct locations locations = {0};

    if (sequencer->runtime->ops->writable_locations)
        sequencer->runtime->ops->writable_locations(sequencer->runtime, definition, member_name,
                                                    &locations);
    return locations;
}

/* Sums all stop timeouts, because containers may stop one after the other. */
static uint64_t stop_timeout_ms(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    uint64_t ms = KILL_TIMEOUT_MS + (firelens_router(definition) ? ROUTER_DRAIN_MS : 0);

    for (size_t i = 0; i < definition->n_container_definitions; i++)
        ms += spec_stop_timeout_ms(definition->container_definitions[i]);
    return ms;
}

/* Moves the contents of `locations`. Returns NULL if the task writes nowhere. */
static struct writer *add_writer(struct sequencer *sequencer, const char *task_id,
                                 const Ecs__RegisterTaskDefinitionRequest *definition,
                                 struct locations *locations)
{
    struct writer *writer;

    if (locations->count == 0)
        return NULL;
    writer = mem_new(struct writer);
    snprintf(writer->id, sizeof writer->id, "%s", task_id);
    writer->locations = *locations;
    *locations = (struct locations){0};
    writer->stop_timeout_ms = stop_timeout_ms(definition);
    list_append(&sequencer->writers, &writer->link);
    return writer;
}

static bool is_leaving(const struct writer *writer)
{
    return writer->is_stopping || writer->is_draining || writer->may_be_stopping;
}

/* Return the first stopping writer to any of these locations, or NULL if the task may start. */
static const struct writer *find_blocker(const struct sequencer *sequencer,
                                         const struct locations *locations)
{
    list_each (link, &sequencer->writers) {
        const struct writer *writer = list_entry(link, struct writer, link);

        if (is_leaving(writer) && locations_overlap(&writer->locations, locations))
            return writer;
    }
    return NULL;
}

void sequencer_adopt(struct sequencer *sequencer, const char *task_id,
                     const Ecs__RegisterTaskDefinitionRequest *definition, const char *member_name,
                     bool is_stopping)
{
    struct locations locations = find_locations(sequencer, definition, member_name);
    struct writer *writer = add_writer(sequencer, task_id, definition, &locations);

    if (writer) {
        writer->may_be_stopping = true;
        writer->is_stopping = is_stopping;
    }
}

/* ---- waiting tasks */

/* Report that the task is PENDING. `blocker` is the writer that it waits for, or NULL. */
static void report_pending(struct sequencer *sequencer, struct waiter *waiter,
                           const struct writer *blocker)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = waiter->definition;
    Command__TaskReport *report =
        report_new(waiter->assignment->task_id, STATE__TASK_STATE__TASK_PENDING);

    report->containers = mem_new_array(State__Container *, definition->n_container_definitions);
    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        State__Container *container = mem_new(State__Container);

        state__container__init(container);
        if (definition->container_definitions[i]->name)
            container->name = mem_string(definition->container_definitions[i]->name);
        container->state = STATE__TASK_STATE__TASK_PENDING;
        if (blocker)
            container->reason = mem_format(
                "Waiting for task %s to end, which can write to the same volume", blocker->id);
        report->containers[report->n_containers++] = container;
    }
    report_push(&sequencer->events, report);
    memcpy(waiter->blocker, blocker ? blocker->id : "", blocker ? sizeof waiter->blocker : 1);
}

/* Moves the contents of `locations`. */
static void add_waiter(struct sequencer *sequencer, const Worker__Assignment *assignment,
                       const Ecs__RegisterTaskDefinitionRequest *definition,
                       const struct given_secrets *secrets, const struct locations *locations)
{
    struct waiter *waiter = mem_new(struct waiter);

    waiter->assignment = (Worker__Assignment *)message_copy(&assignment->base);
    waiter->definition = (Ecs__RegisterTaskDefinitionRequest *)message_copy(&definition->base);
    waiter->secrets = mem_new_array(Worker__Secret *, secrets->count);
    while (waiter->secret_count < secrets->count) {
        const Worker__Secret *secret = secrets->items[waiter->secret_count];

        waiter->secrets[waiter->secret_count++] = (Worker__Secret *)message_copy(&secret->base);
    }
    waiter->locations = *locations;
    list_append(&sequencer->waiters, &waiter->link);
}

static void start(struct sequencer *sequencer, const Worker__Assignment *assignment,
                  const Ecs__RegisterTaskDefinitionRequest *definition,
                  const struct given_secrets *secrets, struct locations *locations)
{
    add_writer(sequencer, assignment->task_id, definition, locations);
    log_info("task.start task=%s definition=%s:%u", assignment->task_id, assignment->family,
             assignment->revision);
    sequencer->runtime->ops->start(sequencer->runtime, assignment, definition, secrets);
}

void sequencer_start(struct sequencer *sequencer, const Worker__Assignment *assignment,
                     const Ecs__RegisterTaskDefinitionRequest *definition,
                     const struct given_secrets *secrets)
{
    struct locations locations = find_locations(sequencer, definition, assignment->member_name);

    if (find_blocker(sequencer, &locations))
        add_waiter(sequencer, assignment, definition, secrets, &locations);
    else
        start(sequencer, assignment, definition, secrets, &locations);
}

static void start_waiter(struct sequencer *sequencer, struct waiter *waiter)
{
    const struct given_secrets secrets = {waiter->secrets, waiter->secret_count};

    if (*waiter->blocker)
        report_pending(sequencer, waiter, NULL);
    start(sequencer, waiter->assignment, waiter->definition, &secrets, &waiter->locations);
    drop_waiter(waiter);
}

static void fail_waiter(struct sequencer *sequencer, struct waiter *waiter,
                        const struct writer *blocker)
{
    scope(text_free) char *reason =
        mem_format("CannotStartContainerError: task %s can write to the same volume, was told to "
                   "stop, and cannot be killed",
                   blocker->id);

    report_push(&sequencer->events, report_stopped(waiter->assignment->task_id,
                                                   STATE__STOP_CODE__STOP_TASK_FAILED_TO_START,
                                                   reason, sequencer->wall_ms));
    drop_waiter(waiter);
}

static bool is_overdue(const struct sequencer *sequencer, const struct writer *writer)
{
    return writer->stop_deadline_ms && writer->stop_deadline_ms <= sequencer->steady_ms;
}

/* Start the tasks that no longer need to wait. Returns true if there may be new events. */
static bool advance_waiters(struct sequencer *sequencer)
{
    bool moved = false;

    list_each (link, &sequencer->waiters) {
        struct waiter *waiter = list_entry(link, struct waiter, link);
        const struct writer *blocker = find_blocker(sequencer, &waiter->locations);

        moved |=
            !blocker || strcmp(blocker->id, waiter->blocker) != 0 || is_overdue(sequencer, blocker);
        if (!blocker)
            start_waiter(sequencer, waiter);
        else if (is_overdue(sequencer, blocker))
            fail_waiter(sequencer, waiter, blocker);
        else if (strcmp(blocker->id, waiter->blocker) != 0)
            report_pending(sequencer, waiter, blocker);
    }
    return moved;
}

/* ---- orders and events */

static void stop_later(struct sequencer *sequencer, const char *task_id, uint32_t after_ms)
{
    struct delayed_stop *delayed_stop = mem_new(struct delayed_stop);

    snprintf(delayed_stop->id, sizeof delayed_stop->id, "%s", task_id);
    delayed_stop->after_ms = after_ms < STOP_DELAY_MAX_MS ? after_ms : STOP_DELAY_MAX_MS;
    list_append(&sequencer->delayed_stops, &delayed_stop->link);
}

void sequencer_stop(struct sequencer *sequencer, const char *task_id, uint32_t after_ms)
{
    struct writer *writer = find_writer(sequencer, task_id);
    struct waiter *waiter = find_waiter(sequencer, task_id);

    if (waiter) {
        report_push(&sequencer->events,
                    report_stopped(task_id, STATE__STOP_CODE__STOP_NONE, "", sequencer->wall_ms));
        drop_waiter(waiter);
        return;
    }
    if (writer)
        writer->is_stopping = true;
    if (after_ms)
        stop_later(sequencer, task_id, after_ms);
    else
        sequencer->runtime->ops->stop(sequencer->runtime, task_id);
}

void sequencer_drain(struct sequencer *sequencer, const char *task_id)
{
    struct writer *writer = find_writer(sequencer, task_id);

    if (writer)
        writer->is_draining = true;
}

static void run_due_stops(struct sequencer *sequencer)
{
    list_each (link, &sequencer->delayed_stops) {
        struct delayed_stop *delayed_stop = list_entry(link, struct delayed_stop, link);

        if (!delayed_stop->stop_ms)
            delayed_stop->stop_ms = sequencer->steady_ms + delayed_stop->after_ms;
        if (delayed_stop->stop_ms > sequencer->steady_ms)
            continue;
        sequencer->runtime->ops->stop(sequencer->runtime, delayed_stop->id);
        drop_delayed_stop(delayed_stop);
    }
}

static void observe_report(struct sequencer *sequencer, const Command__TaskReport *report)
{
    struct writer *writer = find_writer(sequencer, report->task_id);

    if (!writer)
        return;
    if (report->state == STATE__TASK_STATE__TASK_STOPPED)
        drop_writer(writer);
    else if (report->state > STATE__TASK_STATE__TASK_RUNNING) /* It may also stop by itself. */
        writer->is_stopping = true;
}

Command__TaskReport *sequencer_next(struct sequencer *sequencer)
{
    Command__TaskReport *report;

    while (list_is_empty(&sequencer->events)) {
        report = sequencer->runtime->ops->next(sequencer->runtime);
        if (report) {
            observe_report(sequencer, report);
            return report;
        }
        if (!advance_waiters(sequencer))
            return NULL;
    }
    return report_pop(&sequencer->events);
}

void sequencer_confirm_adopted(struct sequencer *sequencer)
{
    list_each (link, &sequencer->writers)
        list_entry(link, struct writer, link)->may_be_stopping = false;
}

void sequencer_turn(struct sequencer *sequencer, uint64_t steady_ms, uint64_t wall_ms)
{
    sequencer->steady_ms = steady_ms;
    sequencer->wall_ms = wall_ms;
    run_due_stops(sequencer);
    list_each (link, &sequencer->writers) {
        struct writer *writer = list_entry(link, struct writer, link);

        if (writer->is_stopping && !writer->stop_deadline_ms)
            writer->stop_deadline_ms = steady_ms + writer->stop_timeout_ms;
    }
}

uint64_t sequencer_deadline_ms(const struct sequencer *sequencer)
{
    uint64_t deadline_ms = UINT64_MAX;

    list_each (link, &sequencer->delayed_stops) {
        const struct delayed_stop *delayed_stop = list_entry(link, struct delayed_stop, link);

        if (delayed_stop->stop_ms < deadline_ms)
            deadline_ms = delayed_stop->stop_ms;
    }
    list_each (link, &sequencer->waiters) {
        const struct waiter *waiter = list_entry(link, struct waiter, link);
        const struct writer *blocker = find_blocker(sequencer, &waiter->locations);

        if (blocker && blocker->stop_deadline_ms && blocker->stop_deadline_ms < deadline_ms)
            deadline_ms = blocker->stop_deadline_ms;
    }
    return deadline_ms;
}
