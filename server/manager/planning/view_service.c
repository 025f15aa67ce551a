#include "server/manager/planning/view_service.h"

#include <errno.h>
#include <stdlib.h>

#include "server/api/ecs/deployment/breaker_limits.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/service/zone_balance.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/tied.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/policy.h"
#include "server/api/volumes/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/planning/capacity.h"
#include "server/manager/planning/task_needs.h"
#include "server/manager/planning/view_shift.h"
#include "server/model/task/task_network.h"

/* The data that a deployment in the view borrows. */
struct deployment_feed {
    char *id;
    struct view_avoided *avoided;
    State__TaskDefinition *definition; /* NULL if it does not exist. */
    struct task_needs needs;
    struct mounted mounted;
};

struct deployments {
    struct txn *txn;
    const State__Service *service;
    const struct view_shift *shift; /* May be NULL. */
    struct view_deployment *items;
    struct deployment_feed *feeds;
    size_t count;
    bool is_sole_writer;
};

static int init_needs(const struct deployments *all, const State__Deployment *deployment,
                      struct deployment_feed *feed)
{
    const Ecs__CreateServiceRequest *spec = all->service->spec;
    State__ServiceRevision *revision = NULL;
    scope(vpc_choice_fini) struct vpc_choice network = {0};
    struct task_rules rules = {0};
    bool has_address = feed->definition->spec && task_has_address(feed->definition->spec);
    int r = 0;

    if (spec)
        rules = (struct task_rules){spec->n_placement_constraints,
                                    spec->placement_constraints,
                                    spec->n_placement_strategy,
                                    spec->placement_strategy,
                                    NULL,
                                    false,
                                    all->service->channel != NULL};
    if (has_address || (spec && spec->service_connect_configuration))
        r = table_service_revision(all->txn, deployment->service_seq, deployment->seq, &revision);
    if (revision) {
        r = vpc_choice_read(all->txn, vpc_names_of(revision_network(revision)), &network);
        rules.network = has_address ? &network : NULL;
        rules.uses_service_connect = revision->connect != NULL;
    }
    if (r >= 0)
        task_needs_init(&feed->needs, feed->definition, &rules);
    if (revision)
        state__service_revision__free_unpacked(revision, NULL);
    return r < 0 ? err_up(r) : 0;
}

static enum deploy_rollout rollout_of(State__RolloutState state)
{
    switch (state) {
    case STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED:
        return DEPLOY_DONE;
    case STATE__ROLLOUT_STATE__ROLLOUT_FAILED:
        return DEPLOY_FAILED;
    default:
        return DEPLOY_IN_PROGRESS;
    }
}

/* Return the deployment's own desired count, which it has in a traffic shift or as a task set. */
static uint32_t desired_of(const struct deployments *all, const State__Deployment *deployment)
{
    uint32_t desired = all->service->desired_count;

    return all->shift ? view_shift_desired(all->shift, deployment->seq, desired)
                      : task_set_desired(desired, deployment->scale_permyriad);
}

/* The caller frees the result. */
static struct view_avoided *avoided_of(const State__Deployment *deployment)
{
    struct view_avoided *all = mem_new_array(struct view_avoided, deployment->n_failing_workers);

    for (size_t i = 0; i < deployment->n_failing_workers; i++)
        all[i] = (struct view_avoided){deployment->failing_workers[i]->worker_seq,
                                       deployment->failing_workers[i]->avoided_until_ms};
    return all;
}

static int add_deployment(void *context, const State__Deployment *deployment)
{
    struct deployments *all = context;
    struct deployment_feed feed = {0};
    int r =
        table_task_definition(all->txn, deployment->family, deployment->revision, &feed.definition);

    if (r < 0)
        return err_up(r);
    feed.id = mem_string(deployment->id);
    feed.avoided = avoided_of(deployment);
    if (feed.definition)
        r = init_needs(all, deployment, &feed);
    all->items = mem_resize(all->items, all->count + 1, sizeof *all->items);
    all->feeds = mem_resize(all->feeds, all->count + 1, sizeof *all->feeds);
    all->feeds[all->count] = feed;
    all->items[all->count++] = (struct view_deployment){
        .seq = deployment->seq,
        .id = feed.id,
        .primary = deployment->seq == all->service->primary_deployment_seq,
        .rollout = rollout_of(deployment->rollout_state),
        .breaker_active = deployment_needs_healthy_task(all->service, deployment),
        .bake_ms = deployment->bake_ms,
        .cpu = feed.definition ? feed.definition->cpu : 0,
        .memory = feed.definition ? feed.definition->memory : 0,
        .ports = feed.needs.ports,
        .port_count = feed.needs.port_count,
        .resources = feed.needs.resources,
        .resource_count = feed.needs.resource_count,
        .rules = feed.needs.rules,
        .start_after_ms = deployment_is_withheld(all->service, deployment)
                              ? VIEW_NEVER
                              : deployment->start_after_ms,
        .back_off_ms = breaker_back_off_ms(deployment->consecutive_failures),
        .avoided = feed.avoided,
        .avoided_count = deployment->n_failing_workers,
        .desired_count = desired_of(all, deployment),
        .ends = deployment->draining,
    };
    /* Added even after a failure, so that its data is freed with the others. */
    return r < 0 ? err_up(r) : 0;
}

static void deployments_fini(struct deployments *all)
{
    for (size_t i = 0; i < all->count; i++) {
        struct deployment_feed *feed = &all->feeds[i];

        task_needs_fini(&feed->needs);
        if (feed->definition)
            state__task_definition__free_unpacked(feed->definition, NULL);
        free(feed->avoided);
        free(feed->id);
    }
    free(all->items);
    free(all->feeds);
}

