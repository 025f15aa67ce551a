/* Maintains, in each Cloud Map service's record, the list of ECS services whose tasks are its
 * instances. */
#include <string.h>

#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/cloudmap/tables_write.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"

/* Return the sequence number of the Cloud Map service that the spec names, or 0. */
static uint64_t requested_registry(const Ecs__CreateServiceRequest *spec)
{
    enum discovery_kind kind = DISCOVERY_NAMESPACE;
    uint64_t seq = spec && spec->n_service_registries > 0
                       ? discovery_parse_arn(spec->service_registries[0]->registry_arn, &kind)
                       : 0;

    return kind == DISCOVERY_SERVICE ? seq : 0;
}

int registry_check(struct apply *a, size_t count, Ecs__ServiceRegistry *const *registries)
{
    scope(registry_record_free) State__Registry *record = NULL;
    enum discovery_kind kind;
    int r;

    if (count == 0 || !registries[0]->registry_arn)
        return 0;
    r = table_get(a->txn, &registry_table,
                  key_number(discovery_parse_arn(registries[0]->registry_arn, &kind)), &record);
    if (r == 0 && record->owner_seq != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "serviceRegistries: %.300s is a Service Connect endpoint.",
                            registries[0]->registry_arn);
    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                "serviceRegistries: %.300s does not exist.",
                                registries[0]->registry_arn)
                 : err_up(r);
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

/* Update a registry's record with `update`. *out_found reports whether the registry exists. */
static int update_registry(struct apply *a, uint64_t seq, uint64_t service_seq,
                           void (*update)(State__Registry *record, uint64_t service_seq),
                           bool *out_found)
{
    scope(registry_record_free) State__Registry *record = NULL;
    int r = seq ? table_get(a->txn, &registry_table, key_number(seq), &record) : TABLE_ABSENT;

    *out_found = r == 0;
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    update(record, service_seq);
    return err_up(table_put_registry(a->txn, record));
}

int service_register(struct apply *a, struct loaded *service)
{
    State__Service *record = service->service;
    uint64_t wanted = record->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE
                          ? requested_registry(record->spec)
                          : 0;
    bool found;
    int r;

    if (wanted == record->registry_seq)
        return 0;
    r = update_registry(a, record->registry_seq, record->seq, drop_seq, &found);
    if (r == 0)
        r = update_registry(a, wanted, record->seq, add_seq, &found);
    if (r == 0)
        record->registry_seq = found ? wanted : 0;
    return err_up(r);
}
