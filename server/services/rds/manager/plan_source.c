/*
 * Finds the worker on which a replicated instance copies its first data. Only volumes that a member
 * writes hold it on a worker, and on any other worker the source would look like a new volume.
 */
#include "server/api/volumes/sites.h"
#include "server/base/text.h"
#include "server/model/task/volume.h"
#include "server/services/rds/manager/plan.h"

static int add_volume(struct txn *txn, const struct db_parts *parts, const char *name,
                      struct db_source *source)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(sites_fini) struct sites sites = {0};
    const struct site *site;
    int r = table_volume_by_name(txn, parts->cluster->seq, name, &volume);

    if (r != 0 || *volume->pool_id)
        return r < 0 ? err_up(r) : 0;
    r = sites_read(txn, volume, &sites);
    site = r < 0 ? NULL : sites_newest(&sites);
    if (!site)
        return err_up(r);
    if (!site->worker || site->is_removed || !copy_is_usable(site->copy))
        source->problem = mem_format("The data of the volume %s is missing.", name);
    else if (!source->worker)
        source->worker = mem_string(site->worker->name);
    else if (!text_equals(source->worker, site->worker->name))
        source->problem = mem_format("The volume %s is on the worker %s, but another is on %s.",
                                     name, site->worker->name, source->worker);
    return 0;
}

int db_source_read(struct txn *txn, const Database__Instance *instance,
                   const struct db_parts *parts, struct db_source *out)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = instance->definition;
    int r = 0;

    if (!db_is_replicated(instance) || instance->phase != DB_PHASE(CREATE) || !parts->cluster)
        return 0;
    if (instance->origin == DB_ORIGIN(VOLUME))
        return err_up(add_volume(txn, parts, instance->part_name, out));
    if (instance->origin != DB_ORIGIN(DEFINITION))
        return 0;
    for (size_t i = 0; i < definition->n_volumes && r == 0 && !out->problem; i++)
        if (volume_is_shared(definition->volumes[i]))
            r = add_volume(txn, parts, definition->volumes[i]->name, out);
    return err_up(r);
}

void db_source_fini(struct db_source *source)
{
    free(source->worker);
    free(source->problem);
}
