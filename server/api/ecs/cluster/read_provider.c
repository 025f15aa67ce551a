#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/model/task/provider.h"

/* ---- one provider */

static Ecs__CapacityProvider *provider_new(const struct render *render, const char *name,
                                           bool active)
{
    Ecs__CapacityProvider *provider = mem_new(Ecs__CapacityProvider);

    ecs__capacity_provider__init(provider);
    provider->capacity_provider_arn = provider_arn(render->settings, name);
    provider->name = mem_string(name);
    SET(provider, status,
        active ? ECS__CAPACITY_PROVIDER_STATUS__VALUE__ACTIVE
               : ECS__CAPACITY_PROVIDER_STATUS__VALUE__INACTIVE);
    return provider;
}

static Ecs__CapacityProvider *fargate_new(const struct render *render, const char *name)
{
    Ecs__CapacityProvider *provider = provider_new(render, name, true);

    SET(provider, type,
        strcmp(name, PROVIDER_SPOT) == 0 ? ECS__CAPACITY_PROVIDER_TYPE__VALUE__FARGATE_SPOT
                                         : ECS__CAPACITY_PROVIDER_TYPE__VALUE__FARGATE);
    return provider;
}

/* Fill in ECS's defaults for unspecified members. */
static void add_defaults(Ecs__AutoScalingGroupProvider *group)
{
    Ecs__ManagedScaling *scaling = group->managed_scaling;

    if (!group->has_managed_termination_protection)
        SET(group, managed_termination_protection,
            ECS__MANAGED_TERMINATION_PROTECTION__VALUE__DISABLED);
    if (!group->has_managed_draining)
        SET(group, managed_draining, ECS__MANAGED_DRAINING__VALUE__ENABLED);
    if (!scaling) {
        scaling = group->managed_scaling = mem_new(Ecs__ManagedScaling);
        ecs__managed_scaling__init(scaling);
    }
    if (!scaling->has_status)
        SET(scaling, status, ECS__MANAGED_SCALING_STATUS__VALUE__DISABLED);
    if (!scaling->has_target_capacity)
        SET(scaling, target_capacity, 100);
    if (!scaling->has_minimum_scaling_step_size)
        SET(scaling, minimum_scaling_step_size, 1);
    if (!scaling->has_maximum_scaling_step_size)
        SET(scaling, maximum_scaling_step_size, LIMIT_SCALING_STEP);
    if (!scaling->has_instance_warmup_period)
        SET(scaling, instance_warmup_period, PROVIDER_WARMUP_S);
}

/* Moves members out of `record`. */
static Ecs__CapacityProvider *provider_message(const struct render *render,
                                               State__CapacityProvider *record, bool tags)
{
    Ecs__CapacityProvider *provider = provider_new(render, record->name, record->active);

    SET(provider, type, ECS__CAPACITY_PROVIDER_TYPE__VALUE__EC2_AUTOSCALING);
    if (!record->active)
        SET(provider, update_status, ECS__CAPACITY_PROVIDER_UPDATE_STATUS__VALUE__DELETE_COMPLETE);
    if (record->spec) {
        provider->auto_scaling_group_provider = steal(record->spec->auto_scaling_group_provider);
        if (tags)
            MOVE_LIST(provider, tags, record->spec, tags);
    }
    if (provider->auto_scaling_group_provider)
        add_defaults(provider->auto_scaling_group_provider);
    return provider;
}

/* Render the provider with this name. *out stays NULL if there is none. */
static int render_by_name(const struct render *render, const char *name, bool tags,
                          Ecs__CapacityProvider **out)
{
    scope(capacity_provider_record_free) State__CapacityProvider *record = NULL;
    int r;

    if (provider_is_fargate(name)) {
        *out = fargate_new(render, name);
        return 0;
    }
    r = table_get(render->txn, &capacity_provider_table, key_text(name), &record);
    if (r == 0)
        *out = provider_message(render, record, tags);
    return r < 0 ? err_up(r) : 0;
}

/* ---- ECS Create-, Update-, DeleteCapacityProvider: respond with the current state */

static int provider_of_result(struct render *render, Ecs__CapacityProvider **out)
{
    int r = render_by_name(render, render->result->name, true, out);

    if (r == 0 && !*out)
        return render_gone(render);
    return err_up(r);
}

int render_create_capacity_provider(struct render *render)
{
    Ecs__CreateCapacityProviderResponse *response = render->response;

    return provider_of_result(render, &response->capacity_provider);
}