static enum view_service_status status_of(const State__Service *service)
{
    switch (service->status) {
    case STATE__SERVICE_STATUS__SERVICE_ACTIVE:
        return VIEW_SERVICE_ACTIVE;
    case STATE__SERVICE_STATUS__SERVICE_DRAINING:
        return VIEW_SERVICE_DRAINING;
    default:
        return VIEW_SERVICE_INACTIVE;
    }
}

static int service_capacity(struct txn *txn, const Ecs__CreateServiceRequest *spec,
                            struct capacity *out)
{
    struct strategy strategy;

    if (!spec)
        return 0;
    strategy =
        (struct strategy){spec->n_capacity_provider_strategy, spec->capacity_provider_strategy};
    return err_up(capacity_init(
        txn, strategy,
        spec->has_launch_type && spec->launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE, out));
}

/* A member with a channel may be unhealthy for as long as it copies data or waits for others. */
static uint64_t grace_ms(const State__Service *service)
{
    const Ecs__CreateServiceRequest *spec = service->spec;

    if (service->channel)
        return (uint64_t)INT32_MAX * 1000;
    return spec && spec->has_health_check_grace_period_seconds
               ? (uint64_t)spec->health_check_grace_period_seconds * 1000
               : 0;
}

/* Call when the arrays no longer move.  */
static int add_volumes(struct deployments *all)
{
    scope(settings_record_free) State__Settings *settings = NULL;

    for (size_t i = 0; i < all->count; i++) {
        struct mounted *mounted = &all->feeds[i].mounted;
        int r;

        mounted_of(all->feeds[i].definition, mounted);
        r = mounted->count > 0 && !settings ? table_settings(all->txn, &settings) : 0;
        if (r != 0)
            return r > 0 ? err_new(-EUCLEAN) : err_up(r);
        all->items[i].volumes = (struct view_volumes){all->service->cluster_seq, mounted->names,
                                                      mounted->count, mounted->written_count};
        all->items[i].policy = policy_of_tasks(settings, all->service, mounted);
    }
    all->is_sole_writer = settings && policy_is_sole_writer(settings, all->service);
    return 0;
}

/* Put the service together with its members' slots and its waits. */
static int put_with_members(struct view *view, struct txn *txn, const State__Service *service,
                            struct view_service *put)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &member_slot_table, key_number(service->seq));
    struct view_slot *slots;
    struct view_wait *waits;
    const Member__Slot *slot;

    put->slot_count = put->tags.members ? service->desired_count : 0;
    put->slots = slots = mem_new_array(struct view_slot, put->slot_count);
    while (put->slot_count > 0 && scan_next(&scan, &slot) && slot->number < put->slot_count)
        slots[slot->number] = (struct view_slot){slot->deployment_seq, slot->restarts};
    put->wait_count = service->waits ? service->waits->n_items : 0;
    put->waits = waits = mem_new_array(struct view_wait, put->wait_count);
    for (size_t i = 0; i < put->wait_count; i++) {
        const State__Wait *wait = service->waits->items[i];

        waits[i] = (struct view_wait){(enum view_wait_reason)wait->reason, wait->worker_seq,
                                      wait->member ? wait->member->number + 1 : 0, wait->volume};
    }
    if (scan.error == 0)
        view_put_service(view, put);
    free(slots);
    free(waits);
    return err_up(scan.error);
}

static int put_service(struct view *view, struct txn *txn, const State__Service *service,
                       const struct view_shift *shift)
{
    struct capacity capacity = {0};
    struct deployments all = {.txn = txn, .service = service, .shift = shift};
    int r = table_deployments(txn, service->seq, add_deployment, &all);

    if (r == 0)
        r = add_volumes(&all);
    if (r == 0)
        r = service_capacity(txn, service->spec, &capacity);
    if (r == 0) {
        struct view_service put = {
            .seq = service->seq,
            .cluster_seq =
                capacity_is_shared(&capacity) ? VIEW_EVERY_CLUSTER : service->cluster_seq,
            .name = service->name,
            .status = status_of(service),
            .daemon = service->spec && service->spec->has_scheduling_strategy &&
                      service->spec->scheduling_strategy == ECS__SCHEDULING_STRATEGY__VALUE__DAEMON,
            .desired_count = service->desired_count,
            .minimum_healthy_percent = service->minimum_healthy_percent,
            .maximum_percent = service->maximum_percent,
            .steady = service->steady,
            .is_sole_writer = all.is_sole_writer,
            .has_returned = service->has_returned,
            .grace_ms = grace_ms(service),
            .shares = capacity.shares,
            .share_count = capacity.count,
            .independent = shift || service_is_external(service->spec),
            .shift = shift,
            .balances = service->spec && balance_is_enabled(service->spec),
            .tags = service_tags_of(service->spec),
            .deployments = all.items,
            .deployment_count = all.count,
        };

        r = put_with_members(view, txn, service, &put);
    }
    capacity_fini(&capacity);
    deployments_fini(&all);
    return err_up(r);
}

int view_service_put(struct view *view, struct txn *txn, const State__Service *service)
{
    State__ServiceDeployment *record = NULL;
    struct view_shift shift;
    int r;

    if (service->shifting_deployment_seq == 0)
        return err_up(put_service(view, txn, service, NULL));
    r = table_service_deployment(txn, service->seq, service->shifting_deployment_seq, &record);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (record->shift) {
        view_shift_of(record, &shift);
        r = put_service(view, txn, service, &shift);
        view_shift_fini(&shift);
    } else {
        r = err_new(-EUCLEAN);
    }
    state__service_deployment__free_unpacked(record, NULL);
    return err_up(r);
}
