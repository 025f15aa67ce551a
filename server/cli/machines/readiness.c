/*
 * Decides whether a cluster is ready to lose a machine. Each check returns NULL, or a reason that
 * the caller frees.
 */
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/machines/machines.h"
#include "server/cli/reply.h"

enum { LAG_MAX = 100 }; /* Entries. The followers of a busy leader are always a few behind. */

bool readiness_ignores(const struct readiness *readiness, const char *name)
{
    return name && text_in_list(name, readiness->ignored);
}

static char *call_problem(const struct readiness *readiness)
{
    return mem_string(contact_problem(readiness->operate->contact));
}

/* A manager that sends but does not receive seems to respond, and in a quiet cluster hardly lags.
 * So each must also have all entries that the leader had at the previous check. */
static char *check_managers(struct readiness *readiness, size_t *out_voter_count)
{
    json_auto_t *managers = machines_list(NULL, readiness->operate, "ListManagers", "managers");
    const json_int_t needed_index = readiness->leader_index;
    const json_t *manager;
    size_t i;

    if (!managers)
        return call_problem(readiness);
    json_array_foreach(managers, i, manager)
    {
        const char *name = reply_text(manager, "name");
        const bool responds = listed_manager_responds(manager);
        const json_int_t index = reply_number(manager, "matchIndex"),
                         lag = reply_number(manager, "lag");

        readiness->leader_index = index + lag;
        *out_voter_count += responds && text_equals(reply_text(manager, "role"), "voter");
        if (readiness_ignores(readiness, name))
            continue;
        if (!responds)
            return mem_format("manager %s does not respond", name);
        if (lag > LAG_MAX || index < needed_index)
            return mem_format("manager %s has not caught up", name);
        if (json_is_true(json_object_get(manager, "diskFull")))
            return mem_format("manager %s has a full disk", name);
    }
    if (*out_voter_count < readiness->voter_count)
        return mem_string("fewer managers vote than before");
    return NULL;
}

static char *check_workers(const struct readiness *readiness, const json_t *shutting_down)
{
    json_auto_t *workers = machines_list(NULL, readiness->operate, "ListWorkers", "workers");
    const json_t *worker;
    size_t i;

    json_array_foreach(workers, i, worker)
    {
        const char *name = reply_text(worker, "name");

        if (!listed_worker_is_member(worker) || readiness_ignores(readiness, name))
            continue;
        if (!json_is_true(json_object_get(worker, "connected")))
            return mem_format("worker %s is not connected", name);
        if (machines_list_has(shutting_down, json_object_get(worker, "id")))
            return mem_format("worker %s is drained for a shutdown", name);
        if (reply_text(worker, "impairment"))
            return mem_format("worker %s is impaired: %s", name, reply_text(worker, "impairment"));
    }
    return workers ? NULL : call_problem(readiness);
}

static char *check_services(const struct readiness *readiness, const json_t *services)
{
    const json_t *service;
    size_t i;

    json_array_foreach(services, i, service)
    {
        const char *name = reply_text(service, "name"), *cluster = reply_text(service, "cluster");
        const long long healthy = reply_number(service, "healthyCount");
        const long long desired = reply_number(service, "desiredCount");

        if (readiness_ignores(readiness, name))
            continue;
        if (healthy < desired)
            return mem_format("service %s of cluster %s has %lld of %lld healthy tasks", name,
                              cluster, healthy, desired);
        if (!json_is_true(json_object_get(service, "steady")))
            return mem_format("service %s of cluster %s is not in a steady state", name, cluster);
    }
    return NULL;
}

/* Adds the number of nodes that can serve everything at the address to *node_count. */
static char *check_address(const json_t *address, size_t *node_count)
{
    size_t holder_count = 0, i;
    const json_t *node;

    json_array_foreach(json_object_get(address, "nodes"), i, node)
    {
        const char *state = reply_text(node, "state");
        const bool holds = text_equals(state, "holding");

        holder_count += holds;
        *node_count += (holds || text_equals(state, "standby")) && !reply_text(node, "problem");
    }
    if (holder_count == 1)
        return NULL;
    return mem_format("address %s has %zu holders", reply_text(address, "address"), holder_count);
}

static char *check_addresses(const struct readiness *readiness, size_t *out_node_count)
{
    json_auto_t *addresses = machines_list(NULL, readiness->operate, "ListAddresses", "addresses");
    char *problem = addresses ? NULL : call_problem(readiness);

    for (size_t i = 0; i < json_array_size(addresses) && !problem; i++)
        if (!readiness_ignores(readiness, reply_text(json_array_get(addresses, i), "address")))
            problem = check_address(json_array_get(addresses, i), out_node_count);
    if (!problem && *out_node_count < readiness->address_node_count)
        return mem_string("fewer nodes than before can hold the floating addresses");
    return problem;
}

static char *check_pool(struct readiness *readiness)
{
    scope(pool_health_fini) struct pool_health health = pool_guard_check(readiness->operate, NULL);

    readiness->has_pool_progressed = pool_guard_progresses(&health, &readiness->pool_backlog);
    return health.text ? mem_format("the pool is not healed: %s", health.text) : NULL;
}

char *readiness_check(struct readiness *readiness)
{
    json_auto_t *described = operate_try(readiness->operate, "DescribeReadiness", json_object());
    size_t voter_count = 0, address_node_count = 0;
    char *problem = described ? check_managers(readiness, &voter_count) : call_problem(readiness);

    readiness->has_pool_progressed = false;
    if (!problem)
        problem = check_workers(readiness, json_object_get(described, "shuttingDown"));
    if (!problem && !readiness->ignores_pool)
        problem = check_pool(readiness);
    if (!problem)
        problem = check_services(readiness, json_object_get(described, "services"));
    if (!problem)
        problem = check_addresses(readiness, &address_node_count);
    if (problem)
        return problem;
    readiness->voter_count = voter_count;
    readiness->address_node_count = address_node_count;
    return NULL;
}
