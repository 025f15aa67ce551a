#include "tests/bench/hollow_network.h"

#include <search.h>

#include "proto/balancer.pb-c.h"
#include "proto/codec/message.h"
#include "proto/codec/outline.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/sorted.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/map_needs.h"
#include "server/model/network/subnet_set.h"
#include "server/worker/session/watch_client.h"

enum {
    CALL_MS = 60000,
    RETRY_MS = 200,
    /* There are only WORKER_SUBNETS subnets. Further workers have none, and use a third of
     * another's. */
    WORKER_ADDRESSES = 340,
    MAP_VERSION_FIELD = 1,
    MAP_COHORTS_FIELD = 4,
    COHORT_ADDRESSES_FIELD = 3,
};

struct hollow_network {
    struct hollow_network_config config;
    Ecs__Attribute attributes[3], *attribute_list[3];
    unsigned address_count;

    Network__Version *version;
    Network__Scope *needed;
    struct watch_call *pending;
    bool is_widening; /* The pending call is. */
    uv_timer_t retry;

    struct watch_client *balance; /* NULL unless it is a node. */
    Balancer__BalanceResponse *served;
};

struct watch_call {
    struct hollow_network *network;
};

/* ---- tasks */

static const Network__Scope *needs_of(struct hollow_networks *all,
                                      const Network__Attachment *attachment)
{
    const uint64_t digest = attachment_digest(attachment);
    struct needs {
        uint64_t digest;
        Network__Scope *scope;
    } * needs, **found = tfind(&digest, &all->needs, numbers_compare);

    if (found)
        return (*found)->scope;
    must(all->map);
    needs = mem_new(struct needs);
    needs->digest = digest;
    needs->scope =
        map_needs(all->map, &(struct map_subjects){.attachments = &attachment, .count = 1});
    must_do(tsearch(needs, &all->needs, numbers_compare));
    return needs->scope;
}

void hollow_network_start(struct hollow_network *network, const Worker__Assignment *assignment)
{
    const Network__Scope *needs = needs_of(network->config.all, assignment->attachment);

    for (size_t i = 0; i < needs->n_keys; i++)
        map_scope_add(network->needed, needs->keys[i]);
}

bool hollow_network_is_ready(const struct hollow_network *network)
{
    return network->version && map_scope_covers(network->version->scope, network->needed);
}

void hollow_network_attach(struct hollow_network *network, Command__TaskReport *report)
{
    const unsigned number = network->config.number;
    uint32_t address =
        worker_subnet_at(number % WORKER_SUBNETS) + 2 + number / WORKER_SUBNETS * WORKER_ADDRESSES;
    char text[CIDR_TEXT_BYTES];

    if (report->state != STATE__TASK_STATE__TASK_RUNNING)
        return;
    address += network->address_count++ % WORKER_ADDRESSES;
    report->interface =
        (State__NetworkInterface *)message_new(&state__network_interface__descriptor);
    report->interface->address = mem_string(ipv4_print(address, text));
    report->interface->mac = mem_format("02:00:0a:%02x:%02x:%02x", address >> 16 & 0xff,
                                        address >> 8 & 0xff, address & 0xff);
}

/* ---- Watch */

static void skim(struct hollow_network *network, struct bytes response)
{
    struct hollow_networks *all = network->config.all;
    struct outline_member field, inner;
    bool has_news = false;

    all->bytes += response.len;
    all->responses++;
    while (outline_next(&response, &field)) {
        has_news |= field.number != MAP_VERSION_FIELD;
        if (field.number == MAP_VERSION_FIELD) {
            message_free((ProtobufCMessage *)network->version);
            network->version =
                network__version__unpack(NULL, field.content.len, field.content.base);
        }
        while (field.number == MAP_COHORTS_FIELD && outline_next(&field.content, &inner))
            if (inner.number == COHORT_ADDRESSES_FIELD)
                all->tasks += inner.content.len / sizeof(uint32_t);
    }
    if (has_news)
        all->changed_us = uv_hrtime() / 1000;
}

static void merge(struct hollow_networks *all, struct bytes response)
{
    Network__Map *map = network__map__unpack(NULL, response.len, response.base);

    must(map && map_is_valid(map));
    must_do(map_merge(&all->map, map));
}

static void wake(void *context)
{
    const struct hollow_network *network = context;

    network->config.wake(network->config.context);
}

static void on_retry(uv_timer_t *timer)
{
    wake(timer->data);
}

static void on_map(void *context, enum grpc_status status, const char *text, struct bytes response)
{
    struct watch_call *call = context;
    struct hollow_network *network = call->network;
    bool is_replaced = call != network->pending;

    (void)text;
    free(call);
    if (is_replaced)
        return;
    network->pending = NULL;
    if (status != GRPC_OK) {
        uv_timer_start(&network->retry, on_retry, RETRY_MS, 0);
        return;
    }
    skim(network, response);
    if (network == network->config.all->first)
        merge(network->config.all, response);
    wake(network);
}

