/*
 * Closes the parts of DB instances to the rights of the APIs that they are built from.
 *
 * A call that uses a part also needs rds:ModifyDBInstance on its instance. That action can set the
 * master password, so no part gives its holder more data. Parts are recognized by the instances'
 * records, and carry no mark that another API could change.
 */
#include <strings.h>

#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task_rights.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/task/lab_encryption.h"
#include "server/model/task/secret.h"
#include "server/services/efs/api/tables.h"
#include "server/services/rds/api/api.h"

#define MODIFY   "rds:ModifyDBInstance"
#define READ_LOG "rds:DownloadDBLogFilePortion"

/* ---- the instance that owns a part */

typedef bool owner_test(const Database__Instance *instance, const char *text);

static int need_owners(struct access *access, const char *action, owner_test *owns,
                       const char *text)
{
    scope(scan_fini) struct scan scan = scan_all(access->txn, &db_instances.table);
    const Database__Instance *instance;

    while (scan_next(&scan, &instance))
        if (!owns || owns(instance, text))
            scan.error = access_db(access, action, &db_instances, instance->name);
    return err_up(scan.error);
}

/* "*" stands for later instances. Each existing one is checked too, since a Deny may name it. */
int access_all_db_instances(struct access *access)
{
    int r = access_db(access, MODIFY, &db_instances, "*");

    return err_up(r < 0 ? r : need_owners(access, MODIFY, NULL, NULL));
}

/* `text` is a name, a path or an ARN with that name as a segment, or a member's volume. */
static bool owns_name(const Database__Instance *instance, const char *text)
{
    const char *member = strchr(text, '.');

    if (member && text_starts_with(member + 1, instance->part_name))
        return true;
    for (size_t len; *text; text += len + (text[len] != '\0')) {
        len = strcspn(text, "/:");
        if (len == strlen(instance->part_name) && text_starts_with(text, instance->part_name))
            return true;
    }
    return false;
}

static bool owns_secret(const Database__Instance *instance, const char *name)
{
    return strstr(name, instance->id) != NULL;
}

static bool is_on_file_system(const Database__Instance *instance, const char *id)
{
    return text_equals(instance->file_system, id);
}

/* For a service, a family of task definitions, a volume or a shared directory. */
static int guard_name(struct access *access, const char *text)
{
    return strstr(text, DB_PART_PREFIX) ? err_up(need_owners(access, MODIFY, owns_name, text)) : 0;
}

/* ---- secrets */

/* A secret that no instance owns is the password of all snapshots, or that of a later instance. */
static int guard_secret(struct access *access, const char *id)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};
    const struct access_need *last = access->last;
    int r;

    secret_reference_read(text_or(id, ""), &reference);
    if (!secret_is_internal(reference.name))
        return 0;
    r = need_owners(access, MODIFY, owns_secret, reference.name);
    return err_up(r < 0 || access->last != last ? r : access_all_db_instances(access));
}

static int guard_secrets_of(struct access *access, const Ecs__ContainerDefinition *container)
{
    const Ecs__RepositoryCredentials *registry = container->repository_credentials;
    const Ecs__LogConfiguration *logging = container->log_configuration;
    int r = registry ? guard_secret(access, registry->credentials_parameter) : 0;

    for (size_t i = 0; i < container->n_secrets && r == 0; i++)
        r = guard_secret(access, container->secrets[i]->value_from);
    for (size_t i = 0; logging && i < logging->n_secret_options && r == 0; i++)
        r = guard_secret(access, logging->secret_options[i]->value_from);
    return err_up(r);
}

/* ---- the shared file system */

/* The top of the file system for new instances would show their directories too. */
static int guard_file_system(struct access *access, const char *id)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    int r = stored_settings_get(access->txn, &stored);

    if (r < 0)
        return err_up(r);
    if (text_equals(stored_settings_value(stored, "rds-file-system"), id) ||
        text_equals(stored_settings_value(stored, "rds-fallback-file-system"), id) ||
        text_equals(id, LAB_ENCRYPTED_DATABASES))
        return err_up(access_all_db_instances(access));
    return err_up(need_owners(access, MODIFY, is_on_file_system, id));
}

/* An access point of a mapped file system is in the workers' settings, so the operator has chosen
 * its directory. One of the EFS API that does not exist yet counts as the top. */
static int guard_mount(struct access *access, const Ecs__EFSVolumeConfiguration *mount)
{
    const char *id = text_or(mount->file_system_id, ""), *point_id = efs_access_point(mount);
    scope(access_point_record_free) Fs__AccessPoint *point = NULL;
    scope(text_free) char *path = NULL;
    int r;

    if (point_id && !efs_id_is_pooled(id))
        return 0;
    r = point_id ? table_get(access->txn, &access_point_table, key_text(point_id), &point) : 0;
    if (r < 0)
        return err_up(r);
    path = efs_path_normalize(point ? point->root->path : point_id ? NULL : mount->root_directory);
    return err_up(path && *path ? guard_name(access, path) : guard_file_system(access, id));
}

/* ---- task definitions and tasks */

int access_db_volumes(struct access *access, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    int r = 0;

    for (size_t i = 0; i < spec->n_volumes && r == 0; i++) {
        const Ecs__Volume *volume = spec->volumes[i];

        r = guard_name(access, text_or(volume->name, ""));
        if (r == 0 && volume->efs_volume_configuration)
            r = guard_mount(access, volume->efs_volume_configuration);
    }
    return err_up(r);
}

int access_db_definition(struct access *access, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    int r = access_db_volumes(access, spec);

    for (size_t i = 0; i < spec->n_container_definitions && r == 0; i++)
        r = guard_secrets_of(access, spec->container_definitions[i]);
    return err_up(r);
}

