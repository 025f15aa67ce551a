#include "server/worker/network/names/name_agent.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/net/local.h"
#include "server/system/log.h"
#include "server/worker/network/names/manager_queries.h"
#include "server/worker/network/names/name_control.h"
#include "server/worker/network/names/name_server.h"
#include "server/worker/network/names/name_sources.h"
#include "storage/files/file.h"

enum {
    BACKLOG = 1024,
    RESTART_MS = 1000, /* Minimum time between starts. */
};

struct name_agent {
    struct name_agent_config config;
    uv_timer_t timer;
    struct manager_queries *queries;
    struct connection *connection; /* NULL if no server is running. */
    struct connection *older; /* The connection to the server that is being replaced, or NULL. */
    uint64_t started_ms;
    bool is_registered;
    struct log_quota failed;
};

/* A connection to a server. */
struct connection {
    struct name_agent *agent;
    struct dns_socket *socket;
    bool is_to_child; /* This agent started that server. */
};

static void connection_close(struct connection *connection)
{
    if (connection)
        dns_socket_close(connection->socket);
    free(connection);
}

/* ---- starting */

static void on_child_closed(uv_handle_t *child)
{
    free(child);
}

static void on_child_exit(uv_process_t *child, int64_t status, int signal)
{
    (void)status, (void)signal;
    uv_close((uv_handle_t *)child, on_child_closed);
}

static int spawn(struct name_agent *agent, int listener)
{
    char *arguments[] = {"cais", "names", (char *)agent->config.dir, NULL}, *environment[] = {NULL};
    uv_stdio_container_t streams[] = {
        [NAME_SERVER_LISTENER] = {.flags = UV_INHERIT_FD, .data.fd = listener}};
    const uv_process_options_t options = {
        .exit_cb = on_child_exit,
        .file = "/proc/self/exe",
        .args = arguments,
        .env = environment,
        .cwd = "/",
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = sizeof streams / sizeof *streams,
        .stdio = streams,
    };
    uv_process_t *child = mem_new(uv_process_t);
    int r = uv_spawn(agent->timer.loop, child, &options);

    child->data = agent;
    if (r < 0)
        uv_close((uv_handle_t *)child, on_child_closed);
    return r < 0 ? err_new(r) : 0;
}

static void on_message(void *context, struct bytes message);
static void on_connection_ended(void *context);

static int connect_to_server(struct name_agent *agent, bool is_to_child)
{
    scope(text_free) char *program = name_control_program_id();
    struct connection *connection;
    int fd, r = local_dial(agent->config.dir, NAME_SOCKET, &fd);

    if (r < 0)
        return err_up(r);
    agent->connection = connection = mem_new(struct connection);
    connection->agent = agent;
    connection->is_to_child = is_to_child;
    connection->socket =
        dns_socket_open(agent->timer.loop, fd, true,
                        &(struct dns_socket_owner){on_message, on_connection_ended, connection});
    (void)name_control_send(connection->socket, NAME_CONTROL_GREETING, text_bytes(program));
    return 0;
}

static void on_restart_timer(uv_timer_t *timer);

static void start_later(struct name_agent *agent, const char *reason)
{
    uint64_t now_ms = uv_now(agent->timer.loop), at_ms = agent->started_ms + RESTART_MS, suppressed;

    if (log_quota_admits(&agent->failed, now_ms, &suppressed))
        log_error("names.down error=\"%s\" unsaid=%" PRIu64, reason, suppressed);
    must_succeed(
        uv_timer_start(&agent->timer, on_restart_timer, at_ms > now_ms ? at_ms - now_ms : 0, 0));
}

/* The socket is listening before the server runs, so clients need not wait for it to start. */
static void start(struct name_agent *agent)
{
    scope(file_close) int listener = -1;
    int r = local_listen(agent->config.dir, NAME_SOCKET, BACKLOG, &listener);

    agent->started_ms = uv_now(agent->timer.loop);
    if (r == 0)
        r = spawn(agent, listener);
    if (r == 0)
        r = connect_to_server(agent, true);
    if (r < 0)
        start_later(agent, strerror(-r));
}