static void call_watch(struct hollow_network *network)
{
    const struct hollow_network_config *config = &network->config;
    Network__WatchRequest request = NETWORK__WATCH_REQUEST__INIT;
    Network__Host host = NETWORK__HOST__INIT;

    host.subnet = config->number < WORKER_SUBNETS ? worker_subnet_at(config->number) : 0;
    if (network->version && network->version->scope)
        host.isolation = NETWORK__ISOLATION__ISOLATION_INBOUND;
    request.worker_id = config->identity->worker_id;
    request.session = config->identity->session;
    request.version = network->version;
    request.host = &host;
    request.scope = network->needed;
    network->is_widening = !hollow_network_is_ready(network);
    network->pending = mem_new(struct watch_call);
    network->pending->network = network;
    if (!manager_link_grpc_call(config->link, "/worker.Dispatcher/Watch", &request.base, CALL_MS,
                                on_map, network->pending))
        free(steal(network->pending));
}

/* ---- Balance */

static bool on_configuration(void *context, struct watch_result *result)
{
    struct hollow_network *network = context;
    Balancer__BalanceResponse *response = (Balancer__BalanceResponse *)result->response;

    if (response && response->configuration) {
        message_free((ProtobufCMessage *)network->served);
        network->served = (Balancer__BalanceResponse *)steal(result->response);
    }
    wake(network);
    return response != NULL;
}

/* Return how many of the targets the managers have found healthy. */
static size_t add_reports(const Balancer__TargetGroup *group, Balancer__BalanceRequest *request)
{
    size_t healthy_count = 0;

    for (size_t i = 0; i < group->n_targets; i++) {
        Balancer__TargetReport *report = (void *)message_new(&balancer__target_report__descriptor);

        report->group_seq = group->seq;
        report->number = group->targets[i]->number;
        report->health = STATE__HEALTH_STATE__HEALTH_HEALTHY;
        report->idle = group->targets[i]->draining;
        request->targets = mem_grow(request->targets, request->n_targets, sizeof(void *));
        request->targets[request->n_targets++] = report;
        healthy_count += group->targets[i]->health == report->health;
    }
    return healthy_count;
}

static void call_balance(struct hollow_network *network)
{
    Balancer__BalanceRequest *request = (void *)message_new(&balancer__balance_request__descriptor);
    const Balancer__BalanceResponse *served = network->served;
    struct hollow_networks *all = network->config.all;

    request->worker_id = mem_string(network->config.identity->worker_id);
    request->session = network->config.identity->session;
    request->version = served ? served->version : 0;
    all->healthy_targets = 0;
    for (size_t i = 0; served && i < served->configuration->n_groups; i++)
        all->healthy_targets += add_reports(served->configuration->groups[i], request);
    watch_client_call(network->balance, &request->base, CALL_MS);
    message_free(&request->base);
}

/* ---- the worker */

void hollow_network_turn(struct hollow_network *network, bool is_registered)
{
    if (is_registered && !uv_is_active((uv_handle_t *)&network->retry) &&
        (!network->pending || (!network->is_widening && !hollow_network_is_ready(network))))
        call_watch(network);
    if (!network->balance)
        return;
    watch_client_set_registered(network->balance, is_registered);
    if (watch_client_state(network->balance) == WATCH_DUE)
        call_balance(network);
}

static void add_attribute(struct hollow_network *network, char *name, char *value)
{
    Worker__RegisterRequest *identity = network->config.identity;
    Ecs__Attribute *attribute = &network->attributes[identity->n_attributes];

    ecs__attribute__init(attribute);
    attribute->name = name;
    attribute->value = value;
    identity->attributes = network->attribute_list;
    identity->attributes[identity->n_attributes++] = attribute;
}

struct hollow_network *hollow_network_new(uv_loop_t *loop,
                                          const struct hollow_network_config *config)
{
    struct hollow_network *network = mem_new(struct hollow_network);
    const struct watch_client_config balance = {.link = config->link,
                                                .path = "/worker.Dispatcher/Balance",
                                                .response = &balancer__balance_response__descriptor,
                                                .first_retry_ms = RETRY_MS,
                                                .max_retry_ms = RETRY_MS,
                                                .on_result = on_configuration,
                                                .on_wake = wake,
                                                .context = network};

    network->config = *config;
    network->needed = map_scope_new();
    must_succeed(uv_timer_init(loop, &network->retry));
    network->retry.data = network;
    add_attribute(network, "ecs.capability.task-eni", NULL);
    add_attribute(network, SECURITY_GROUPS_ATTRIBUTE, NULL);
    if (!config->all->first) {
        config->all->first = network;
        add_attribute(network, BALANCER_ATTRIBUTE, config->identity->address);
        network->balance = watch_client_open(loop, &balance);
    }
    return network;
}
