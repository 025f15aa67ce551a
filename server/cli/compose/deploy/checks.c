#include <arpa/inet.h>
#include <errno.h>

#include "server/base/text.h"
#include "server/cli/compose/deploy/copies.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/links.h"
#include "server/cli/compose/deploy/resources.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/deploy/stopping.h"
#include "server/cli/reply.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/task_network.h"
#include "server/model/task/volume.h"
#include "storage/files/file.h"

static void require_attribute(struct deploy *deploy, const char *name, const char *message)
{
    if (json_array_size(call_attributes(deploy, name)) == 0 && !project_failed(deploy->project))
        project_error(deploy->project, NULL, "%s", message);
}

static void check_workers(struct deploy *deploy)
{
    require_attribute(
        deploy, SECURITY_GROUPS_ATTRIBUTE,
        deploy->plan->is_lab
            ? "this lab runs no containers: start it as root, or inside /usr/share/cais/rootless"
            : "no worker of the default cluster runs containers with security groups: see `cais "
              "worker --check`");
    if (json_object_size(deploy->plan->resources[KIND_BALANCER]) > 0)
        require_attribute(
            deploy, BALANCER_ATTRIBUTE,
            "no worker can publish ports: install haproxy, and start one with --balancer");
}

static void check_pool(struct deploy *deploy)
{
    foreach_member (volume, deploy->plan->named_volumes) {
        if (!json_is_true(value_at(volume.value, "inPool")))
            continue;
        if (json_array_size(call_attributes(deploy, EFS_ATTRIBUTE EFS_POOL)) == 0 &&
            json_array_size(call_attributes(deploy, EFS_ANY_ATTRIBUTE)) == 0 &&
            !project_failed(deploy->project))
            project_error(deploy->project, text_at(volume.value, "origin"),
                          "no worker has a file system pool: put the setting file-system-pool on "
                          "every worker (docs/reference/efs.md), or remove this key");
        return;
    }
}

static void check_sizes(struct deploy *deploy, json_t *volumes)
{
    foreach_member (volume, deploy->plan->named_volumes) {
        const char *origin = text_at(volume.value, "sizeOrigin");

        if (!origin)
            continue;
        if (volume_is_in_pool(array_find(volumes, "name", volume.key)) &&
            !value_at(volume.value, "inPool"))
            project_error(
                deploy->project, origin,
                "%s is in the pool, which cannot enforce a size: remove this key, or give "
                "the volume `" POOL_KEY ": false`",
                volume.key);
        else if (json_array_size(call_attributes(deploy, VOLUME_SIZE_ATTRIBUTE)) == 0 &&
                 !project_failed(deploy->project))
            project_error(deploy->project, origin,
                          "no worker can limit a volume's size, which needs loop devices "
                          "and mkfs.ext4: provide those, or remove this key");
    }
}

static void check_data(struct deploy *deploy)
{
    struct project *project = deploy->project;
    json_t *volumes = volumes_list(deploy);

    foreach_member (volume, project_failed(project) ? NULL : deploy->plan->external_volumes)
        if (!array_find(volumes, "name", volume.key) && !deploy->options.creates_volumes)
            project_error(project, json_string_value(volume.value),
                          "the volume %s does not exist: remove `external` to create it, or "
                          "repeat `up` with --create-volumes",
                          volume.key);
    foreach_member (volume, deploy->plan->hidden_volumes)
        if (array_find(volumes, "name", volume.key))
            project_error(project, json_string_value(volume.value),
                          "this path now has files, which would hide the data in the volume %s: "
                          "move them away, or remove it with `cais volumes remove %s`",
                          volume.key, volume.key);
    foreach_member (volume, deploy->plan->unused_volumes)
        if (array_find(volumes, "name", volume.key))
            project_warn(project, json_string_value(volume.value),
                         "no service writes to this path any more, so the local files are mounted, "
                         "and not the data in the volume %s. To mount that, remove :ro; if you do "
                         "not need it, remove the volume",
                         volume.key);
    volumes_check_owners(deploy, volumes);
    volumes_note_deleted(deploy, volumes);
    check_sizes(deploy, volumes);
    volumes_check_together(deploy, volumes);
    foreach_member (secret, deploy->plan->external_secrets)
        if (!call_unless(deploy, "*NotFoundException", SECRETS "DescribeSecret", "{s:s}",
                         "SecretId", secret.key) &&
            !project_failed(project))
            project_error(
                project, json_string_value(secret.value),
                "the secret %s does not exist: create it with `aws secretsmanager create-secret`",
                secret.key);
}

static void check_owners(struct deploy *deploy, enum kind kind, const char *advice)
{
    foreach_member (planned, deploy->plan->resources[kind]) {
        const json_t *record = json_object_get(deploy->found[kind], planned.key);

        if (record && !value_at(record, "owned") && !value_at(planned.value, "shared"))
            project_error(deploy->project, project_origin(deploy->project, planned.value, NULL),
                          "%s exists outside this project: %s", planned.key, advice);
    }
}

/* Return what cannot change in a service, from its request or its description. */
static json_t *fixed_part(struct project *project, const json_t *service)
{
    return pool_pack(project, "[s?, s?, b]", text_at(service, "schedulingStrategy"),
                     tag_value(value_at(service, "tags"), "cais:virtual-address"),
                     value_at(service, "networkConfiguration") != NULL);
}

