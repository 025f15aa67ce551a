#include "server/api/volumes/policy.h"

#include <string.h>

#include "proto/task/volume.h"
#include "server/api/render.h"
#include "server/api/volumes/tables.h"

static void add_names(const Ecs__RegisterTaskDefinitionRequest *spec, enum volume_use use,
                      struct mounted *out)
{
    for (size_t i = 0; i < spec->n_volumes && out->count < LIMIT_VOLUMES; i++) {
        const Ecs__Volume *volume = spec->volumes[i];
        size_t at = 0;

        if (!volume_is_shared(volume) || volume_use(spec, volume) != use)
            continue;
        while (at < out->count && strcmp(out->names[at], volume->name) != 0)
            at++;
        if (at == out->count)
            out->names[out->count++] = volume->name;
    }
}

void mounted_of(const State__TaskDefinition *definition, struct mounted *out)
{
    out->count = out->written_count = 0;
    if (!definition || !definition->spec)
        return;
    add_names(definition->spec, VOLUME_WRITTEN, out);
    out->written_count = out->count;
    add_names(definition->spec, VOLUME_READ, out);
}

enum service_volumes policy_of_service(const State__Service *service)
{
    const Ecs__CreateServiceRequest *spec = service->spec;
    const struct service_tags tags = service_tags_of(spec);
    bool is_single =
        service->desired_count <= 1 && (service->maximum_percent <= 100 || tags.exclusive);

    if (spec && spec->has_scheduling_strategy &&
        spec->scheduling_strategy == ECS__SCHEDULING_STRATEGY__VALUE__DAEMON)
        return VOLUMES_ANY;
    if (tags.volumes != VOLUMES_DEFAULT)
        return tags.volumes;
    return tags.members || is_single ? VOLUMES_HOLD : VOLUMES_PREFER;
}

enum service_volumes policy_of_tasks(const State__Service *service, const struct mounted *mounted)
{
    struct service_tags tags;

    if (mounted->count == 0)
        return VOLUMES_ANY;
    if (mounted->written_count > 0)
        return policy_of_service(service);
    tags = service_tags_of(service->spec);
    if (tags.members || policy_of_service(service) == VOLUMES_ANY)
        return VOLUMES_ANY;
    return tags.volumes == VOLUMES_HOLD ? VOLUMES_HOLD : VOLUMES_PREFER;
}

struct held_search {
    const State__Worker *worker;
    bool found;
};

static int check_copy(void *context, struct txn *txn, uint64_t volume_seq)
{
    struct held_search *search = context;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    scope(service_record_free) State__Service *service = NULL;
    int r = table_get(txn, &volume_copy_table, key_numbers(volume_seq, search->worker->seq), &copy);

    if (r == 0 && copy_is_usable(copy) && *copy->service)
        r = table_service_by_name(txn, search->worker->cluster_seq, copy->service, &service);
    if (r < 0)
        return err_up(r);
    search->found = service && service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE &&
                    policy_of_service(service) == VOLUMES_HOLD;
    return search->found ? WALK_STOP : WALK_CONTINUE;
}

int policy_holds_on_worker(struct txn *txn, const State__Worker *worker, bool *out)
{
    struct held_search search = {.worker = worker};
    int r = table_volumes_of_worker(txn, worker->seq, check_copy, &search);

    *out = search.found;
    return err_up(r);
}
