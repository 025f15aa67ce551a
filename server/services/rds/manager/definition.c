/* The task definition of one generation of a DB instance. */
#include <inttypes.h>
#include <sys/param.h>

#include "proto/codec/json.h"
#include "server/base/text.h"
#include "server/services/rds/api/certificate.h"
#include "server/services/rds/manager/plan.h"
#include "server/services/rds/manager/scripts.h"

enum {
    RESERVED_MIB = 512,
    /* A container's weight is also reserved, and every class must fit on a small machine. */
    CPU_PER_VCPU = 128,
    CPU_MAX = 1024,
    STOP_TIMEOUT_S = 60,
    /* The bounds of a health check. */
    INTERVAL_MIN_S = 5,
    INTERVAL_MAX_S = 300,
    START_PERIOD_MAX_S = 300,
    RETRIES_MAX = 10,
};

bool db_runs_engine(const Database__Instance *instance)
{
    return instance->phase == DB_PHASE(SERVE) || instance->phase == DB_PHASE(FINAL);
}

static json_t *command_of(const State__Settings *settings, const Database__Instance *instance)
{
    const char *chore = instance->phase == DB_PHASE(CREATE) ? "create" : "erase";
    const char *engine = db_is_replicated(instance) ? "member" : "serve";
    json_t *command = json_pack("[s]", db_runs_engine(instance) ? engine : chore);

    if (db_has_class_defaults(settings, instance) && !instance->definition)
        json_array_insert_new(command, 0, json_string("with_class"));
    for (size_t i = 0; i < instance->n_parameters; i++)
        json_array_append_new(command,
                              json_sprintf("--%s=%s", instance->parameters[i]->parameter_name,
                                           instance->parameters[i]->parameter_value));
    return command;
}

static json_t *home_of(const Database__Instance *instance)
{
    if (!*instance->file_system)
        return json_string(DB_VOLUME_PATH);
    return db_runs_engine(instance) ? json_string(DB_SHARED_PATH)
                                    : json_sprintf(DB_SHARED_PATH "/%s", instance->part_name);
}

static void add_variable(json_t *list, const char *name, json_t *value)
{
    json_array_append_new(list, json_pack("{ss so}", "name", name, "value", value));
}

static bool copies_volume_to_member(const Database__Instance *instance)
{
    return db_is_replicated(instance) && instance->phase == DB_PHASE(CREATE) &&
           instance->origin == DB_ORIGIN(VOLUME);
}

static bool adopts(const Database__Instance *instance)
{
    return instance->phase == DB_PHASE(CREATE) && instance->origin == DB_ORIGIN(DEFINITION);
}

static json_t *environment_of(const Database__Instance *instance)
{
    static const char *const origins[] = {"new", "snapshot", "volume", "definition"};
    const Rds__CreateDBInstanceRequest *spec = instance->spec;
    scope(text_free) char *script = adopts(instance) ? db_adoption_script()
                                    : db_has_members(instance)
                                        ? db_member_script()
                                        : db_script(db_engine_named(spec->engine));
    bool has_clients = instance->phase == DB_PHASE(SERVE);
    json_t *list = json_array();

    add_variable(list, DB_GENERATION, json_sprintf("%" PRIu64, instance->generation));
    add_variable(list, "RDS_HOME", home_of(instance));
    add_variable(list, "RDS_ORIGIN", json_string(origins[instance->origin]));
    add_variable(list, "RDS_USER", json_string(spec->master_username));
    add_variable(list, "RDS_PASSWORD_VERSION", json_string(instance->password_version));
    add_variable(list, "RDS_DATABASE", json_string(spec->db_name ? spec->db_name : ""));
    add_variable(list, "RDS_PORT", json_sprintf("%d", spec->port));
    add_variable(list, "RDS_MEMORY_MIB",
                 json_sprintf("%d", db_class_memory_mib(spec->db_instance_class)));
    add_variable(list, "RDS_LISTEN",
                 json_string(has_clients || db_has_members(instance) ? "0.0.0.0" : "127.0.0.1"));
    if (db_has_members(instance)) {
        add_variable(list, "RDS_SERVICE", json_string(instance->part_name));
        add_variable(list, "RDS_CLIENTS", json_string(has_clients ? "on" : "off"));
    } else if (copies_volume_to_member(instance)) {
        add_variable(list, "RDS_SOURCE", json_string(DB_SOURCE_PATH));
    }
    if (instance->definition)
        add_variable(list, "RDS_HAS_DEFINITION", json_string("yes"));
    add_variable(list, "RDS_SCRIPT", json_string(script));
    return list;
}

