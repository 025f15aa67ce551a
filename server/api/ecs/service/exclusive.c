#include "server/api/ecs/service/exclusive.h"

#include <errno.h>
#include <inttypes.h>

#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/tag_rules.h"
#include "server/api/ecs/tables.h"
#include "server/api/render.h"
#include "server/api/volumes/policy.h"
#include "server/api/volumes/tables.h"
#include "server/base/text.h"
#include "server/model/task/service_tags.h"

#define EXCLUSIVE_TAG "cais:exclusive"

uint32_t exclusive_lease_ms(const Ecs__CreateServiceRequest *spec)
{
    const struct service_tags tags = service_tags_of(spec);

    if (!tags.exclusive)
        return 0;
    return tags.lease_ms ? tags.lease_ms : SERVICE_LEASE_DEFAULT_SECONDS * 1000;
}

/* A tag that the user has set, even to off, stays. */
static bool may_become_exclusive(const State__Settings *settings, const State__Service *service)
{
    const Ecs__CreateServiceRequest *spec = service->spec;

    if (!spec || service->desired_count > 1 || service_tags_of(spec).exclusive ||
        (service->maximum_percent > 100 && !policy_is_sole_writer(settings, service)))
        return false;
    for (size_t i = 0; i < spec->n_tags; i++)
        if (text_equals(spec->tags[i]->key, EXCLUSIVE_TAG))
            return false;
    return !service_tags_of(spec).members && tag_rules_admit_exclusive(spec);
}

static int turn_on(struct apply *a, struct loaded *service, const char *volume)
{
    Ecs__Tag *tag = (Ecs__Tag *)message_new(&ecs__tag__descriptor);

    tag->key = mem_string(EXCLUSIVE_TAG);
    tag->value = mem_string("on");
    ADD(service->service->spec, tags, tag);
    service->changed = true;
    return err_up(service_add_event(
        a, service, "",
        apply_text(a,
                   "(service %.64s) has been given the tag " EXCLUSIVE_TAG "=on, because it is a "
                   "single writer of the volume %.128s, which is in the file system pool.",
                   service->service->name, volume)));
}

int exclusive_if_pooled(struct apply *a, struct loaded *service,
                        const State__TaskDefinition *definition)
{
    const State__Settings *settings;
    struct mounted mounted;
    int r = apply_settings(a, &settings);

    if (r < 0 || !may_become_exclusive(settings, service->service))
        return err_up(r);
    mounted_of(definition, &mounted);
    for (size_t i = 0; i < mounted.written_count; i++) {
        bool is_pooled;

        r = table_volume_is_pooled(a->txn, service->service->cluster_seq, mounted.names[i],
                                   &is_pooled);
        if (r < 0 || is_pooled)
            return err_up(r < 0 ? r : turn_on(a, service, mounted.names[i]));
    }
    return 0;
}

/* The command has no random id, so derive one with the same 19 digits. The caller frees it. */
static char *derive_deployment_id(const struct apply *a)
{
    return mem_format("ecs-svc/1%013" PRIu64 "%05" PRIu64, a->now_ms, a->index % 100000);
}

int exclusive_redeploy(struct apply *a, uint64_t service_seq)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(text_free) char *id = derive_deployment_id(a);
    struct loaded *service;
    uint64_t live;
    int r = service_live_tasks(a, service_seq, &live);

    if (r < 0 || live == 0)
        return err_up(r);
    r = load_service(a, service_seq, &service);
    if (r == 0 && service->service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return 0;
    if (r == 0)
        r = table_service_definition(a->txn, service->service, &definition);
    if (r != 0 || !definition)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    service->service->steady = false;
    r = service_add_event(a, service, "",
                          apply_text(a,
                                     "(service %.64s) replaces its tasks, to give them the lease "
                                     "that " FAILOVER_TAG " needs.",
                                     service->service->name));
    if (r == 0)
        r = rollout_leave(a, service);
    return err_up(r < 0 ? r : rollout_begin(a, service, id, definition));
}

int exclusive_vacancies(struct apply *a, const State__Service *service, size_t *out)
{
    uint64_t live;
    int r;

    *out = SIZE_MAX;
    if (exclusive_lease_ms(service->spec) == 0)
        return 0;
    r = service_live_tasks(a, service->seq, &live);
    if (r < 0)
        return err_up(r);
    *out = live < service->desired_count ? service->desired_count - live : 0;
    return 0;
}