static void check_services(struct deploy *deploy)
{
    struct project *project = deploy->project;

    foreach_service (service, deploy->plan) {
        const json_t *actual = json_object_get(deploy->services, service->ecs_name);

        if (text_equals(text_at(actual, "status"), "ACTIVE") && !service->is_job &&
            !service->owner && !service->database &&
            !json_equal(fixed_part(project, actual), fixed_part(project, service->request)))
            project_error(project, project_origin(project, service->model, NULL),
                          "mode, endpoint_mode and network_mode cannot change: first run `cais "
                          "services remove %s`",
                          service->ecs_name);
    }
}

/* ---- ports */

/* Return 0 if a load balancer on this machine could listen there, or an errno. */
static int try_port(const char *host, uint16_t port, int type)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    scope(file_close) int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);

    inet_pton(AF_INET, host, &address.sin_addr);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    return bind(fd, (struct sockaddr *)&address, sizeof address) < 0 ? errno : 0;
}

/* After `down`, the nodes need a moment to close their listeners. */
static void check_local_port(struct deploy *deploy, const char *origin, json_int_t port, int type)
{
    enum { TRIES = 60, PAUSE_US = 50000 };
    const char *host = call_shared_address(deploy);
    int error = 0;

    for (int i = 0;
         host && i < TRIES && (error = try_port(host, (uint16_t)port, type)) == EADDRINUSE; i++)
        usleep(PAUSE_US);
    if (error != 0)
        project_error(deploy->project, origin, "cannot listen at %s:%lld: %s", host, port,
                      strerror(error));
}

/* `users` maps each port to the name of its load balancer. The project's two count as one. */
static void check_port(struct deploy *deploy, json_t *users, const char *balancer,
                       const json_t *planned, json_int_t port)
{
    const char *key = pool_format(deploy->project, "%lld", port), *user = text_at(users, key);
    const char *origin = project_origin(deploy->project, planned, NULL);

    if (user && strcmp(user, balancer) != 0)
        project_error(deploy->project, origin, "port %s is already used by the load balancer %s",
                      key, user);
    else if (!user && deploy->plan->is_lab)
        check_local_port(deploy, origin, port,
                         text_equals(text_at(planned, "Protocol"), "UDP") ? SOCK_DGRAM
                                                                          : SOCK_STREAM);
    set_text(users, key, balancer);
}

/* `users` is as above. ports_release() frees a port that the project's listener no longer needs. */
static void check_host_ports(struct deploy *deploy, const json_t *users,
                             const struct plan_service *service)
{
    struct project *project = deploy->project;

    foreach_item (port, service->host_ports) {
        const char *key = pool_format(project, "%lld", reply_number(port, "port"));
        const char *user = text_at(users, key);

        if (user && (service->is_one_off || strcmp(user, plan_balancer_name(project)) != 0 ||
                     json_object_get(deploy->plan->resources[KIND_LISTENER], key)))
            project_error(project, project_origin(project, port, NULL),
                          "port %s is already used by the load balancer %s", key, user);
    }
}

/* An address in `ports` may keep a port off other networks. Only if a node has it is that network
 * known to be the one in which the load balancers listen. */
static void check_node_addresses(struct deploy *deploy)
{
    foreach_member (address, deploy->plan->is_lab ? NULL : deploy->plan->node_addresses) {
        bool is_found = false;

        foreach_item (node, call_attributes(deploy, BALANCER_ATTRIBUTE))
            is_found |= text_at(node, "value") &&
                        node_addresses_contain(text_at(node, "value"), address.key);
        if (!is_found && !project_failed(deploy->project))
            project_error(deploy->project, json_string_value(address.value),
                          "ports are published at the load balancer's addresses: remove %s",
                          address.key);
    }
}

static void check_ports(struct deploy *deploy)
{
    json_t *users = pool_pack(deploy->project, "{}");

    foreach_member (balancer, deploy->found[KIND_BALANCER])
        foreach_item (listener, balancer_listeners(deploy, text_at(balancer.value, "id"))) {
            const char *key = pool_format(deploy->project, "%lld", reply_number(listener, "Port"));

            if (!text_at(users, key))
                set_text(users, key,
                         value_at(balancer.value, "owned") ? plan_balancer_name(deploy->project)
                                                           : balancer.key);
        }
    foreach_member (listener, deploy->plan->resources[KIND_LISTENER])
        check_port(deploy, users, plan_balancer_name(deploy->project), listener.value,
                   reply_number(listener.value, "Port"));
    foreach_member (rule, deploy->plan->resources[KIND_RULE]) {
        check_port(deploy, users, INGRESS_NAME, rule.value, INGRESS_HTTP_PORT);
        check_port(deploy, users, INGRESS_NAME, rule.value, reply_number(rule.value, "port"));
    }
    foreach_service (service, deploy->plan)
        check_host_ports(deploy, users, service);
    check_node_addresses(deploy);
}

void deploy_check(struct deploy *deploy)
{
    check_workers(deploy);
    check_data(deploy);
    kept_volumes_check(deploy);
    copies_check(deploy);
    check_pool(deploy);
    check_ports(deploy);
    images_check(deploy);
    check_owners(deploy, KIND_SECURITY_GROUP, "add `external: true` to join it");
    check_owners(deploy, KIND_NAMESPACE, "choose another name with -p");
    check_owners(deploy, KIND_NAME, "delete that Cloud Map service");
    check_owners(deploy, KIND_RULE, "choose another host or path");
    check_services(deploy);
    services_check_upgrade(deploy);
    links_check(deploy);
    databases_check(deploy);
    placement_check(deploy);
}
