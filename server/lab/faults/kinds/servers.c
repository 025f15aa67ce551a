/*
 * Outages of the servers that tasks and workers depend on: DNS servers and image registries.
 */
#include <errno.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/network/containers/filters.h"
#include "server/lab/network/containers/task_location.h"
#include "server/worker/impair/offline.h"

#define HINT "containers need root or deploy/rootless, and a new lab without --runtime process"

/* ---- DNS */

char *fault_dns_lacks(const struct layout_options *options)
{
    return layout_has_containers(options)
               ? NULL
               : mem_string("plain processes use the machine's own DNS servers; " HINT);
}

static void read_dns(struct fault *fault, struct words *words, const struct layout *layout)
{
    fault_read_target(fault, words, layout);
}

static bool has_worker(const struct target *target, const struct daemon *daemon)
{
    for (size_t i = daemon->layout->manager_count; i < daemon->layout->node_count; i++)
        if (target_has_node(target, &daemon->inventory, i))
            return true;
    return false;
}

static char *begin_dns(struct fault *fault, struct daemon *daemon)
{
    const struct target *target = &fault->targets[0];
    scope(text_free) char *lack = filters_lack(daemon->filters);
    size_t reached = 0, missed = 0;

    for (size_t i = 0; i < daemon->inventory.count; i++) {
        const struct lab_task *task = &daemon->inventory.tasks[i];

        if (target_has_task(target, task))
            ++*(task_location_is_on_machine(task) ? &missed : &reached);
    }
    if (lack)
        return mem_format("%s: %s", fault->text, lack);
    if (!has_worker(target, daemon))
        return mem_format("%s: no task can run there", fault->text);
    if (reached == 0 && missed > 0)
        return mem_format("%s: these tasks use the machine's own DNS servers, as plain processes "
                          "and networkMode host do",
                          fault->text);
    filters_block_dns(daemon->filters, fault);
    fault_report(fault, "tasks whose DNS queries get no answer: %zu", reached);
    if (missed > 0) {
        fault_report(fault, "not affected, because they use the machine's own DNS servers: %zu",
                     missed);
        touched_doubt(fault->touched, "was only partly applied");
    }
    return NULL;
}

static bool maintain_dns(struct fault *fault, struct daemon *daemon)
{
    (void)fault;
    filters_sync_tasks(daemon->filters);
    return true;
}

static void count_dns(const struct fault *fault, struct daemon *daemon, json_t *tally)
{
    touched_add(tally, TOUCHED_QUERIES, filters_count(daemon->filters, fault));
}

static void end_dns(struct fault *fault, struct daemon *daemon)
{
    filters_unblock_dns(daemon->filters, fault);
}

const struct fault_kind fault_dns_down = {
    .name = "dns-down",
    .usage = "TARGET",
    .summary = "DNS queries from containers get no answer",
    .lacks = fault_dns_lacks,
    .filters = FAULT_FILTERS_ONLY,
    .read = read_dns,
    .begin = begin_dns,
    .maintain = maintain_dns,
    .count = count_dns,
    .end = end_dns,
};

/* ---- registries */

/* Indexed by node. A worker stays offline even after the target's tasks have left it. */
struct outage {
    bool *is_offline;
};

static char *registry_lacks(const struct layout_options *options)
{
    return layout_has_containers(options) ? NULL
                                          : mem_string("plain processes have no images; " HINT);
}

static void read_registry(struct fault *fault, struct words *words, const struct layout *layout)
{
    char all[] = "*";
    struct words implied = {0};

    if (words->next < words->count && !words_peek(words, "for")) {
        fault_read_target(fault, words, layout);
        return;
    }
    words_split(&implied, all);
    fault_read_target(fault, &implied, layout);
    words_fini(&implied);
}

/* A spare worker has no directory before it starts. */
static int take_offline(struct fault *fault, const struct daemon *daemon, size_t *out_count)
{
    struct outage *outage = fault->own;

    *out_count = 0;
    for (size_t i = daemon->layout->manager_count; i < daemon->layout->node_count; i++) {
        if (!outage->is_offline[i] && target_has_node(&fault->targets[0], &daemon->inventory, i)) {
            scope(text_free) char *dir = daemon_node_dir(daemon, i);
            int r = offline_set(dir, true);

            if (r < 0 && r != -ENOENT)
                return r;
            outage->is_offline[i] = r == 0;
            touched_add(fault->touched, TOUCHED_NODES, r == 0);
        }
        *out_count += outage->is_offline[i];
    }
    return 0;
}

static bool another_holds(const struct fault *fault, const struct daemon *daemon, size_t node)
{
    const struct fault *other;

    for (size_t i = 0; (other = active_faults_at(daemon->active_faults, i)); i++)
        if (other->kind == fault->kind && ((struct outage *)other->own)->is_offline[node])
            return true;
    return false;
}

static void end_registry(struct fault *fault, struct daemon *daemon)
{
    struct outage *outage = fault->own;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        scope(text_free) char *dir = daemon_node_dir(daemon, i);
        int r =
            outage->is_offline[i] && !another_holds(fault, daemon, i) ? offline_set(dir, false) : 0;

        if (r < 0 && r != -ENOENT)
            fault_report(fault, "%s still cannot reach registries: %s",
                         daemon->layout->nodes[i].name, strerror(-r));
    }
    free(steal(outage->is_offline));
}

static char *begin_registry(struct fault *fault, struct daemon *daemon)
{
    struct outage *outage = fault->own;
    size_t count;
    int r;

    outage->is_offline = mem_new_array(bool, daemon->layout->node_count);
    r = take_offline(fault, daemon, &count);
    if (r < 0 || count == 0) {
        end_registry(fault, daemon);
        return mem_format("%s: %s", fault->text, r < 0 ? strerror(-r) : "no worker is there");
    }
    fault_report(fault, "workers that cannot reach any registry: %zu", count);
    return NULL;
}

static bool maintain_registry(struct fault *fault, struct daemon *daemon)
{
    size_t count;

    take_offline(fault, daemon, &count);
    return true;
}

const struct fault_kind fault_registry_down = {
    .name = "registry-down",
    .usage = "[TARGET]",
    .summary = "workers cannot pull images, and keep using the ones they have",
    .own_size = sizeof(struct outage),
    .lacks = registry_lacks,
    .read = read_registry,
    .begin = begin_registry,
    .maintain = maintain_registry,
    .end = end_registry,
};
