#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "proto/limits/names.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/migrations/model/exit_codes.h"
#include "server/model/arn/arn.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/empty_lists.h"
#include "server/model/task/fargate.h"
#include "server/model/task/task_requires.h"

/* Any machine can run the definition, but Fargate supports only some sizes. */
static void add_compatibilities(Ecs__TaskDefinition *definition)
{
    ADD(definition, compatibilities, ECS__COMPATIBILITY__VALUE__EXTERNAL);
    ADD(definition, compatibilities, ECS__COMPATIBILITY__VALUE__EC2);
    if (fargate_accepts(definition->cpu, definition->memory))
        ADD(definition, compatibilities, ECS__COMPATIBILITY__VALUE__FARGATE);
}

static void add_requirement(Ecs__TaskDefinition *definition, const char *name, const char *value)
{
    Ecs__Attribute *attribute = mem_new(Ecs__Attribute);

    ecs__attribute__init(attribute);
    attribute->name = mem_string(name);
    attribute->value = mem_string(value); /* NULL stays NULL. */
    ADD(definition, requires_attributes, attribute);
}

static void add_requirements(Ecs__TaskDefinition *definition,
                             const Ecs__RegisterTaskDefinitionRequest *spec)
{
    const struct task_requirement *needs[TASK_REQUIREMENTS_MAX];
    size_t count = task_definition_requires(spec, needs);
    struct efs_attributes efs;

    for (size_t i = 0; i < count; i++)
        add_requirement(definition, needs[i]->name, needs[i]->value);
    efs_attributes_of(spec, &efs);
    for (size_t i = 0; i < efs.count; i++)
        add_requirement(definition, efs.names[i], NULL);
}

static void read_exit_codes(Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        Ecs__ContainerRestartPolicy *policy = spec->container_definitions[i]->restart_policy;

        if (policy)
            policy->n_ignored_exit_codes =
                exit_codes_read(policy->ignored_exit_codes, policy->n_ignored_exit_codes);
    }
}

/* Terraform's provider 4 omits the root directory beside an authorizationConfig, and replaces the
 * definition in each plan unless it reads "/" back, as from ECS. */
static void add_root_directories(Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_volumes; i++) {
        Ecs__EFSVolumeConfiguration *efs = spec->volumes[i]->efs_volume_configuration;

        if (efs && efs->authorization_config && !efs->root_directory)
            efs->root_directory = mem_string("/");
    }
}

/* Move the registered members into the response. */
static void add_spec(Ecs__TaskDefinition *definition, Ecs__RegisterTaskDefinitionRequest *spec)
{
    read_exit_codes(spec);
    add_root_directories(spec);
    empty_lists_restore(spec);
    MOVE_LIST(definition, container_definitions, spec, container_definitions);
    MOVE_LIST(definition, volumes, spec, volumes);
    MOVE_LIST(definition, placement_constraints, spec, placement_constraints);
    MOVE_LIST(definition, requires_compatibilities, spec, requires_compatibilities);
    MOVE_LIST(definition, inference_accelerators, spec, inference_accelerators);
    definition->task_role_arn = steal(spec->task_role_arn);
    definition->execution_role_arn = steal(spec->execution_role_arn);
    definition->cpu = steal(spec->cpu);
    definition->memory = steal(spec->memory);
    definition->proxy_configuration = steal(spec->proxy_configuration);
    definition->ephemeral_storage = steal(spec->ephemeral_storage);
    definition->runtime_platform = steal(spec->runtime_platform);
    if (spec->has_network_mode)
        SET(definition, network_mode, spec->network_mode);
    if (spec->has_pid_mode)
        SET(definition, pid_mode, spec->pid_mode);
    if (spec->has_ipc_mode)
        SET(definition, ipc_mode, spec->ipc_mode);
    SET(definition, enable_fault_injection, spec->enable_fault_injection);
}

static Ecs__TaskDefinitionStatus__Value status_of(const State__TaskDefinition *record)
{
    if (record->active)
        return ECS__TASK_DEFINITION_STATUS__VALUE__ACTIVE;
    return record->delete_requested_ms ? ECS__TASK_DEFINITION_STATUS__VALUE__DELETE_IN_PROGRESS
                                       : ECS__TASK_DEFINITION_STATUS__VALUE__INACTIVE;
}

/* Moves everything except the tags out of `record`. */
static Ecs__TaskDefinition *definition_message(const State__Settings *settings,
                                               State__TaskDefinition *record)
{
    Ecs__TaskDefinition *definition = mem_new(Ecs__TaskDefinition);

    ecs__task_definition__init(definition);
    definition->task_definition_arn =
        arn_task_definition(settings, record->family, record->revision);
    definition->family = mem_string(record->family);
    SET(definition, revision, as_count(record->revision));
    SET(definition, status, status_of(record));
    SET_TIME(definition, registered_at, record->registered_ms);
    SET_TIME(definition, deregistered_at, record->deregistered_ms);
    SET_TIME(definition, delete_requested_at, record->delete_requested_ms);
    definition->registered_by = mem_format("arn:aws:iam::%s:root", settings->account);
    if (record->spec) {
        add_requirements(definition, record->spec);
        add_spec(definition, record->spec);
    }
    add_compatibilities(definition);
    return definition;
}

/* Render the revision that a write operation created or changed. The caller also frees
 * *out_record. */
static int definition_of_result(struct render *render, State__TaskDefinition **out_record,
                                Ecs__TaskDefinition **out)
{
    int r = table_task_definition(render->txn, render->result->name, render->result->revision,
                                  out_record);

    if (r == TABLE_ABSENT)
        return render_gone(render);
    if (r < 0)
        return err_up(r);
    *out = definition_message(render->settings, *out_record);
    return 0;
}

