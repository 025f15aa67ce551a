/* What `up` ends with: the addresses, and what would not survive the loss of a zone. */
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/read/scalars.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"
#include "server/cli/table.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/task/image_volumes.h"
#include "server/model/task/service_tags.h"

/* Return where clients reach a load balancer. */
static const char *host_of(struct deploy *deploy, const char *balancer)
{
    json_t *found = json_object_get(deploy->found[KIND_BALANCER], balancer);
    const char *name = text_at(found, "DNSName");
    const char *host = name ? call_shared_address(deploy) : NULL;

    if (name && !host)
        host = text_at(call_unless(deploy, "*", CAIS "ListAddresses", "{s:s*}", "loadBalancer",
                                   text_at(found, "LoadBalancerName")),
                       "servedAt.0");
    return host ? host : name;
}

static json_t *addresses_of(struct deploy *deploy, const struct plan_service *service,
                            json_t *tasks)
{
    json_t *addresses = pool_pack(deploy->project, "[]");

    foreach_item (address, service->addresses) {
        const char *name = text_at(address, "host"), *scheme = text_at(address, "scheme");
        const char *host = host_of(deploy, name ? INGRESS_NAME : text_at(address, "balancer"));

        json_array_append_new(
            addresses,
            name ? json_sprintf("%s://%s%s (at %s)", scheme, name, text_at(address, "prefix"), host)
                 : json_sprintf("%s%s:%lld%s", strcmp(scheme, "http") == 0 ? "http://" : "", host,
                                reply_number(address, "port"),
                                strcmp(scheme, "udp") == 0 ? "/udp" : ""));
    }
    foreach_item (task, json_array_size(service->host_ports) > 0 ? tasks : NULL)
        foreach_item (binding, value_at(task, "containers.0.networkBindings"))
            json_array_append_new(
                addresses,
                json_sprintf("%s:%lld%s", text_at(binding, "bindIP"),
                             reply_number(binding, "hostPort"),
                             text_equals(text_at(binding, "protocol"), "udp") ? "/udp" : ""));
    return addresses;
}

static const char *joined(struct project *project, json_t *list)
{
    const char *text = "";

    foreach_item (item, list)
        text = pool_format(project, "%s%s%s", text, *text ? ", " : "", json_string_value(item));
    return text;
}

/* ---- warnings */

static bool has_path(struct project *project, json_t *mounts, const char *path)
{
    foreach_item (mount, mounts)
        if (strcmp(path_clean(project, text_at(mount, "target")), path_clean(project, path)) == 0)
            return true;
    return false;
}

/* Docker keeps an image's VOLUME when it replaces a container. */
static void add_volume_warnings(struct project *project, const struct plan_service *service,
                                const json_t *tasks, json_t *warnings)
{
    const char *reason = text_at(tasks, "0.containers.0.reason");

    if (!reason || json_is_true(value_at(service->model, STATELESS_KEY)) ||
        !text_starts_with(reason, IMAGE_VOLUMES_PREFIX))
        return;
    foreach_item (item, pool_split(project, reason + strlen(IMAGE_VOLUMES_PREFIX), ',')) {
        const char *path = json_string_value(item);

        if (*path == '/' && !has_path(project, value_at(service->model, "volumes"), path) &&
            !array_find(value_at(service->container, "mountPoints"), "containerPath", path) &&
            !array_find(value_at(service->container, "linuxParameters.tmpfs"), "containerPath",
                        path))
            json_array_append_new(
                warnings,
                json_sprintf("%s loses the data in %s, a VOLUME of its image, at each update or "
                             "restart, unlike in Docker: mount a named volume there",
                             service->name, path));
    }
}

static void add_counting_warning(const struct compose_plan *plan, json_t *warnings)
{
    json_t *names = pool_pack(plan->project, "[]");

    foreach_service (service, plan)
        if (array_find(service->addresses, "scheme", "tcp") ||
            array_find(service->addresses, "scheme", "udp"))
            json_array_append_new(names, json_string(service->name));
    if (json_array_size(names) > 0)
        json_array_append_new(
            warnings,
            json_sprintf("errors of %s are counted only in the first response of each plain HTTP/1 "
                         "connection; a port with app_protocol: http counts all",
                         joined(plan->project, names)));
}

/* ---- risks */

/* Return the zone of all these tasks, or NULL if they are in several. */
static const char *only_zone(json_t *tasks)
{
    foreach_item (task, tasks)
        if (!json_equal(value_at(task, "availabilityZone"), value_at(tasks, "0.availabilityZone")))
            return NULL;
    return text_at(tasks, "0.availabilityZone");
}

/* Return whether the service writes to a shared volume that is in the pool, or to one that is not.
 */
static bool writes_volume(const struct plan_service *service, json_t *volumes, bool is_in_pool)
{
    foreach_member (name, service->shared_volumes)
        if (json_is_true(name.value) &&
            volume_is_in_pool(array_find(volumes, "name", name.key)) == is_in_pool)
            return true;
    return false;
}

