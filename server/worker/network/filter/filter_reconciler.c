#include "server/worker/network/filter/filter_reconciler.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/map_needs.h"
#include "server/model/network/worker_groups.h"
#include "server/net/local.h"
#include "server/system/log.h"
#include "server/worker/balancer/haproxy/master_request.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/filter/filter_files.h"
#include "server/worker/network/filter/filter_kernel.h"
#include "server/worker/network/filter/filter_listeners.h"
#include "server/worker/network/nft.h"
#include "storage/files/file.h"

struct reconciler {
    char *dir, *table, *worker_id, *impairment;
    struct worker_groups groups;
    bool runs_containers, serves_balancers;
    bool is_waived, is_prepared;
    bool had_table;         /* As of the last round. */
    Network__Node *sockets; /* The node's, before the last update; NULL if there was none. */
    bool has_warned_of_listeners, has_warned_of_groups;
    uint32_t generation; /* The kernel's generation when its tables were last verified. */
};

static int prepare(struct reconciler *reconciler)
{
    Network__Peer worker = NETWORK__PEER__INIT;
    char *group_ids[LIMIT_SECURITY_GROUPS];
    int r;

    for (size_t i = 0; i < reconciler->groups.count; i++)
        group_ids[i] = reconciler->groups.ids[i];
    worker.worker_id = reconciler->worker_id;
    worker.group_ids = group_ids;
    worker.n_group_ids = reconciler->groups.count;
    r = (reconciler->runs_containers || reconciler->serves_balancers) && !reconciler->impairment
            ? filter_enable(reconciler->dir, &worker, reconciler->serves_balancers)
            : filter_disable(reconciler->dir);
    if (r == 0)
        r = filter_set_waived(reconciler->dir, reconciler->is_waived);
    reconciler->is_prepared = r == 0;
    return err_up(r);
}

/* ---- warnings about traffic that users may wrongly believe is filtered */

static void log_problem(const char *what, const char *reason)
{
    log_warning("filter.absent unguarded=%s error=\"%s\"", what, reason);
}

static bool has_guarded_listeners(const struct map_round *round)
{
    const Network__Layout *layout = round->map->layout;

    for (size_t i = 0; i < layout->n_nodes; i++) {
        const Network__Node *node = layout->nodes[i];

        for (size_t j = 0; node->worker_seq == round->own->seq && j < node->n_listeners; j++)
            if (listener_is_guarded(node->listeners[j]))
                return true;
    }
    return false;
}

static void warn_of_unguarded(struct reconciler *reconciler, const struct map_round *round)
{
    if (reconciler->impairment && !reconciler->has_warned_of_listeners &&
        has_guarded_listeners(round)) {
        log_problem("listeners", reconciler->impairment);
        reconciler->has_warned_of_listeners = true;
    }
    if (!reconciler->runs_containers && !reconciler->has_warned_of_groups &&
        round->own->n_group_ids > 0) {
        log_problem(
            "tasks",
            "the worker's security groups protect the ports of containers, not of plain processes");
        reconciler->has_warned_of_groups = true;
    }
}

/* ---- rounds */

/* Listing the tables is expensive, and unnecessary while none has changed. */
static int update(struct reconciler *reconciler, const struct map_round *round, char **out_problem)
{
    uint32_t generation = round->is_check ? kernel_generation() : 0;
    bool verifies = round->is_check && (generation == 0 || generation != reconciler->generation);
    int r;

    filter_sockets_free(reconciler->sockets);
    reconciler->sockets =
        reconciler->serves_balancers ? filter_read_sockets(reconciler->dir) : NULL;
    r = filter_update(reconciler->dir, round->map, verifies, out_problem);
    reconciler->had_table = nft_has_table(NFPROTO_INET, reconciler->table);
    if (r == 0 && verifies)
        reconciler->generation = generation;
    return r < 0 ? err_up(r) : r;
}

/* Callers rely on ISOLATION_INBOUND, so the rules come first. After a failure the previous ones are
 * still in force. */
static void report_isolation(const struct map_round *round, bool is_applied)
{
    Network__Isolation *isolation = &round->host->isolation;

    if (round->map && map_isolates_inbound(round->map) &&
        (is_applied || *isolation == NETWORK__ISOLATION__ISOLATION_INBOUND))
        *isolation = NETWORK__ISOLATION__ISOLATION_INBOUND;
    else
        *isolation = NETWORK__ISOLATION__ISOLATION_PENDING;
}

