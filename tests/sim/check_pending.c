/*
 * L4: nothing stays pending while there is capacity. A service with fewer tasks than desired gets
 * one if some worker has capacity for it, a placed task starts, and a service's task leaves a
 * DRAINING worker.
 *
 * Services whose tasks fail are excluded, because their starts back off. So are services with fixed
 * ports, because CPU and memory do not determine whether they fit, and services that wait for a
 * particular worker.
 */
#include "proto/state.pb-c.h"
#include "tests/sim/check_internal.h"

struct pending {
    struct checker checker;
    struct idmap services; /* uint64_t, by seq: since when the service has been waiting. */
    struct idmap tasks;    /* uint64_t, by id: since when the task has been waiting. */
    struct idmap leaving;  /* uint64_t, by id: since when the task could have moved elsewhere. */
};

static void init(struct checker *checker)
{
    struct pending *p = (struct pending *)checker;

    p->services.size = p->tasks.size = p->leaving.size = sizeof(uint64_t);
}

static void fini(struct checker *checker)
{
    struct pending *p = (struct pending *)checker;

    idmap_fini(&p->services);
    idmap_fini(&p->tasks);
    idmap_fini(&p->leaving);
}

static const struct fact *find_free_worker(struct pending *p, const struct fact *service)
{
    const struct seen_rows *rows = &check_picture(&p->checker)->rows;

    for (size_t i = 0; i < rows->worker_count; i++)
        if (row_has_capacity(&rows->workers[i], service->service.cpu, service->service.memory))
            return &rows->workers[i];
    return NULL;
}

static bool waits(const struct fact *service)
{
    return service->service.status == STATE__SERVICE_STATUS__SERVICE_ACTIVE &&
           service->service.failures == 0 && service->service.ports == 0 &&
           service->service.waits == 0 &&
           service->service.running + service->service.pending < service->service.desired;
}

static void on_service(struct pending *p, const struct fact *service)
{
    uint64_t *since_us = idmap_find_or_add(&p->services, id_of_number(service->service.seq));
    const struct fact *free_worker = waits(service) ? find_free_worker(p, service) : NULL;

    if (check_overdue(&p->checker, since_us, free_worker != NULL,
                      check_configuration(&p->checker)->desired_ms) &&
        free_worker)
        check_fail(&p->checker,
                   "service %s has %" PRIu64 " running and %" PRIu64 " pending of %" PRIu64
                   " tasks since %" PRIu64 " us, and worker %" PRIu64 " has room",
                   service->service.name, service->service.running, service->service.pending,
                   service->service.desired, *since_us, free_worker->worker.seq);
}

static void on_task(struct pending *p, const struct fact *task)
{
    uint64_t *since_us = idmap_find_or_add(&p->tasks, task->task.id);
    bool starting = task->task.state < STATE__TASK_STATE__TASK_RUNNING &&
                    !task->task.desired_stopped && !task->task.silent;

    if (check_overdue(&p->checker, since_us, starting,
                      check_configuration(&p->checker)->desired_ms))
        check_fail(&p->checker,
                   "task " ID_FORMAT " on worker %" PRIu64 " does not start, since %" PRIu64 " us",
                   ID_ARGS(task->task.id), task->task.worker_seq, *since_us);
}

static const struct fact *service_of(const struct seen_rows *rows, const struct fact *task)
{
    for (size_t i = 0; i < rows->service_count; i++)
        if (rows->services[i].service.seq == task->task.service_seq)
            return &rows->services[i];
    return NULL;
}

/* If the task runs on a draining worker, return another worker with capacity for it; otherwise
 * NULL. */
static const struct fact *move_target(struct pending *p, const struct fact *task)
{
    const struct picture *picture = check_picture(&p->checker);
    const struct fact *worker = picture_worker_row(picture, task->task.worker_seq);
    const struct fact *service = service_of(&picture->rows, task);

    if (!worker || worker->worker.status != STATE__WORKER_STATUS__WORKER_DRAINING || !service ||
        service->service.failures || service->service.ports || service->service.waits ||
        task->task.desired_stopped || task->task.state != STATE__TASK_STATE__TASK_RUNNING)
        return NULL;
    return find_free_worker(p, service);
}

static void on_leaving(struct pending *p, const struct fact *task)
{
    uint64_t *since_us = idmap_find_or_add(&p->leaving, task->task.id);
    const struct fact *free_worker = move_target(p, task);

    if (check_overdue(&p->checker, since_us, free_worker != NULL,
                      check_configuration(&p->checker)->desired_ms) &&
        free_worker)
        check_fail(&p->checker,
                   "task " ID_FORMAT " stays on worker %" PRIu64 ", which drains, since %" PRIu64
                   " us, and worker %" PRIu64 " has room",
                   ID_ARGS(task->task.id), task->task.worker_seq, *since_us,
                   free_worker->worker.seq);
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    const struct seen_rows *rows = &check_picture(checker)->rows;

    if (fact->at.some)
        return;
    for (size_t i = 0; i < rows->service_count; i++)
        on_service((struct pending *)checker, &rows->services[i]);
    for (size_t i = 0; i < rows->task_count; i++) {
        on_task((struct pending *)checker, &rows->tasks[i]);
        on_leaving((struct pending *)checker, &rows->tasks[i]);
    }
}

const struct checker_type check_pending = {
    .name = "L4",
    .size = sizeof(struct pending),
    .kinds = FACT_BIT(FACT_SCAN_DONE),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