/* Say what becomes of a service in one zone that writes to the pool. The caller frees the result.
 */
static json_t *pool_writer_risk(struct deploy *deploy, const struct plan_service *service,
                                const char *zone)
{
    json_t *tags = value_at(call(deploy, ECS "DescribeServices", "{s:[s], s:[s]}", "services",
                                 service->ecs_name, "include", "TAGS"),
                            "services.0.tags");

    return json_sprintf(
        text_equals(tag_value(tags, "cais:exclusive"), "on") || tag_value(tags, FAILOVER_TAG)
            ? "%s runs only in %s, and is down until its lease has ended and it has "
              "restarted elsewhere, with its data in the pool"
            : "%s runs only in %s, and restarts elsewhere with its data in the pool; "
              "it has no lease, so the old task may still write if that zone is only "
              "cut off",
        service->name, zone);
}

/* Return whether the service writes to a path of its worker, or a volume without a standby copy. */
static bool has_uncopied_data(const struct plan_service *service, json_t *volumes)
{
    foreach_item (point, value_at(service->container, "mountPoints"))
        if (json_is_false(value_at(point, "readOnly")) &&
            value_at(array_find(value_at(service->definition, "volumes"), "name",
                                text_at(point, "sourceVolume")),
                     "host.sourcePath"))
            return true;
    foreach_member (name, service->shared_volumes) {
        const char *standby = text_at(array_find(volumes, "name", name.key), "standby");

        if (json_is_true(name.value) && (!standby || text_equals(standby, "none")))
            return true;
    }
    return false;
}

static json_t *held_risk(const struct plan_service *service, json_t *volumes, const json_t *home)
{
    if (has_uncopied_data(service, volumes))
        return json_sprintf("%s is down until %s returns: its data is only on %s", service->name,
                            text_at(home, "zone"), text_at(home, "worker"));
    if (value_at(service->model, "x-cais-failover"))
        return json_sprintf(
            "%s continues from a standby copy if %s is lost, without its newest writes",
            service->name, text_at(home, "zone"));
    return json_sprintf("%s is down until %s returns, or until you continue from its standby copy",
                        service->name, text_at(home, "zone"));
}

static void add_service_risks(struct deploy *deploy, const struct plan_service *service,
                              json_t *tasks, json_t *volumes, json_t *risks)
{
    const json_t *home = volumes_home(deploy->project, volumes, service);
    const char *zone = only_zone(tasks);
    const bool writes_pool = writes_volume(service, volumes, true);

    if (text_at(home, "zone"))
        json_array_append_new(risks, held_risk(service, volumes, home));
    else if (zone &&
             (service->is_daemon ||
              array_find(value_at(service->request, "placementConstraints"), "type", "memberOf")))
        json_array_append_new(
            risks, json_sprintf("%s runs only in %s, and its constraints may keep it there",
                                service->name, zone));
    else if (zone && writes_pool)
        json_array_append_new(risks, pool_writer_risk(deploy, service, zone));
    else if (zone)
        json_array_append_new(
            risks, json_sprintf("%s runs only in %s, and is down until it has restarted elsewhere; "
                                "as at each update, it loses the files that it wrote",
                                service->name, zone));
    if (!service->is_daemon && json_array_size(service->host_ports) > 0)
        json_array_append_new(
            risks,
            json_sprintf(
                "%s gets another address if it moves to another worker, because of mode: host",
                service->name));
    if (service->is_daemon && service->writes_data &&
        (!writes_pool || writes_volume(service, volumes, false)))
        json_array_append_new(risks,
                              json_sprintf("%s has separate data on each worker", service->name));
    if (json_object_size(service->scratch_paths) > 0)
        json_array_append_new(
            risks,
            json_sprintf(
                "%s loses what it wrote to %s, also at each deployment", service->name,
                joined(deploy->project, sorted_keys(deploy->project, service->scratch_paths))));
}

static void add_cluster_risks(struct deploy *deploy, json_t *risks)
{
    json_t *nodes = call_attributes(deploy, BALANCER_ATTRIBUTE),
           *usable = call_attributes(deploy, WORKER_ATTRIBUTE);
    json_t *zones = pool_pack(deploy->project, "{}"),
           *node_zones = pool_pack(deploy->project, "{}");

    foreach_item (worker, call_attributes(deploy, "ecs.availability-zone")) {
        if (array_find(usable, "targetId", text_at(worker, "targetId")))
            set_add(zones, text_at(worker, "value"));
        if (array_find(nodes, "targetId", text_at(worker, "targetId")))
            set_add(node_zones, text_at(worker, "value"));
    }
    if (json_object_size(zones) == 1)
        json_array_append_new(
            risks, json_string("everything is down: all usable workers are in one zone"));
    else if (json_object_size(node_zones) == 1 &&
             json_object_size(deploy->plan->resources[KIND_BALANCER]) > 0)
        json_array_append_new(
            risks,
            json_string("the addresses may be down: all load balancer nodes are in one zone"));
}

/* ---- the pool */

