/* Bootstrap, ReplaceAuthority, RaiseLevel, CreateCluster, DeleteCluster, UpdateCluster. */
#include <errno.h>
#include <stdlib.h>

#include "server/api/acm/apply_order.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/account_setting.h"
#include "server/api/ecs/cluster/capacity_strategy.h"
#include "server/api/ecs/connect/apply.h"
#include "server/api/ecs/purge.h"
#include "server/api/ecs/references.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/layout/records.h"
#include "server/api/hooks.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/api.h"
#include "server/api/state/quota.h"
#include "server/api/state/tables_write.h"
#include "server/api/volumes/apply.h"
#include "server/migrations/state/migrations.h"
#include "server/model/arn/arn.h"

int apply_bootstrap(struct apply *a, const void *message)
{
    const Command__Bootstrap *body = message;
    const State__Settings *current;
    int r;

    if (!body->settings)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "Settings are missing.");
    r = apply_settings(a, &current);
    if (r < 0)
        return err_up(r);
    if (a->settings)
        return 0;
    apply_changed(a, CHANGE_LEVEL, body->settings->level);
    r = migrations_bootstrap(a, body->settings->level);
    return err_up(r < 0 ? r : table_put_settings(a->txn, body->settings));
}

int apply_replace_authority(struct apply *a, const void *message)
{
    const Command__ReplaceAuthority *body = message;
    const State__Settings *current;
    State__Settings settings;
    int r = apply_settings(a, &current);

    if (r < 0)
        return err_up(r);
    if (!a->settings || body->ca_certificate.len == 0 || body->ca_key.len == 0)
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
            "Replacing the authority requires an existing one, a certificate and a key.");
    settings = *current;
    settings.ca_certificate = body->ca_certificate;
    settings.ca_key = body->ca_key;
    r = table_put_settings(a->txn, &settings);
    if (r == 0)
        r = join_tokens_revoke(a);
    if (r == 0)
        r = issuer_keys_delete(a);
    if (r == 0)
        r = recovery_key_delete(a);
    return r < 0 ? err_up(r) : err_up(access_keys_delete_all(a));
}

static int result_cluster(struct apply *a, uint64_t seq, const char *name)
{
    a->result->seq = seq;
    a->result->cluster_seq = seq;
    apply_result_name(a, name);
    return 0;
}

/* `cluster` borrows from `spec`. */
static void set_providers(State__Cluster *cluster, const Ecs__CreateClusterRequest *spec)
{
    cluster->capacity_providers = spec->capacity_providers;
    cluster->n_capacity_providers = spec->n_capacity_providers;
    cluster->default_strategy = spec->default_capacity_provider_strategy;
    cluster->n_default_strategy = spec->n_default_capacity_provider_strategy;
}

static int check_cluster_providers(struct apply *a, const Ecs__CreateClusterRequest *spec)
{
    State__Cluster cluster = STATE__CLUSTER__INIT;

    if (!spec)
        return 0;
    set_providers(&cluster, spec);
    return providers_check(a, &cluster);
}

static int add_cluster(struct apply *a, const char *name, Ecs__CreateClusterRequest *spec,
                       uint64_t *out_seq)
{
    State__Cluster cluster = STATE__CLUSTER__INIT;
    int r = apply_next_seq(a, COUNTER_CLUSTER, &cluster.seq);

    if (r < 0)
        return err_up(r);
    cluster.name = (char *)name;
    cluster.status = STATE__CLUSTER_STATUS__CLUSTER_ACTIVE;
    cluster.created_ms = a->now_ms;
    cluster.spec = spec;
    if (spec)
        set_providers(&cluster, spec);
    r = table_add_cluster(a->txn, &cluster);
    if (r < 0)
        return err_up(r);
    apply_changed(a, CHANGE_CLUSTER, cluster.seq);
    *out_seq = cluster.seq;
    return 0;
}

