#include "server/worker/balancer/floating/addresses.h"

#include <stdlib.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"
#include "server/net/floating.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/balancer/floating/firewall_watch.h"
#include "server/worker/balancer/floating/handover_backoff.h"
#include "server/worker/balancer/floating/keepalived.h"
#include "server/worker/balancer/floating/priority.h"
#include "server/worker/balancer/floating/rival.h"
#include "server/worker/balancer/floating/witnesses.h"
#include "server/worker/network/nft.h"

enum {
    POLL_MS = 250,
    HANDOVER_POLL_MS = 20,
    OFFER_CHECK_MS = 200,
    RELEASE_MS = 1000, /* Timeout for keepalived to release an address. */
    NEW_MS = 30000,    /* How long an address counts as new. */
};

enum handover { HANDOVER_NONE, HANDOVER_GRACE, HANDOVER_RELEASE };

struct address {
    struct list link;
    char text[CIDR_TEXT_BYTES];
    struct keepalived *keepalived;
    bool is_loaded; /* The node has applied a configuration that has this address. */
    bool is_offered;
    uint64_t offer_due_ms; /* When `is_offered` is checked again. */
    struct blocked blocked;
    bool was_holder; /* It has held the address since before it was cut off, if it is. */

    struct rival rival;
    enum handover handover;
    uint64_t handover_ms; /* When that step ends. */
    struct handover_backoff backoff;

    bool is_held; /* This and the fields below are reported. */
    uint32_t priority;
    char *problem;
};

struct addresses {
    struct addresses_config config;
    char *dir;
    uv_timer_t timer;
    struct firewall_watch *firewall;
    struct witnesses *witnesses;
    struct list list;
    uint64_t new_until_ms; /* Until then, one of the addresses is new. */
    bool is_refused, is_closing;
};

static struct address *find(const struct addresses *addresses, const char *text)
{
    list_each (link, &addresses->list)
        if (strcmp(list_entry(link, struct address, link)->text, text) == 0)
            return list_entry(link, struct address, link);
    return NULL;
}

/* Ignores a text that is not an address, so that none reaches a path or a configuration file. */
static void add(void *context, const char *text)
{
    struct addresses *addresses = context;
    struct address *address;
    uint32_t number;

    if (find(addresses, text) || !ipv4_parse(text, &number))
        return;
    address = mem_new(struct address);
    address->keepalived = keepalived_new(addresses->dir, ipv4_print(number, address->text));
    address->is_loaded = keepalived_is_running(address->keepalived);
    if (!address->is_loaded)
        addresses->new_until_ms = clock_steady_ms() + NEW_MS;
    list_append(&addresses->list, &address->link);
}

static void address_free(struct address *address)
{
    list_remove(&address->link);
    keepalived_free(address->keepalived);
    blocked_fini(&address->blocked);
    free(address->problem);
    free(address);
}

/* ---- handovers */

/* The element expires, in case this process is killed before it has deleted the table. */
static void drop_new_connections(const struct address *address, bool drops)
{
    scope(buffer_fini) struct buffer rules = {0};
    scope(text_free) char *table = mem_format("table ip cais_handover_%s", address->text);
    scope(text_free) char *problem = NULL;
    int r;

    buffer_append_format(&rules, "add %s\ndelete %s\n", table, table);
    if (drops)
        buffer_append_format(&rules,
                             "%s {\n"
                             "  set leaving { type ipv4_addr; timeout 3s; elements = { %s }; }\n"
                             "  chain input {\n"
                             "    type filter hook input priority raw\n"
                             "    ip daddr @leaving tcp flags & (syn | ack) == syn drop\n"
                             "  }\n"
                             "}\n",
                             table, address->text);
    r = nft_apply(&rules, 0, &problem);
    if (r != 0 && drops)
        log_warning("address.abrupt_handover address=%s error=\"%s\"", address->text,
                    r < 0 ? strerror(-r) : problem);
}

static bool holds_others(const struct addresses *addresses, const struct address *address)
{
    list_each (link, &addresses->list) {
        const struct address *other = list_entry(link, struct address, link);

        if (other != address && other->is_held && other->handover == HANDOVER_NONE)
            return true;
    }
    return false;
}