int render_register_task_definition(struct render *render)
{
    Ecs__RegisterTaskDefinitionResponse *response = render->response;
    scope(task_definition_record_free) State__TaskDefinition *record = NULL;
    int r = definition_of_result(render, &record, &response->task_definition);

    if (record && record->spec)
        MOVE_LIST(response, tags, record->spec, tags);
    return render_up(r);
}

int render_deregister_task_definition(struct render *render)
{
    Ecs__DeregisterTaskDefinitionResponse *response = render->response;
    scope(task_definition_record_free) State__TaskDefinition *record = NULL;
    int r = definition_of_result(render, &record, &response->task_definition);

    return render_up(r);
}

/* ---- ECS DeleteTaskDefinitions */

static int deleted_definition(struct render *render, const char *identifier,
                              Ecs__DeleteTaskDefinitionsResponse *response)
{
    scope(task_definition_record_free) State__TaskDefinition *record = NULL;
    scope(text_free) char *family = NULL;
    const char *reason =
        "The specified task definition identifier is invalid. Specify a valid name "
        "or ARN and try again.";
    uint32_t revision = 0;
    int r = 0;

    if (arn_parse_task_definition(identifier, &family, &revision) == 0 && revision > 0) {
        r = table_task_definition(render->txn, family, revision, &record);
        reason = r == TABLE_ABSENT
                     ? "The specified task definition does not exist. Specify a valid "
                       "account, family, revision and try again."
                     : "The specified task definition is still in ACTIVE status. "
                       "Please deregister the target and try again.";
    }
    if (r < 0)
        return err_up(r);
    if (record && record->delete_requested_ms)
        ADD(response, task_definitions, definition_message(render->settings, record));
    else
        ADD(response, failures, render_failure(mem_string(identifier), reason));
    return 0;
}

int render_delete_task_definitions(struct render *render)
{
    const Ecs__DeleteTaskDefinitionsRequest *request = render->request;
    int r = 0;

    for (size_t i = 0; r == 0 && i < request->n_task_definitions; i++)
        r = deleted_definition(render, request->task_definitions[i], render->response);
    return err_up(r);
}

/* ---- ECS DescribeTaskDefinition */

/* Find FAMILY:REVISION, or the newest ACTIVE revision of FAMILY. */
static int find_requested_definition(struct render *render, const char *identifier,
                                     State__TaskDefinition **out)
{
    char *family = NULL;
    uint32_t revision = 0;
    int r = TABLE_ABSENT;

    if (arn_parse_task_definition(identifier, &family, &revision) == 0)
        r = revision ? table_task_definition(render->txn, family, revision, out)
                     : table_task_definition_newest(render->txn, family, out);
    free(family);
    if (r == TABLE_ABSENT)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_CLIENT,
                             "Unable to describe task definition.");
    return err_up(r);
}

static bool includes_tags(const Ecs__DescribeTaskDefinitionRequest *request)
{
    for (size_t i = 0; i < request->n_include; i++) {
        if (request->include[i] == ECS__TASK_DEFINITION_FIELD__VALUE__TAGS)
            return true;
    }
    return false;
}

int render_describe_task_definition(struct render *render)
{
    const Ecs__DescribeTaskDefinitionRequest *request = render->request;
    Ecs__DescribeTaskDefinitionResponse *response = render->response;
    scope(task_definition_record_free) State__TaskDefinition *record = NULL;
    int r = find_requested_definition(render, request->task_definition, &record);

    if (r != 0)
        return render_up(r);
    response->task_definition = definition_message(render->settings, record);
    if (record->spec && includes_tags(request))
        MOVE_LIST(response, tags, record->spec, tags);
    return 0;
}

/* ---- ECS ListTaskDefinitions */

/* A token's position is a family and a revision: the table's key without its NUL. */
static const struct page_format by_revision = {
    .min_len = 4, .max_len = LIMIT_NAME_CHARS + 4, .visits_max = ECS_PAGE_VISITS};

static struct key position_of(const State__TaskDefinition *definition)
{
    struct key position = key_text(definition->family);

    key_add_u32(&position, definition->revision);
    return position;
}

static struct key key_at(struct key position)
{
    uint32_t revision = be32_get(position.at + position.len - 4);

    position.at[position.len - 4] = '\0';
    return task_definition_key((const char *)position.at, revision);
}

int render_list_task_definitions(struct render *render)
{
    const Ecs__ListTaskDefinitionsRequest *request = render->request;
    Ecs__ListTaskDefinitionsResponse *response = render->response;
    const char *family = request->family_prefix; /* Despite its name, this is a whole family. */
    Ecs__TaskDefinitionStatus__Value status =
        request->has_status ? request->status : ECS__TASK_DEFINITION_STATUS__VALUE__ACTIVE;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &task_definition_table);
    State__TaskDefinition *definition;
    struct page page;

    scan.reverse = request->has_sort && request->sort == ECS__SORT_ORDER__VALUE__DESC;
    scan.key = task_definition_key(family, scan.reverse ? UINT32_MAX : 0);
    if (page_open(&page, render, &by_revision, request->next_token,
                  PAGE_SIZE_OR(request, LIMIT_PAGE)) != 0)
        return RENDER_PROBLEM;
    if (request->next_token)
        scan.key = key_at(page.after);
    while (scan_next(&scan, &definition) && (!family || strcmp(definition->family, family) == 0) &&
           page_visit(&page, position_of(definition), response->n_task_definition_arns))
        if (status_of(definition) == status)
            ADD(response, task_definition_arns,
                arn_task_definition(render->settings, definition->family, definition->revision));
    return scan.error < 0 ? err_up(scan.error) : page_end(&page, &response->next_token);
}
