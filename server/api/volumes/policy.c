#include "server/api/volumes/policy.h"

#include <string.h>

#include "server/api/ecs/service/service.h"
#include "server/api/ecs/tables.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/tables.h"
#include "server/migrations/state/levels.h"
#include "server/model/task/provider.h"
#include "server/model/task/volume.h"

static void add_names(const Ecs__RegisterTaskDefinitionRequest *spec, enum volume_use use,
                      bool omits_caches, struct mounted *out)
{
    for (size_t i = 0; i < spec->n_volumes && out->count < LIMIT_VOLUMES; i++) {
        const Ecs__Volume *volume = spec->volumes[i];
        size_t at = 0;

        if (!volume_is_shared(volume) || volume_use(spec, volume) != use ||
            (omits_caches && volume_is_cache(volume)))
            continue;
        while (at < out->count && strcmp(out->names[at], volume->name) != 0)
            at++;
        if (at < out->count)
            continue;
        out->volumes[out->count] = volume;
        out->names[out->count++] = volume->name;
    }
}

void mounted_of(const State__TaskDefinition *definition, struct mounted *out)
{
    bool has_lasting;

    out->count = out->written_count = 0;
    if (!definition || !definition->spec)
        return;
    add_names(definition->spec, VOLUME_WRITTEN, true, out);
    has_lasting = out->count > 0;
    if (!has_lasting)
        add_names(definition->spec, VOLUME_WRITTEN, false, out);
    out->written_count = out->count;
    add_names(definition->spec, VOLUME_READ, has_lasting, out);
}

/* Nothing can hold a service on Fargate (ecs/service/tag_rules.c). */
static bool is_guarded(const State__Settings *settings, const State__Service *service)
{
    return !settings_are_before(settings, LEVEL_ONE_WRITER) && !service_is_fargate(service->spec);
}

enum service_volumes policy_of_service(const State__Settings *settings,
                                       const State__Service *service)
{
    const Ecs__CreateServiceRequest *spec = service->spec;
    const struct service_tags tags = service_tags_of(spec);
    bool is_single =
        service->desired_count <= 1 && (service->maximum_percent <= 100 || tags.exclusive);

    if (daemon_requested(spec))
        return VOLUMES_ANY;
    if (tags.volumes != VOLUMES_DEFAULT)
        return tags.volumes;
    return is_guarded(settings, service) || tags.members || is_single ? VOLUMES_HOLD
                                                                      : VOLUMES_PREFER;
}

enum service_volumes policy_of_reader(const State__Settings *settings,
                                      const State__Service *service)
{
    const struct service_tags tags = service_tags_of(service->spec);

    if (tags.members || daemon_requested(service->spec))
        return VOLUMES_ANY;
    if (tags.volumes != VOLUMES_DEFAULT)
        return tags.volumes;
    return is_guarded(settings, service) ? VOLUMES_HOLD : VOLUMES_PREFER;
}

enum service_volumes policy_of_tasks(const State__Settings *settings, const State__Service *service,
                                     const struct mounted *mounted)
{
    if (mounted->count == 0)
        return VOLUMES_ANY;
    return mounted->written_count > 0 ? policy_of_service(settings, service)
                                      : policy_of_reader(settings, service);
}

enum service_volumes policy_of_standalone(const State__Settings *settings, struct service_tags tags)
{
    if (settings_are_before(settings, LEVEL_ONE_WRITER))
        return VOLUMES_PREFER;
    return tags.volumes == VOLUMES_DEFAULT ? VOLUMES_HOLD : tags.volumes;
}

/* A member's volumes are its own. */
bool policy_is_sole_writer(const State__Settings *settings, const State__Service *service)
{
    const struct service_tags tags = service_tags_of(service->spec);

    return is_guarded(settings, service) && !tags.shares && !tags.members &&
           policy_of_service(settings, service) == VOLUMES_HOLD;
}

bool policy_is_sole_standalone(const State__Settings *settings, struct service_tags tags)
{
    return !tags.shares && policy_of_standalone(settings, tags) == VOLUMES_HOLD;
}

bool policy_is_untagged_daemon(const State__Service *service)
{
    return daemon_requested(service->spec) &&
           service_tags_of(service->spec).volumes == VOLUMES_DEFAULT;
}

uint32_t policy_failover_ms(const State__Service *service)
{
    return service_tags_of(service->spec).failover_ms;
}

/* ---- workers that hold a service */

struct held_search {
    struct txn *txn;
    const State__Settings *settings;
    const State__Worker *worker;
    bool has_copy, found;
};

static bool is_held(const struct held_search *search, const State__Service *service)
{
    return service && service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE &&
           policy_of_service(search->settings, service) == VOLUMES_HOLD;
}

/* *out stays NULL unless the worker has a usable copy. */
static int read_usable(const struct held_search *search, uint64_t volume_seq, Volume__Copy **out)
{
    int r = table_get(search->txn, &volume_copy_table, key_numbers(volume_seq, search->worker->seq),
                      out);

    if (r == 0 && !copy_is_usable(*out))
        copy_record_free(steal(*out));
    return r < 0 ? err_up(r) : 0;
}

/* This finds members, and services whose definition has changed since. */
static int check_last_user(void *context, struct txn *txn, uint64_t volume_seq)
{
    struct held_search *search = context;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    scope(service_record_free) State__Service *service = NULL;
    int r = read_usable(search, volume_seq, &copy);

    if (copy && *copy->service)
        r = table_service_by_name(txn, search->worker->cluster_seq, copy->service, &service);
    if (r < 0)
        return err_up(r);
    search->has_copy |= copy != NULL;
    search->found = is_held(search, service);
    return search->found ? WALK_STOP : WALK_CONTINUE;
}

static int check_sharer(void *context, const State__Service *service)
{
    struct held_search *search = context;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    struct mounted mounted;
    int r;

    if (!is_held(search, service) || service_tags_of(service->spec).members)
        return WALK_CONTINUE;
    r = table_service_definition(search->txn, service, &definition);
    mounted_of(definition, &mounted);
    if (policy_of_tasks(search->settings, service, &mounted) != VOLUMES_HOLD)
        mounted.count = 0;
    for (size_t i = 0; i < mounted.count && r >= 0 && !search->found; i++) {
        scope(volume_record_free) Volume__Volume *volume = NULL;
        scope(copy_record_free) Volume__Copy *copy = NULL;

        r = table_volume_by_name(search->txn, service->cluster_seq, mounted.names[i], &volume);
        if (r == 0)
            r = read_usable(search, volume->seq, &copy);
        search->found = copy != NULL;
    }
    if (r < 0)
        return err_up(r);
    return search->found ? WALK_STOP : WALK_CONTINUE;
}

int policy_holds_on_worker(struct txn *txn, const State__Worker *worker, bool *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = table_settings(txn, &settings);
    struct held_search search = {.txn = txn, .settings = settings, .worker = worker};

    if (r == 0)
        r = table_volumes_of_worker(txn, worker->seq, check_last_user, &search);
    if (r == 0 && search.has_copy && !search.found)
        r = table_services(txn, worker->cluster_seq, 0, check_sharer, &search);
    *out = search.found;
    return r < 0 ? err_up(r) : 0;
}
