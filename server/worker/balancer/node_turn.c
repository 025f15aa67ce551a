#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/node_files.h"
#include "server/worker/balancer/node_internal.h"

enum {
    SLACK_MS = 500,
    POLL_MS = 2000, /* Poll interval when no change is expected. */
    /* Poll interval while HAProxy is starting or sessions are expected to end. */
    FAST_POLL_MS = 20,
    POLL_FACTOR = 50,      /* POLL_MS is extended by this multiple of the last poll's duration. */
    FAST_POLL_FACTOR = 10, /* The same for FAST_POLL_MS. */
    /* A serving HAProxy hangs if it has not responded for this long, and to this many polls. The
     * count rules out that the agent itself was stopped. */
    HUNG_MS = 30000,
    HUNG_POLLS = 4,
};

/* ---- polling */

static bool expects_change(const struct node *node)
{
    for (size_t i = 0; i < node->configuration->n_groups; i++)
        if (node_group_is_draining(&node->groups[i], node->configuration->groups[i]))
            return true;
    return node->loading.in_progress;
}

static void observe(struct node *node, const struct poll_result *result)
{
    struct poll_result fresh = *result, *polled = &fresh;

    node_check_load(node, &polled->processes);
    polled->old_may_get_requests =
        clock_steady_ms() < node->loading.done_ms + PROXY_OVERLAP_S * 1000 + SLACK_MS;
    proxy_adopt(node->proxy, polled->processes.master);
    node->processes = polled->processes;
    memcpy(node->shape, polled->shape, sizeof node->shape);
    node->serves |= polled->processes.worker != 0;
    for (size_t i = 0; i < node->configuration->n_groups; i++)
        node_group_observe(&node->groups[i], polled);
    requests_observe(node->requests, polled);
}

/* A hung HAProxy keeps its listeners open, so its clients wait instead of going to another node. */
static void kill_if_hung(struct node *node, uint64_t now_ms)
{
    if (!node->serves || node->failed_polls < HUNG_POLLS || now_ms < node->polled_ms + HUNG_MS)
        return;
    log_warning("balancer.haproxy_hung dir=\"%s\"", node->dir);
    node->serves = false;
    proxy_kill(node->proxy);
}

static void on_polled(void *context, const struct poll_result *polled)
{
    struct node *node = context;
    uint64_t now_ms = clock_steady_ms(), took_ms = now_ms - node->next_poll_ms;
    bool is_urgent;

    node->polling = NULL;
    node_log_len(node);
    if (polled) {
        observe(node, polled);
        node->polled_ms = now_ms;
        node->failed_polls = 0;
    } else {
        node->processes = (struct processes){0};
        node->failed_polls++;
        kill_if_hung(node, now_ms);
        took_ms = MIN(took_ms, POLL_MS / FAST_POLL_FACTOR); /* A timeout is not the poll's cost. */
    }
    if (!node->was_polled) {
        node->was_polled = true;
        node_assign_targets(node);
    }
    if (polled) {
        node_find_cuts(node, polled);
        node_limit_old(node, polled);
    }
    is_urgent = expects_change(node) || !node->processes.worker;
    node->next_poll_ms = now_ms + (is_urgent ? FAST_POLL_MS + took_ms * FAST_POLL_FACTOR
                                             : POLL_MS + took_ms * POLL_FACTOR);
    node->changed(node->context);
    node->is_fresh = true;
    node_turn(node);
    node->is_fresh = false;
}

static void start_poll(struct node *node, uint64_t now_ms)
{
    node->needs_poll = false;
    node->next_poll_ms = now_ms;
    node->polling = proxy_poll_start(node->loop, node->dir, on_polled, node);
}

/* ---- turns */

static void wake(uv_timer_t *timer)
{
    node_turn(timer->data);
}

