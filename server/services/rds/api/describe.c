/* Converts records to the structures of RDS's responses. */
#include <inttypes.h>
#include <sys/param.h>

#include "server/api/ec2/lookup.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/services/rds/api/api.h"
#include "server/services/rds/api/archives.h"
#include "server/services/rds/api/engines.h"
#include "server/services/rds/api/lost_data.h"
#include "server/services/rds/api/parts.h"

#define NEW(type) ((void *)message_new(&rds__##type##__descriptor))

/* ---- groups and snapshots */

static int describe_subnet_group(struct txn *txn, const State__Settings *settings,
                                 const Database__Group *group, Rds__DBSubnetGroup *out)
{
    out->db_subnet_group_name = mem_string(group->name);
    out->db_subnet_group_description = mem_string(group->description);
    out->db_subnet_group_arn = db_arn(settings, &db_subnet_groups, group->name);
    out->vpc_id = mem_string(group->vpc_id);
    out->subnet_group_status = mem_string("Complete");
    for (size_t i = 0; i < group->n_subnets; i++) {
        Rds__Subnet *subnet = NEW(subnet);
        struct vpc_subnet found;
        int r = vpc_subnet_read(txn, group->subnets[i], &found);

        ADD(out, subnets, subnet);
        if (r < 0)
            return err_up(r);
        subnet->subnet_identifier = mem_string(group->subnets[i]);
        if (r > 0 || !*found.zone)
            continue;
        subnet->subnet_status = mem_string("Active");
        subnet->subnet_availability_zone = NEW(availability_zone);
        subnet->subnet_availability_zone->name = mem_string(found.zone);
    }
    return 0;
}

static ProtobufCMessage *describe_parameter_group(const State__Settings *settings,
                                                  const Database__Group *group)
{
    Rds__DBParameterGroup *out = NEW(dbparameter_group);

    out->db_parameter_group_name = mem_string(group->name);
    out->db_parameter_group_family = mem_format("%s%s", group->engine, group->major_version);
    out->description = mem_string(group->description);
    out->db_parameter_group_arn = db_arn(settings, &db_parameter_groups, group->name);
    return &out->base;
}

static ProtobufCMessage *describe_option_group(const State__Settings *settings,
                                               const Database__Group *group)
{
    Rds__OptionGroup *out = NEW(option_group);

    out->option_group_name = mem_string(group->name);
    out->option_group_description = mem_string(group->description);
    out->engine_name = mem_string(group->engine);
    out->major_engine_version = mem_string(group->major_version);
    out->option_group_arn = db_arn(settings, &db_option_groups, group->name);
    return &out->base;
}

static const char *snapshot_status(const Database__Snapshot *snapshot)
{
    if (snapshot->is_deleted)
        return "deleted";
    if (snapshot->has_failed)
        return "failed";
    return db_snapshot_is_pending(snapshot) ? "creating" : "available";
}

static ProtobufCMessage *describe_snapshot(const State__Settings *settings,
                                           const Database__Snapshot *snapshot)
{
    const Rds__CreateDBInstanceRequest *spec = snapshot->spec;
    Rds__DBSnapshot *out = NEW(dbsnapshot);

    out->db_snapshot_identifier = mem_string(snapshot->name);
    out->db_snapshot_arn = db_arn(settings, &db_snapshots, snapshot->name);
    out->db_instance_identifier = mem_string(spec->db_instance_identifier);
    out->dbi_resource_id = mem_string(snapshot->instance_id);
    out->snapshot_type =
        mem_string(snapshot->kind == DB_SNAPSHOT(AUTOMATED) ? "automated" : "manual");
    out->status = mem_string(snapshot_status(snapshot));
    SET_TIME(out, snapshot_create_time, snapshot->created_ms);
    out->engine = mem_string(spec->engine);
    out->engine_version = mem_string(spec->engine_version);
    out->master_username = mem_string(spec->master_username);
    SET(out, port, spec->port);
    SET(out, allocated_storage, spec->allocated_storage);
    SET(out, encrypted, spec->storage_encrypted);
    for (size_t i = 0; i < snapshot->n_tags; i++)
        ADD(out, tag_list, (Secrets__Tag *)message_copy(&snapshot->tags[i]->base));
    return &out->base;
}

/* ---- StatusInfos: why an instance is not available, and which of its settings do not act */

/* Takes ownership of `message`. */
static void add_info(Rds__DBInstance *out, const char *type, bool is_normal, char *message)
{
    Rds__DBInstanceStatusInfo *info = NEW(dbinstance_status_info);

    info->status_type = mem_string(type);
    SET(info, normal, is_normal);
    info->message = message;
    ADD(out, status_infos, info);
}

static int add_event(void *context, const State__ServiceEvent *event)
{
    add_info(context, "service", false, mem_string(event->message));
    return WALK_STOP;
}

