/* Instances that take their image and first data from a task definition, which a tag names. */
#include "server/api/ecs/tables.h"
#include "server/api/kit/fields.h"
#include "server/api/kit/tag_list.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/task/database_tags.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/engines.h"

#define refuse_tag(a, ...) db_refuse_combination((a), "The tag " DB_DEFINITION_TAG " " __VA_ARGS__)

const char *db_named_definition(const ProtobufCMessage *request)
{
    const Secrets__Tag *tag =
        tags_field(request->descriptor)
            ? tag_list_get(tag_list_of((ProtobufCMessage *)request), DB_DEFINITION_TAG, TAGS_APPEND)
            : NULL;

    return tag ? text_or(tag->value, "") : NULL;
}

/* A role would have to limit what RDS's own definition gets. */
static int check_definition(struct apply *a, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    const Ecs__ContainerDefinition *container = spec->container_definitions[0];

    if (spec->n_container_definitions != 1 || text_or(spec->execution_role_arn, NULL) ||
        text_or(spec->task_role_arn, NULL))
        return refuse_tag(a, "needs a task definition with one container, and without roles.");
    for (size_t i = 0; i < container->n_environment; i++)
        if (text_starts_with(text_or(container->environment[i]->name, ""), "RDS_"))
            return refuse_tag(a, "needs a task definition without variables that start with RDS_.");
    return 0;
}

/* The revision is required, so that the definition is the one that the caller's rights cover. */
static int copy_definition(struct apply *a, Database__Instance *instance, const char *text)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(text_free) char *family = NULL;
    uint32_t revision = 0;
    int r = arn_parse_task_definition(text, &family, &revision) == 0 && revision > 0
                ? table_task_definition(a->txn, family, revision, &definition)
                : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    if (r > 0 || !definition->active || !definition->spec)
        return refuse_tag(a, "must name an active task definition as FAMILY:REVISION.");
    r = check_definition(a, definition->spec);
    if (r != 0)
        return out_up(r);
    message_free((ProtobufCMessage *)instance->definition);
    instance->definition = steal(definition->spec);
    return 0;
}

/* Before its level, the tag has no meaning, and so cannot replace a password. */
int db_take_definition(struct apply *a, Database__Instance *instance,
                       const ProtobufCMessage *request)
{
    const Rds__CreateDBInstanceRequest *spec = instance->spec;
    const char *text = db_named_definition(request);

    if (!text)
        return 0;
    if (apply_is_before(a, LEVEL_DB_DEFINITIONS))
        return request->descriptor != spec->base.descriptor || spec->manage_master_user_password ||
                       field_text(request, "master_user_password")
                   ? 0
                   : refuse_tag(a, "needs release " DB_REPLICATION_RELEASE " on all managers.");
    if (!spec->multi_az || !db_engine_named(spec->engine)->is_postgres)
        return refuse_tag(a, "needs MultiAZ and the engine postgres.");
    return out_up(copy_definition(a, instance, text));
}

int db_change_definition(struct apply *a, Database__Instance *instance,
                         const ProtobufCMessage *request)
{
    const char *text = db_named_definition(request);
    int r;

    if (!text || !instance->definition || instance->phase > DB_PHASE(SERVE))
        return 0;
    r = copy_definition(a, instance, text);
    if (r == 0 &&
        (instance->phase == DB_PHASE(CREATE) ||
         !text_equals(instance->image, instance->definition->container_definitions[0]->image)))
        r = db_restart(a, instance, "modifying");
    return out_up(r);
}
