/* Maintains, in each Cloud Map service's record, the list of ECS services whose tasks are its
 * instances. */
#include <string.h>

#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/cloudmap/tables_write.h"
#include "server/api/ec2/map/map_virtual.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"
#include "server/model/task/service_tags.h"

/* Return the sequence number of the Cloud Map service that the spec names, or 0. */
static uint64_t requested_registry(const Ecs__CreateServiceRequest *spec)
{
    enum discovery_kind kind = DISCOVERY_NAMESPACE;
    uint64_t seq = spec && spec->n_service_registries > 0
                       ? discovery_parse_arn(spec->service_registries[0]->registry_arn, &kind)
                       : 0;

    return kind == DISCOVERY_SERVICE ? seq : 0;
}

/* Return why a service cannot register its tasks here, or NULL. */
static const char *find_conflict(const State__Registry *record, uint64_t service_seq,
                                 bool is_virtual)
{
    if (record->owner_seq != 0)
        return "is a Service Connect endpoint";
    if (discovery_record(record->dns, DISCOVERY_CNAME))
        return "has a CNAME record, which cannot name tasks";
    if (record->n_service_seqs == 1 && record->service_seqs[0] == service_seq)
        return NULL;
    if (record->virtual_address)
        return "is the name of another service, which has the tag cais:virtual-address";
    if (is_virtual && record->n_service_seqs + record->n_instances > 0)
        return "has other instances, but the tag cais:virtual-address needs a name of its own";
    if (is_virtual && !discovery_record(record->dns, DISCOVERY_A))
        return "has no A record, which the tag cais:virtual-address needs";
    return NULL;
}

int registry_check(struct apply *a, uint64_t service_seq, const Ecs__CreateServiceRequest *spec,
                   size_t count, Ecs__ServiceRegistry *const *registries)
{
    scope(registry_record_free) State__Registry *record = NULL;
    enum discovery_kind kind;
    const char *conflict;
    int r;

    if (count == 0 || !registries[0]->registry_arn)
        return 0;
    r = table_get(a->txn, &registry_table,
                  key_number(discovery_parse_arn(registries[0]->registry_arn, &kind)), &record);
    if (r < 0)
        return err_up(r);
    conflict = r > 0 ? "does not exist"
                     : find_conflict(record, service_seq, service_tags_of(spec).virtual_address);
    return conflict ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                   "serviceRegistries: %.300s %s.", registries[0]->registry_arn,
                                   conflict)
                    : 0;
}

static void drop_seq(State__Registry *record, uint64_t service_seq)
{
    size_t kept = 0;

    for (size_t i = 0; i < record->n_service_seqs; i++)
        if (record->service_seqs[i] != service_seq)
            record->service_seqs[kept++] = record->service_seqs[i];
    record->n_service_seqs = kept;
}

static void add_seq(State__Registry *record, uint64_t service_seq)
{
    size_t at = record->n_service_seqs;

    record->service_seqs =
        mem_resize(record->service_seqs, ++record->n_service_seqs, sizeof *record->service_seqs);
    for (; at > 0 && record->service_seqs[at - 1] > service_seq; at--)
        record->service_seqs[at] = record->service_seqs[at - 1];
    record->service_seqs[at] = service_seq;
}

static int leave(struct apply *a, State__Service *service)
{
    scope(registry_record_free) State__Registry *record = NULL;
    int r = table_get(a->txn, &registry_table, key_number(service->registry_seq), &record);

    service->registry_seq = 0;
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    drop_seq(record, service->seq);
    record->virtual_address = 0;
    r = map_name_virtual(a, service->seq, NULL);
    return err_up(r < 0 ? r : table_put_registry(a->txn, record));
}

/* A rollback can return to a registry that has since been deleted or put to another use. */
static int join(struct apply *a, State__Service *service, uint64_t seq)
{
    scope(registry_record_free) State__Registry *record = NULL;
    int r = table_get(a->txn, &registry_table, key_number(seq), &record);

    if (r != 0 ||
        find_conflict(record, service->seq, service_tags_of(service->spec).virtual_address))
        return r < 0 ? err_up(r) : 0;
    service->registry_seq = seq;
    add_seq(record, service->seq);
    r = map_name_virtual(a, service->seq, record);
    return err_up(r < 0 ? r : table_put_registry(a->txn, record));
}

int service_register(struct apply *a, struct loaded *service)
{
    State__Service *record = service->service;
    uint64_t wanted = record->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE
                          ? requested_registry(record->spec)
                          : 0;
    int r;

    if (wanted == record->registry_seq)
        return 0;
    r = leave(a, record);
    return err_up(r < 0 ? r : join(a, record, wanted));
}
