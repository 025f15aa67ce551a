/*
 * L5: deleted and stopped tasks disappear from the workers: every running task is in the tables and
 * desired to run. A deleted service also finishes draining, unless it waits for a lost member.
 */
#include "proto/state.pb-c.h"
#include "tests/sim/check_internal.h"

struct vanished {
    struct checker checker;
    /* size_t, by task id: the number of the last inspection at which it was desired to run. */
    struct idmap wanted;
    struct idmap runs;     /* uint64_t, by task id: since when it has been running unwanted. */
    struct idmap services; /* uint64_t, by seq: since when the service has been draining. */
    size_t inspections;
};

static void init(struct checker *checker)
{
    struct vanished *v = (struct vanished *)checker;

    v->wanted.size = sizeof(size_t);
    v->runs.size = v->services.size = sizeof(uint64_t);
}

static void fini(struct checker *checker)
{
    struct vanished *v = (struct vanished *)checker;

    idmap_fini(&v->wanted);
    idmap_fini(&v->runs);
    idmap_fini(&v->services);
}

static void note_wanted(struct vanished *v)
{
    const struct seen_rows *rows = &check_picture(&v->checker)->rows;

    v->inspections++;
    for (size_t i = 0; i < rows->task_count; i++) {
        const struct fact *task = &rows->tasks[i];

        if (!task->task.desired_stopped && task->task.state != STATE__TASK_STATE__TASK_STOPPED)
            *(size_t *)idmap_find_or_add(&v->wanted, task->task.id) = v->inspections;
    }
}

static void on_runs(struct vanished *v)
{
    const struct picture *picture = check_picture(&v->checker);
    uint64_t bound_ms = check_configuration(&v->checker)->vanish_ms;

    for (size_t i = 0; i < picture->runs.count; i++) {
        struct fact_id id;
        const struct seen_run *run = idmap_at(&picture->runs, i, &id);
        const size_t *wanted = run->live ? idmap_find(&v->wanted, id) : NULL;
        uint64_t *since_us;

        if (!run->live)
            continue;
        since_us = idmap_find_or_add(&v->runs, id);
        if (check_overdue(&v->checker, since_us, !wanted || *wanted != v->inspections, bound_ms))
            check_fail(&v->checker,
                       "task " ID_FORMAT " runs on w%u, and nobody wants it since %" PRIu64 " us",
                       ID_ARGS(id), run->node, *since_us);
    }
}

/* Return whether the service reports a wait, and has only tasks on lost workers left. A member
 * there may still run, so its name stays taken until the worker returns or is removed. */
static bool waits_for_lost_workers(const struct picture *picture, const struct fact *service)
{
    bool has_task = false;

    for (size_t i = 0; i < picture->rows.task_count; i++) {
        const struct fact *task = &picture->rows.tasks[i], *worker;

        if (task->task.service_seq != service->service.seq ||
            task->task.state == STATE__TASK_STATE__TASK_STOPPED)
            continue;
        worker = picture_worker_row(picture, task->task.worker_seq);
        if (!task->task.silent || !worker || worker->worker.connected ||
            worker->worker.status == STATE__WORKER_STATUS__WORKER_INACTIVE)
            return false;
        has_task = true;
    }
    return has_task && service->service.waits > 0;
}

static void on_services(struct vanished *v)
{
    const struct seen_rows *rows = &check_picture(&v->checker)->rows;

    for (size_t i = 0; i < rows->service_count; i++) {
        const struct fact *service = &rows->services[i];
        uint64_t *since_us = idmap_find_or_add(&v->services, id_of_number(service->service.seq));

        if (check_overdue(&v->checker, since_us,
                          service->service.status == STATE__SERVICE_STATUS__SERVICE_DRAINING &&
                              !waits_for_lost_workers(check_picture(&v->checker), service),
                          check_configuration(&v->checker)->vanish_ms))
            check_fail(&v->checker, "service %s was deleted, and is DRAINING since %" PRIu64 " us",
                       service->service.name, *since_us);
    }
}

static void on_fact(struct checker *checker, const struct fact *fact)
{
    struct vanished *v = (struct vanished *)checker;

    if (fact->at.some)
        return;
    note_wanted(v);
    on_runs(v);
    on_services(v);
}

const struct checker_type check_vanished = {
    .name = "L5",
    .size = sizeof(struct vanished),
    .kinds = FACT_BIT(FACT_SCAN_DONE),
    .init = init,
    .on_fact = on_fact,
    .fini = fini,
};
