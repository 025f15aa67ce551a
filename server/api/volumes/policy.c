#include "server/api/volumes/policy.h"

#include <string.h>

#include "proto/task/volume.h"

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