static json_t *health_command_of(const Database__Instance *instance)
{
    if (!db_runs_engine(instance))
        return json_pack("[ss]", "CMD-SHELL", "test -e " DB_DONE_PATH);
    return db_is_replicated(instance) ? json_pack("[sss]", "CMD", CHANNEL_PROGRAM, "check")
                                      : json_pack("[ss]", "CMD-SHELL", DB_SCRIPT_RUN "answers");
}

/* Copying data may take the longest time that a check allows. Its first runs still come early. */
static json_t *health_check_of(const Database__Instance *instance)
{
    bool copies = instance->phase == DB_PHASE(CREATE) && instance->origin != DB_ORIGIN(NEW);

    return json_pack("{so si si si}", "command", health_command_of(instance), "interval",
                     copies ? INTERVAL_MAX_S : INTERVAL_MIN_S, "retries", copies ? RETRIES_MAX : 3,
                     "startPeriod", START_PERIOD_MAX_S);
}

/* Takes ownership of `value_from`. */
static void add_secret(json_t *container, const char *name, json_t *value_from)
{
    if (!json_object_get(container, "secrets"))
        json_object_set_new(container, "secrets", json_array());
    json_array_append_new(json_object_get(container, "secrets"),
                          json_pack("{ss so}", "name", name, "valueFrom", value_from));
}

static void add_password(json_t *container, const State__Settings *settings,
                         const Database__Instance *instance)
{
    scope(text_free) char *arn = db_secret_arn(settings, instance);

    if (*instance->password_version)
        add_secret(container, "RDS_PASSWORD",
                   json_sprintf("%s:password::%s", arn, instance->password_version));
}

static void add_members_password(json_t *container, const State__Settings *settings,
                                 const Database__Instance *instance)
{
    scope(text_free) char *name = db_members_secret_name(instance);
    scope(text_free) char *arn = secret_arn(settings, name, "");

    add_secret(container, "RDS_REPLICATION_PASSWORD", json_string(arn));
}

static void add_certificate(json_t *container, const State__Settings *settings,
                            const Database__Instance *instance)
{
    scope(text_free) char *name = db_certificate_secret_name(instance);
    scope(text_free) char *arn = secret_arn(settings, name, ""), *id = db_authority_id(settings);

    add_variable(json_object_get(container, "environment"), DB_AUTHORITY_ID, json_string(id));
    add_secret(container, "RDS_KEY", json_sprintf("%s:key::%s", arn, id));
    add_secret(container, "RDS_CERTIFICATE", json_sprintf("%s:certificate::%s", arn, id));
    add_secret(container, "RDS_AUTHORITY", json_sprintf("%s:authority::%s", arn, id));
}

static void add_log_export(json_t *container, const State__Settings *settings,
                           const Database__Instance *instance)
{
    const Rds__CreateDBInstanceRequest *spec = instance->spec;
    const char *type = db_engine_named(spec->engine)->log_type;

    if (instance->phase != DB_PHASE(SERVE) ||
        !text_in_array(type, spec->enable_cloudwatch_logs_exports,
                       spec->n_enable_cloudwatch_logs_exports))
        return;
    json_object_set_new(container, "logConfiguration",
                        json_pack("{ss s{so ss ss ss}}", "logDriver", "awslogs", "options",
                                  "awslogs-group",
                                  json_sprintf("/aws/rds/instance/%s/%s", instance->name, type),
                                  "awslogs-create-group", "true", "awslogs-region",
                                  settings->region, "awslogs-stream-prefix", instance->name));
}

static json_t *container_of(const State__Settings *settings, const Database__Instance *instance)
{
    int32_t memory = db_class_memory_mib(instance->spec->db_instance_class);
    int32_t vcpus = db_class_vcpus(instance->spec->db_instance_class);
    json_t *container = json_pack("{ss ss ss si si si}", "name", DB_CONTAINER, "image",
                                  instance->image, "user", "0", "memory", memory,
                                  "memoryReservation", RESERVED_MIB, "stopTimeout", STOP_TIMEOUT_S);

    json_object_set_new(container, "entryPoint",
                        json_pack("[ssss]", "/bin/sh", "-c", DB_SCRIPT_RUN "\"$@\"", "rds"));
    json_object_set_new(container, "command", command_of(settings, instance));
    json_object_set_new(container, "environment", environment_of(instance));
    json_object_set_new(container, "healthCheck", health_check_of(instance));
    json_object_set_new(container, "portMappings",
                        json_pack("[{si}]", "containerPort", instance->spec->port));
    json_object_set_new(container, "linuxParameters",
                        json_pack("{si}", "sharedMemorySize", memory / 2));
    if (db_has_class_defaults(settings, instance))
        json_object_set_new(container, "cpu", json_integer(MIN(vcpus * CPU_PER_VCPU, CPU_MAX)));
    add_password(container, settings, instance);
    if (db_has_members(instance))
        add_members_password(container, settings, instance);
    if (db_runs_engine(instance))
        add_certificate(container, settings, instance);
    add_log_export(container, settings, instance);
    return container;
}