int render_update_capacity_provider(struct render *render)
{
    Ecs__UpdateCapacityProviderResponse *response = render->response;
    int r = provider_of_result(render, &response->capacity_provider);

    if (r == 0)
        SET(response->capacity_provider, update_status,
            ECS__CAPACITY_PROVIDER_UPDATE_STATUS__VALUE__UPDATE_COMPLETE);
    return render_up(r);
}

int render_delete_capacity_provider(struct render *render)
{
    Ecs__DeleteCapacityProviderResponse *response = render->response;

    return provider_of_result(render, &response->capacity_provider);
}

/* ---- ECS DescribeCapacityProviders */

/* A page of providers: the two Fargate providers first, then the others by name. */
struct providers {
    struct render *render;
    Ecs__DescribeCapacityProvidersResponse *response;
    const State__Cluster *cluster; /* NULL matches any cluster. */
    bool tags;
    struct page page;
};

static bool is_in_cluster(const State__Cluster *cluster, const char *name)
{
    for (size_t i = 0; cluster && i < cluster->n_capacity_providers; i++)
        if (strcmp(cluster->capacity_providers[i], name) == 0)
            return true;
    return !cluster;
}

static int add_named(struct providers *list, const char *name)
{
    Ecs__CapacityProvider *provider = NULL;
    int r;

    if (!is_in_cluster(list->cluster, name))
        return WALK_CONTINUE;
    if (!page_visit(&list->page, key_text(name), list->response->n_capacity_providers))
        return WALK_STOP;
    r = render_by_name(list->render, name, list->tags, &provider);
    if (provider)
        ADD(list->response, capacity_providers, provider);
    return err_up(r);
}

static int list_all(struct providers *list, const char *after)
{
    static const char *const always[] = {PROVIDER_FARGATE, PROVIDER_SPOT};
    size_t from = strcmp(after, PROVIDER_FARGATE) == 0 ? 1 : *after ? 2 : 0;
    scope(scan_fini) struct scan scan = scan_all(list->render->txn, &capacity_provider_table);
    State__CapacityProvider *record;
    int r = WALK_CONTINUE;

    for (size_t i = from; i < 2 && r == WALK_CONTINUE; i++)
        r = add_named(list, always[i]);
    if (!provider_is_fargate(after))
        scan.key = key_text(after);
    while (r == WALK_CONTINUE && scan_next(&scan, &record))
        if (record->active)
            r = add_named(list, record->name);
    return err_up(r < 0 ? r : scan.error);
}

static int describe_requested(struct providers *list, const char *name_or_arn)
{
    Ecs__CapacityProvider *provider = NULL;
    char *name = NULL;
    int r;

    if (provider_parse(name_or_arn, &name) == PROVIDER_MALFORMED)
        return render_refuse(list->render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid capacity provider: '%s'.", name_or_arn);
    r = is_in_cluster(list->cluster, name)
            ? render_by_name(list->render, name, list->tags, &provider)
            : 0;
    if (provider)
        ADD(list->response, capacity_providers, provider);
    else if (r == 0)
        ADD(list->response, failures,
            render_failure(provider_arn(list->render->settings, name), "MISSING"));
    free(name);
    return err_up(r);
}

static int describe_page(struct providers *list, const char *token, size_t size)
{
    static const struct page_format by_name = {.max_len = LIMIT_NAME_CHARS};
    int r = page_open(&list->page, list->render, &by_name, token, size);

    if (r == 0)
        r = list_all(list, page_after_text(&list->page));
    return r != 0 ? render_up(r) : page_end(&list->page, &list->response->next_token);
}

int render_describe_capacity_providers(struct render *render)
{
    const Ecs__DescribeCapacityProvidersRequest *request = render->request;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct providers list = {
        .render = render,
        .response = render->response,
        .tags = request->n_include > 0, /* TAGS is the only possible value. */
    };
    int r = request->cluster ? render_cluster(render, request->cluster, &cluster) : 0;

    list.cluster = cluster;
    if (r == 0 && request->n_capacity_providers == 0)
        r = describe_page(&list, request->next_token, PAGE_SIZE_OR(request, LIMIT_PROVIDERS_PAGE));
    for (size_t i = 0; r == 0 && i < request->n_capacity_providers; i++)
        r = describe_requested(&list, request->capacity_providers[i]);
    return render_up(r);
}