static bool should_hand_over(const struct addresses *addresses, const struct address *address)
{
    const uint64_t now_ms = clock_steady_ms();
    const struct holder holder = {.priority = address->priority,
                                  .holds_others = holds_others(addresses, address),
                                  .has_new_address = now_ms < addresses->new_until_ms};

    if (!address->is_held || address->priority == 0 || address->rival.is_used)
        return false;
    if (addresses->is_closing || addresses->is_refused)
        return address->rival.priority > 0;
    return rival_deserves(&address->rival, holder, now_ms) && now_ms >= address->backoff.until_ms;
}

static void end_handover(struct address *address)
{
    if (address->handover != HANDOVER_NONE)
        drop_new_connections(address, false);
    address->handover = HANDOVER_NONE;
}

static void advance_handover(const struct addresses *addresses, struct address *address)
{
    bool is_due = clock_steady_ms() >= address->handover_ms;

    if (address->handover == HANDOVER_NONE && should_hand_over(addresses, address)) {
        log_info("address.handing_over address=%s priority=%u rival_priority=%u", address->text,
                 address->priority, address->rival.priority);
        drop_new_connections(address, true);
        handover_backoff_extend(&address->backoff, address->priority, address->rival.priority,
                                clock_steady_ms());
        address->rival.is_used = true;
        address->handover = HANDOVER_GRACE;
        address->handover_ms = clock_steady_ms() + HANDOVER_GRACE_MS;
    } else if (address->handover == HANDOVER_GRACE && is_due) {
        address->handover = HANDOVER_RELEASE;
        address->handover_ms = clock_steady_ms() + RELEASE_MS;
    } else if (!address->is_held || is_due) {
        end_handover(address);
    }
}

/* ---- what the node can serve */

/* Return why this machine must not run keepalived for the address, or NULL. */
static const char *site_problem(const struct floating_site *site)
{
    if (site->is_reserved)
        return "it is this machine's own address, or the first or last of its network";
    if (!*site->interface)
        return "no connected interface of this machine is in its network";
    return geteuid() == 0 ? NULL : "the worker does not run as root";
}

/* A check at every poll of a handover would fill the offer's backlog, which makes it lapse. */
static bool is_offered(struct address *address)
{
    if (clock_steady_ms() >= address->offer_due_ms) {
        address->is_offered = floating_is_offered(address->text);
        address->offer_due_ms = clock_steady_ms() + OFFER_CHECK_MS;
    }
    return address->is_offered;
}

/* Return the priority, or 0. Sets *out_problem, which is borrowed, if something is not served. */
static uint32_t assess(const struct addresses *addresses, const struct node_fitness *fitness,
                       struct address *address, const Balancer__FloatingAddress *wanted,
                       const char **out_problem)
{
    /* A node that does not receive VRRP cannot yield: see below. */
    const bool is_flapping = fitness->configuration->is_flapping && !address->blocked.vrrp;
    const struct merits merits = {
        .has_all_listeners = !fitness->missing_listener && !address->blocked.listener,
        .has_api = wanted->has_api && is_offered(address),
        .is_staying = !fitness->configuration->is_leaving && !is_flapping,
        .rank = wanted->rank,
    };

    if (fitness->is_down || !address->is_loaded) {
        *out_problem = "HAProxy does not serve at it yet";
        return 0;
    }
    if (fitness->missing_listener)
        *out_problem = fitness->missing_listener;
    else if (address->blocked.listener)
        *out_problem = address->blocked.listener;
    else if (wanted->has_api && !merits.has_api)
        *out_problem = "no manager of this machine serves the API at it";
    /* Without VRRP this node takes the address whoever holds it. That is harmless only if all
     * others yield to it. */
    if (address->blocked.vrrp) {
        bool is_best = !*out_problem && merits.is_staying && merits.rank == 0;

        *out_problem = address->blocked.vrrp;
        if (!is_best || addresses->is_refused)
            return 0;
    }
    return addresses->is_refused ? PRIORITY_LAST_RESORT : priority_of(merits);
}

