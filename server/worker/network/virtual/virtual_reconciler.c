#include "server/worker/network/virtual/virtual_reconciler.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/container_names.h"
#include "server/worker/network/network_record.h"
#include "server/worker/network/virtual/virtual_rules.h"
#include "server/worker/network/virtual/virtual_task.h"

/* nft spends most of its time waiting for the kernel, so several tasks are updated at once. */
enum { EXTRA_THREADS = 7 };

struct reconciler {
    char *dir;
    /* As of the last round: the packed services with the silent subnets, and the rules for a task
     * that is in none of the services, with all fixed addresses. `rules` is empty if some task may
     * have others. */
    struct buffer services, rules;
};

/* An update of all tasks, shared by its threads. */
struct pass {
    const struct worker_net *net;
    const struct records *records;
    const Network__Layout *layout;
    struct silent_machines silent;
    enum virtual_change change;
    atomic_size_t next;
    _Atomic(char *) problem;
};

static void *update_tasks(void *context)
{
    struct pass *pass = context;

    for (size_t i; (i = pass->next++) < pass->records->count;) {
        const Supervise__Network *network = pass->records->list[i];
        scope(text_free) char *problem =
            virtual_task_update(pass->net, network, pass->layout, pass->silent, pass->change);

        if (problem)
            free(atomic_exchange(&pass->problem,
                                 mem_format("task %s: %s", network->task_id, problem)));
    }
    return NULL;
}

static char *run_pass(struct pass *pass)
{
    pthread_t threads[EXTRA_THREADS];
    size_t count = 0;

    while (pass->change != VIRTUAL_UNCHANGED && pass->layout->n_virtual_services > 0 &&
           count < EXTRA_THREADS && count + 1 < pass->records->count &&
           pthread_create(&threads[count], NULL, update_tasks, pass) == 0)
        count++;
    update_tasks(pass);
    while (count > 0)
        pthread_join(threads[--count], NULL);
    return pass->problem;
}

/* The worker network is not locked: a record that appears later belongs to a task that reads the
 * saved map itself. */
static char *update_all(const char *dir, const struct map_round *round, enum virtual_change change)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    scope(records_free) struct records records = {0};
    int r = worker_net_find(dir, &net);

    if (r == 0)
        r = records_read(net, &records);
    if (r < 0)
        return mem_format("%s (%s)", strerror(-r), err_trace());
    return run_pass(&(struct pass){.net = net,
                                   .records = &records,
                                   .layout = round->map->layout,
                                   .silent = round->silent,
                                   .change = change});
}

/* Return whether `now` differs from *last, which it replaces. Takes ownership of `now`. */
static bool replace(struct buffer *last, struct buffer now)
{
    bool differs = !buffer_equals(last, &now);

    buffer_fini(last);
    *last = now;
    return differs;
}

/* Append what decides where tasks' fixed addresses lead. */
static void append_fixed_addresses(const Network__Layout *layout, struct buffer *out)
{
    for (size_t i = 0; i < layout->n_virtual_services; i++) {
        const Network__VirtualService *service = layout->virtual_services[i];
        uint32_t address;

        for (size_t j = 0; j < service->n_container_names; j++)
            for (size_t k = 0;
                 k < service->n_group_ids &&
                 container_name_is_fixed_address(service->container_names[j], &address);
                 k++)
                buffer_append_format(out, "%u %u %s\n", service->address, address,
                                     service->group_ids[k]);
    }
}

static enum virtual_change record_change(struct reconciler *reconciler,
                                         const struct map_round *round)
{
    const Network__Layout *layout = round->map->layout;
    Network__Layout part = NETWORK__LAYOUT__INIT;
    struct buffer services = {0}, rules = {0};

    part.virtual_services = layout->virtual_services;
    part.n_virtual_services = layout->n_virtual_services;
    if (part.n_virtual_services > 0)
        network__layout__pack(&part,
                              buffer_extend(&services, network__layout__get_packed_size(&part)));
    for (size_t i = 0; i < round->silent.count && part.n_virtual_services > 0; i++)
        buffer_append(&services, &round->silent.list[i].subnet, sizeof(uint32_t));
    if (!replace(&reconciler->services, services) && reconciler->rules.len > 0)
        return VIRTUAL_UNCHANGED;
    virtual_rules_write(&(struct virtual_client){.layout = layout, .silent = round->silent},
                        &rules);
    append_fixed_addresses(layout, &rules);
    return replace(&reconciler->rules, rules) ? VIRTUAL_TARGETS : VIRTUAL_TASKS;
}

static char *reconcile(void *context, const struct map_round *round)
{
    struct reconciler *reconciler = context;
    enum virtual_change change;
    char *problem;

    if (!round->map)
        return NULL;
    change = record_change(reconciler, round);
    if (change == VIRTUAL_UNCHANGED && (!round->is_check || reconciler->services.len == 0))
        return NULL;
    problem = update_all(reconciler->dir, round, change);
    if (problem)
        buffer_clear(&reconciler->rules);
    return problem;
}

static void close_reconciler(void *context)
{
    struct reconciler *reconciler = context;

    buffer_fini(&reconciler->services);
    buffer_fini(&reconciler->rules);
    free(reconciler->dir);
    free(reconciler);
}

struct map_reconciler virtual_reconciler(const char *dir)
{
    struct reconciler *reconciler = mem_new(struct reconciler);

    reconciler->dir = mem_string(dir);
    return (struct map_reconciler){.name = "virtual",
                                   .reconcile = reconcile,
                                   .close = close_reconciler,
                                   .context = reconciler};
}