static char *reconcile(void *context, const struct map_round *round)
{
    struct reconciler *reconciler = context;
    char *problem = NULL;
    int r = reconciler->is_prepared ? 0 : prepare(reconciler);
    bool is_on = r == 0 && round->map && filter_is_on(reconciler->dir);

    if (round->map && round->own)
        warn_of_unguarded(reconciler, round);
    if (is_on)
        r = update(reconciler, round, &problem);
    report_isolation(round, is_on && r == 0 && round->is_saved);
    return r < 0 ? mem_format("%s (%s)", strerror(-r), err_trace()) : problem;
}

static bool have_sockets_changed(const struct reconciler *reconciler)
{
    scope(filter_sockets_free) Network__Node *now =
        reconciler->sockets ? filter_read_sockets(reconciler->dir) : NULL;

    return now && !message_equals(&now->base, &reconciler->sockets->base);
}

static bool has_drifted(void *context)
{
    struct reconciler *reconciler = context;
    bool had_table = reconciler->had_table;

    reconciler->had_table = had_table && nft_has_table(NFPROTO_INET, reconciler->table);
    return (had_table && !reconciler->had_table) || have_sockets_changed(reconciler);
}

/* ---- lifecycle */

static bool proxy_is_listening(const char *dir)
{
    scope(text_free) char *node = mem_format("%s/balancer", dir);
    scope(file_close) int fd = -1;
    int r = local_dial(node, MASTER_SOCKET, &fd);

    return r != -ENOENT && r != -ECONNREFUSED;
}

/* Tasks and HAProxy outlive the agent, and so do their rules. */
static void close_reconciler(void *context)
{
    struct reconciler *reconciler = context;
    scope(text_free) char *problem = NULL;
    int r =
        proxy_is_listening(reconciler->dir) ? 0 : filter_end_listeners(reconciler->dir, &problem);

    if (r != 0)
        log_error("filter.left_behind error=\"%s\"", r < 0 ? strerror(-r) : problem);
    filter_sockets_free(reconciler->sockets);
    free(reconciler->impairment);
    free(reconciler->worker_id);
    free(reconciler->table);
    free(reconciler->dir);
    free(reconciler);
}

static void read_groups(const Worker__RegisterRequest *identity, struct worker_groups *out)
{
    for (size_t i = 0; i < identity->n_attributes; i++) {
        const Ecs__Attribute *attribute = identity->attributes[i];

        if (!strcmp(attribute->name, WORKER_GROUPS_ATTRIBUTE) && attribute->value &&
            !worker_groups_parse(attribute->value, out))
            out->count = 0;
    }
}

/* A node serves its saved configuration before the first round, and needs the rules for that. */
static void restore_listener_rules(const char *dir)
{
    scope(filter_sockets_free) Network__Node *sockets = filter_read_sockets(dir);
    scope(text_free) char *problem = NULL;

    if (sockets->n_listeners > 0)
        (void)filter_update(dir, NULL, false, &problem);
}

struct map_reconciler filter_reconciler_open(const struct filter_reconciler_config *config)
{
    struct reconciler *reconciler = mem_new(struct reconciler);

    reconciler->dir = mem_string(config->dir);
    reconciler->table = filter_table_name(config->dir);
    reconciler->worker_id = mem_string(config->identity->worker_id);
    reconciler->impairment = mem_string(config->impairment);
    reconciler->is_waived = config->is_waived;
    reconciler->runs_containers = config->runs_containers;
    reconciler->serves_balancers = config->serves_balancers;
    read_groups(config->identity, &reconciler->groups);
    if (reconciler->runs_containers && reconciler->impairment)
        log_problem("tasks", reconciler->impairment);
    if (prepare(reconciler) == 0) /* The first round retries both steps, and reports any error. */
        restore_listener_rules(reconciler->dir);
    return (struct map_reconciler){.name = "filter",
                                   .reconcile = reconcile,
                                   .close = close_reconciler,
                                   .context = reconciler,
                                   .has_drifted = has_drifted};
}
