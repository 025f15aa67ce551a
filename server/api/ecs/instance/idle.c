#include "server/api/ecs/instance/idle.h"

#include <errno.h>

#include "server/api/ecs/service/apply.h"

static int is_daemon(struct txn *txn, uint64_t service_seq, bool *out)
{
    State__Service *service;
    int r = service_seq ? table_service(txn, service_seq, &service) : TABLE_ABSENT;

    *out = false;
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    *out = daemon_requested(service->spec);
    state__service__free_unpacked(service, NULL);
    return 0;
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    bool *is_idle = context;
    State__Task *task;
    int r = table_task(txn, seq, &task);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    r = is_daemon(txn, task->service_seq, is_idle);
    state__task__free_unpacked(task, NULL);
    return r < 0 ? err_up(r) : !*is_idle;
}

int worker_is_idle(struct txn *txn, uint64_t worker_seq, bool *out)
{
    *out = true;
    return err_up(table_tasks_of_worker(txn, worker_seq, 0, each_task, out));
}
