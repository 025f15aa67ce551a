#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/ecs/express/express.h"
#include "server/base/fnv.h"
#include "server/model/arn/arn.h"

/* With a hyphen and 16 digits, this adds up to BALANCING_NAME_CHARS. */
enum { READABLE_CHARS = 15 };

/* ---- the name */

/* Take the start of the service's name, adjusted to be valid in a load balancer name. */
static void readable_part(const char *service, char out[READABLE_CHARS + 1])
{
    service += strspn(service, "-_");
    if (!*service || strncmp(service, "internal-", strlen("internal-")) == 0)
        service = "express";
    snprintf(out, READABLE_CHARS + 1, "%s", service);
    for (char *at = out; *at; at++)
        if (*at == '_')
            *at = '-';
}

void express_name(const char *cluster, const char *service, char out[BALANCING_NAME_CHARS + 1])
{
    uint64_t hash = fnv_text(fnv_text(text_hash(cluster), "/"), service);
    char readable[READABLE_CHARS + 1];

    readable_part(service, readable);
    snprintf(out, BALANCING_NAME_CHARS + 1, "%s-%016llx", readable, (unsigned long long)hash);
}

bool express_is(const char *cluster, const State__Service *service)
{
    const Ecs__CreateServiceRequest *spec = service->spec;
    char name[BALANCING_NAME_CHARS + 1];

    if (!spec || spec->n_load_balancers == 0)
        return false;
    express_name(cluster, service->name, name);
    return strcmp(balancing_arn_parse(spec->load_balancers[0]->target_group_arn).name, name) == 0;
}

/* ---- loading the existing resources */

/* Take the first HTTPS listener, or else the first listener. */
static int read_listener(struct txn *txn, struct express *out)
{
    scope(scan_fini) struct scan scan = scan_listeners(txn, out->balancer->seq);
    const State__Listener *record;
    bool is_secure = false;

    while (!is_secure && scan_next(&scan, &record)) {
        is_secure = strcmp(record->spec->protocol, "HTTPS") == 0;
        if (is_secure || !out->listener) {
            listener_record_free(out->listener);
            out->listener = scan_take(&scan);
        }
    }
    return err_up(scan.error);
}

static int read_balancing(struct txn *txn, struct express *out)
{
    int r = table_target_group_by_name(txn, out->name, &out->group);

    if (r >= 0)
        r = table_load_balancer_by_name(txn, out->name, &out->balancer);
    if (r == 0)
        r = read_listener(txn, out);
    return r < 0 ? err_up(r) : 0;
}

static int read_service(struct txn *txn, const char *service, struct express *out)
{
    int r = table_service_by_name(txn, out->cluster->seq, service, &out->service);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = table_deployment(txn, out->service->seq, out->service->primary_deployment_seq,
                         &out->deployment);
    if (r == 0)
        r = table_task_definition(txn, out->deployment->family, out->deployment->revision,
                                  &out->definition);
    if (r >= 0)
        r = table_get(txn, &scaling_table, key_number(out->service->seq), &out->scaling);
    return r < 0 ? err_up(r) : 0;
}

int express_read(struct txn *txn, const char *cluster, const char *service, struct express *out)
{
    struct express found = {.cluster = NULL};
    int r = table_cluster_by_name(txn, cluster, &found.cluster);

    express_name(cluster, service, found.name);
    if (r == 0)
        r = read_service(txn, service, &found);
    if (r >= 0)
        r = read_balancing(txn, &found);
    if (r < 0) {
        express_fini(&found);
        return err_up(r);
    }
    *out = found;
    return 0;
}

void express_fini(struct express *express)
{
    cluster_record_free(express->cluster);
    service_record_free(express->service);
    deployment_record_free(express->deployment);
    task_definition_record_free(express->definition);
    target_group_record_free(express->group);
    load_balancer_record_free(express->balancer);
    listener_record_free(express->listener);
    scaling_record_free(express->scaling);
    *express = (struct express){.cluster = NULL};
}

int express_read_arn(struct render *render, const char *service_arn, struct express *out)
{
    struct scaling_resource names;
    int r;

    if (!scaling_resource_parse(arn_resource_part(service_arn, "ecs"), &names))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "serviceArn must end in service/CLUSTER/NAME: '%.300s'.", service_arn);
    r = express_read(render->txn, names.cluster, names.service, out);
    if (r < 0)
        return err_up(r);
    if (!out->cluster)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                             "Cluster not found.");
    if (out->service && !express_is(names.cluster, out->service)) {
        service_record_free(out->service);
        out->service = NULL;
    }
    return 0;
}

int express_find(struct render *render, const char *service_arn, Command__ErrorCode missing,
                 struct express *out)
{
    int r = express_read_arn(render, service_arn, out);

    if (r == 0 && !out->service)
        r = render_refuse(render, missing, "There is no Express service %.300s.", service_arn);
    return render_up(r);
}

/* ---- accessors */

const Scaling__TargetTrackingScalingPolicyConfiguration *
express_policy(const State__Scaling *scaling)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *policy =
        scaling && scaling->n_policies > 0 ? scaling->policies[0]->configuration : NULL;

    return policy && policy->predefined_metric_specification &&
                   policy->predefined_metric_specification->predefined_metric_type
               ? policy
               : NULL;
}

Ecs__ContainerDefinition *express_container(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++)
        if (strcmp(spec->container_definitions[i]->name, EXPRESS_CONTAINER) == 0)
            return spec->container_definitions[i];
    return NULL;
}

int32_t express_port(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    const Ecs__ContainerDefinition *container = express_container(spec);

    return container && container->n_port_mappings > 0 ? container->port_mappings[0]->container_port
                                                       : 0;
}