static void on_restart_timer(uv_timer_t *timer)
{
    start(timer->data);
}

/* ---- messages from servers */

static void handle_greeting(struct connection *connection, struct bytes program)
{
    struct name_agent *agent = connection->agent;
    scope(text_free) char *own = name_control_program_id();

    if (connection != agent->connection)
        return;
    connection_close(steal(agent->older));
    if (connection->is_to_child ||
        (program.len == strlen(own) && memcmp(program.base, own, program.len) == 0))
        return;
    agent->older = steal(agent->connection);
    start(agent);
}

static void log_for_server(struct bytes body)
{
    const uint8_t *level = body.base;
    scope(text_free) char *event = NULL;

    if (body.len == 0 || *level > LOG_ERROR)
        return;
    event = mem_format("%.*s", (int)body.len - 1, (const char *)level + 1);
    log_relay(*level, event);
}

static void on_message(void *context, struct bytes message)
{
    struct connection *connection = context;
    struct bytes body;
    int kind = name_control_read(message, &body);

    if (kind == NAME_CONTROL_GREETING)
        handle_greeting(connection, body);
    else if (kind == NAME_CONTROL_DNS)
        manager_queries_send(connection->agent->queries, body, connection->agent->is_registered);
    else if (kind == NAME_CONTROL_EVENT)
        log_for_server(body);
}

static void on_connection_ended(void *context)
{
    struct connection *connection = context;
    struct name_agent *agent = connection->agent;

    if (connection == agent->older) {
        connection_close(steal(agent->older));
        return;
    }
    connection_close(steal(agent->connection));
    start_later(agent, "the DNS server exited");
}

/* An answer includes its question, so it is harmless to a server that did not ask it. */
static void on_answer(void *context, struct bytes answer)
{
    struct name_agent *agent = context;

    if (agent->connection)
        (void)name_control_send(agent->connection->socket, NAME_CONTROL_DNS, answer);
    if (agent->older)
        (void)name_control_send(agent->older->socket, NAME_CONTROL_DNS, answer);
}

/* ---- lifecycle */

struct name_agent *name_agent_open(uv_loop_t *loop, const struct name_agent_config *config)
{
    struct name_agent *agent = mem_new(struct name_agent);

    agent->config = *config;
    agent->queries = manager_queries_new(
        &(struct manager_queries_config){config->link, config->managers, on_answer, agent});
    must_succeed(uv_timer_init(loop, &agent->timer));
    agent->timer.data = agent;
    if (connect_to_server(agent, false) < 0)
        start(agent);
    return agent;
}

void name_agent_turn(struct name_agent *agent, bool is_registered)
{
    agent->is_registered = is_registered;
}

static void close_child_handle(uv_handle_t *handle, void *agent)
{
    if (handle->type == UV_PROCESS && handle->data == agent && !uv_is_closing(handle))
        uv_close(handle, on_child_closed);
}

static void on_timer_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void name_agent_close(struct name_agent *agent)
{
    if (!agent)
        return;
    manager_queries_close(agent->queries);
    connection_close(agent->connection);
    connection_close(agent->older);
    uv_walk(agent->timer.loop, close_child_handle, agent);
    uv_close((uv_handle_t *)&agent->timer, on_timer_closed);
}

/* ---- the cluster's domains */

static char *save_domains(void *dir, const struct map_round *round)
{
    int r = round->map && round->map->layout ? name_sources_save(dir, round->map->layout) : 0;

    return r < 0 ? mem_format("cannot write the cluster's domains: %s", strerror(-r)) : NULL;
}

struct map_reconciler name_agent_reconciler(const char *dir)
{
    return (struct map_reconciler){
        .name = "names", .reconcile = save_domains, .close = free, .context = mem_string(dir)};
}
