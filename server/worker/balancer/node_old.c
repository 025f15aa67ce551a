/*
 * Manages replaced HAProxy processes. Each lives until its last connection ends, so a reload cuts
 * no connections. Their backends accept no commands, so sessions that must end are listed and shut
 * down one by one.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>

#include "base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/balancer/haproxy/proxy_cut.h"
#include "server/worker/balancer/haproxy/proxy_settings.h"
#include "server/worker/balancer/node_internal.h"

enum {
    DELAY_S = 300,   /* ELBv2's default. */
    MAX_CUTS = 1024, /* Per poll and process; target changes have to wait meanwhile. */
    CUTS_PER_ANNOUNCEMENT = 16,
};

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

static bool cuts_listener(const struct node *node, uint64_t seq)
{
    for (size_t i = 0; i < node->old.deleted_count; i++)
        if (node->old.deleted[i].seq == seq && clock_steady_ms() < node->old.deleted[i].until_ms)
            return false;
    return !has_listener(node->configuration, seq);
}

/* ---- poll results */

/* Nothing is known about a group that no rule refers to any more, so its connections are kept. */
static bool cuts_server(const struct node *node, const struct server_row *row)
{
    for (size_t i = 0; i < node->configuration->n_groups; i++)
        if (node->configuration->groups[i]->seq == row->group)
            return node_group_cuts(&node->groups[i], node->configuration->groups[i], row);
    return false;
}

/* Record the servers of process `pid` whose sessions must be cut. Return whether there are any. */
static bool record_servers(struct node *node, const struct poll_result *polled, pid_t pid)
{
    struct old_processes *old = &node->old;
    size_t before = old->server_count;

    for (size_t i = 0; i < polled->count; i++) {
        const struct polled_server *row = &polled->rows[i];

        if (row->pid != pid || row->server.sessions == 0 || !cuts_server(node, &row->server))
            continue;
        old->servers = mem_resize(old->servers, old->server_count + 1, sizeof *old->servers);
        old->servers[old->server_count++] = *row;
    }
    return old->server_count > before;
}

/* Return whether process `pid` has clients at a listener whose connections must be cut. */
static bool serves_cut_listener(const struct node *node, const struct poll_result *polled,
                                pid_t pid)
{
    for (size_t i = 0; i < polled->traffic_count; i++) {
        const struct traffic_row *row = &polled->traffic[i].traffic;

        if (polled->traffic[i].pid == pid && row->of == TRAFFIC_OF_LISTENER &&
            row->open_connections > 0 && cuts_listener(node, row->seq))
            return true;
    }
    return false;
}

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

void node_observe_old(struct node *node, const struct poll_result *polled)
{
    struct old_processes *old = &node->old;
    size_t count = polled->processes.old_count;

    old->server_count = old->pid_count = 0;
    for (size_t i = 0; i < count; i++) {
        pid_t pid = polled->processes.old[i];

        if (record_servers(node, polled, pid) || serves_cut_listener(node, polled, pid))
            old->pids[old->pid_count++] = pid;
    }
    /* A process that does not respond may have any number of connections, so wait for it until the
     * hard limit is reached. */
    if (count > old->max_count && (!polled->is_partial || count == MAX_OLD_WORKERS))
        terminate_one(polled);
}

/* ---- cutting */

static bool cuts_session(const struct node *node, pid_t pid, const struct session_row *session)
{
    for (size_t i = 0; i < node->old.server_count && !session->is_connecting; i++) {
        const struct polled_server *row = &node->old.servers[i];

        if (row->pid == pid && row->server.group == session->group &&
            row->server.slot == session->slot)
            return true;
    }
    return session->listener && cuts_listener(node, session->listener);
}

/* The next poll shows which sessions remain. */
static void on_sessions_cut(void *context, int r, const char *text)
{
    struct node *node = context;

    (void)r, (void)text;
    node->request = NULL;
    node_turn(node);
}

static void on_sessions_listed(void *context, int r, const char *text)
{
    struct node *node = context;
    pid_t pid = node->old.pids[--node->old.pid_count];
    scope(buffer_fini) struct buffer lines = {0};
    struct session_row session;
    size_t count = 0;

    while (r == 0 && count < MAX_CUTS && session_read(&text, &session)) {
        if (!cuts_session(node, pid, &session))
            continue;
        if (count++ % CUTS_PER_ANNOUNCEMENT == 0)
            buffer_append_format(&lines, "%s@!%d " CUT_ANNOUNCEMENT, lines.len ? "\n" : "", pid);
        buffer_append_format(&lines, "\n@!%d shutdown session 0x%" PRIx64, pid, session.id);
    }
    if (count > 0)
        node->request =
            master_request(node->loop, node->dir, buffer_text(&lines), on_sessions_cut, node);
    else
        on_sessions_cut(node, r, text);
}

bool node_cut_old(struct node *node)
{
    scope(text_free) char *command = NULL;

    if (node->old.pid_count == 0)
        return false;
    command = mem_format("@!%d show sess", node->old.pids[node->old.pid_count - 1]);
    node->request = master_request(node->loop, node->dir, command, on_sessions_listed, node);
    return true;
}

void node_old_fini(struct node *node)
{
    free(node->old.servers);
    free(node->old.deleted);
}