/* No role replaces the caller here, and a rule's role is checked at each start. */
int access_db_task_rights(struct access *access, const struct task_rights *task)
{
    int r = guard_name(access, text_or(task->spec->family, ""));

    return err_up(r < 0 ? r : access_db_definition(access, task->spec));
}

/* The definition counts too: a task that creates or erases a Multi-AZ instance mounts the other
 * instances' directories. */
int access_db_task(struct access *access, const char *arn)
{
    scope(task_record_free) State__Task *task = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    const char *id = strrchr(arn, '/');
    uint64_t seq;
    int r = id && id_is_valid(id + 1) ? table_task_seq(access->txn, id + 1, &seq) : TABLE_ABSENT;

    if (r == 0)
        r = table_task(access->txn, seq, &task);
    if (r != 0 || !text_starts_with(task->family, DB_PART_PREFIX))
        return r < 0 ? err_up(r) : 0;
    r = guard_name(access, task->family);
    if (r == 0)
        r = table_task_definition(access->txn, task->family, task->revision, &definition);
    if (r == 0 && definition->spec)
        r = access_db_definition(access, definition->spec);
    return r < 0 ? err_up(r) : 0;
}

/* ---- Cloud Map */

/* `text` is a name or an ARN. The namespace is closed even before RDS has created it. */
static int guard_namespace(struct access *access, const char *text)
{
    scope(namespace_record_free) State__Namespace *record = NULL;
    int r = table_namespace_by_name_or_arn(access->txn, text, &record);

    if (r >= 0 && strcasecmp(record ? record->name : text, DB_DOMAIN) == 0)
        r = access_all_db_instances(access);
    return r < 0 ? err_up(r) : 0;
}

/* Whoever adds an address to an instance's name receives its clients' passwords. */
static int guard_discovery(struct access *access, const char *arn)
{
    scope(registry_record_free) State__Registry *registry = NULL;
    scope(namespace_record_free) State__Namespace *domain = NULL;
    enum discovery_kind kind = DISCOVERY_SERVICE;
    uint64_t seq = discovery_parse_arn(arn, &kind);
    int r;

    if (kind == DISCOVERY_NAMESPACE)
        return err_up(guard_namespace(access, arn));
    r = table_get(access->txn, &registry_table, key_number(seq), &registry);
    if (r == 0)
        r = table_namespace_by_name(access->txn, DB_DOMAIN, &domain);
    if (r == 0 && registry->namespace_seq == domain->seq)
        r = access_db(access, MODIFY, &db_instances, registry->name);
    return r < 0 ? err_up(r) : 0;
}

/* ---- calls */

/* Descriptions of parts have no secrets, and stay open. */
static bool only_describes(const char *action)
{
    const char *name = strchr(action, ':') + 1;

    if (text_starts_with(name, "Get"))
        return !text_equals(name, "GetSecretValue") && !text_equals(name, "GetLogEvents");
    return text_starts_with(name, "Describe") || text_starts_with(name, "List") ||
           text_starts_with(name, "Discover");
}

/* Each of these can keep an engine from mounting its directory. */
static bool disrupts_file_system(const char *action)
{
    static const char *const actions[] = {"elasticfilesystem:DeleteFileSystem",
                                          "elasticfilesystem:DeleteMountTarget",
                                          "elasticfilesystem:ModifyMountTargetSecurityGroups",
                                          "elasticfilesystem:PutFileSystemPolicy", NULL};

    return text_in_list(action, actions);
}

static int guard_need(struct access *access, const struct access_need *need)
{
    const char *arn = need->resource, *in_ecs;

    if (only_describes(need->action))
        return 0;
    in_ecs = arn_resource_part(arn, "ecs");
    if (in_ecs && text_starts_with(in_ecs, "task/"))
        return err_up(access_db_task(access, arn));
    if (in_ecs && text_starts_with(need->action, "logs:"))
        return err_up(need_owners(access, READ_LOG, owns_name, in_ecs));
    if (in_ecs)
        return err_up(guard_name(access, in_ecs));
    if (arn_resource_part(arn, "secretsmanager"))
        return err_up(guard_secret(access, arn));
    if (arn_resource_part(arn, "servicediscovery"))
        return err_up(guard_discovery(access, arn));
    return disrupts_file_system(need->action) ? err_up(guard_file_system(access, efs_id_of(arn)))
                                              : 0;
}

/* Guard what a request names besides the resources of its actions. */
static int guard_request(struct access *access)
{
    static const struct {
        const char *service, *path;
        int (*guard)(struct access *access, const char *value);
    } members[] = {
        {"cais", "name", guard_name},
        {"codedeploy", "ecs_services.service_name", guard_name},
        {"ecs", "service_connect_configuration.namespace", guard_namespace},
        {"ecs", "service_connect_defaults.namespace", guard_namespace},
        {"ecs", "service_registries.registry_arn", guard_discovery},
        {"ecs", "task_definition", guard_name},
        {"servicediscovery", "name", guard_namespace},
    };
    const char *const *values;
    int r = 0;

    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        if (text_equals(members[i].service, access->operation->api->service))
            for (access_values(access, members[i].path, &values); *values && r == 0; values++)
                r = members[i].guard(access, *values);
    return err_up(r);
}

int access_db_parts(struct access *access)
{
    int r = 0;

    for (const struct access_need *need = access->needs; need && r == 0; need = need->next)
        r = guard_need(access, need);
    if (r == 0 && access->request && !operation_reads(access->operation))
        r = guard_request(access);
    return err_up(r);
}
