/*
 * Manages replaced HAProxy processes. Each lives until its last connection ends, so a reload cuts
 * no connections.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/balancer/haproxy/proxy_settings.h"
#include "server/worker/balancer/node_internal.h"

enum { DELAY_S = 300 }; /* ELBv2's default. */

/* ---- listeners that were deleted */

static bool has_listener(const Balancer__Configuration *all, uint64_t seq)
{
    for (size_t i = 0; i < all->n_listeners; i++)
        if (all->listeners[i]->seq == seq)
            return true;
    return false;
}

static uint64_t longest_delay_ms(const Balancer__Configuration *all)
{
    uint64_t longest_s = 0;

    for (size_t i = 0; i < all->n_groups; i++) {
        uint32_t delay_s =
            SETTING_NUMBER(all->groups[i], "deregistration_delay.timeout_seconds", DELAY_S);

        longest_s = delay_s > longest_s ? delay_s : longest_s;
    }
    return longest_s * 1000;
}

void node_record_deleted(struct node *node, const Balancer__Configuration *next)
{
    const Balancer__Configuration *all = node->configuration;
    struct old_processes *old = &node->old;
    uint64_t now_ms = clock_steady_ms();
    size_t kept = 0;

    for (size_t i = 0; i < old->deleted_count; i++)
        if (now_ms < old->deleted[i].until_ms)
            old->deleted[kept++] = old->deleted[i];
    old->deleted_count = kept;
    for (size_t i = 0; all && i < all->n_listeners; i++) {
        if (has_listener(next, all->listeners[i]->seq))
            continue;
        old->deleted = mem_resize(old->deleted, old->deleted_count + 1, sizeof *old->deleted);
        old->deleted[old->deleted_count++] =
            (struct deleted_listener){all->listeners[i]->seq, now_ms + longest_delay_ms(all)};
    }
}

bool node_cuts_listener(const struct node *node, uint64_t seq)
{
    for (size_t i = 0; i < node->old.deleted_count; i++)
        if (node->old.deleted[i].seq == seq && clock_steady_ms() < node->old.deleted[i].until_ms)
            return false;
    return !has_listener(node->configuration, seq);
}

/* ---- too many processes */

static uint64_t count_sessions(const struct poll_result *polled, pid_t pid)
{
    for (size_t i = 0; i < polled->traffic_count; i++)
        if (polled->traffic[i].pid == pid && polled->traffic[i].traffic.of == TRAFFIC_OF_PROCESS)
            return polled->traffic[i].traffic.sessions;
    return 0;
}

/* Terminate the process with the fewest sessions; an idle HTTP connection has none. On a tie,
 * choose the oldest, which is last in HAProxy's list. */
static void terminate_one(const struct poll_result *polled)
{
    uint64_t fewest = UINT64_MAX;
    pid_t pid = 0;

    for (size_t i = 0; i < polled->processes.old_count; i++) {
        uint64_t count = count_sessions(polled, polled->processes.old[i]);

        if (count <= fewest) {
            fewest = count;
            pid = polled->processes.old[i];
        }
    }
    if (pid > 0 && kill(pid, SIGTERM) == 0)
        log_warning("balancer.old_process_ended connections=%" PRIu64, fewest);
}

void node_limit_old(struct node *node, const struct poll_result *polled)
{
    size_t count = polled->processes.old_count;

    /* A process that does not respond may have any number of connections, so wait for it until the
     * hard limit is reached. */
    if (count > node->old.max_count && (!polled->is_partial || count == MAX_OLD_WORKERS))
        terminate_one(polled);
}

void node_old_fini(struct node *node)
{
    free(node->old.deleted);
}