static void sleep_until(struct node *node, uint64_t now_ms, uint64_t at_ms)
{
    uv_timer_start(&node->timer, wake, at_ms > now_ms ? at_ms - now_ms : 0, 0);
}

void node_wake(struct node *node)
{
    sleep_until(node, 0, 0);
}

static bool has_problem(const struct node *node)
{
    for (size_t i = 0; i < node->configuration->n_listeners; i++)
        if (node->problems[i].whole || node->problems[i].ipv6)
            return true;
    return false;
}

/* An HAProxy that has refused the configuration still has the files and sockets of an older one. */
static void release_unused(struct node *node)
{
    int r;

    if (node->processes.worker && !text_equals(node->wanted_shape, node->shape))
        return;
    node_release_sockets(node);
    r = node_files_remove_unused(node->dir, node->configuration);
    if (r < 0)
        log_warning("balancer.cleanup_failed dir=\"%s\" error=\"%s\"", node->dir, strerror(-r));
}

/* Record that the configuration has been applied. */
static void mark_applied(struct node *node)
{
    if (node->applied_version == node->version)
        return;
    release_unused(node);
    node->applied_version = node->version;
    node->changed(node->context);
}

/* Sleep until the next poll or load, because there is nothing to do now. */
static void go_idle(struct node *node, uint64_t now_ms)
{
    bool needs_load = node_needs_load(node);

    if (!needs_load)
        mark_applied(node);
    sleep_until(node, now_ms,
                needs_load && node->load_ms < node->next_poll_ms ? node->load_ms
                                                                 : node->next_poll_ms);
}

static void load(struct node *node, uint64_t now_ms)
{
    node_load(node);
    if (!node->request)
        sleep_until(node, now_ms, now_ms + FAST_POLL_MS);
}

/* A process's counters are lost with it, so poll it once more before replacing it. */
static void reload(struct node *node, uint64_t now_ms)
{
    if (node->is_fresh)
        load(node, now_ms);
    else
        start_poll(node, now_ms);
}

/* Handle an HAProxy that does not respond: it was never started, has exited, or is still
 * starting or reloading. */
static void ensure_running(struct node *node, uint64_t now_ms)
{
    bool is_wanted = node->configuration->n_listeners + node->configuration->n_udp_listeners > 0;
    uint64_t start_ms = node->hold_start_ms > node->load_ms ? node->hold_start_ms : node->load_ms;

    if (proxy_is_running(node->proxy)) {
        sleep_until(node, now_ms, node->next_poll_ms);
    } else if (!is_wanted) {
        node->is_unused = true;
        mark_applied(node);
        sleep_until(node, now_ms, now_ms + POLL_MS);
    } else if (now_ms < start_ms) {
        sleep_until(node, now_ms, start_ms);
    } else {
        load(node, now_ms);
    }
}

void node_turn(struct node *node)
{
    uint64_t now_ms = clock_steady_ms();

    if (node->polling || node->request || !node->configuration)
        return;
    node_decide(node);
    if (node->was_polled && now_ms >= node->trial_ms && has_problem(node))
        node_try_listeners(node);
    if (node->was_polled && node_udp_send(node, now_ms))
        return;
    if (!node->was_polled || now_ms >= node->next_poll_ms)
        start_poll(node, now_ms); /* NOLINT(bugprone-branch-clone): the order of cases counts. */
    else if (!node->processes.worker)
        ensure_running(node, now_ms);
    else if (!node->loading.in_progress && now_ms >= node->load_ms && node_needs_load(node))
        reload(node, now_ms);
    else if (now_ms < node->paused_until_ms)
        sleep_until(node, now_ms, node->paused_until_ms);
    /* Commands are sent even while a load is in progress. */
    else if (node_command(node) || node_cut(node))
        return;
    else if (node->loading.in_progress)
        sleep_until(node, now_ms, node->next_poll_ms);
    else if (node->needs_poll)
        start_poll(node, now_ms);
    else
        go_idle(node, now_ms);
}