/* ---- polling */

static void set_held(const struct addresses *addresses, struct address *address, bool is_held)
{
    if (is_held == address->is_held)
        return;
    if (is_held)
        log_info("address.held address=%s", address->text);
    else
        log_info("address.released address=%s", address->text);
    address->is_held = is_held;
    address->rival.is_fresh = false;
    addresses->config.changed(addresses->config.context);
}

static void set_fitness(const struct addresses *addresses, struct address *address,
                        uint32_t priority, const char *problem)
{
    bool is_same_problem = problem ? text_equals(address->problem, problem) : !address->problem;

    if (priority == address->priority && is_same_problem)
        return;
    if (problem && !is_same_problem)
        log_info("address.unfit address=%s reason=\"%s\"", address->text, problem);
    address->priority = priority;
    free(address->problem);
    address->problem = mem_string(problem);
    addresses->config.changed(addresses->config.context);
}

/* Return the priority for keepalived. Only this one is lowered while the node is cut off, and not
 * the reported one, so that a blip causes no handover. */
static uint32_t vrrp_priority(struct address *address, uint32_t priority, bool is_cut_off)
{
    address->was_holder = address->is_held && (address->was_holder || !is_cut_off);
    if (address->handover == HANDOVER_RELEASE)
        return 0;
    return is_cut_off ? priority_while_cut_off(priority, address->was_holder) : priority;
}

static void poll_address(const struct addresses *addresses, const struct node_fitness *fitness,
                         struct address *address, const Balancer__FloatingAddress *wanted)
{
    struct floating_site site;
    struct keepalived_settings settings = {site.interface, wanted->router_id, 0};
    scope(text_free) char *failure = NULL;
    const char *problem;
    uint32_t priority;

    if (floating_locate(address->text, &site) < 0) {
        end_handover(address); /* Otherwise closing would wait for it forever. */
        return;
    }
    set_held(addresses, address, site.is_held);
    problem = site_problem(&site);
    if (problem) {
        end_handover(address);
        keepalived_stop(address->keepalived);
        set_fitness(addresses, address, 0, problem);
        return;
    }
    firewall_watch_poll(addresses->firewall, fitness->configuration, address->text, site.interface,
                        &address->blocked);
    if (address->blocked.read_count == 0)
        return;
    address->is_loaded |= fitness->is_applied;
    priority = assess(addresses, fitness, address, wanted, &problem);
    handover_backoff_update(&address->backoff, address->priority, address->rival.priority,
                            fitness->configuration->is_leaving);
    advance_handover(addresses, address);
    settings.priority =
        vrrp_priority(address, priority,
                      witnesses_poll(addresses->witnesses, fitness->configuration, site.interface));
    failure = keepalived_run(address->keepalived, &settings, clock_steady_ms());
    set_fitness(addresses, address, failure ? 0 : priority, failure ? failure : problem);
}

static const Balancer__FloatingAddress *find_wanted(const Balancer__Configuration *configuration,
                                                    const struct address *address)
{
    for (size_t i = 0; i < configuration->n_floating_addresses; i++)
        if (strcmp(configuration->floating_addresses[i]->address, address->text) == 0)
            return configuration->floating_addresses[i];
    return NULL;
}

/* Returns whether a handover is in progress. */
static bool poll_all(struct addresses *addresses)
{
    struct node_fitness fitness;
    bool is_handing_over = false;

    if (!node_fitness(addresses->config.node, &fitness))
        return false;
    for (size_t i = 0; i < fitness.configuration->n_floating_addresses; i++)
        add(addresses, fitness.configuration->floating_addresses[i]->address);
    list_each (link, &addresses->list) {
        struct address *address = list_entry(link, struct address, link);
        const Balancer__FloatingAddress *wanted = find_wanted(fitness.configuration, address);

        if (wanted) {
            poll_address(addresses, &fitness, address, wanted);
            is_handing_over |= address->handover != HANDOVER_NONE;
            continue;
        }
        end_handover(address);
        address->is_loaded = false;
        if (keepalived_stop(address->keepalived))
            address_free(address);
    }
    return is_handing_over;
}