static void add_ignored(Rds__DBInstance *out, bool is_requested, const char *message)
{
    if (is_requested)
        add_info(out, "ignored", true, mem_string(message));
}

static void add_source(const Database__Instance *instance, Rds__DBInstance *out)
{
    scope(buffer_fini) struct buffer time = {0};
    uint64_t taken_ms = instance->source_snapshot_ms;
    uint64_t minutes = (MAX(instance->created_ms, taken_ms) - taken_ms) / 60000;

    if (!*instance->source_snapshot)
        return;
    timestamp_print((int64_t)taken_ms, &time);
    add_info(out, "restore", true,
             mem_format("It is restored from the snapshot %s of %.19sZ, which was %" PRIu64
                        " h %" PRIu64 " min old. What was written since is not in it.",
                        instance->source_snapshot, buffer_text(&time), minutes / 60, minutes % 60));
}

static void add_recovery(const Database__Instance *instance, Rds__DBInstance *out)
{
    const Database__Recovery *recovery = instance->recovery;
    uint64_t seconds;

    if (!recovery || recovery->restored_ms == 0)
        return;
    seconds = (MAX(instance->created_ms, recovery->restored_ms) - recovery->restored_ms) / 1000;
    add_info(out, "restore", true,
             mem_format("It is restored from %s as of %s, which was %" PRIu64 " h %" PRIu64
                        " min %" PRIu64 " s before the request. Later commits are not in it.",
                        recovery->source_name, db_time_of(recovery->restored_ms).text,
                        seconds / 3600, seconds / 60 % 60, seconds % 60));
}

static int add_archive(struct txn *txn, const Database__Instance *instance, Rds__DBInstance *out)
{
    uint64_t latest_ms;
    int r = db_latest_restorable(txn, instance, &latest_ms);
    char *problem = db_archive_problem(instance, latest_ms);

    SET_TIME(out, latest_restorable_time, latest_ms);
    if (problem)
        add_info(out, "archive", false, problem);
    return err_up(r);
}

static bool exports(const Rds__CreateDBInstanceRequest *spec, const char *type)
{
    return text_in_array(type, spec->enable_cloudwatch_logs_exports,
                         spec->n_enable_cloudwatch_logs_exports);
}

static void add_replication(const struct db_replicas *replicas, Rds__DBInstance *out)
{
    scope(text_free) char *outage = db_replicas_outage(replicas);
    scope(text_free) char *risk = db_replicas_risk(replicas);

    if (outage)
        add_info(out, "replication", false, mem_format("It does not serve: %s.", outage));
    else if (risk)
        add_info(out, "replication", false,
                 mem_format("It may not survive the next failure: %s.", risk));
    else
        add_info(out, "replication", true, mem_string("It survives the loss of any one zone."));
    db_each_member (number)
        add_info(out, "member",
                 db_election_relies_on(&replicas->election, replicas->members, number),
                 db_replicas_describe(replicas, number));
}

static int add_infos(struct txn *txn, const Database__Instance *instance,
                     const struct db_parts *parts, Rds__DBInstance *out)
{
    const Rds__CreateDBInstanceRequest *spec = instance->spec;
    scope(text_free) char *cluster_flag = text_equals(instance->cluster, "default")
                                              ? mem_string("")
                                              : mem_format("--cluster %s ", instance->cluster);
    bool is_lost;
    int r;

    add_info(out, "engine", true,
             mem_format("The image is %s (%s%s). Its log: cais logs %s%s", instance->image,
                        instance->definition ? "task definition " : "setting rds-image-",
                        instance->definition ? instance->definition->family : spec->engine,
                        cluster_flag, instance->part_name));
    if (*instance->image_digest)
        add_info(out, "image", true,
                 mem_format("It keeps the digest %s until EngineVersion or that setting names "
                            "another image.",
                            instance->image_digest));
    if (instance->phase == DB_PHASE(CREATE) && instance->origin == DB_ORIGIN(DEFINITION))
        add_info(
            out, "adoption", true,
            mem_string("It is taking its data from its task definition, and has had no clients."));
    add_source(instance, out);
    add_recovery(instance, out);
    add_ignored(out, spec->publicly_accessible,
                "PubliclyAccessible: it has only a private address.");
    add_ignored(out, spec->monitoring_interval > 0 || spec->enable_performance_insights,
                "Enhanced Monitoring and Performance Insights collect nothing.");
    add_ignored(out, exports(spec, "general") || exports(spec, "slowquery"),
                "The general and slowquery logs are not exported.");
    if (*instance->backup_problem)
        add_info(out, "snapshot", false, mem_string(instance->backup_problem));
    if (*instance->problem)
        add_info(out, "step", false, mem_string(instance->problem));
    if (db_has_members(instance))
        add_replication(&parts->replicas, out);
    if ((db_has_members(instance) ? parts->has_all_members : parts->is_healthy) || !parts->service)
        return 0;
    if (parts->stop_reason)
        add_info(out, "task", false, mem_string(parts->stop_reason));
    r = db_has_lost_data(txn, instance, &is_lost);
    if (is_lost)
        add_info(out, "lost", false,
                 mem_string("The workers that had its data were removed. `cais restore data` "
                            "restores it from its automated backups."));
    return err_up(r < 0 ? r : table_service_events(txn, parts->service->seq, add_event, out));
}

