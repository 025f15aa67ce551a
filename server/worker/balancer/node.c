#include "server/worker/balancer/node.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/balancing/measurements.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/balancer/bind_trial.h"
#include "server/worker/balancer/haproxy/proxy_actions.h"
#include "server/worker/balancer/node_files.h"
#include "server/worker/balancer/node_internal.h"

/* ---- targets */

static void on_health_changed(void *context)
{
    struct node *node = context;

    node->health_changed = true;
    node->changed(node->context);
    node_wake(node);
}

void node_decide(struct node *node)
{
    for (size_t i = 0; i < node->configuration->n_groups && node->health_changed; i++)
        node_group_decide(&node->groups[i], node->configuration->groups[i]);
    node->udp.is_stale |= node->health_changed;
    node->health_changed = false;
}

void node_assign_targets(struct node *node)
{
    const struct node_group_config config = {.loop = node->loop,
                                             .dir = node->dir,
                                             .source = node->source,
                                             .changed = on_health_changed,
                                             .context = node};

    for (size_t i = 0; i < node->configuration->n_groups; i++) {
        node_group_use(&node->groups[i], &config, node->configuration->groups[i]);
        node_group_decide(&node->groups[i], node->configuration->groups[i]);
    }
    node->udp.is_stale = true;
    node_try_listeners(node);
    node_invalidate_plan(node);
}

/* ---- the configuration */

static void free_configuration(struct node *node, struct node_group *groups)
{
    for (size_t i = 0; node->configuration && i < node->configuration->n_groups; i++)
        node_group_fini(&groups[i]);
    free(groups);
    for (size_t i = 0; node->configuration && i < node->configuration->n_listeners; i++) {
        free(node->problems[i].whole);
        free(node->problems[i].ipv6);
    }
    free(node->problems);
    if (node->configuration)
        balancer__configuration__free_unpacked(node->configuration, NULL);
}

static size_t find_current_listener(const struct node *node, uint64_t seq)
{
    size_t i = 0;

    while (node->configuration && i < node->configuration->n_listeners &&
           node->configuration->listeners[i]->seq != seq)
        i++;
    return node->configuration && i < node->configuration->n_listeners ? i : SIZE_MAX;
}

/* Carry over the known problems of existing listeners, so that each is logged only once. */
static struct listener_problems *problems_for(struct node *node,
                                              const Balancer__Configuration *next)
{
    struct listener_problems *problems =
        mem_new_array(struct listener_problems, next->n_listeners + 1);

    for (size_t i = 0; i < next->n_listeners; i++) {
        size_t before = find_current_listener(node, next->listeners[i]->seq);

        if (before == SIZE_MAX)
            continue;
        problems[i].whole = steal(node->problems[before].whole);
        problems[i].ipv6 = steal(node->problems[before].ipv6);
    }
    return problems;
}

/* Return the groups for `next`, in its order, carrying over the state of existing groups. */
static struct node_group *groups_for(struct node *node, const Balancer__Configuration *next)
{
    struct node_group *groups = mem_new_array(struct node_group, next->n_groups + 1);

    for (size_t i = 0; i < next->n_groups; i++) {
        groups[i].slots.group = next->groups[i]->seq;
        for (size_t j = 0; node->configuration && j < node->configuration->n_groups; j++) {
            if (node->configuration->groups[j]->seq != next->groups[i]->seq)
                continue;
            groups[i] = node->groups[j];
            node->groups[j] = (struct node_group){0};
        }
    }
    return groups;
}

/* Save the configuration, so that the next agent can continue without any manager. */
static void save_configuration(struct node *node)
{
    Balancer__BalanceResponse saved = BALANCER__BALANCE_RESPONSE__INIT;
    scope(buffer_fini) struct buffer packed = {0};
    size_t len;
    int r;

    saved.version = node->version;
    saved.configuration = node->configuration;
    len = balancer__balance_response__get_packed_size(&saved);
    balancer__balance_response__pack(&saved, buffer_extend(&packed, len));
    r = node_file_write(node->dir, CONFIGURATION_FILE, (struct bytes){packed.base, packed.len});
    if (r < 0)
        log_error("balancer.unwritten dir=\"%s\" error=\"%s\"", node->dir, strerror(-r));
}

static void switch_configuration(struct node *node, uint64_t version,
                                 Balancer__Configuration *configuration)
{
    struct node_group *groups = groups_for(node, configuration);
    struct listener_problems *problems = problems_for(node, configuration);

    requests_use(node->requests, configuration);
    node_record_deleted(node, configuration);
    free_configuration(node, node->groups);
    node->configuration = configuration;
    node->version = version;
    node->groups = groups;
    node->problems = problems;
    if (node->was_polled)
        node_assign_targets(node);
    node_turn(node);
}