/* Return whether a poll could do anything before the node gets another configuration. */
static bool needs_polls(const struct addresses *addresses)
{
    struct node_fitness fitness;

    return !list_is_empty(&addresses->list) || !node_fitness(addresses->config.node, &fitness) ||
           fitness.configuration->n_floating_addresses > 0;
}

static void on_timer(uv_timer_t *timer)
{
    uint64_t pause_ms = poll_all(timer->data) ? HANDOVER_POLL_MS : POLL_MS;

    if (needs_polls(timer->data))
        uv_timer_start(timer, on_timer, pause_ms, 0);
}

static void poll_soon(void *context)
{
    struct addresses *addresses = context;

    uv_timer_start(&addresses->timer, on_timer, 0, 0);
}

/* ---- the leader */

void addresses_use(struct addresses *addresses, const Balancer__BalanceResponse *response)
{
    list_each (link, &addresses->list) {
        struct address *address = list_entry(link, struct address, link);

        rival_update(&address->rival, response, address->text, address->is_held, clock_steady_ms());
    }
    witnesses_on_leader_response(addresses->witnesses);
    if (!uv_is_active((uv_handle_t *)&addresses->timer) && needs_polls(addresses))
        poll_soon(addresses);
}

void addresses_set_refused(struct addresses *addresses, bool is_refused)
{
    addresses->is_refused = is_refused;
}

void addresses_report(const struct addresses *addresses, Balancer__BalanceRequest *request)
{
    list_each (link, &addresses->list) {
        const struct address *address = list_entry(link, struct address, link);
        Balancer__AddressReport *report;

        if (address->priority == 0 && !address->problem) /* It has not been polled yet. */
            continue;
        report = (Balancer__AddressReport *)message_new(&balancer__address_report__descriptor);
        report->address = mem_string(address->text);
        report->is_held = address->is_held;
        report->priority = address->priority;
        report->problem = mem_string(address->problem ? address->problem : "");
        request->addresses =
            mem_grow(request->addresses, request->n_addresses, sizeof(Balancer__AddressReport *));
        request->addresses[request->n_addresses++] = report;
    }
}

/* ---- lifecycle */

struct addresses *addresses_open(uv_loop_t *loop, const struct addresses_config *config)
{
    struct addresses *addresses = mem_new(struct addresses);

    addresses->config = *config;
    addresses->dir = mem_string(config->dir);
    addresses->firewall = firewall_watch_open(loop);
    addresses->witnesses =
        witnesses_open(loop, &(struct witnesses_config){config->managers, poll_soon, addresses});
    list_init(&addresses->list);
    keepalived_each(addresses->dir, add, addresses);
    must_succeed(uv_timer_init(loop, &addresses->timer));
    addresses->timer.data = addresses;
    uv_timer_start(&addresses->timer, on_timer, POLL_MS, 0);
    return addresses;
}

static void on_closed(uv_handle_t *timer)
{
    struct addresses *addresses = timer->data;

    free(addresses->dir);
    free(addresses);
}

void addresses_close(struct addresses *addresses)
{
    addresses->is_closing = true;
    while (poll_all(addresses))
        uv_sleep(HANDOVER_POLL_MS);
    list_each (link, &addresses->list) {
        struct address *address = list_entry(link, struct address, link);
        struct floating_site site;

        if (floating_locate(address->text, &site) == 0 && !site.is_held)
            keepalived_stop(address->keepalived);
        address_free(address);
    }
    firewall_watch_close(addresses->firewall);
    witnesses_close(addresses->witnesses);
    uv_close((uv_handle_t *)&addresses->timer, on_closed);
}

static void stop_one(void *dir, const char *address)
{
    struct keepalived *keepalived = keepalived_new(dir, address);

    keepalived_stop(keepalived);
    keepalived_free(keepalived);
}

void addresses_leave(const char *dir)
{
    keepalived_each(dir, stop_one, (void *)dir);
}