static json_t *mount_of(const char *volume, const char *path)
{
    return json_pack("{ss ss}", "sourceVolume", volume, "containerPath", path);
}

static json_t *volume_of(const char *name)
{
    return json_pack("{ss s{ss sb}}", "name", name, "dockerVolumeConfiguration", "scope", "shared",
                     "autoprovision", true);
}

static json_t *constraints_of(const Database__Instance *instance)
{
    if (!db_is_replicated(instance))
        return json_array();
    return json_pack("[{ss ss}]", "type", "memberOf", "expression",
                     "attribute:" CHANNEL_PROGRAM_ATTRIBUTE " exists");
}

static void extend(json_t *object, const char *key, const json_t *source)
{
    if (!json_object_get(object, key))
        json_object_set_new(object, key, json_array());
    json_array_extend(json_object_get(object, key), json_object_get(source, key));
}

/* Add the variables, files and volumes of the instance's own definition. Nothing writes to those
 * volumes, so they are not the member's (plan_source.c). */
static void add_adopted(const Database__Instance *instance, json_t *container, json_t *volumes)
{
    scope(buffer_fini) struct buffer text = {0}, paths = {0};
    json_auto_t *definition = NULL;
    json_t *source, *mount;

    json_print(&instance->definition->base, &text);
    definition = json_loads(buffer_text(&text), 0, NULL);
    source = json_array_get(json_object_get(definition, "containerDefinitions"), 0);
    for (size_t i = 0; (mount = json_array_get(json_object_get(source, "mountPoints"), i)); i++) {
        json_object_set_new(mount, "readOnly", json_true());
        buffer_append_format(&paths, "%s\n",
                             json_string_value(json_object_get(mount, "containerPath")));
    }
    add_variable(json_object_get(container, "environment"), "RDS_MOUNTS",
                 json_string(buffer_text(&paths)));
    extend(container, "environment", source);
    extend(container, "secrets", source);
    extend(container, "mountPoints", source);
    json_array_extend(volumes, json_object_get(definition, "volumes"));
}

/* An engine that has clients sees only its own directory of the shared file system. */
json_t *db_definition(const State__Settings *settings, const Database__Instance *instance,
                      const char *program)
{
    const char *name = instance->part_name;
    json_t *container = container_of(settings, instance);
    const char *volume = db_is_replicated(instance) ? db_member_volume(instance) : name;
    json_t *mounts = json_pack("[o]", mount_of(volume, DB_VOLUME_PATH));
    json_t *volumes = json_pack("[o]", volume_of(volume));

    /* A volume that is only read is not the member's own (plan_source.c). */
    if (copies_volume_to_member(instance)) {
        json_array_append_new(mounts, json_pack("{ss ss sb}", "sourceVolume", name, "containerPath",
                                                DB_SOURCE_PATH, "readOnly", true));
        json_array_append_new(volumes, volume_of(name));
    } else if (*instance->file_system) {
        json_array_append_new(mounts, mount_of("shared", DB_SHARED_PATH));
        json_array_append_new(volumes, json_pack("{ss s{ss ss+}}", "name", "shared",
                                                 "efsVolumeConfiguration", "fileSystemId",
                                                 instance->file_system, "rootDirectory", "/",
                                                 db_runs_engine(instance) ? name : ""));
    }
    json_object_set_new(container, "mountPoints", mounts);
    if (program)
        add_variable(json_object_get(container, "environment"), DB_PROGRAM, json_string(program));
    if (adopts(instance))
        add_adopted(instance, container, volumes);
    return json_pack("{ss ss so s[o] so}", "family", name, "networkMode", "awsvpc", "volumes",
                     volumes, "containerDefinitions", container, "placementConstraints",
                     constraints_of(instance));
}
