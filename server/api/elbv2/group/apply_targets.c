/* Registers and deregisters targets manually. The targets of ECS tasks are stored in the tasks' own
 * records. */
#include <arpa/inet.h>
#include <jansson.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/apply.h"
#include "server/api/elbv2/group/worker_targets.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/state/zones.h"

static uint32_t port_of(const State__TargetGroup *group, const Elbv2__TargetDescription *requested)
{
    return (uint32_t)(requested->has_port ? requested->port : group->spec->port);
}

/* Return the index of the non-draining target with this id and port, or n_targets. */
static size_t index_of(const State__TargetGroup *group, const Elbv2__TargetDescription *requested)
{
    uint32_t port = port_of(group, requested);
    size_t at = 0;

    while (at < group->n_targets &&
           (group->targets[at]->drain_until_ms != 0 || group->targets[at]->port != port ||
            !text_equals(requested->id, group->targets[at]->id)))
        at++;
    return at;
}

/* Only its size limits a request's list, so a set of "PORT ID" spares most searches of the group.
 * The caller frees the key. */
static char *key_of(uint32_t port, const char *id)
{
    return mem_format("%u %s", port, id ? id : "");
}

static json_t *active_targets(const State__TargetGroup *group)
{
    json_t *set = json_object();

    for (size_t i = 0; i < group->n_targets; i++) {
        scope(text_free) char *key = key_of(group->targets[i]->port, group->targets[i]->id);

        if (group->targets[i]->drain_until_ms == 0)
            json_object_set_nocheck(set, key, json_true());
    }
    return set;
}

/* ---- RegisterTargets */

/* Check a target's id. *out_worker_seq is 0 for an IP target. */
static int check_target(struct apply *a, const State__TargetGroup *group, const char *id,
                        json_t *names, uint64_t *out_worker_seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    uint8_t address[4];
    int r = 0;

    *out_worker_seq = 0;
    if (text_equals(group->spec->target_type, "ip"))
        return id && inet_pton(AF_INET, id, address) == 1
                   ? 0
                   : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                                  "The IP address '%.64s' is not a valid IPv4 address",
                                  id ? id : "");
    r = id ? table_instance_target(a->txn, id, names, &worker) : TABLE_ABSENT;
    if (r == 0)
        *out_worker_seq = worker->seq;
    return r > 0 ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_TARGET,
                                "The following targets are not in a running state and cannot be "
                                "registered: '%.64s'. A target must be a worker's name or id.",
                                id ? id : "")
                 : err_up(r);
}

/* Check that a target's zone is "all", a zone of the region, or a zone with a worker. *zones caches
 * the zones with workers, and is read on first use. */
static int check_zone(struct apply *a, const char *zone, struct zones *zones)
{
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r < 0 || apply_is_before(a, LEVEL_TARGET_ZONES) || !zone || !*zone ||
        text_equals(zone, "all") || strncmp(zone, settings->region, strlen(settings->region)) == 0)
        return err_up(r);
    if (zones->count == 0)
        r = zones_read(a->txn, zones, NULL);
    if (r < 0 || zones_have(zones, zone))
        return err_up(r);
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                        "The Availability Zone '%.64s' is not valid: specify a zone name, or all.",
                        zone);
}

/* A re-registered target gets a new number, so that nodes do not confuse it with the draining
 * one. */
static void add_target(State__TargetGroup *group, const Elbv2__TargetDescription *requested,
                       uint64_t worker_seq)
{
    State__Target *target = mem_new(State__Target);

    state__target__init(target);
    target->number = ++group->last_number;
    target->id = mem_string(requested->id);
    target->port = port_of(group, requested);
    target->worker_seq = worker_seq;
    if (requested->availability_zone)
        target->availability_zone = mem_string(requested->availability_zone);
    ADD(group, targets, target);
}

int change_register_targets(struct apply *a, const char *id,
                            const Elbv2__RegisterTargetsRequest *request)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(zones_fini) struct zones zones = {0};
    json_auto_t *names = json_object(), *checked = json_object();
    int r = find_target_group(a, request->target_group_arn, &group);
    json_auto_t *active = r == 0 ? active_targets(group) : NULL;

    (void)id;
    for (size_t i = 0; i < request->n_targets && r == 0 && group->n_targets <= GROUP_TARGETS_MAX;
         i++) {
        scope(text_free) char *key =
            key_of(port_of(group, request->targets[i]), request->targets[i]->id);
        bool is_repeated = json_object_get(checked, key) != NULL;
        uint64_t worker_seq = 0;

        json_object_set_nocheck(checked, key, json_true());
        if (!is_repeated)
            r = check_target(a, group, request->targets[i]->id, names, &worker_seq);
        if (r == 0)
            r = check_zone(a, request->targets[i]->availability_zone, &zones);
        if (r == 0 && !is_repeated && !json_object_get(active, key))
            add_target(group, request->targets[i], worker_seq);
    }
    if (r != 0)
        return out_up(r);
    if (group->n_targets > GROUP_TARGETS_MAX)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "A target group can have at most %d registered targets.",
                            GROUP_TARGETS_MAX);
    return err_up(table_put_target_group(a->txn, group));
}

/* ---- DeregisterTargets */

static void remove_target(State__TargetGroup *group, size_t at)
{
    state__target__free_unpacked(group->targets[at], NULL);
    group->n_targets--;
    memmove(group->targets + at, group->targets + at + 1,
            (group->n_targets - at) * sizeof *group->targets);
}

/* Ignore targets that are not registered. A target that may have requests in flight drains first,
 * and is removed when its nodes report it drained or the delay expires. */
static void deregister_target(State__TargetGroup *group, const Elbv2__TargetDescription *requested,
                              uint64_t now_ms)
{
    uint64_t delay_s =
        attribute_number(attributes_of_group(group->spec->protocol), group->attributes,
                         group->n_attributes, DEREGISTRATION_DELAY);
    size_t at = index_of(group, requested);

    if (at == group->n_targets)
        return;
    if (group->load_balancer_seq == 0 || delay_s == 0)
        remove_target(group, at);
    else
        group->targets[at]->drain_until_ms = now_ms + delay_s * 1000;
}

int change_deregister_targets(struct apply *a, const char *id,
                              const Elbv2__DeregisterTargetsRequest *request)
{
    json_auto_t *active = NULL;
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = find_target_group(a, request->target_group_arn, &group);

    (void)id;
    if (r != 0)
        return out_up(r);
    active = active_targets(group);
    for (size_t i = 0; i < request->n_targets; i++) {
        scope(text_free) char *key =
            key_of(port_of(group, request->targets[i]), request->targets[i]->id);

        if (json_object_del(active, key) == 0)
            deregister_target(group, request->targets[i], a->now_ms);
    }
    return err_up(table_put_target_group(a->txn, group));
}

/* ---- instances of Auto Scaling groups */

int worker_targets_set(struct apply *a, const char *group_arn, const struct worker_target *workers,
                       size_t count, bool is_registered)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = table_target_group_by_arn(a->txn, group_arn, &group);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    for (size_t i = 0; i < count; i++) {
        Elbv2__TargetDescription target = ELBV2__TARGET_DESCRIPTION__INIT;

        target.id = workers[i].name;
        if (!is_registered)
            deregister_target(group, &target, a->now_ms);
        else if (index_of(group, &target) == group->n_targets &&
                 group->n_targets < GROUP_TARGETS_MAX)
            add_target(group, &target, workers[i].seq);
    }
    return err_up(table_put_target_group(a->txn, group));
}
