/*
 * Serves the API and DNS at the floating addresses that have `api`. Every manager listens at them
 * all the time, so it gets requests as soon as its machine takes one. Runs on the core's loop.
 */
#include <errno.h>

#include "proto/limits/addresses.h"
#include "server/api/operator/addresses/api.h"
#include "server/base/must.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/dns/dns_server.h"
#include "server/manager/http/http_server.h"
#include "server/manager/manager_internal.h"
#include "server/model/network/cidr.h"
#include "server/net/floating.h"
#include "server/system/log.h"
#include "storage/files/file.h"

enum {
    POLL_MS = 200,
    LEADERLESS_MS = 5000, /* Longer than an election: this manager is probably cut off. */
    HANDOVER_MS = 3000,   /* Timeout for the worker to move the addresses away. */
};

struct endpoint {
    char address[CIDR_TEXT_BYTES]; /* "" if the place is unused. */
    bool is_listening;
    bool has_warned;
    struct dns_server *dns; /* May be NULL. */
    int offer;              /* See floating_offer(); -1 for none. */
};

struct floating_api {
    struct manager *manager;
    uv_timer_t timer;
    struct endpoint endpoints[LIMIT_FLOATING_ADDRESSES]; /* By the addresses' places. */
    uint64_t led_ms;  /* When this manager last knew a leader; 0: never. */
    uint64_t stop_ms; /* When the manager stops at the latest; 0: it is not stopping. */
};

/* ---- one address */

static void withdraw_offer(struct endpoint *endpoint)
{
    file_close(endpoint->offer);
    endpoint->offer = -1;
}

static void warn_once(struct endpoint *endpoint, const struct sockaddr_storage *at, int r)
{
    char text[ADDRESS_TEXT];

    if (!endpoint->has_warned)
        log_warning("address.unheard at=%s error=\"%s\"", address_format(at, text), strerror(-r));
    endpoint->has_warned = true;
}

static struct sockaddr_storage socket_address(const struct endpoint *endpoint, uint16_t port)
{
    struct sockaddr_storage at = {0};

    uv_ip4_addr(endpoint->address, port, (struct sockaddr_in *)&at);
    return at;
}

static void listen_for_api(struct manager *manager, struct endpoint *endpoint, size_t place)
{
    const struct sockaddr_storage *own = &manager->listeners.at[LISTENER_API];
    const struct sockaddr_storage at = socket_address(endpoint, address_port(own));
    int fd = -1, r = address_is_any(own) ? 0 : floating_listen(&at, SOCK_STREAM, &fd);

    if (r < 0)
        warn_once(endpoint, &at, r);
    else
        api_set_extra_socket(manager->api, place, fd);
    endpoint->is_listening = r == 0;
}

static void listen_for_dns(const struct manager *manager, struct endpoint *endpoint)
{
    const struct sockaddr_storage at = socket_address(endpoint, dns_server_port(manager->dns));
    int r = dns_server_open_floating(manager->dns, &at, &endpoint->dns);

    if (r < 0)
        warn_once(endpoint, &at, r);
}

static void set_address(struct floating_api *floating, size_t place, const char *address)
{
    struct endpoint *endpoint = &floating->endpoints[place];

    if (strcmp(endpoint->address, address) == 0)
        return;
    withdraw_offer(endpoint);
    dns_server_close(endpoint->dns);
    api_set_extra_socket(floating->manager->api, place, -1);
    *endpoint = (struct endpoint){.offer = -1};
    snprintf(endpoint->address, sizeof endpoint->address, "%s", address);
}

static void serve(struct floating_api *floating, size_t place, bool is_fit)
{
    struct endpoint *endpoint = &floating->endpoints[place];

    if (!endpoint->is_listening)
        listen_for_api(floating->manager, endpoint, place);
    if (!endpoint->dns && floating->manager->dns)
        listen_for_dns(floating->manager, endpoint);
    if (!is_fit || !endpoint->is_listening)
        withdraw_offer(endpoint);
    else if (endpoint->offer >= 0)
        floating_offer_renew(endpoint->offer);
    else /* This fails while another manager of the machine makes the offer. */
        (void)floating_offer(endpoint->address, &endpoint->offer);
}

