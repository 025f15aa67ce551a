#include "server/worker/balancer/balancer.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/codec/unpacking.h"
#include "server/base/clock.h"
#include "server/base/log.h"
#include "server/worker/balancer/haproxy/master_request.h"
#include "server/worker/balancer/haproxy/master_responses.h"
#include "server/worker/balancer/haproxy/proxy.h"
#include "server/worker/balancer/node.h"
#include "server/worker/balancer/udp/relay_server.h"
#include "server/worker/network/network_listeners.h"
#include "server/worker/network/network_namespace.h"

enum {
    /* Time allowed to apply a new configuration before the leader is called again. */
    APPLY_MS = 500,
    MIN_CALL_INTERVAL_MS =
        10, /* Minimum interval between calls, however much there is to report. */
    FIRST_RETRY_MS = 100,
    MAX_RETRY_MS = 10000,
};

struct balancer {
    struct balancer_config config;
    struct node *node;
    uv_timer_t timer;   /* Wakes the loop for the next turn. */
    uint64_t called_ms; /* When the last call began. */
    /* When the next call is due; UINT64_MAX while waiting for the last one to finish. */
    uint64_t next_ms;
    uint64_t retry_ms;          /* Backoff after the next failure. */
    uint64_t number;            /* Sequence number of the last call. */
    struct buffer last_request; /* The packed request of the last call. */
    char *dir;
    char *listeners; /* The listener list last saved for tasks; NULL if it still has to be saved. */
    bool has_changes;
    bool is_registered;
    bool is_closed, is_timer_open;
    unsigned calls;
};

struct pending_call {
    struct balancer *balancer;
    uint64_t number;
};

static void free_if_done(struct balancer *balancer)
{
    if (!balancer->is_closed || balancer->is_timer_open || balancer->calls > 0)
        return;
    buffer_fini(&balancer->last_request);
    free(balancer->listeners);
    free(balancer->dir);
    free(balancer);
}

/* ---- responses */

/* A response to a call that was about to be replaced is just as valid. */
static void handle_response(struct balancer *balancer, Balancer__BalanceResponse *response,
                            bool is_last)
{
    balancer->retry_ms = FIRST_RETRY_MS;
    if (is_last)
        balancer->next_ms = clock_steady_ms() + (response->configuration ? APPLY_MS : 0);
    if (response->configuration)
        node_use(balancer->node, response->version, steal(response->configuration));
}

/* Back off, because the leader is changing or is too old to support load balancers. */
static void back_off(struct balancer *balancer)
{
    balancer->next_ms = clock_steady_ms() + balancer->retry_ms;
    balancer->retry_ms *= 2;
    if (balancer->retry_ms > MAX_RETRY_MS)
        balancer->retry_ms = MAX_RETRY_MS;
}

static void on_response(void *context, enum grpc_status status, const char *text,
                        struct bytes reply)
{
    struct pending_call *pending_call = context;
    struct balancer *balancer = pending_call->balancer;
    bool is_last = pending_call->number == balancer->number && !balancer->is_closed;
    Balancer__BalanceResponse *response =
        !balancer->is_closed && status == GRPC_OK
            ? balancer__balance_response__unpack(&unpacking, reply.len, reply.base)
            : NULL;

    (void)text; /* The session reports failures. */
    free(pending_call);
    balancer->calls--;
    if (response)
        handle_response(balancer, response, is_last);
    else if (is_last)
        back_off(balancer);
    if (response)
        balancer__balance_response__free_unpacked(response, NULL);
    free_if_done(balancer);
}

/* ---- calls */

static void pack(const Balancer__BalanceRequest *request, struct buffer *out)
{
    buffer_clear(out);
    balancer__balance_request__pack(
        request, buffer_extend(out, balancer__balance_request__get_packed_size(request)));
}

/* Call the leader if a call is due, or if the report differs from the last one sent. */
static void call_leader(struct balancer *balancer, uint64_t now_ms)
{
    Balancer__BalanceRequest *request = mem_new(Balancer__BalanceRequest);
    scope(buffer_fini) struct buffer packed = {0};
    struct pending_call *pending_call;

    balancer__balance_request__init(request);
    request->worker_id = mem_string(balancer->config.identity->worker_id);
    request->session = balancer->config.identity->session;
    node_report(balancer->node, request);
    pack(request, &packed);
    if (now_ms >= balancer->next_ms || packed.len != balancer->last_request.len ||
        memcmp(packed.base, balancer->last_request.base, packed.len) != 0) {
        pending_call = mem_new(struct pending_call);
        *pending_call = (struct pending_call){balancer, ++balancer->number};
        balancer->calls++;
        balancer->called_ms = now_ms;
        balancer->next_ms = UINT64_MAX;
        pack(request, &balancer->last_request);
        node_report_traffic(balancer->node, request); /* Traffic alone does not trigger a call. */
        if (!manager_link_grpc_call(balancer->config.link, "/worker.Dispatcher/Balance",
                                    &request->base, 0, on_response, pending_call)) {
            free(pending_call);
            balancer->calls--;
            back_off(balancer);
        }
    }
    balancer__balance_request__free_unpacked(request, NULL);
}

