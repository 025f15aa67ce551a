/*
 * The tasks that the DNS server serves, each with a port in each of its namespaces. They are kept
 * in sync with the worker's network records (network_record.h).
 */
#pragma once

#include "server/base/list.h"
#include "server/system/log.h"
#include "server/worker/network/names/name_port.h"

struct served_tasks {
    uv_loop_t *loop;
    const char *dir; /* The worker's directory. */
    void (*on_query)(void *context, struct name_request *request, struct bytes message);
    void *context;

    struct list tasks; /* Needs list_init(). */
    uint64_t ports_opened;
    bool is_complete; /* Every task with a record is in `tasks`. */
    struct log_quota failed;
};

/* Call when the task's record has changed or is gone. */
void served_tasks_update(struct served_tasks *served, const char *task_id);

/* Catch up with changes that were not notified, and retry earlier failures. */
void served_tasks_sweep(struct served_tasks *served);

void served_tasks_close(struct served_tasks *served);