static void add_pool_risk(struct deploy *deploy, json_t *volumes, json_t *risks)
{
    json_t *names = pool_pack(deploy->project, "[]");

    foreach_member (volume, deploy->plan->named_volumes)
        if (volume_is_in_pool(array_find(volumes, "name", volume.key)))
            json_array_append_new(names, json_string(volume.key));
    if (json_array_size(names) > 0)
        json_array_append_new(
            risks, json_sprintf("the data in %s is available only if the file system pool survives",
                                joined(deploy->project, names)));
}

/* ---- databases */

static void add_database(struct deploy *deploy, const struct plan_service *service, json_t *summary)
{
    const json_t *described = json_object_get(deploy->databases, service->ecs_name),
                 *replication = database_info(described, "replication");
    json_int_t members = 0;

    foreach_item (info, value_at(described, "StatusInfos"))
        members += text_equals(text_at(info, "StatusType"), "member") &&
                   json_is_true(value_at(info, "Normal"));
    json_array_append_new(
        value_at(summary, "services"),
        json_pack("{s:s, s:I, s:[]}", "name", service->name, "tasks", members, "addresses"));
    json_array_append_new(
        value_at(summary, "risks"),
        json_is_true(value_at(replication, "Normal"))
            ? json_sprintf("%s loses no commit, and clients reconnect, if most managers survive",
                           service->name)
            : json_pack("s++", service->name, " may be down. ", text_at(replication, "Message")));
}

static bool is_single_postgres(const struct plan_service *service)
{
    if (service->is_job || reply_number(service->request, "desiredCount") != 1)
        return false;
    foreach_item (mount, value_at(service->container, "mountPoints"))
        if (text_starts_with(text_at(mount, "containerPath"), POSTGRES_HOME) &&
            json_is_false(value_at(mount, "readOnly")))
            return true;
    return false;
}

static void add_database_advice(const struct compose_plan *plan, json_t *advice)
{
    foreach_service (service, plan)
        if (is_single_postgres(service) && !value_at(service->model, DATABASE_KEY))
            json_array_append_new(advice,
                                  json_sprintf("`" DATABASE_KEY ": true` under the service %s "
                                               "replicates its PostgreSQL in three zones",
                                               service->name));
}

json_t *deploy_summary(struct deploy *deploy)
{
    json_t *summary = pool_pack(deploy->project, "{s:[], s:[], s:[], s:[]}", "services", "warnings",
                                "risks", "advice"),
           *volumes = volumes_list(deploy);

    add_counting_warning(deploy->plan, value_at(summary, "warnings"));
    add_cluster_risks(deploy, value_at(summary, "risks"));
    foreach_service (service, deploy->plan) {
        const json_t *condition = array_find(deploy->conditions, "name", service->ecs_name);
        json_t *tasks;

        if (service->database)
            add_database(deploy, service, summary);
        if (service->is_job || service->database || service->owner)
            continue;
        tasks = service_tasks(deploy, service);
        json_array_append_new(value_at(summary, "services"),
                              json_pack("{s:s, s:I, s:O, s:s*}", "name", service->name, "tasks",
                                        reply_number(condition, "runningCount"), "addresses",
                                        addresses_of(deploy, service, tasks), "problem",
                                        service_problem(condition)));
        add_volume_warnings(deploy->project, service, tasks, value_at(summary, "warnings"));
        add_service_risks(deploy, service, tasks, volumes, value_at(summary, "risks"));
    }
    add_pool_risk(deploy, volumes, value_at(summary, "risks"));
    add_database_advice(deploy->plan, value_at(summary, "advice"));
    return summary;
}

static void print_line(const char *prefix, const char *text)
{
    fputs(prefix, stdout);
    reply_print_message(text);
    putchar('\n');
}

void deploy_print_summary(struct project *project, json_t *summary)
{
    scope(table_free) struct table *table = table_new("SERVICE", "TASKS", "ADDRESS", NULL);

    if (!value_at(summary, "services.0")) {
        printf("%s has completed.\n", project->name);
        return;
    }
    foreach_item (service, value_at(summary, "services")) {
        table_add(table, text_at(service, "name"));
        table_add_number(table, reply_number(service, "tasks"));
        table_add(table, joined(project, value_at(service, "addresses")));
    }
    table_print(table, stdout);
    foreach_item (service, value_at(summary, "services"))
        if (text_at(service, "problem"))
            print_line(pool_format(project, "%s has a problem: ", text_at(service, "name")),
                       text_at(service, "problem"));
    foreach_item (warning, value_at(summary, "warnings"))
        print_line("Warning: ", json_string_value(warning));
    puts("If a zone is lost:");
    foreach_item (risk, value_at(summary, "risks"))
        print_line("  ", json_string_value(risk));
    if (!value_at(summary, "risks.0"))
        advice_print(stdout, "  each running service has tasks in another zone; `cais doctor` "
                             "checks the cluster itself\n");
    foreach_item (advice, value_at(summary, "advice"))
        print_line("Advice: ", json_string_value(advice));
}