/* Drop shared addresses whose port is held by another program; the load balancer's own address is
 * enough. */
static void drop_busy_shared_addresses(const struct node *node,
                                       const Balancer__Configuration *configuration)
{
    for (size_t i = 0; i < configuration->n_listeners; i++) {
        Balancer__Listener *listener = configuration->listeners[i];
        int r = *listener->shared_address
                    ? bind_shared_trial(listener->shared_address, listener->port)
                    : 0;
        scope(text_free) char *why =
            r < 0 ? bind_problem(listener->shared_address, listener->port, r) : NULL;

        size_t before = find_current_listener(node, listener->seq);

        if (!why)
            continue;
        if (before == SIZE_MAX || *node->configuration->listeners[before]->shared_address)
            log_warning("balancer.unshared load_balancer=%s port=%u reason=\"%s\"",
                        listener->load_balancer, listener->port, why);
        message_set_text(&listener->shared_address, mem_string(""));
    }
}

/* The same for floating addresses. A listener that cannot have its own address either is left out
 * and retried as a whole, so it keeps them. */
static void drop_busy_floating_addresses(Balancer__Configuration *configuration,
                                         Balancer__Listener *listener)
{
    size_t kept = 0;

    for (size_t i = 0; i < listener->n_floating_addresses; i++) {
        char *address = listener->floating_addresses[i];
        int r = bind_shared_trial(address, listener->port);

        if (r == 0 || bind_shared_trial(listener->address, listener->port) < 0) {
            listener->floating_addresses[kept++] = address;
            continue;
        }
        message_set_text(&configuration->missing_listener,
                         bind_problem(address, listener->port, r));
        free(address);
    }
    listener->n_floating_addresses = kept;
}

void node_use(struct node *node, uint64_t version, Balancer__Configuration *configuration)
{
    if (node->hold_start_ms)
        node_wake(node);
    node->hold_start_ms = 0;
    /* The leader resends it until it has been applied in full. */
    version += node_withhold(node, configuration, false);
    if (node->configuration && version == node->version) {
        balancer__configuration__free_unpacked(configuration, NULL);
        return;
    }
    drop_busy_shared_addresses(node, configuration);
    for (size_t i = 0; i < configuration->n_listeners; i++)
        drop_busy_floating_addresses(configuration, configuration->listeners[i]);
    switch_configuration(node, version, configuration);
    save_configuration(node);
}

static void load_saved_configuration(struct node *node)
{
    scope(buffer_fini) struct buffer packed = {0};
    Balancer__BalanceResponse *saved;

    node_file_read(node->dir, CONFIGURATION_FILE, &packed);
    saved =
        packed.len ? balancer__balance_response__unpack(&unpacking, packed.len, packed.base) : NULL;
    node->hold_start_ms = clock_steady_ms() + NODE_START_DELAY_MS;
    if (saved && saved->configuration) {
        saved->version += node_withhold(node, saved->configuration, true);
        switch_configuration(node, saved->version, steal(saved->configuration));
    }
    if (saved)
        balancer__balance_response__free_unpacked(saved, NULL);
}

/* ---- reports */

uint64_t node_version(const struct node *node)
{
    return node->applied_version;
}

void node_report_problem(Balancer__BalanceRequest *request, uint64_t listener_seq, const char *text)
{
    Balancer__ListenerProblem *problem;

    if (!text)
        return;
    problem = mem_new(Balancer__ListenerProblem);
    balancer__listener_problem__init(problem);
    problem->listener_seq = listener_seq;
    problem->text = mem_string(text);
    request->problems =
        mem_resize(request->problems, request->n_problems + 1, sizeof *request->problems);
    request->problems[request->n_problems++] = problem;
}

void node_report(struct node *node, Balancer__BalanceRequest *request)
{
    const Balancer__Configuration *all = node->configuration;
    enum node_proxy_state service = !proxy_is_running(node->proxy) ? NODE_PROXY_DOWN
                                    : node->serves                 ? NODE_PROXY_SERVING
                                                                   : NODE_PROXY_STARTING;

    request->version = node->applied_version;
    if (!all || !node->was_polled)
        return;
    node_decide(node);
    for (size_t i = 0; i < all->n_groups; i++)
        node_group_report(&node->groups[i], all->groups[i], service, request);
    for (size_t i = 0; i < all->n_listeners; i++) {
        node_report_problem(request, all->listeners[i]->seq, node->problems[i].whole);
        node_report_problem(request, all->listeners[i]->seq, node->problems[i].ipv6);
    }
    if (node->guards.is_overdue)
        node_report_problem(request, node->guards.listener_seq, node->guards.withheld);
    node_udp_report(node, request);
}

