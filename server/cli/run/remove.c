#include "server/cli/run/remove.h"

#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/cli/run/calls.h"
#include "server/cli/run/origin.h"

enum { DESCRIBE_MAX = 10, NOTICE_MS = 2000, STOP_TIMEOUT_MS = 180000 };

struct removal {
    struct web_calls calls;
    const char *name;
    json_t *result;
    json_t *service, *group, *balancer; /* Those with that name, or NULL. */
    bool owns_group;
    bool is_untagged;    /* The group was created without a tag, so the rest may have been too. */
    double created_at;   /* The earliest time at which serve.h can have been used; 0 if unknown. */
    json_t *definitions; /* The ARNs of the revisions that serve.h registered, newest first. */
    json_t *users;       /* Maps an ARN to the name of another service that uses it. */
};

struct kind {
    const char *type, *target, *member;
};

static const struct kind SERVICE = {"service", ECS "DeleteService", "service"};
static const struct kind LISTENER = {"listener", ELB "DeleteListener", "ListenerArn"};
static const struct kind BALANCER = {"load balancer", ELB "DeleteLoadBalancer", "LoadBalancerArn"};
static const struct kind GROUP = {"target group", ELB "DeleteTargetGroup", "TargetGroupArn"};
static const struct kind DEFINITION = {"task definition", ECS "DeregisterTaskDefinition",
                                       "taskDefinition"};

/* ---- what serve.h created */

static bool is_tagged(struct removal *removal, const char *arn)
{
    return web_is_tagged(&removal->calls, arn, removal->name);
}

