/* Maintains a Cloud Map service for each Service Connect endpoint of an ECS service's
 * deployments. */
#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/api/cloudmap/tables_write.h"
#include "server/api/ecs/connect/apply.h"
#include "server/api/ecs/connect/connect.h"
#include "server/model/task/service_connect.h"

/* The registries that a service still needs. */
struct registry_set {
    struct apply *a;
    State__Service *service;
    uint64_t *seqs;
    size_t count;
};

static bool is_kept(const struct registry_set *registry_set, uint64_t seq)
{
    for (size_t i = 0; i < registry_set->count; i++)
        if (registry_set->seqs[i] == seq)
            return true;
    return false;
}

/* Increment or decrement the namespace's service count. Return TABLE_ABSENT if the namespace was
 * deleted. */
static int adjust_service_count(struct txn *txn, uint64_t namespace_seq, bool is_new)
{
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    int r = table_get(txn, &namespace_table, key_number(namespace_seq), &namespace_record);

    if (r != 0)
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    namespace_record->service_count =
        is_new ? namespace_record->service_count + 1 : namespace_record->service_count - 1;
    return err_up(table_put_namespace(txn, namespace_record));
}

/* *out stays NULL if the name is taken or the namespace was deleted. That can happen between a
 * deployment and a rollback to it. */
static int create_registry(const struct registry_set *registry_set, uint64_t namespace_seq,
                           const State__Endpoint *endpoint, State__Registry **out)
{
    scope(registry_record_free) State__Registry *other = NULL;
    int r = table_registry_by_name(registry_set->a->txn, namespace_seq, endpoint->discovery_name,
                                   &other);

    if (r <= 0)
        return err_up(r);
    r = adjust_service_count(registry_set->a->txn, namespace_seq, true);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    *out = mem_new(State__Registry);
    state__registry__init(*out);
    (*out)->seq = endpoint->registry_seq;
    (*out)->namespace_seq = namespace_seq;
    (*out)->name = mem_string(endpoint->discovery_name);
    (*out)->description = mem_format("Managed by the ECS service %s.", registry_set->service->name);
    (*out)->created_ms = registry_set->a->now_ms;
    (*out)->owner_seq = registry_set->service->seq;
    return 0;
}

static int sync_endpoint(struct registry_set *registry_set, uint64_t namespace_seq,
                         const State__Endpoint *endpoint, bool is_retired)
{
    scope(registry_record_free) State__Registry *registry = NULL;
    int r = table_get(registry_set->a->txn, &registry_table, key_number(endpoint->registry_seq),
                      &registry);

    if (r > 0)
        r = create_registry(registry_set, namespace_seq, endpoint, &registry);
    if (r < 0 || !registry || registry->owner_seq != registry_set->service->seq)
        return err_up(r);
    registry_set->seqs =
        mem_resize(registry_set->seqs, registry_set->count + 1, sizeof *registry_set->seqs);
    registry_set->seqs[registry_set->count++] = registry->seq;
    if (registry->endpoint && registry->is_retired == is_retired &&
        (is_retired || message_equals(&registry->endpoint->base, &endpoint->base)))
        return 0;
    state__endpoint__free_unpacked(registry->endpoint, NULL);
    registry->endpoint = (State__Endpoint *)message_copy(&endpoint->base);
    registry->is_retired = is_retired;
    return err_up(table_put_registry(registry_set->a->txn, registry));
}

static int sync_deployment(struct registry_set *registry_set, uint64_t deployment_seq)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    bool is_primary = deployment_seq == registry_set->service->primary_deployment_seq;
    int r = table_service_revision(registry_set->a->txn, registry_set->service->seq, deployment_seq,
                                   &revision);

    if (r != 0 || !revision->connect)
        return r < 0 ? err_up(r) : 0;
    if (is_primary)
        registry_set->service->namespace_seq = revision->connect->namespace_seq;
    for (size_t i = 0; i < revision->connect->n_endpoints && r == 0; i++)
        if (!is_kept(registry_set, revision->connect->endpoints[i]->registry_seq))
            r = sync_endpoint(registry_set, revision->connect->namespace_seq,
                              revision->connect->endpoints[i], !is_primary);
    return err_up(r);
}

static int each_deployment(void *context, const State__Deployment *deployment)
{
    struct registry_set *registry_set = context;

    return deployment->seq == registry_set->service->primary_deployment_seq
               ? WALK_CONTINUE
               : err_up(sync_deployment(registry_set, deployment->seq));
}

static int remove_registry(struct txn *txn, uint64_t seq)
{
    scope(registry_record_free) State__Registry *registry = NULL;
    int r = table_get(txn, &registry_table, key_number(seq), &registry);

    if (r == 0)
        r = adjust_service_count(txn, registry->namespace_seq, false);
    if (r != 0)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    return err_up(table_del_registry(txn, registry));
}

int service_sync_endpoints(struct apply *a, struct loaded *service)
{
    State__Service *record = service->service;
    struct registry_set registry_set = {.a = a, .service = record};
    int r = 0;

    record->namespace_seq = 0;
    if (record->n_endpoint_seqs == 0 && !connect_is_on(record->spec))
        return 0;
    if (record->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE) {
        r = sync_deployment(&registry_set, record->primary_deployment_seq);
        if (r == 0)
            r = table_deployments(a->txn, record->seq, each_deployment, &registry_set);
    }
    for (size_t i = 0; i < record->n_endpoint_seqs && r == 0; i++)
        if (!is_kept(&registry_set, record->endpoint_seqs[i]))
            r = remove_registry(a->txn, record->endpoint_seqs[i]);
    free(record->endpoint_seqs);
    record->endpoint_seqs = registry_set.seqs;
    record->n_endpoint_seqs = registry_set.count;
    return err_up(r);
}
