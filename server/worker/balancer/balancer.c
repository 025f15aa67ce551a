#include "server/worker/balancer/balancer.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/balancer/floating/addresses.h"
#include "server/worker/balancer/haproxy/master_request.h"
#include "server/worker/balancer/haproxy/master_responses.h"
#include "server/worker/balancer/haproxy/proxy.h"
#include "server/worker/balancer/node.h"
#include "server/worker/balancer/node_files.h"
#include "server/worker/balancer/udp/udp_relay_server.h"
#include "server/worker/network/network_listeners.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/session/watch_client.h"

enum {
    /* Time allowed to apply a new configuration before the leader is called again. */
    APPLY_MS = 500,
    MIN_CALL_INTERVAL_MS =
        10, /* Minimum interval between calls, however much there is to report. */
    LISTENERS_CHECK_MS = 1000,
    FIRST_RETRY_MS = 100,
    MAX_RETRY_MS = 10000,
};

struct balancer {
    struct balancer_config config;
    struct node *node;
    struct addresses *addresses;
    struct watch_client *client;
    uint64_t called_ms;         /* When the last call began. */
    struct buffer last_request; /* The packed request of the last call. */
    char *dir;
    char *listeners; /* The listener list last saved for tasks; NULL if it still has to be saved. */
    uint64_t listeners_checked_ms;
    bool has_changes;
};

/* ---- calls */

/* A response to a call that has been replaced is just as valid. */
static bool on_result(void *context, struct watch_result *result)
{
    struct balancer *balancer = context;
    Balancer__BalanceResponse *response = (Balancer__BalanceResponse *)result->response;

    if (response && response->configuration) {
        if (!result->is_replaced)
            watch_client_pause(balancer->client, APPLY_MS);
        node_use(balancer->node, response->version, steal(response->configuration));
    }
    if (response)
        addresses_use(balancer->addresses, response);
    return response != NULL;
}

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

    balancer__balance_request__init(request);
    request->worker_id = mem_string(balancer->config.identity->worker_id);
    request->session = balancer->config.identity->session;
    node_report(balancer->node, request);
    addresses_report(balancer->addresses, request);
    pack(request, &packed);
    if (watch_client_state(balancer->client) == WATCH_DUE ||
        packed.len != balancer->last_request.len ||
        memcmp(packed.base, balancer->last_request.base, packed.len) != 0) {
        balancer->called_ms = now_ms;
        pack(request, &balancer->last_request);
        node_report_traffic(balancer->node, request); /* Traffic alone does not trigger a call. */
        watch_client_call(balancer->client, &request->base, 0);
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

/* The saved list is lost if the worker's network is removed and created again. */
static void check_listeners(struct balancer *balancer, uint64_t now_ms)
{
    if (!balancer->listeners || !*balancer->listeners ||
        now_ms < balancer->listeners_checked_ms + LISTENERS_CHECK_MS)
        return;
    balancer->listeners_checked_ms = now_ms;
    if (network_listeners_are_missing(balancer->dir))
        free(steal(balancer->listeners));
}

void balancer_turn(struct balancer *balancer, bool is_registered, bool is_refused)
{
    uint64_t now_ms = clock_steady_ms(), report_ms = balancer->called_ms + MIN_CALL_INTERVAL_MS;

    check_listeners(balancer, now_ms);
    if (balancer->has_changes || !balancer->listeners)
        save_listeners(balancer);
    addresses_set_refused(balancer->addresses, is_refused);
    watch_client_set_registered(balancer->client, is_registered);
    if (!is_registered)
        return;
    if (balancer->has_changes && now_ms < report_ms) {
        watch_client_wake(balancer->client, report_ms - now_ms);
    } else if (balancer->has_changes || watch_client_state(balancer->client) == WATCH_DUE) {
        balancer->has_changes = false;
        call_leader(balancer, now_ms);
    }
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
    const struct watch_client_config client = {.link = config->link,
                                               .path = "/worker.Dispatcher/Balance",
                                               .response = &balancer__balance_response__descriptor,
                                               .first_retry_ms = FIRST_RETRY_MS,
                                               .max_retry_ms = MAX_RETRY_MS,
                                               .resume = WATCH_REPLACE_CALL,
                                               .on_result = on_result,
                                               .context = balancer};
    int r = node_open(loop, &node, &balancer->node);

    if (r < 0) {
        free(balancer);
        return err_up(r);
    }
    balancer->config = *config;
    balancer->dir = mem_string(config->dir);
    balancer->addresses =
        addresses_open(loop, &(struct addresses_config){balancer->node, config->managers, dir,
                                                        on_node_changed, balancer});
    balancer->client = watch_client_open(loop, &client);
    *out = balancer;
    return 0;
}

const char *balancer_problem(const struct balancer *balancer)
{
    return node_problem(balancer->node);
}

void balancer_close(struct balancer *balancer)
{
    if (!balancer)
        return;
    addresses_close(balancer->addresses);
    watch_client_close(balancer->client);
    node_close(balancer->node);
    buffer_fini(&balancer->last_request);
    free(balancer->listeners);
    free(balancer->dir);
    free(balancer);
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
    addresses_leave(node);
    if (network_listeners_write(dir, &(struct buffer){0}) < 0)
        log_error("balancer.ports_left_open error=\"%s\"", err_trace());
    master_request(loop, node, "show proc", on_leave_processes, NULL);
    master_request_at(loop, node, RELAY_SOCKET, "" /* A plan without ports. */, on_relay_stopped,
                      NULL);
}

void balancer_remove_keys(const char *dir)
{
    scope(text_free) char *node = mem_format("%s/balancer", dir);
    int r = node_files_remove_keys(node);

    if (r < 0)
        log_warning("balancer.cleanup_failed dir=\"%s\" error=\"%s\"", node, strerror(-r));
}

char *balancer_impaired(void)
{
    scope(text_free) char *program = proxy_program();

    return program ? NULL : mem_string("haproxy is not installed: apt-get install haproxy");
}

void balancer_inspect(struct balancer *balancer, Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {SEVERITY_PROBLEM, "listener",
                                             "Remove that cause. The node keeps trying."};
    Balancer__BalanceRequest *report = mem_new(Balancer__BalanceRequest);

    balancer__balance_request__init(report);
    node_report(balancer->node, report);
    for (size_t i = 0; i < report->n_problems; i++)
        inspection_add(inspection, &kind, NULL, "%s", report->problems[i]->text);
    balancer__balance_request__free_unpacked(report, NULL);
}