static const char *missing_listener(const struct node *node)
{
    const Balancer__Configuration *all = node->configuration;

    for (size_t i = 0; i < all->n_listeners; i++)
        if (all->listeners[i]->n_floating_addresses > 0 && node->problems[i].whole)
            return node->problems[i].whole;
    if (node->guards.is_overdue)
        return node->guards.withheld;
    if (node_udp_has_errors(node))
        return "the port of a UDP listener cannot be opened";
    return *all->missing_listener ? all->missing_listener : NULL;
}

const char *node_problem(const struct node *node)
{
    struct node_fitness fitness;

    if (!node_fitness(node, &fitness) || fitness.is_down)
        return "HAProxy is not serving";
    for (size_t i = 0; i < fitness.configuration->n_listeners; i++)
        if (node->problems[i].whole)
            return node->problems[i].whole;
    return node->guards.withheld;
}

bool node_fitness(const struct node *node, struct node_fitness *out)
{
    bool is_serving = proxy_is_running(node->proxy) && node->serves;
    bool is_first_start = node->is_unused && node->start_count <= 1;

    if (!node->configuration || !node->was_polled)
        return false;
    *out = (struct node_fitness){
        .configuration = node->configuration,
        .is_applied = node->applied_version == node->version && !node->guards.withheld,
        .is_down = node->configuration->n_listeners > 0 && !is_serving && !is_first_start,
        .missing_listener = missing_listener(node),
    };
    return true;
}

void node_report_traffic(struct node *node, Balancer__BalanceRequest *request)
{
    const Balancer__Configuration *all = node->configuration;

    request->counted_ms = node->polled_ms;
    if (!all || node->polled_ms == 0)
        return;
    request->measurements = requests_take(node->requests);
    node_udp_measure(node, request->measurements);
    for (size_t i = 0; i < all->n_groups; i++) {
        struct traffic *traffic = &node->groups[i].traffic;

        traffic_report(traffic, all->groups[i]->seq, request);
        traffic_measure(traffic, measurements_group(request->measurements, all->groups[i]->seq));
    }
}

/* ---- lifecycle */

static void on_proxy_exit(void *context)
{
    struct node *node = context;

    log_warning("balancer.haproxy_ended dir=\"%s\"", node->dir);
    node->processes = (struct processes){0};
    node->serves = node->is_unused = false;
    node->next_poll_ms = 0;
    if (node->configuration)
        node_start_failed(node);
    node_turn(node);
}

int node_open(uv_loop_t *loop, const struct node_config *config, struct node **out)
{
    struct node *node;
    struct requests *requests = NULL;
    struct proxy_config proxy;
    int r = node_files_init(config->dir, config->keys_in_memory);

    if (r == 0)
        r = requests_open(loop, config->dir, config->worker_dir, &requests);
    if (r < 0)
        return err_up(r);
    node = mem_new(struct node);
    node->loop = loop;
    node->dir = mem_string(config->dir);
    node->source = mem_string(config->source);
    node->requests = requests;
    node->old.max_count = MAX_OLD_PROCESSES;
    node->changed = config->changed;
    node->context = config->context;
    proxy = (struct proxy_config){.dir = config->dir, .on_exited = on_proxy_exit, .context = node};
    node->proxy = proxy_new(loop, &proxy);
    must_succeed(uv_timer_init(loop, &node->timer));
    node->timer.data = node;
    node_guards_init(&node->guards, config->worker_dir);
    node_file_read(node->dir, PROXY_FILE, &node->file);
    node_file_read(node->dir, WEIGHTS_FILE, &node->weights);
    load_saved_configuration(node);
    *out = node;
    return 0;
}

void node_stop_proxy(struct node *node)
{
    proxy_stop(node->proxy);
}

static void on_closed(uv_handle_t *handle)
{
    struct node *node = handle->data;

    free(node->dir);
    free(node->source);
    free(node);
}

void node_close(struct node *node)
{
    if (!node)
        return;
    if (node->polling)
        proxy_poll_cancel(node->polling);
    if (node->request)
        master_request_cancel(node->request);
    requests_close(node->requests);
    free_configuration(node, node->groups);
    proxy_close(node->proxy);
    free(node->refused);
    node_refusals_fini(node);
    node_old_fini(node);
    free(node->cuts.servers);
    node_udp_fini(node);
    node_guards_fini(&node->guards);
    node_clear_pending(node);
    free(node->certificates);
    free(node->wanted_shape);
    buffer_fini(&node->wanted_weights);
    buffer_fini(&node->file);
    buffer_fini(&node->weights);
    buffer_fini(&node->loading.before);
    uv_close((uv_handle_t *)&node->timer, on_closed);
}
