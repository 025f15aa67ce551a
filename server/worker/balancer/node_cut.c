/*
 * Cuts sessions one by one: HTTP requests, which must get a response (proxy_cut.h), and all
 * sessions of replaced processes, whose backends accept no commands.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/balancer/haproxy/proxy_cut.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/node_internal.h"

enum {
    MAX_CUTS = 1024, /* Per poll and process; target changes have to wait meanwhile. */
    CUTS_PER_ANNOUNCEMENT = 16,
    RESET_SLACK_MS = 500, /* For HAProxy to act on a reset, before the session is shut down. */
};

enum cut { CUT_NONE, CUT_SHUTDOWN, CUT_RESET };

/* ---- finding sessions */

static bool is_due(const struct slots *slots, const struct server_row *row)
{
    return row->slot < slots->count && slot_next(&slots->items[row->slot]) == SLOT_CUT &&
           !node_may_be_connecting(&slots->items[row->slot], row->is_fallback);
}

/* Nothing is known about a group that no rule refers to any more, so its connections are kept. */
static enum cut cut_of(const struct node *node, const struct polled_server *row)
{
    for (size_t i = 0; i < node->configuration->n_groups; i++) {
        const Balancer__TargetGroup *wanted = node->configuration->groups[i];
        bool is_opaque = protocol_is_opaque(wanted->protocol);

        if (wanted->seq != row->server.group)
            continue;
        if (row->pid == node->processes.worker)
            return !is_opaque && is_due(&node->groups[i].slots, &row->server) ? CUT_RESET
                                                                              : CUT_NONE;
        if (node_group_cuts(&node->groups[i], wanted, &row->server))
            return is_opaque ? CUT_SHUTDOWN : CUT_RESET;
    }
    return CUT_NONE;
}

/* Record the servers of process `pid` whose sessions must be cut. Return whether there are any. */
static bool record_servers(struct node *node, const struct poll_result *polled, pid_t pid)
{
    struct cuts *cuts = &node->cuts;
    size_t before = cuts->server_count;

    for (size_t i = 0; i < polled->count; i++) {
        const struct polled_server *row = &polled->rows[i];

        if (row->pid != pid || row->server.sessions == 0 || cut_of(node, row) == CUT_NONE)
            continue;
        cuts->servers = mem_resize(cuts->servers, cuts->server_count + 1, sizeof *cuts->servers);
        cuts->servers[cuts->server_count++] = *row;
    }
    return cuts->server_count > before;
}

/* Return whether process `pid` has clients at a listener whose connections must be cut. */
static bool serves_cut_listener(const struct node *node, const struct poll_result *polled,
                                pid_t pid)
{
    for (size_t i = 0; i < polled->traffic_count; i++) {
        const struct traffic_row *row = &polled->traffic[i].traffic;

        if (polled->traffic[i].pid == pid && row->of == TRAFFIC_OF_LISTENER &&
            row->open_connections > 0 && node_cuts_listener(node, row->seq))
            return true;
    }
    return false;
}

void node_find_cuts(struct node *node, const struct poll_result *polled)
{
    struct cuts *cuts = &node->cuts;

    cuts->server_count = cuts->pid_count = 0;
    for (size_t i = 0; i < polled->processes.old_count; i++) {
        pid_t pid = polled->processes.old[i];

        if (record_servers(node, polled, pid) || serves_cut_listener(node, polled, pid))
            cuts->pids[cuts->pid_count++] = pid;
    }
    if (record_servers(node, polled, polled->processes.worker))
        cuts->pids[cuts->pid_count++] = polled->processes.worker;
}

/* ---- cutting */

static const struct polled_server *server_of(const struct cuts *cuts, pid_t pid,
                                             const struct session_row *session)
{
    for (size_t i = 0; i < cuts->server_count && !session->is_connecting; i++) {
        const struct polled_server *row = &cuts->servers[i];

        if (row->pid == pid && row->server.group == session->group &&
            row->server.slot == session->slot)
            return row;
    }
    return NULL;
}

/* Reset the session's connection if that is due, and return how the session ends. The server is
 * checked again, because its target may have returned since the poll. */
static enum cut cut_session(struct node *node, pid_t pid, const struct session_row *session)
{
    const struct polled_server *row = server_of(&node->cuts, pid, session);
    enum cut cut = row ? cut_of(node, row) : CUT_NONE;

    if (cut == CUT_NONE && pid != node->processes.worker && session->listener &&
        node_cuts_listener(node, session->listener))
        return CUT_SHUTDOWN;
    if (cut != CUT_RESET)
        return cut;
    if (!proxy_cut_reset(pid, session->target_fd, &row->server))
        return clock_steady_ms() < node->cuts.reset_ms + RESET_SLACK_MS ? CUT_NONE : CUT_SHUTDOWN;
    node->cuts.reset_ms = clock_steady_ms();
    return CUT_RESET;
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
    pid_t pid = node->cuts.pids[--node->cuts.pid_count];
    scope(buffer_fini) struct buffer lines = {0};
    struct session_row session;
    size_t count = 0, shutdown_count = 0;

    while (r == 0 && count < MAX_CUTS && session_read(&text, &session)) {
        enum cut cut = cut_session(node, pid, &session);

        count += cut != CUT_NONE;
        if (cut != CUT_SHUTDOWN)
            continue;
        if (shutdown_count++ % CUTS_PER_ANNOUNCEMENT == 0)
            buffer_append_format(&lines, "%s@!%d " CUT_ANNOUNCEMENT, lines.len ? "\n" : "", pid);
        buffer_append_format(&lines, "\n@!%d shutdown session 0x%" PRIx64, pid, session.id);
    }
    if (shutdown_count > 0)
        node->request =
            master_request(node->loop, node->dir, buffer_text(&lines), on_sessions_cut, node);
    else
        on_sessions_cut(node, r, text);
}

bool node_cut(struct node *node)
{
    scope(text_free) char *command = NULL;

    if (node->cuts.pid_count == 0)
        return false;
    command = mem_format("@!%1$d show sess\n@!%1$d " CUT_ANNOUNCEMENT,
                         node->cuts.pids[node->cuts.pid_count - 1]);
    node->request = master_request(node->loop, node->dir, command, on_sessions_listed, node);
    return true;
}
