#include "server/migrations/state/host_access_users.h"

#include <errno.h>
#include <string.h>

#include "server/api/ecs/tables.h"
#include "server/api/operator/doctor/api.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/migrations/state/agent_version.h"
#include "server/model/task/attributes.h"
#include "server/model/task/host_access.h"
#include "server/model/task/provider.h"

/* The workers whose `allow-` settings change with their upgrade. */
struct old_workers {
    State__Worker **items;
    size_t n_items;
};

static int add_if_old(void *context, struct txn *txn, uint64_t seq)
{
    struct old_workers *old = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    const Ecs__Attribute *runtime;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    runtime = attribute_find(worker, "cais.runtime");
    if (worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE &&
        version_is_before(worker->version, AGENT_CONFINING_RELEASE) && runtime &&
        text_equals(runtime->value, "runc"))
        ADD(old, items, steal(worker));
    return WALK_CONTINUE;
}

/* Return a worker that may run the service, and has no limit for this kind of access; or NULL. */
static const State__Worker *find_unrestricted(const struct old_workers *old,
                                              const State__Service *service, enum host_kind kind)
{
    scope(text_free) char *restriction = host_access_attribute(kind, NULL);

    for (size_t i = 0; i < old->n_items; i++)
        if ((old->items[i]->cluster_seq == service->cluster_seq ||
             provider_is_fargate(old->items[i]->capacity_provider)) &&
            !attribute_find(old->items[i], restriction))
            return old->items[i];
    return NULL;
}

/* Return the value of the setting that allows the requests of this kind, or "". The caller frees
 * it. */
static char *value_for(const struct host_items *requests, enum host_kind kind)
{
    scope(buffer_fini) struct buffer list = {0};

    for (size_t i = 0; i < requests->count; i++)
        if (requests->items[i].kind == kind)
            buffer_append_format(&list, "%s%s%s", list.len ? "," : "", requests->items[i].name,
                                 requests->items[i].read_only ? ":ro" : "");
    return mem_string(buffer_text(&list));
}

static void report_service(const char *subject, enum host_kind kind, const char *value,
                           const State__Worker *worker, Operator__Inspection *inspection)
{
    scope(text_free) char *fix =
        mem_format("Before you upgrade the workers that are to run it, add %s to their setting %s.",
                   value, host_access_setting(kind));

    inspection_add(inspection, &(struct finding_kind){SEVERITY_RISK, "upgrade", fix}, subject,
                   "it needs %s = %s, which an upgraded worker keeps only if it is set, or in use "
                   "at that time; worker %s, for one, allows everything now",
                   host_access_setting(kind), value, worker->name);
}

static int inspect_requests(struct txn *txn, const struct old_workers *old,
                            const State__Service *service, Operator__Inspection *inspection)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(host_items_fini) struct host_items requests = {0};
    scope(text_free) char *subject = NULL;
    int r = table_service_definition(txn, service, &definition);

    if (definition && definition->spec)
        host_access_requests(definition->spec, &requests);
    if (r == 0 && requests.count > 0)
        r = service_subject(txn, service->seq, &subject);
    for (enum host_kind kind = 0; subject && kind < HOST_KINDS; kind++) {
        scope(text_free) char *value = value_for(&requests, kind);
        const State__Worker *worker = *value ? find_unrestricted(old, service, kind) : NULL;

        if (worker)
            report_service(subject, kind, value, worker, inspection);
    }
    return r < 0 ? err_up(r) : 0;
}

int inspect_host_access_users(struct txn *txn, Operator__Inspection *inspection)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &ecs_service_table);
    struct old_workers old = {0};
    const State__Service *service;

    scan.error = table_all_workers(txn, 0, add_if_old, &old);
    while (old.n_items > 0 && scan_next(&scan, &service))
        if (service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE)
            scan.error = inspect_requests(txn, &old, service, inspection);
    for (size_t i = 0; i < old.n_items; i++)
        worker_record_free(old.items[i]);
    free(old.items);
    return err_up(scan.error);
}
