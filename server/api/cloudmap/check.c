/* Checks Cloud Map's tables: the name index points to the right records, and ECS services and Cloud
 * Map services refer to each other. */
#include "proto/base/err.h"
#include "server/api/cloudmap/api.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/state/tables_check_internal.h"

struct discovery_check {
    struct tables_check *c;
    /* References from registries to ECS services, minus references the other way. Must end as 0. */
    uint64_t registered;
    uint64_t services; /* Cloud Map services in the namespace. */
    uint64_t namespace_seq;
};

static int find_registry(struct tables_check *c, uint64_t namespace_seq, const char *name,
                         uint64_t seq)
{
    State__Registry *found = NULL;
    int r = table_registry_by_name(c->txn, namespace_seq, name, &found);
    bool same = r == 0 && found->seq == seq;

    state__registry__free_unpacked(found, NULL);
    if (r < 0)
        return err_up(r);
    c->keys[TABLE_DISCOVERY_NAME]++;
    return same ? 0 : check_differs(c, "registry %s: name index does not point to it", name);
}

static int each_registry(void *context, const State__Registry *record)
{
    struct discovery_check *d = context;
    int r = find_registry(d->c, record->namespace_seq, record->name, record->seq);

    d->registered += record->owner_seq != 0;
    for (size_t i = 0; i < record->n_service_seqs && r == 0; i++) {
        State__Service *service = NULL;

        r = table_service(d->c->txn, record->service_seqs[i], &service);
        if (r >= 0 && (r > 0 || service->registry_seq != record->seq))
            r = check_differs(d->c, "registry %s: service %llu does not refer back to it",
                              record->name, (unsigned long long)record->service_seqs[i]);
        state__service__free_unpacked(service, NULL);
        d->registered++;
    }
    return r < 0 ? err_up(r) : r;
}

static int count_in_namespace(void *context, const State__Registry *record)
{
    struct discovery_check *d = context;

    d->services += record->namespace_seq == d->namespace_seq;
    return 0;
}

static int each_namespace(void *context, const State__Namespace *record)
{
    struct discovery_check *d = context;
    State__Namespace *found = NULL;
    int r = table_namespace_by_name(d->c->txn, record->name, &found);
    bool same = r == 0 && found->seq == record->seq;

    state__namespace__free_unpacked(found, NULL);
    if (r < 0)
        return err_up(r);
    if (!same)
        return check_differs(d->c, "namespace %s: name index does not point to it", record->name);
    d->c->keys[TABLE_DISCOVERY_NAME]++;
    d->namespace_seq = record->seq;
    d->services = 0;
    r = table_registries(d->c->txn, 0, count_in_namespace, d);
    if (r < 0)
        return err_up(r);
    return d->services == record->service_count
               ? 0
               : check_differs(d->c, "namespace %s: %llu services, not %u", record->name,
                               (unsigned long long)d->services, record->service_count);
}

static int each_service(void *context, const State__Service *service)
{
    struct discovery_check *d = context;

    d->registered -= service->registry_seq != 0;
    d->registered -= service->n_endpoint_seqs;
    return 0;
}

int check_discovery(struct tables_check *c)
{
    struct discovery_check d = {.c = c};
    int r = table_namespaces(c->txn, 0, each_namespace, &d);

    if (r == 0 && !c->text)
        r = table_registries(c->txn, 0, each_registry, &d);
    if (r == 0 && !c->text)
        r = table_services(c->txn, 0, 0, each_service, &d);
    if (r == 0 && !c->text && d.registered != 0)
        (void)check_differs(c, "references between services and registries do not match");
    return err_up(r);
}
