#include "server/api/ec2/map/map_virtual.h"

#include <errno.h>

#include "proto/codec/message.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/instance/flapping.h"
#include "server/api/ecs/service/channel.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/render.h"
#include "server/api/state/record_cache.h"
#include "server/base/mem.h"
#include "server/model/network/virtual_address.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/container_names.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/task_phase.h"

static void virtual_free(Network__VirtualService *service)
{
    message_free((ProtobufCMessage *)service);
}
SCOPED(Network__VirtualService *, virtual_free);

static int store(struct apply *a, uint64_t service_seq, const Network__VirtualService *service)
{
    int r = table_put_at(a->txn, &map_virtual_table, key_number(service_seq), service);

    return err_up(r < 0 ? r : map_record_layout_change(a));
}

/* ---- services */

/* Choose the first free address from the service's number on. A deleted service's address, which
 * clients may still know, is so not used again for millions of services. */
static int choose_address(struct txn *txn, uint64_t service_seq, uint32_t *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &map_virtual_table);
    bool is_taken[VIRTUAL_SERVICES_MAX + 1] = {0};
    const Network__VirtualService *other;
    uint32_t skipped = 0;

    while (scan_next(&scan, &other)) {
        uint64_t distance = (other->address - service_seq) % VIRTUAL_ADDRESSES;

        if (distance < VIRTUAL_SERVICES_MAX)
            is_taken[distance] = true;
    }
    while (is_taken[skipped])
        skipped++;
    *out = VIRTUAL_FIRST + (uint32_t)((service_seq + skipped) % VIRTUAL_ADDRESSES);
    return err_up(scan.error);
}

int map_add_virtual(struct apply *a, uint64_t service_seq, bool is_routed, uint32_t *out_address)
{
    Network__VirtualService service = NETWORK__VIRTUAL_SERVICE__INIT;
    int r = choose_address(a->txn, service_seq, &service.address);

    service.is_routed = is_routed;
    if (r == 0)
        r = store(a, service_seq, &service);
    if (r == 0)
        *out_address = service.address;
    return err_up(r);
}

int map_name_virtual(struct apply *a, uint64_t service_seq, State__Registry *registry)
{
    scope(virtual_free) Network__VirtualService *service = NULL;
    scope(namespace_record_free) State__Namespace *domain = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = table_get(a->txn, &map_virtual_table, key_number(service_seq), &service);
    /* On AWS, a database's name resolves to another address after a failover. */
    if (r != 0 || (service->is_routed && !cluster_policies_of(settings).keeps_database_address))
        return r < 0 ? err_up(r) : 0;
    if (registry) {
        r = table_get(a->txn, &namespace_table, key_number(registry->namespace_seq), &domain);
        if (r != 0)
            return r < 0 ? err_up(r) : err_new(-EUCLEAN);
        registry->virtual_address = service->address;
    }
    message_set_text(&service->name,
                     registry ? mem_format("%s.%s", registry->name, domain->name) : mem_string(""));
    return err_up(store(a, service_seq, service));
}

int map_remove_virtual(struct apply *a, uint64_t service_seq)
{
    int r = table_has(a->txn, &map_virtual_table, key_number(service_seq));

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = table_del_at(a->txn, &map_virtual_table, key_number(service_seq));
    return err_up(r < 0 ? r : map_record_layout_change(a));
}

/* ---- tasks */

/* A task's address, and the list of its service that has it. */
struct entry {
    /* NOT_HEALTHY is no list: resolve_not_healthy() chooses one. */
    enum { UNLISTED, READY, STANDBY, EXCLUDED, FLAPPING, NOT_HEALTHY } list;
    uint32_t address;
};

static bool passes(State__HealthState health)
{
    return health == STATE__HEALTH_STATE__HEALTH_NONE ||
           health == STATE__HEALTH_STATE__HEALTH_HEALTHY;
}

static struct entry entry_of(const State__TaskStatus *status)
{
    uint32_t address;

    if (status->state < STATE__TASK_STATE__TASK_RUNNING || !map_task_address(status, &address))
        return (struct entry){UNLISTED, 0};
    /* An absent task may return, so it keeps the connections that it has answered. */
    if (!task_serves(status) && !task_is_absent(status))
        return (struct entry){EXCLUDED, address};
    if (passes(status->health))
        return (struct entry){task_is_silent(status) ? STANDBY : READY, address};
    for (size_t i = 0; i < status->n_containers; i++)
        if (!passes(status->containers[i]->health))
            return (struct entry){NOT_HEALTHY, address};
    /* No health check is the cause: the task does not listen yet, or its worker is silent. */
    return (struct entry){
        status->health == STATE__HEALTH_STATE__HEALTH_UNKNOWN ? STANDBY : EXCLUDED, address};
}

static bool has_address(const uint32_t *addresses, size_t count, uint32_t address)
{
    for (size_t i = 0; i < count; i++)
        if (addresses[i] == address)
            return true;
    return false;
}

/* Only one occurrence is removed: a worker may reuse an address before its report arrives. */
static void remove_address(uint32_t *addresses, size_t *count, uint32_t address)
{
    for (size_t i = 0; i < *count; i++) {
        if (addresses[i] == address) {
            addresses[i] = addresses[--*count];
            return;
        }
    }
}

static void add_address(uint32_t **addresses, size_t *count, uint32_t address)
{
    *addresses = mem_resize(*addresses, *count + 1, sizeof address);
    (*addresses)[(*count)++] = address;
}

