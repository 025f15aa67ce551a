/* RegisterTaskDefinition, DeregisterTaskDefinition, DeleteTaskDefinitions, RemoveTaskDefinitions.
 */
#include <stdlib.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/apply_shared.h"
#include "server/api/ecs/definition/like_aws.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/state/quota.h"
#include "server/api/state/tables_write.h"
#include "server/model/arn/arn.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/quantity.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/task_network.h"

enum {
    /* Limited because each is checked against the ports in use on a worker. */
    HOST_PORTS_MAX = 1000,
    FAMILIES_MAX = 100000, /* Beyond this, a family is forgotten with its last revision. */
};

static int refuse_client(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CLIENT, "%s", text);
}

static int result_definition(struct apply *a, const State__TaskDefinition *definition)
{
    apply_result_name(a, definition->family);
    a->result->revision = definition->revision;
    return 0;
}

/* As in ECS, revision numbers only increase: those of deregistered revisions are not reused. */
static int next_revision(struct apply *a, const char *family, uint32_t *out)
{
    struct family revisions = {0};
    int r = table_family(a->txn, family, &revisions);

    if (r < 0)
        return err_up(r);
    if (revisions.newest >= INT32_MAX)
        return refuse_client(a, "The family has reached the maximum revision number.");
    *out = revisions.newest + 1;
    return 0;
}

static int check_like_aws(struct apply *a, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    scope(text_free) char *registry = NULL;
    const State__Settings *settings;
    const char *refusal;
    int r = apply_settings(a, &settings);

    if (r < 0 || !cluster_policies_of(settings).refuses_like_aws)
        return err_up(r);
    r = stored_setting_read(a->txn, "registry-name", &registry);
    if (r < 0)
        return err_up(r);
    refusal = definition_aws_refusal(spec, registry);
    return refusal ? refuse_client(a, refusal) : 0;
}

static int check_spec(struct apply *a, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    if (!spec || !spec->family || !name_is_valid(spec->family))
        return refuse_client(a, "Family should not be null or empty.");
    if (spec->n_container_definitions == 0)
        return refuse_client(a, "Container list cannot be empty.");
    if (spec->n_container_definitions > LIMIT_CONTAINERS)
        return refuse_client(a, "Too many containers.");
    return out_up(check_like_aws(a, spec));
}

static int register_definition(struct apply *a, State__TaskDefinition *definition)
{
    int r = next_revision(a, definition->family, &definition->revision);

    if (r == 0)
        r = quota_check(a, &task_definition_table);
    if (r == 0)
        r = table_add_task_definition(a->txn, definition);
    return r != 0 ? out_up(r) : result_definition(a, definition);
}

static void free_ports(State__Port **ports, size_t count)
{
    for (size_t i = 0; i < count; i++)
        state__port__free_unpacked(ports[i], NULL);
    free(ports);
}

int apply_register_task_definition(struct apply *a, const void *message)
{
    const Command__RegisterTaskDefinition *body = message;
    State__TaskDefinition definition = STATE__TASK_DEFINITION__INIT;
    int r = check_spec(a, body->request);

    if (r != 0)
        return out_up(r);
    task_definition_defaults(body->request);
    r = task_definition_needs(body->request, &definition.cpu, &definition.memory);
    if (r == TASK_DEFINITION_MALFORMED)
        return refuse_client(a, "Invalid 'cpu' or 'memory' setting for task.");
    if (r < 0)
        return err_up(r);
    r = task_definition_resources(body->request, &definition.n_resources, &definition.resources);
    if (r == TASK_DEFINITION_MALFORMED)
        return refuse_client(a, "Invalid resourceRequirements.");
    (void)quantity_change(&definition.resources, &definition.n_resources, QUANTITY_ENI,
                          task_addresses(body->request));
    definition.n_host_ports = task_definition_host_ports(body->request, &definition.host_ports);
    if (definition.n_host_ports > HOST_PORTS_MAX) {
        free_ports(definition.host_ports, definition.n_host_ports);
        quantities_free(definition.resources, definition.n_resources);
        return refuse_client(a, "Too many host ports.");
    }
    definition.family = body->request->family;
    definition.active = true;
    definition.registered_ms = a->now_ms;
    definition.spec = body->request;
    r = register_definition(a, &definition);
    free_ports(definition.host_ports, definition.n_host_ports);
    quantities_free(definition.resources, definition.n_resources);
    return out_up(r);
}

static int find_described(struct apply *a, const char *text, State__TaskDefinition **out)
{
    char *family = NULL;
    uint32_t revision = 0;
    int r = text ? arn_parse_task_definition(text, &family, &revision) : ARN_MALFORMED;

    if (r == 0 && revision == 0)
        r = refuse_client(a, "Revision is missing.");
    else if (r == 0) {
        r = table_task_definition(a->txn, family, revision, out);
        if (r == TABLE_ABSENT)
            r = refuse_client(a, "Unable to describe task definition.");
    } else if (r == ARN_MALFORMED)
        r = refuse_client(a, "Unable to describe task definition.");
    free(family);
    return out_up(r);
}

int apply_deregister_task_definition(struct apply *a, const void *message)
{
    const Command__DeregisterTaskDefinition *body = message;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = find_described(a, body->request ? body->request->task_definition : NULL, &definition);

    if (r != 0)
        return out_up(r);
    if (definition->active) {
        definition->active = false;
        definition->deregistered_ms = a->now_ms;
        r = table_put_task_definition(a->txn, definition);
        if (r < 0)
            return err_up(r);
    }
    return result_definition(a, definition);
}

/* Return TABLE_ABSENT unless `text` names an existing revision by its number. */
static int find_numbered(struct apply *a, const char *text, State__TaskDefinition **out)
{
    scope(text_free) char *family = NULL;
    uint32_t revision = 0;

    if (arn_parse_task_definition(text, &family, &revision) != 0 || revision == 0)
        return TABLE_ABSENT;
    return table_task_definition(a->txn, family, revision, out);
}

/* Mark a revision as deleted. One that cannot be deleted is left unchanged, and the response
 * reports it as a failure. */
static int delete_definition(struct apply *a, const char *text)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = find_numbered(a, text, &definition);

    if (r != 0 || definition->active || definition->delete_requested_ms)
        return r < 0 ? err_up(r) : 0;
    definition->delete_requested_ms = a->now_ms;
    return err_up(table_put_task_definition(a->txn, definition));
}

int apply_delete_task_definitions(struct apply *a, const void *message)
{
    const Command__DeleteTaskDefinitions *body = message;
    int r = 0;

    if (!body->request || body->request->n_task_definitions > LIMIT_DELETE_TASK_DEFINITIONS)
        return refuse_client(a, "Too many task definitions.");
    for (size_t i = 0; r == 0 && i < body->request->n_task_definitions; i++)
        r = delete_definition(a, body->request->task_definitions[i]);
    return err_up(r);
}

/* The family's record stays, so that the number is not used again. */
int apply_remove_task_definitions(struct apply *a, const void *message)
{
    const Command__RemoveTaskDefinitions *body = message;
    const size_t families_max = apply_is_before(a, LEVEL_FAMILIES_MAX) ? SIZE_MAX : FAMILIES_MAX;
    int r = 0;

    for (size_t i = 0; i < body->n_task_definitions && r >= 0; i++) {
        scope(task_definition_record_free) State__TaskDefinition *definition = NULL;

        r = find_numbered(a, body->task_definitions[i], &definition);
        if (r == 0 && definition->delete_requested_ms)
            r = table_del_task_definition(a->txn, definition, families_max);
    }
    return r < 0 ? err_up(r) : 0;
}
