/* Checks Cloud Map's tables: the name index points to the right records, and ECS services and Cloud
 * Map services refer to each other. */
#include "server/api/cloudmap/api.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/state/tables_check_internal.h"
#include "server/base/err.h"

static int check_namespace(struct tables_check *c, const State__Namespace *record)
{
    scope(namespace_record_free) State__Namespace *found = NULL;
    scope(scan_fini) struct scan scan = scan_all(c->txn, &registry_table);
    const State__Registry *registry;
    unsigned long long services = 0;
    int r = table_namespace_by_name(c->txn, record->name, &found);

    if (r < 0)
        return err_up(r);
    if (r > 0 || found->seq != record->seq)
        return check_differs(c, "namespace %s: name index does not point to it", record->name);
    c->keys[TABLE_DISCOVERY_NAME]++;
    while (scan_next(&scan, &registry))
        services += registry->namespace_seq == record->seq;
    if (scan.error < 0 || services == record->service_count)
        return err_up(scan.error);
    return check_differs(c, "namespace %s: %llu services, not %u", record->name, services,
                         record->service_count);
}

static int check_registry(struct tables_check *c, const State__Registry *record)
{
    scope(registry_record_free) State__Registry *found = NULL;
    int r = table_registry_by_name(c->txn, record->namespace_seq, record->name, &found);

    if (r < 0)
        return err_up(r);
    c->keys[TABLE_DISCOVERY_NAME]++;
    if (r > 0 || found->seq != record->seq)
        return check_differs(c, "registry %s: name index does not point to it", record->name);
    for (size_t i = 0; i < record->n_service_seqs; i++) {
        scope(service_record_free) State__Service *service = NULL;

        r = table_service(c->txn, record->service_seqs[i], &service);
        if (r < 0)
            return err_up(r);
        if (r > 0 || service->registry_seq != record->seq)
            return check_differs(c, "registry %s: service %llu does not refer back to it",
                                 record->name, (unsigned long long)record->service_seqs[i]);
    }
    return 0;
}

static int subtract_references(void *context, const State__Service *service)
{
    uint64_t *references = context;

    *references -= (service->registry_seq != 0) + service->n_endpoint_seqs;
    return 0;
}

int check_discovery(struct tables_check *c)
{
    scope(scan_fini) struct scan namespaces = scan_all(c->txn, &namespace_table);
    scope(scan_fini) struct scan registries = scan_all(c->txn, &registry_table);
    const State__Namespace *namespace_record;
    const State__Registry *registry;
    /* References from registries to ECS services, minus references the other way. Must end as 0. */
    uint64_t references = 0;
    int r = 0;

    while (r == 0 && scan_next(&namespaces, &namespace_record))
        r = check_namespace(c, namespace_record);
    if (r == 0)
        r = namespaces.error;
    while (r == 0 && scan_next(&registries, &registry)) {
        references += (registry->owner_seq != 0) + registry->n_service_seqs;
        r = check_registry(c, registry);
    }
    if (r == 0)
        r = registries.error;
    if (r == 0)
        r = table_services(c->txn, 0, 0, subtract_references, &references);
    if (r == 0 && references != 0)
        r = check_differs(c, "references between services and registries do not match");
    return r < 0 ? err_up(r) : 0;
}