static void save_listeners(struct balancer *balancer)
{
    scope(buffer_fini) struct buffer list = {0};

    if (!node_list_listeners(balancer->node, &list) ||
        (balancer->listeners && !strcmp(balancer->listeners, buffer_text(&list))))
        return;
    free(steal(balancer->listeners));
    if (network_listeners_write(balancer->dir, &list) == 0)
        balancer->listeners = mem_string(buffer_text(&list));
}

static void wake(uv_timer_t *timer)
{
    (void)timer; /* A turn follows. */
}

void balancer_turn(struct balancer *balancer, bool is_registered)
{
    uint64_t now_ms = clock_steady_ms(), due_ms;

    if (balancer->has_changes || !balancer->listeners)
        save_listeners(balancer);
    if (is_registered && !balancer->is_registered) {
        balancer->retry_ms = FIRST_RETRY_MS;
        balancer->next_ms = now_ms;
    }
    balancer->is_registered = is_registered;
    if (!is_registered)
        return;
    due_ms = balancer->has_changes ? balancer->called_ms + MIN_CALL_INTERVAL_MS : balancer->next_ms;
    if (now_ms >= due_ms) {
        balancer->has_changes = false;
        call_leader(balancer, now_ms);
        due_ms = balancer->next_ms;
    }
    if (due_ms != UINT64_MAX)
        uv_timer_start(&balancer->timer, wake, due_ms > now_ms ? due_ms - now_ms : 0, 0);
}

/* ---- lifecycle */

static void on_node_changed(void *context)
{
    struct balancer *balancer = context;

    balancer->has_changes = true;
}

/* Return the source address (source.h), borrowed from the identity, or NULL. */
static const char *source_of(const struct balancer_config *config)
{
    const char *address = config->identity->address;

    return config->has_containers && netns_is_beyond_loopback(address) ? address : NULL;
}

int balancer_open(uv_loop_t *loop, const struct balancer_config *config, struct balancer **out)
{
    struct balancer *balancer = mem_new(struct balancer);
    scope(text_free) char *dir = mem_format("%s/balancer", config->dir);
    const struct node_config node = {.dir = dir,
                                     .worker_dir = config->dir,
                                     .keys_in_memory = config->keys_in_memory,
                                     .source = source_of(config),
                                     .changed = on_node_changed,
                                     .context = balancer};
    int r = node_open(loop, &node, &balancer->node);

    if (r < 0) {
        free(balancer);
        return err_up(r);
    }
    balancer->config = *config;
    balancer->dir = mem_string(config->dir);
    balancer->retry_ms = FIRST_RETRY_MS;
    must_succeed(uv_timer_init(loop, &balancer->timer));
    balancer->timer.data = balancer;
    balancer->is_timer_open = true;
    *out = balancer;
    return 0;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct balancer *balancer = handle->data;

    balancer->is_timer_open = false;
    free_if_done(balancer);
}

void balancer_close(struct balancer *balancer)
{
    if (!balancer)
        return;
    balancer->is_closed = true;
    node_close(balancer->node);
    uv_close((uv_handle_t *)&balancer->timer, on_timer_closed);
}

static void on_leave_processes(void *context, int r, const char *text)
{
    struct processes running;

    (void)context;
    if (r == 0 && processes_read(text, &running))
        kill(running.master, SIGTERM);
}

static void on_relay_stopped(void *context, int r, const char *text)
{
    (void)context, (void)r, (void)text;
}

void balancer_leave(uv_loop_t *loop, const char *dir)
{
    scope(text_free) char *node = mem_format("%s/balancer", dir);

    if (access(node, F_OK) < 0)
        return;
    if (network_listeners_write(dir, &(struct buffer){0}) < 0)
        log_error("balancer.ports_left_open error=\"%s\"", err_trace());
    master_request(loop, node, "show proc", on_leave_processes, NULL);
    master_request_at(loop, node, RELAY_SOCKET, "" /* A plan without ports. */, on_relay_stopped,
                      NULL);
}

char *balancer_impaired(void)
{
    scope(text_free) char *program = proxy_program();

    return program ? NULL : mem_string("haproxy is not installed: apt-get install haproxy");
}