static double time_of(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

/* An untagged revision that follows a tagged one is a copy that the user registered. */
static void find_definitions(struct removal *removal)
{
    json_auto_t *arns =
        web_list(&removal->calls, ECS "ListTaskDefinitions",
                 json_pack("{s:s}", "familyPrefix", removal->name), "taskDefinitionArns");
    bool may_lack_tag = removal->is_untagged;
    json_t *arn;
    size_t i;

    json_array_foreach(arns, i, arn)
    {
        json_auto_t *response =
            web_call(&removal->calls, ECS "DescribeTaskDefinition",
                     json_pack("{s:O, s:[s]}", "taskDefinition", arn, "include", "TAGS"), NULL);
        const json_t *definition = json_object_get(response, "taskDefinition");
        double registered_at = time_of(definition, "registeredAt");

        if (web_has_tag(json_object_get(response, "tags"), removal->name))
            may_lack_tag = false;
        else if (!may_lack_tag || !web_definition_has_settings(definition))
            continue;
        json_array_insert(removal->definitions, 0, arn);
        if (removal->created_at == 0 || registered_at < removal->created_at)
            removal->created_at = registered_at;
    }
}

static void find_resources(struct removal *removal)
{
    bool has_tag;

    removal->group = web_find_group(&removal->calls, removal->name);
    removal->balancer = web_find_balancer(&removal->calls, removal->name);
    has_tag = is_tagged(removal, reply_text(removal->group, GROUP.member));
    removal->is_untagged = !has_tag && web_group_has_settings(removal->group);
    removal->owns_group = has_tag || removal->is_untagged;
    removal->created_at = time_of(removal->service, "createdAt");
    find_definitions(removal);
}

/* serve.h reuses a load balancer that has the service's name. Without tags, its age shows that. */
static bool owns_balancer(struct removal *removal)
{
    return is_tagged(removal, reply_text(removal->balancer, BALANCER.member)) ||
           (removal->is_untagged && removal->created_at > 0 &&
            time_of(removal->balancer, "CreatedTime") >= removal->created_at);
}

/* ---- what other services use */

/* Record every ARN anywhere in `value`, which covers deployments, task sets and alternate target
 * groups. The parser limits the depth. */
static void note_arns(json_t *users, json_t *value, json_t *user)
{
    const char *text = json_string_value(value), *key;
    json_t *one;
    size_t i;

    if (text && text_starts_with(text, "arn:"))
        json_object_set(users, text, user);
    json_array_foreach(value, i, one)
    {
        note_arns(users, one, user);
    }
    json_object_foreach(value, key, one)
    {
        note_arns(users, one, user);
    }
}

static void find_users_in(struct removal *removal, json_t *cluster)
{
    json_auto_t *arns = web_list(&removal->calls, ECS "ListServices",
                                 json_pack("{s:O}", "cluster", cluster), "serviceArns");
    const json_t *own = json_object_get(removal->service, "serviceArn");

    for (size_t at = 0; at < json_array_size(arns);) {
        json_t *batch = json_array(), *one;
        json_auto_t *services = NULL;
        size_t i;

        while (at < json_array_size(arns) && json_array_size(batch) < DESCRIBE_MAX)
            json_array_append(batch, json_array_get(arns, at++));
        services =
            web_list(&removal->calls, ECS "DescribeServices",
                     json_pack("{s:O, s:o}", "cluster", cluster, "services", batch), "services");
        json_array_foreach(services, i, one)
        {
            if (!json_equal(json_object_get(one, "serviceArn"), own))
                note_arns(removal->users, one, json_object_get(one, "serviceName"));
        }
    }
}

static void find_users(struct removal *removal)
{
    json_auto_t *clusters =
        web_list(&removal->calls, ECS "ListClusters", json_object(), "clusterArns");

    for (size_t i = 0; i < json_array_size(clusters); i++)
        find_users_in(removal, json_array_get(clusters, i));
}

/* Return a reason that names another service that uses `arn`, or NULL. The caller frees it. */
static char *use_of(const struct removal *removal, const char *arn)
{
    const char *user = arn ? reply_text(removal->users, arn) : NULL;

    return user ? mem_format("the service %s uses it", user) : NULL;
}

/* ---- deleting */

static void record(struct removal *removal, const struct kind *kind, const char *name,
                   const char *arn, const char *reason)
{
    if (!removal->calls.failed)
        json_array_append_new(json_object_get(removal->result, reason ? "kept" : "removed"),
                              json_pack("{s:s, s:s, s:s, s:s*}", "type", kind->type, "name", name,
                                        "arn", arn, "reason", reason));
}

/* Delete a resource unless there is a reason to keep it. Return whether it is gone. */
static bool delete_unless(struct removal *removal, const struct kind *kind, const char *name,
                          const char *arn, const char *reason)
{
    if (!reason)
        web_do(&removal->calls, kind->target, json_pack("{s:s}", kind->member, arn));
    record(removal, kind, name, arn, reason);
    return !reason && !removal->calls.failed;
}

static void remove_service(struct removal *removal, const char *cluster)
{
    const char *arn = reply_text(removal->service, "serviceArn");

    json_decref(
        web_call(&removal->calls, SERVICE.target,
                 json_pack("{s:s*, s:s, s:b}", "cluster", cluster, SERVICE.member, arn, "force", 1),
                 "ServiceNotActive"));
    record(removal, &SERVICE, removal->name, arn, NULL);
}

/* serve.h keeps one listener of its own. Of several untagged ones, any may be the
 * user's. */
static bool remove_listener(struct removal *removal, const json_t *listener, bool is_alone)
{
    const char *arn = reply_text(listener, LISTENER.member);
    scope(text_free) char *use = use_of(removal, reply_text(removal->group, GROUP.member));
    scope(text_free) char *name =
        mem_format("%s:%lld", removal->name, reply_number(listener, "Port"));

    if (!is_tagged(removal, arn) && !(removal->is_untagged && is_alone))
        return false;
    return delete_unless(removal, &LISTENER, name, arn,
                         web_leads_only_to(&removal->calls, listener, removal->group)
                             ? use
                             : "its rules were changed");
}

static void remove_balancer(struct removal *removal)
{
    json_auto_t *listeners = web_listeners(&removal->calls, removal->balancer);
    size_t count = json_array_size(listeners), left = count;

    for (size_t i = 0; i < count; i++)
        left -= remove_listener(removal, json_array_get(listeners, i), count == 1);
    if (owns_balancer(removal))
        delete_unless(removal, &BALANCER, removal->name,
                      reply_text(removal->balancer, BALANCER.member),
                      left > 0 ? "it still has a listener" : NULL);
}

static void remove_definitions(struct removal *removal)
{
    for (size_t i = 0; i < json_array_size(removal->definitions); i++) {
        const char *arn = json_string_value(json_array_get(removal->definitions, i));
        const char *slash = arn ? strrchr(arn, '/') : NULL;
        scope(text_free) char *use = use_of(removal, arn);

        if (slash)
            delete_unless(removal, &DEFINITION, slash + 1, arn, use);
    }
}

static void remove_group(struct removal *removal)
{
    json_auto_t *group = web_find_group(&removal->calls, removal->name);
    const char *arn = reply_text(group, GROUP.member);
    scope(text_free) char *use = use_of(removal, arn);

    if (arn)
        delete_unless(removal, &GROUP, removal->name, arn,
                      !use && web_first(group, "LoadBalancerArns") ? "a listener uses it" : use);
}

bool web_wait_until_gone(struct web_calls *calls, const char *cluster, const char *name)
{
    for (unsigned ms = 0; ms < STOP_TIMEOUT_MS; ms += WEB_POLL_INTERVAL_MS) {
        json_auto_t *service = web_find_service(calls, cluster, name);

        if (!text_equals(reply_text(service, "status"), "DRAINING"))
            return !calls->failed;
        if (ms == NOTICE_MS)
            fprintf(stderr, "%s: waiting for its tasks to stop\n", name);
        web_pause();
    }
    return web_fail(calls,
                    "the tasks of %s have not stopped yet: `cais services remove %s` finishes the "
                    "removal when they have",
                    name, name);
}

/* serve.h only uses the default cluster. */
static bool may_be_served(const char *cluster, const char *name)
{
    return web_name_is_valid(name) &&
           (!cluster || text_equals(cluster, "default") || text_ends_with(cluster, "/default"));
}

/* The service goes first, so that a caller who may not delete it does not take its address away.
 * The group goes last, because untagged resources are recognized by it. */
bool web_remove(const char *program, struct contact *contact, const char *cluster, const char *name,
                json_t **out)
{
    json_auto_t *definitions = json_array(), *users = json_object();
    struct removal removal = {
        .calls = {.program = program, .contact = contact},
        .name = name,
        .result = json_pack("{s:o, s:[], s:[]}", "service", reply_string(name), "removed", "kept"),
        .definitions = definitions,
        .users = users};

    removal.service = web_find_service(&removal.calls, cluster, name);
    if (may_be_served(cluster, name))
        find_resources(&removal);
    if (removal.group || json_array_size(definitions) > 0)
        find_users(&removal);
    if (removal.service)
        remove_service(&removal, cluster);
    if (removal.balancer)
        remove_balancer(&removal);
    remove_definitions(&removal);
    if (web_wait_until_gone(&removal.calls, cluster, name) && removal.owns_group)
        remove_group(&removal);
    json_decref(removal.service);
    json_decref(removal.group);
    json_decref(removal.balancer);
    *out = removal.result;
    return !removal.calls.failed;
}

static void print_list(const json_t *result, const char *list)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(result, list), i, one)
    {
        const char *reason = reply_text(one, "reason");

        printf("%s %s %s%s%s\n", list, reply_text(one, "type"), reply_text(one, "name"),
               reason ? ": " : "", reason ? reason : "");
    }
}

void web_remove_print(const json_t *result)
{
    print_list(result, "removed");
    print_list(result, "kept");
}
