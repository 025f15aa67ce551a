#include "server/worker/session/report.h"

#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"

struct queued {
    struct list link;
    Command__TaskReport *report;
};

Command__TaskReport *report_new(const char *task_id, State__TaskState state)
{
    Command__TaskReport *report = mem_new(Command__TaskReport);

    command__task_report__init(report);
    report->task_id = mem_string(task_id);
    report->state = state;
    return report;
}

void report_free(Command__TaskReport *report)
{
    if (report)
        command__task_report__free_unpacked(report, NULL);
}

Command__TaskReport *report_copy(const Command__TaskReport *report)
{
    return (Command__TaskReport *)message_copy(&report->base);
}

Command__TaskReport *report_stopped(const char *task_id, State__StopCode code, const char *reason,
                                    uint64_t now_ms)
{
    Command__TaskReport *report = report_new(task_id, STATE__TASK_STATE__TASK_STOPPED);

    report->stop_code = code;
    report->stopped_ms = now_ms;
    report_set_reason(report, reason);
    return report;
}

void report_set_reason(Command__TaskReport *report, const char *reason)
{
    message_set_text(&report->reason, mem_string(reason));
}

void report_add_container(Command__TaskReport *report, const char *name, const char *reason)
{
    State__Container *container = mem_new(State__Container);

    state__container__init(container);
    container->name = mem_string(name);
    container->state = report->state;
    container->reason = mem_string(reason);
    report->containers = mem_resize(report->containers, report->n_containers + 1, sizeof(void *));
    report->containers[report->n_containers++] = container;
}

void report_push(struct list *queue, Command__TaskReport *report)
{
    struct queued *queued = mem_new(struct queued);

    queued->report = report;
    list_append(queue, &queued->link);
}

Command__TaskReport *report_pop(struct list *queue)
{
    struct queued *queued;
    Command__TaskReport *report;

    if (list_is_empty(queue))
        return NULL;
    queued = list_entry(queue->next, struct queued, link);
    report = queued->report;
    list_remove(&queued->link);
    free(queued);
    return report;
}