/* ---- instances */

static void add_memberships(const Rds__CreateDBInstanceRequest *spec, Rds__DBInstance *out)
{
    for (size_t i = 0; i < spec->n_vpc_security_group_ids; i++) {
        Rds__VpcSecurityGroupMembership *group = NEW(vpc_security_group_membership);

        group->vpc_security_group_id = mem_string(spec->vpc_security_group_ids[i]);
        group->status = mem_string("active");
        ADD(out, vpc_security_groups, group);
    }
    if (spec->option_group_name) {
        Rds__OptionGroupMembership *group = NEW(option_group_membership);

        group->option_group_name = mem_string(spec->option_group_name);
        group->status = mem_string("in-sync");
        ADD(out, option_group_memberships, group);
    }
}

static int add_groups(struct txn *txn, const State__Settings *settings,
                      const Database__Instance *instance, bool is_available, Rds__DBInstance *out)
{
    scope(db_group_free) Database__Group *subnets = NULL, *parameters = NULL;
    const char *applied = is_available ? "in-sync" : "applying";
    Rds__DBParameterGroupStatus *status;
    int r = db_get(txn, &db_subnet_groups, instance->spec->db_subnet_group_name, &subnets);

    if (r == 0)
        r = db_get(txn, &db_parameter_groups, instance->spec->db_parameter_group_name, &parameters);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    status = NEW(dbparameter_group_status);
    status->db_parameter_group_name = mem_string(parameters->name);
    status->parameter_apply_status =
        mem_string(db_has_parameters(instance, parameters) ? applied : "pending-reboot");
    ADD(out, db_parameter_groups, status);
    out->db_subnet_group = NEW(dbsubnet_group);
    return err_up(describe_subnet_group(txn, settings, subnets, out->db_subnet_group));
}

static int describe_instance(struct txn *txn, const State__Settings *settings,
                             const Database__Instance *instance, Rds__DBInstance *out)
{
    scope(db_parts_fini) struct db_parts parts = {0};
    int r = db_parts_read(txn, instance, &parts);

    if (r < 0)
        return err_up(r);
    out->db_instance_arn = db_arn(settings, &db_instances, instance->name);
    out->dbi_resource_id = mem_string(instance->id);
    out->db_instance_status = mem_string(db_status(instance, &parts));
    out->endpoint = NEW(endpoint);
    out->endpoint->address = mem_format("%s." DB_DOMAIN, instance->name);
    SET(out->endpoint, port, instance->spec->port);
    out->availability_zone =
        mem_string(parts.worker ? parts.worker->zone : instance->spec->availability_zone);
    SET_TIME(out, instance_create_time, instance->created_ms);
    if (instance->spec->manage_master_user_password) {
        out->master_user_secret = NEW(master_user_secret);
        out->master_user_secret->secret_arn = db_secret_arn(settings, instance);
        out->master_user_secret->secret_status = mem_string(
            text_equals(instance->transition, "creating") && !db_is_available(instance, &parts)
                ? "creating"
                : "active");
    }
    for (size_t i = 0; i < instance->n_tags; i++)
        ADD(out, tag_list, (Secrets__Tag *)message_copy(&instance->tags[i]->base));
    add_memberships(instance->spec, out);
    r = add_groups(txn, settings, instance, db_is_available(instance, &parts), out);
    if (r == 0)
        r = add_infos(txn, instance, &parts, out);
    return err_up(r < 0 ? r : add_archive(txn, instance, out));
}

int db_describe(struct txn *txn, const State__Settings *settings, const struct db_kind *kind,
                const void *record, ProtobufCMessage **out)
{
    if (kind == &db_instances) {
        const Database__Instance *instance = record;

        *out = message_copy_as(&rds__dbinstance__descriptor, &instance->spec->base);
        return err_up(describe_instance(txn, settings, instance, (Rds__DBInstance *)*out));
    }
    if (kind == &db_subnet_groups) {
        *out = NEW(dbsubnet_group);
        return err_up(describe_subnet_group(txn, settings, record, (Rds__DBSubnetGroup *)*out));
    }
    if (kind == &db_snapshots)
        *out = describe_snapshot(settings, record);
    else if (kind == &db_parameter_groups)
        *out = describe_parameter_group(settings, record);
    else
        *out = describe_option_group(settings, record);
    return 0;
}