/* ---- all addresses */

/* Changes nothing if the table cannot be read. */
static void follow_table(struct floating_api *floating)
{
    char wanted[LIMIT_FLOATING_ADDRESSES][CIDR_TEXT_BYTES] = {""};
    scope(txn_abort) struct txn *txn = NULL;
    const Operator__FloatingAddress *record;
    struct scan scan;

    if (read_stale(floating->manager->store.env, &txn) != 0)
        return;
    scan = scan_all(txn, &floating_address_table);
    while (scan_next(&scan, &record))
        if (record->api && (uint32_t)record->place < LIMIT_FLOATING_ADDRESSES)
            snprintf(wanted[record->place], sizeof *wanted, "%s", record->address);
    for (size_t i = 0; i < LIMIT_FLOATING_ADDRESSES && scan.error == 0; i++)
        set_address(floating, i, wanted[i]);
    scan_fini(&scan);
}

static bool holds_any(const struct floating_api *floating)
{
    struct floating_site site;

    for (size_t i = 0; i < LIMIT_FLOATING_ADDRESSES; i++)
        if (floating->endpoints[i].is_listening &&
            floating_locate(floating->endpoints[i].address, &site) == 0 && site.is_held)
            return true;
    return false;
}

/* During a simulated power cut the DNS threads are paused, and could not be joined. */
static void on_timer(uv_timer_t *timer)
{
    struct floating_api *floating = timer->data;
    uint64_t now_ms = uv_now(timer->loop);
    struct core_status status;
    bool is_fit;

    if (floating->stop_ms && (now_ms >= floating->stop_ms || !holds_any(floating)))
        uv_stop(timer->loop);
    if (floating->stop_ms || floating->manager->transport.is_silent)
        return;
    core_status(floating->manager->core, &status);
    if (status.leader)
        floating->led_ms = now_ms;
    is_fit = floating->led_ms && now_ms < floating->led_ms + LEADERLESS_MS;
    follow_table(floating);
    for (size_t i = 0; i < LIMIT_FLOATING_ADDRESSES; i++)
        if (*floating->endpoints[i].address)
            serve(floating, i, is_fit);
}

/* ---- lifecycle */

/* A manager that listens only on loopback must not become reachable from a network. */
void manager_open_floating(struct manager *manager)
{
    struct floating_api *floating;

    if (address_is_loopback((const struct sockaddr *)&manager->listeners.at[LISTENER_API]))
        return;
    floating = manager->floating = mem_new(struct floating_api);
    floating->manager = manager;
    for (size_t i = 0; i < LIMIT_FLOATING_ADDRESSES; i++)
        floating->endpoints[i].offer = -1;
    must_succeed(uv_timer_init(&manager->loop, &floating->timer));
    floating->timer.data = floating;
    must_succeed(uv_timer_start(&floating->timer, on_timer, 0, POLL_MS));
}

bool manager_hand_over(struct manager *manager)
{
    struct floating_api *floating = manager->floating;

    if (!floating || floating->stop_ms || !holds_any(floating))
        return false;
    for (size_t i = 0; i < LIMIT_FLOATING_ADDRESSES; i++)
        withdraw_offer(&floating->endpoints[i]);
    floating->stop_ms = uv_now(&manager->loop) + HANDOVER_MS;
    return true;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void manager_close_floating(struct manager *manager)
{
    struct floating_api *floating = steal(manager->floating);

    if (!floating)
        return;
    for (size_t i = 0; i < LIMIT_FLOATING_ADDRESSES; i++)
        set_address(floating, i, "");
    uv_close((uv_handle_t *)&floating->timer, on_closed);
}
