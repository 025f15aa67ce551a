/*
 * Keeps commands from giving up a machine while the replicated pool needs it. Each check queries
 * the workers themselves, because a report that is seconds old may precede a failure.
 */
#include <stdio.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/cli/machines/machines.h"
#include "server/cli/reply.h"
#include "server/system/clock.h"

enum { POLL_MS = 1000, PRINT_MS = 10000, STALL_MS = 20 * 60 * 1000 };

struct flag pool_guard_flag(bool *out)
{
    return (struct flag){"ignore-pool", NULL, "Proceed even if the replicated pool is not healed",
                         FLAG_AT(out)};
}

bool listed_worker_has_pool(const json_t *worker)
{
    return json_is_true(json_object_get(worker, "hasFileSystemPool"));
}

static bool can_report(const json_t *worker)
{
    return listed_worker_has_pool(worker) && listed_worker_is_member(worker) &&
           json_is_true(json_object_get(worker, "connected"));
}

/* Return NULL, or why the worker has not reported, which the caller frees. */
static char *add_report(const struct operate *operate, const json_t *worker,
                        struct pool_reports *reports)
{
    scope(machine_reply_fini) struct machine_reply reply = machine_describe(operate, worker);

    if (!reply.machine || !reply.machine->pool_replica)
        return mem_format("worker %s does not report on it: %s", reply_text(worker, "name"),
                          reply.machine ? "it runs an earlier version" : reply.problem);
    pool_reports_add(reports, reply.machine->pool_replica);
    return NULL;
}

static bool is_lost(const json_t *lost, const json_t *worker)
{
    for (size_t i = 0; i < json_array_size(lost); i++)
        if (reply_has_text(json_array_get(lost, i), "id", reply_text(worker, "id")))
            return true;
    return false;
}

/* A worker that is silent matters only if it may have a replica that the others do not know. */
struct pool_health pool_guard_check(const struct operate *operate, const json_t *lost)
{
    json_auto_t *workers = machines_list(NULL, operate, "ListWorkers", "workers");
    scope(pool_reports_fini) struct pool_reports reports = {0};
    scope(text_free) char *problem = workers ? NULL : mem_string(contact_problem(operate->contact));
    const json_t *worker;
    size_t i;

    json_array_foreach(workers, i, worker)
    {
        scope(text_free) char *failure = can_report(worker) && !is_lost(lost, worker)
                                             ? add_report(operate, worker, &reports)
                                             : NULL;

        if (!problem)
            problem = steal(failure);
    }
    if (problem && reports.count == 0)
        return (struct pool_health){.state = POOL_UNKNOWN, .text = steal(problem)};
    return pool_judge(&reports, lost != NULL);
}

bool pool_guard_progresses(const struct pool_health *health, uint64_t *backlog)
{
    const uint64_t before = *backlog;

    *backlog = health->backlog;
    return health->state == POOL_HEALING && health->backlog < before;
}

/* Healing a directory adds its files to the index, which one listing may miss. So two checks in a
 * row must pass. */
bool pool_guard_await(const char *program, const struct operate *operate, const json_t *lost)
{
    uint64_t deadline_ms = clock_steady_ms() + STALL_MS, print_ms = 0, backlog = 0;

    for (unsigned healed_count = 0;; uv_sleep(POLL_MS)) {
        scope(pool_health_fini) struct pool_health health = pool_guard_check(operate, lost);
        const uint64_t now_ms = clock_steady_ms();

        healed_count = health.state == POOL_HEALED ? healed_count + 1 : 0;
        if (healed_count == 2)
            return true;
        if (healed_count > 0)
            continue;
        if (pool_guard_progresses(&health, &backlog))
            deadline_ms = now_ms + STALL_MS;
        if (health.state != POOL_HEALING || now_ms >= deadline_ms)
            return !cli_failed(program,
                               "the pool may need this machine's files: %s. Repair the pool "
                               "(" POOL_GUIDE "), or use --ignore-pool",
                               health.text);
        if (now_ms >= print_ms) {
            fprintf(stderr, "waiting for the pool: %s\n", health.text);
            print_ms = now_ms + PRINT_MS;
        }
    }
}

bool pool_guard_await_for(const char *program, const struct operate *operate, const char *name)
{
    json_auto_t *workers = machines_list(program, operate, "ListWorkers", "workers");
    const json_t *worker;
    size_t i;

    json_array_foreach(workers, i, worker)
    {
        if (listed_node_is_named(worker, name) && can_report(worker))
            return pool_guard_await(program, operate, NULL);
    }
    return workers != NULL;
}
