/* Services, and their deployments, events and rollout records. */
#include <errno.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/references.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/fields.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/api/text.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/record.h"

const struct record_table ecs_service_table = {
    .id = TABLE_SERVICE,
    &state__service__descriptor,
    .quota = {20000, "services in a cluster", "ClientException"}};
const struct record_table ecs_deployment_table = {.id = TABLE_DEPLOYMENT,
                                                  &state__deployment__descriptor};
const struct record_table service_event_table = {.id = TABLE_SERVICE_EVENT,
                                                 &state__service_event__descriptor};
const struct record_table service_revision_table = {TABLE_SERVICE_REVISION,
                                                    &state__service_revision__descriptor,
                                                    .key = {"service_seq", "deployment_seq"}};
const struct record_table service_deployment_table = {TABLE_SERVICE_DEPLOYMENT,
                                                      &state__service_deployment__descriptor,
                                                      .key = {"service_seq", "deployment_seq"}};

static void name_key(struct key *key, uint64_t cluster_seq, const char *name)
{
    key_seq(key, cluster_seq);
    key_add_text(key, name);
}

int table_service(struct txn *txn, uint64_t service_seq, State__Service **out)
{
    return table_get(txn, &ecs_service_table, key_number(service_seq), out);
}

int table_service_by_name(struct txn *txn, uint64_t cluster_seq, const char *name,
                          State__Service **out)
{
    struct key key;
    uint64_t seq;
    int r;

    if (!key_name_fits(name))
        return TABLE_ABSENT;
    name_key(&key, cluster_seq, name);
    r = record_get_seq(txn, TABLE_SERVICE_NAME, &key, &seq);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    r = table_service(txn, seq, out);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

int table_deployment(struct txn *txn, uint64_t service_seq, uint64_t deployment_seq,
                     State__Deployment **out)
{
    return table_get(txn, &ecs_deployment_table, key_numbers(service_seq, deployment_seq), out);
}

int table_service_definition(struct txn *txn, const State__Service *service,
                             State__TaskDefinition **out)
{
    State__Deployment *primary;
    int r = table_deployment(txn, service->seq, service->primary_deployment_seq, &primary);

    if (r != 0)
        return r > 0 ? r : err_up(r);
    r = table_task_definition(txn, primary->family, primary->revision, out);
    state__deployment__free_unpacked(primary, NULL);
    return r > 0 ? r : err_up(r);
}

struct service_walk {
    int (*each)(void *context, const State__Service *service);
    void *context;
};

static int visit_and_free(const struct service_walk *walk, State__Service *service)
{
    int r = walk->each(walk->context, service);

    state__service__free_unpacked(service, NULL);
    return r;
}

static int each_service(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    State__Service *service;
    int r = record_unpack(value, &state__service__descriptor, &service);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : visit_and_free(context, service);
}

static int each_service_seq(void *context, struct txn *txn, uint64_t seq)
{
    State__Service *service;
    int r = table_service(txn, seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return visit_and_free(context, service);
}

int table_services(struct txn *txn, uint64_t cluster_seq, uint64_t after_seq,
                   int (*each)(void *context, const State__Service *service), void *context)
{
    struct service_walk walk = {each, context};
    struct key from;

    if (after_seq == UINT64_MAX)
        return 0;
    if (cluster_seq == 0) {
        key_seq(&from, after_seq + 1);
        return err_up(record_walk(txn, TABLE_SERVICE, &from, 0, each_service, &walk));
    }
    key_seq(&from, cluster_seq);
    return err_up(
        record_walk_seqs(txn, TABLE_SERVICE_OF_CLUSTER, &from, after_seq, each_service_seq, &walk));
}

struct deployment_walk {
    int (*each)(void *context, const State__Deployment *deployment);
    void *context;
};

static int each_deployment(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct deployment_walk *walk = context;
    State__Deployment *deployment;
    int r = record_unpack(value, &state__deployment__descriptor, &deployment);

    (void)txn;
    (void)key;
    if (r < 0)
        return err_up(r);
    r = walk->each(walk->context, deployment);
    state__deployment__free_unpacked(deployment, NULL);
    return r;
}

int table_deployments(struct txn *txn, uint64_t service_seq,
                      int (*each)(void *context, const State__Deployment *deployment),
                      void *context)
{
    struct deployment_walk walk = {each, context};
    struct key from;

    key_seq(&from, service_seq);
    return err_up(record_walk(txn, TABLE_DEPLOYMENT, &from, from.len, each_deployment, &walk));
}

struct event_walk {
    int (*each)(void *context, const State__ServiceEvent *event);
    void *context;
};

static int each_event(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct event_walk *walk = context;
    State__ServiceEvent *event;
    int r = record_unpack(value, &state__service_event__descriptor, &event);

    (void)txn;
    (void)key;
    if (r < 0)
        return err_up(r);
    r = walk->each(walk->context, event);
    state__service_event__free_unpacked(event, NULL);
    return r;
}

int table_service_events(struct txn *txn, uint64_t service_seq,
                         int (*each)(void *context, const State__ServiceEvent *event),
                         void *context)
{
    struct event_walk walk = {each, context};

    return err_up(
        record_walk_back(txn, TABLE_SERVICE_EVENT, service_seq, UINT64_MAX, each_event, &walk));
}

int table_put_service(struct txn *txn, const State__Service *service)
{
    return err_up(table_put_at(txn, &ecs_service_table, key_number(service->seq), service));
}

int table_add_service(struct txn *txn, const State__Service *service)
{
    struct key key;
    int r = table_put_service(txn, service);

    if (r == 0)
        r = references_update(txn, REFERRER_SERVICE, service->seq);
    if (r < 0)
        return err_up(r);
    must(key_name_fits(service->name));
    name_key(&key, service->cluster_seq, service->name);
    r = record_put_seq(txn, TABLE_SERVICE_NAME, &key, service->seq);
    if (r < 0)
        return err_up(r);
    key_seqs(&key, service->cluster_seq, service->seq);
    return err_up(record_mark(txn, TABLE_SERVICE_OF_CLUSTER, &key));
}

int table_put_deployment(struct txn *txn, const State__Deployment *deployment)
{
    return err_up(table_put_at(txn, &ecs_deployment_table,
                               key_numbers(deployment->service_seq, deployment->seq), deployment));
}

int table_add_service_event(struct txn *txn, uint64_t service_seq, uint64_t number,
                            const State__ServiceEvent *event)
{
    int r = table_put_at(txn, &service_event_table, key_numbers(service_seq, number), event);

    if (r < 0 || number <= LIMIT_SERVICE_EVENTS)
        return err_up(r);
    return err_up(table_del_at(txn, &service_event_table,
                               key_numbers(service_seq, number - LIMIT_SERVICE_EVENTS)));
}

/* ---- rollout records */

int table_service_revision(struct txn *txn, uint64_t service_seq, uint64_t deployment_seq,
                           State__ServiceRevision **out)
{
    return table_get(txn, &service_revision_table, key_numbers(service_seq, deployment_seq), out);
}

int table_service_deployment(struct txn *txn, uint64_t service_seq, uint64_t deployment_seq,
                             State__ServiceDeployment **out)
{
    return table_get(txn, &service_deployment_table, key_numbers(service_seq, deployment_seq), out);
}

struct scan scan_rollouts(struct txn *txn, const struct record_table *table, uint64_t service_seq)
{
    struct scan scan = scan_prefix(txn, table, key_number(service_seq));

    scan.reverse = true;
    return scan;
}

int table_newest_rollout(struct txn *txn, const struct record_table *table, uint64_t service_seq,
                         const char *deployment_id, void *out)
{
    scope(scan_fini) struct scan scan = scan_rollouts(txn, table, service_seq);
    ProtobufCMessage *record;

    while (scan_next(&scan, &record)) {
        if (!deployment_id || text_same(field_text(record, "deployment_id"), deployment_id)) {
            *(ProtobufCMessage **)out = scan_take(&scan);
            return 0;
        }
    }
    return scan.error < 0 ? err_up(scan.error) : TABLE_ABSENT;
}

bool deployment_is_withheld(const State__Service *service, const State__Deployment *deployment)
{
    scope(text_free) char *name = NULL;

    if (service->n_withheld_definitions == 0)
        return false;
    name = mem_format("%s:%u", deployment->family, deployment->revision);
    return text_in_array(name, service->withheld_definitions, service->n_withheld_definitions);
}