/* A cluster without its own settings inherits the account's. */
int cluster_create(struct apply *a, const char *name, const Ecs__CreateClusterRequest *request,
                   uint64_t *out_seq)
{
    Ecs__CreateClusterRequest spec = ECS__CREATE_CLUSTER_REQUEST__INIT;
    Ecs__ClusterSetting insights = ECS__CLUSTER_SETTING__INIT;
    Ecs__ClusterSetting *all = &insights;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    if (request)
        spec = *request;
    insights.has_name = 1; /* containerInsights is the only setting name. */
    insights.value = (char *)account_setting_of(settings, "containerInsights");
    if (insights.value && spec.n_settings == 0) {
        spec.settings = &all;
        spec.n_settings = 1;
    }
    return err_up(add_cluster(a, name, request || insights.value ? &spec : NULL, out_seq));
}

int cluster_create_implicit(struct apply *a, const char *name)
{
    scope(cluster_record_free) State__Cluster *existing = NULL, *cluster = NULL;
    uint64_t seq;
    int r = table_cluster_by_name(a->txn, name, &existing);

    if (r < 0 || (existing && existing->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE))
        return err_up(r);
    r = cluster_create(a, name, NULL, &seq);
    if (r == 0)
        r = table_get(a->txn, &cluster_table, key_number(seq), &cluster);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    cluster->is_implicit = true;
    return err_up(table_put_cluster(a->txn, cluster));
}

/* Give an implicit cluster the members of the request. */
static int take_over(struct apply *a, State__Cluster *cluster,
                     const Ecs__CreateClusterRequest *request)
{
    State__Cluster after;
    int r;

    if (!cluster->spec)
        cluster->spec = (void *)message_new(&ecs__create_cluster_request__descriptor);
    if (request)
        message_overlay(&cluster->spec->base, &request->base);
    after = *cluster;
    after.is_implicit = false;
    if (after.n_capacity_providers == 0)
        set_providers(&after, cluster->spec);
    apply_changed(a, CHANGE_CLUSTER, cluster->seq);
    r = table_put_cluster(a->txn, &after);
    return r < 0 ? err_up(r) : result_cluster(a, cluster->seq, cluster->name);
}

/* Clusters are counted only if so many names have ever been used that the quota may be reached. */
static int check_quota(struct apply *a)
{
    size_t names, active = 0;
    int r = txn_count(a->txn, TABLE_CLUSTER_NAME, &names);

    if (r == 0 && names >= cluster_table.quota.max)
        r = references_count(a->txn, (struct reference){.relation = CLUSTER_IS_ACTIVE}, &active);
    return out_up(r < 0 ? r : quota_check_count(a, &cluster_table, active));
}

int apply_create_cluster(struct apply *a, const void *message)
{
    const Command__CreateCluster *body = message;
    scope(cluster_record_free) State__Cluster *existing = NULL;
    const char *name = body->request ? body->request->cluster_name : NULL;
    uint64_t seq;
    int r;

    if (!name)
        name = "default";
    if (!name_is_valid(name))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "Invalid cluster name: %.255s", name);
    r = table_cluster_by_name(a->txn, name, &existing);
    if (r < 0)
        return err_up(r);
    if (existing && existing->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE &&
        !existing->is_implicit)
        return result_cluster(a, existing->seq, existing->name);
    r = check_cluster_providers(a, body->request);
    if (r == 0 && !(existing && existing->is_implicit))
        r = check_quota(a);
    if (r == 0 && body->request)
        r = connect_resolve_default(a, body->request->service_connect_defaults);
    if (r != 0)
        return out_up(r);
    if (existing && existing->is_implicit)
        return err_up(take_over(a, existing, body->request));
    r = cluster_create(a, name, body->request, &seq);
    return r < 0 ? err_up(r) : result_cluster(a, seq, name);
}