static void move(Network__VirtualService *service, struct entry from, struct entry to)
{
    const struct {
        uint32_t **addresses;
        size_t *count;
    } lists[] = {
        [READY] = {&service->ready, &service->n_ready},
        [STANDBY] = {&service->standby, &service->n_standby},
        [EXCLUDED] = {&service->excluded, &service->n_excluded},
        [FLAPPING] = {&service->flapping, &service->n_flapping},
    };

    if (from.list != UNLISTED)
        remove_address(*lists[from.list].addresses, lists[from.list].count, from.address);
    if (to.list != UNLISTED)
        add_address(lists[to.list].addresses, lists[to.list].count, to.address);
}

/* The addresses in `flapping` are also in one of the lists that workers read. They are taken out of
 * that before a change, and put back afterwards. */
static void withdraw_flapping(Network__VirtualService *service)
{
    for (size_t i = 0; i < service->n_flapping; i++) {
        remove_address(service->ready, &service->n_ready, service->flapping[i]);
        remove_address(service->standby, &service->n_standby, service->flapping[i]);
    }
}

static void offer_flapping(Network__VirtualService *service)
{
    const bool are_spare = flapping_tasks_are_spare(service->n_flapping, service->n_ready);

    for (size_t i = 0; i < service->n_flapping; i++)
        move(service, (struct entry){UNLISTED, 0},
             (struct entry){are_spare ? STANDBY : READY, service->flapping[i]});
}

/* Only the service's owner knows whether another member may serve. So the routed member's task
 * stays ready until it is STOPPED, whatever its health, and also on a silent or flapping worker. */
static int route(struct apply *a, uint64_t service_seq, Network__VirtualService *service,
                 struct entry to)
{
    if ((service->n_ready > 0 ? service->ready[0] : 0) == to.address)
        return 0;
    service->n_ready = 0;
    if (to.list != UNLISTED)
        add_address(&service->ready, &service->n_ready, to.address);
    return err_up(store(a, service_seq, service));
}

int map_route_virtual(struct apply *a, uint64_t service_seq, const State__TaskStatus *status)
{
    scope(virtual_free) Network__VirtualService *service = NULL;
    int r = table_get(a->txn, &map_virtual_table, key_number(service_seq), &service);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    return err_up(
        route(a, service_seq, service, status ? entry_of(status) : (struct entry){UNLISTED, 0}));
}

static int update_routed(struct apply *a, const State__Task *task, Network__VirtualService *service,
                         struct entry to)
{
    struct loaded *loaded;
    int r = load_service(a, task->service_seq, &loaded);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return channel_routes_to(loaded->service->channel, task)
               ? err_up(route(a, task->service_seq, service, to))
               : 0;
}

static void free_texts(char **texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(texts[i]);
    free(texts);
}

/* Give the service the names and the security groups of this task. */
static int copy_names(struct apply *a, const State__Task *task, Network__VirtualService *service)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r;

    if (!task->attachment || apply_is_before(a, LEVEL_CONTAINER_NAMES))
        return 0;
    r = table_task_definition(a->txn, task->family, task->revision, &definition);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    free_texts(service->container_names, service->n_container_names);
    service->n_container_names =
        container_names_of(definition->spec->container_definitions,
                           definition->spec->n_container_definitions, &service->container_names);
    free_texts(steal(service->group_ids), service->n_group_ids);
    service->n_group_ids = 0;
    for (size_t i = 0; service->n_container_names > 0 && i < task->attachment->n_group_ids; i++)
        ADD(service, group_ids, mem_string(task->attachment->group_ids[i]));
    return 0;
}

/* Docker lets others reach a container whatever its health. So a task with Docker's rules gets the
 * connections while none is ready. */
static int resolve_not_healthy(struct apply *a, const State__Task *task, struct entry *entry)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = 0;

    if (entry->list != NOT_HEALTHY)
        return 0;
    if (!apply_is_before(a, LEVEL_CONTAINER_NAMES))
        r = table_task_definition(a->txn, task->family, task->revision, &definition);
    entry->list =
        definition && definition->spec && definition_has_label(definition->spec, HEALTH_CHECK_LABEL)
            ? STANDBY
            : EXCLUDED;
    return r < 0 ? err_up(r) : 0;
}

static int update(struct apply *a, const State__Task *task, struct entry from, struct entry to)
{
    scope(virtual_free) Network__VirtualService *service = NULL;
    struct loaded *worker = NULL;
    int r = table_get(a->txn, &map_virtual_table, key_number(task->service_seq), &service);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (service->is_routed)
        return err_up(update_routed(a, task, service, to));
    r = resolve_not_healthy(a, task, &from);
    if (r == 0)
        r = resolve_not_healthy(a, task, &to);
    if (r == 0 && to.list == READY)
        r = load_worker(a, task->worker_seq, &worker);
    /* A deployment that never gets ready does not change the names of the tasks that serve. */
    if (r >= 0 && from.list != READY &&
        (to.list == READY || (from.list == UNLISTED && service->n_ready == 0)))
        r = copy_names(a, task, service);
    if (r < 0)
        return err_up(r);
    withdraw_flapping(service);
    if (from.list == READY && has_address(service->flapping, service->n_flapping, from.address))
        from.list = FLAPPING;
    if (worker && worker_is_flapping(worker->worker))
        to.list = FLAPPING;
    move(service, from, to);
    offer_flapping(service);
    return err_up(store(a, task->service_seq, service));
}

int map_update_virtual(struct apply *a, const State__Task *task, const State__TaskStatus *before,
                       const State__TaskStatus *after)
{
    const struct entry from = entry_of(before), to = entry_of(after);

    return from.list == to.list && from.address == to.address ? 0
                                                              : err_up(update(a, task, from, to));
}

int map_refresh_virtual(struct apply *a, const State__Task *task, const State__TaskStatus *status)
{
    const struct entry entry = entry_of(status);

    return entry.list == READY ? err_up(update(a, task, entry, entry)) : 0;
}
