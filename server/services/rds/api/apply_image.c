/*
 * An instance keeps its image when the tag moves, because another build may sort text differently
 * from its indexes. ECS pins a digest for one deployment; this carries it on to the next ones.
 */
#include "server/api/ecs/tables.h"
#include "server/base/text.h"
#include "server/services/rds/api/apply.h"
#include "server/services/rds/api/parts.h"

int db_read_digest(struct txn *txn, Database__Instance *instance)
{
    scope(db_parts_fini) struct db_parts parts = {0};
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    int r;

    if (*instance->image_digest)
        return 0;
    r = db_parts_read(txn, instance, &parts);
    if (r == 0 && parts.deployment)
        r = table_service_revision(txn, parts.service->seq, parts.deployment->seq, &revision);
    if (revision && revision->n_images > 0)
        text_set(&instance->image_digest, revision->images[0]->digest);
    return r < 0 ? err_up(r) : 0;
}

int db_record_digest(struct apply *a, Database__Instance *instance)
{
    if (apply_is_before(a, LEVEL_UNMARKED_RECORDS) && !instance->follows_class)
        return 0;
    return err_up(db_read_digest(a->txn, instance));
}

int db_choose_image(struct apply *a, Database__Instance *instance)
{
    const Rds__CreateDBInstanceRequest *spec = instance->spec;
    scope(text_free) char *pattern = NULL, *image = NULL;
    int r = db_setting(a, apply_text(a, "rds-image-%s", spec->engine), &pattern);

    if (r < 0)
        return err_up(r);
    image = instance->definition
                ? mem_string(instance->definition->container_definitions[0]->image)
                : placeholder_fill(pattern, "{version}", "%s", spec->engine_version);
    if (text_equals(image, instance->image))
        return err_up(db_record_digest(a, instance));
    text_set(&instance->image, image);
    text_set(&instance->image_digest, "");
    return 0;
}

int db_pin_image(struct apply *a, const State__Service *service, State__ServiceRevision *revision)
{
    scope(db_instance_free) Database__Instance *instance = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    State__ImageDigest *image;
    int r = text_starts_with(service->name, DB_PART_PREFIX)
                ? db_service_instance(a->txn, service, &instance)
                : 0;

    if (instance && *instance->image_digest)
        r = table_task_definition(a->txn, revision->family, revision->revision, &definition);
    if (!definition || !definition->spec ||
        !text_equals(definition->spec->container_definitions[0]->image, instance->image))
        return r < 0 ? err_up(r) : 0;
    image = (State__ImageDigest *)message_new(&state__image_digest__descriptor);
    text_set(&image->container, DB_CONTAINER);
    text_set(&image->digest, instance->image_digest);
    ADD(revision, images, image);
    return 0;
}