/* ECS refuses to delete a cluster that has services, tasks or container instances. */
static int check_empty(struct apply *a, const State__Cluster *cluster)
{
    struct loaded *loaded;
    uint64_t service_seq;
    int r = references_first(a->txn, (struct reference){SERVICE_IS_IN_CLUSTER, NULL, cluster->seq},
                             &service_seq);

    if (r < 0)
        return err_up(r);
    if (service_seq)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLUSTER_CONTAINS_SERVICES,
                            "The Cluster cannot be deleted while Services are active.");
    r = load_cluster_count(a, cluster->seq, &loaded);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (loaded->count->running_tasks > 0 || loaded->count->pending_tasks > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLUSTER_CONTAINS_TASKS,
                            "The Cluster cannot be deleted while Tasks are active.");
    r = HOOKS_CALL(cluster_deleting, a, cluster,
                   loaded->count->workers + loaded->count->fargate_workers);
    if (r < 0)
        return err_up(r);
    if (loaded->count->workers > 0 || loaded->count->fargate_workers > 0)
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_CLUSTER_CONTAINS_CONTAINER_INSTANCES,
            "The Cluster cannot be deleted while Container Instances are active or draining.");
    return 0;
}

static int deactivate(struct apply *a, State__Cluster *cluster)
{
    int r = check_empty(a, cluster);

    if (r != 0)
        return out_up(r);
    cluster->status = STATE__CLUSTER_STATUS__CLUSTER_INACTIVE;
    cluster->is_implicit = false;
    r = table_put_cluster(a->txn, cluster);
    if (r == 0)
        r = volumes_expire(a);
    if (r == 0)
        r = purge_later(a, PURGED_CLUSTER, cluster->seq);
    apply_changed(a, CHANGE_CLUSTER, cluster->seq);
    return err_up(r);
}

/* Find a cluster to delete. Deleting an INACTIVE cluster returns the same response again. */
static int find_deletable(struct apply *a, const char *text, State__Cluster **out)
{
    char *name = NULL;
    int r = arn_parse_cluster(text, &name);

    if (r == 0)
        r = table_cluster_by_name(a->txn, name, out);
    free(name);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND, "Cluster not found.");
    return err_up(r);
}

int apply_delete_cluster(struct apply *a, const void *message)
{
    const Command__DeleteCluster *body = message;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = find_deletable(a, body->request ? body->request->cluster : NULL, &cluster);

    if (r != 0)
        return out_up(r);
    if (cluster->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        r = deactivate(a, cluster);
    return r != 0 ? out_up(r) : result_cluster(a, cluster->seq, cluster->name);
}

int cluster_delete_implicit(struct apply *a, const char *name)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_cluster_by_name(a->txn, name, &cluster);

    if (r == 0 && cluster->is_implicit)
        r = deactivate(a, cluster);
    message_free((ProtobufCMessage *)steal(a->result->problem)); /* A cluster in use stays. */
    return r < 0 ? err_up(r) : 0;
}

/* Overlay the members that the update has onto the spec. `to` borrows from `from`. */
static void overlay(Ecs__CreateClusterRequest *to, const Ecs__UpdateClusterRequest *from)
{
    const Ecs__ClusterServiceConnectDefaultsRequest *connect = from->service_connect_defaults;

    if (from->n_settings > 0) { /* There is only one setting, so no other is lost. */
        to->n_settings = from->n_settings;
        to->settings = from->settings;
    }
    if (from->configuration)
        to->configuration = from->configuration;
    if (connect) /* An empty namespace removes the defaults. */
        to->service_connect_defaults =
            connect->namespace_ && *connect->namespace_ ? from->service_connect_defaults : NULL;
}

int apply_update_cluster(struct apply *a, const void *message)
{
    const Command__UpdateCluster *body = message;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    Ecs__CreateClusterRequest spec = ECS__CREATE_CLUSTER_REQUEST__INIT;
    State__Cluster after;
    int r;

    if (!body->request)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The request is missing.");
    r = find_cluster(a, body->request->cluster, &cluster);
    if (r == 0)
        r = connect_resolve_default(a, body->request->service_connect_defaults);
    if (r != 0)
        return out_up(r);
    if (cluster->spec) /* A cluster that was created by its first worker may have no spec. */
        spec = *cluster->spec;
    overlay(&spec, body->request);
    after = *cluster;
    after.spec = &spec;
    r = table_put_cluster(a->txn, &after);
    if (r < 0)
        return err_up(r);
    apply_changed(a, CHANGE_CLUSTER, cluster->seq);
    return result_cluster(a, cluster->seq, cluster->name);
}
