/* The target group, load balancer and listener of a web service. */
#include <arpa/inet.h>
#include <errno.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/reply.h"
#include "server/cli/run/origin.h"
#include "server/cli/run/serving.h"
#include "server/model/task/task_network.h"
#include "storage/files/file.h"

#define DRAIN_S "30"

/* ---- choosing the port */

static const json_t *listener_on(const json_t *listeners, long port)
{
    for (size_t i = 0; i < json_array_size(listeners); i++)
        if (reply_number(json_array_get(listeners, i), "Port") == port)
            return json_array_get(listeners, i);
    return NULL;
}

/* Return the listeners of all load balancers, each with a LoadBalancerName. */
static json_t *all_listeners(struct serving *serving)
{
    json_auto_t *balancers =
        web_list(&serving->calls, ELB "DescribeLoadBalancers", json_object(), "LoadBalancers");
    json_t *all = json_array(), *balancer;
    size_t i;

    json_array_foreach(balancers, i, balancer)
    {
        json_auto_t *listeners = web_listeners(&serving->calls, balancer);

        for (size_t j = 0; j < json_array_size(listeners); j++)
            json_object_update_missing(json_array_get(listeners, j), balancer);
        json_array_extend(all, listeners);
    }
    return all;
}

/* Return the errno that a lab's nodes would get for the port, or 0. Like them it shares the port,
 * so a node that is still closing a deleted listener does not count. */
static int bind_error(const struct serving *serving)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons((uint16_t)serving->port)};
    scope(file_close) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int on = 1;

    if (fd < 0 || !contact_is_lab(serving->serve->contact) ||
        inet_pton(AF_INET, serving->shared, &at.sin_addr) != 1)
        return 0;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
    return bind(fd, (const struct sockaddr *)&at, sizeof at) < 0 ? errno : 0;
}

static const char *holder_of_port(const struct serving *serving, const json_t *listeners)
{
    const char *name = reply_text(listener_on(listeners, serving->port), "LoadBalancerName");

    return !name && bind_error(serving) == EADDRINUSE ? "another program" : name;
}

/* When all nodes share an address, only one load balancer can use a given port. */
static void find_free_port(struct serving *serving)
{
    json_auto_t *listeners = all_listeners(serving);
    const char *holder;

    while ((holder = holder_of_port(serving, listeners)) && !serving->serve->port &&
           serving->port < SERVING_PORT_MAX)
        serving->port++;
    if (holder)
        web_fail(&serving->calls, "port %ld is already used by %s: choose another --port",
                 serving->port, holder);
    else if (bind_error(serving) == EACCES)
        web_fail(&serving->calls, "port %ld requires root: choose a --port from 1024",
                 serving->port);
}

/* Return whether an earlier command created the listener. Of several untagged ones, any may be the
 * user's. A caller who may not read tags or rules owns nothing. */
static bool is_own(const struct serving *serving, const json_t *listener)
{
    struct web_calls quiet = {.contact = serving->calls.contact};
    const char *name = serving->serve->name;
    const bool is_created =
        web_is_tagged(&quiet, reply_text(listener, "ListenerArn"), name) ||
        (json_array_size(serving->listeners) == 1 && web_group_has_settings(serving->group) &&
         !web_is_tagged(&quiet, reply_text(serving->group, "TargetGroupArn"), name));

    return is_created && web_leads_only_to(&quiet, listener, serving->group);
}

/* Return the port of the command's own listener, or else of the first, or else the default. */
static long current_port(const struct serving *serving)
{
    const json_t *chosen = json_array_get(serving->listeners, 0);

    for (size_t i = 1; i < json_array_size(serving->listeners); i++)
        if (is_own(serving, json_array_get(serving->listeners, i)))
            chosen = json_array_get(serving->listeners, i);
    return chosen ? (long)reply_number(chosen, "Port") : serving->serve->default_port;
}

bool address_plan(struct serving *serving)
{
    const struct serve *serve = serving->serve;
    json_auto_t *nodes = serving_attributes(serving, BALANCER_ATTRIBUTE);

    if (!node_address_shared(reply_text(json_array_get(nodes, 0), "value"), serving->shared))
        serving->shared[0] = '\0';
    serving->group = web_find_group(&serving->calls, serve->name);
    serving->balancer = web_find_balancer(&serving->calls, serve->name);
    serving->listeners = web_listeners(&serving->calls, serving->balancer);
    serving->port = serve->port ? serve->port : current_port(serving);
    if (*serving->shared && !listener_on(serving->listeners, serving->port))
        find_free_port(serving);
    return !serving->calls.failed;
}

/* ---- creating */

/* `kind` is the resource's name in the API: "Listener". The caller frees the result. */
static json_t *create(struct serving *serving, const char *kind, json_t *request)
{
    scope(text_free) char *target = mem_format(ELB "Create%s", kind);
    scope(text_free) char *undo = mem_format(ELB "Delete%s", kind);
    scope(text_free) char *list = mem_format("%ss", kind), *member = mem_format("%sArn", kind);
    json_auto_t *response = serving_create(serving, target, request);
    json_t *created = web_first(response, list);

    serving_created(serving, undo, member, reply_text(created, member));
    return json_incref(created);
}

static void create_group(struct serving *serving, const char *type)
{
    const struct serve *serve = serving->serve;
    json_t *request = json_pack("{s:s, s:i, s:s, s:s, s:s}", "Name", serve->name, "Port",
                                (int)serving->container_port, "VpcId", VPC_ID, "TargetType", type,
                                "HealthCheckPath", serve->path ? serve->path : "/");

    json_object_update_new(request, web_group_settings());
    serving->group = create(serving, "TargetGroup", request);
    web_do(&serving->calls, ELB "ModifyTargetGroupAttributes",
           json_pack("{s:s*, s:[{s:s, s:s}]}", "TargetGroupArn",
                     reply_text(serving->group, "TargetGroupArn"), "Attributes", "Key",
                     "deregistration_delay.timeout_seconds", "Value", DRAIN_S));
}

static json_t *path_request(const struct serving *serving, const char *path)
{
    return json_pack("{s:s, s:s*}", "TargetGroupArn", reply_text(serving->group, "TargetGroupArn"),
                     "HealthCheckPath", path);
}

/* The other settings of an existing group are left as they are. */
static void update_path(struct serving *serving)
{
    const char *old = reply_text(serving->group, "HealthCheckPath"), *path = serving->serve->path;

    if (!path || text_equals(old, path) ||
        !web_do(&serving->calls, ELB "ModifyTargetGroup", path_request(serving, path)))
        return;
    serving->undo_path = path_request(serving, old);
    json_array_insert_new(serving->undo, 0,
                          json_pack("[s, O]", ELB "ModifyTargetGroup", serving->undo_path));
}

static json_t *listener_request(const struct serving *serving)
{
    return json_pack("{s:s*, s:s, s:i, s:[{s:s, s:s*}]}", "LoadBalancerArn",
                     reply_text(serving->balancer, "LoadBalancerArn"), "Protocol", "HTTP", "Port",
                     (int)serving->port, "DefaultActions", "Type", "forward", "TargetGroupArn",
                     reply_text(serving->group, "TargetGroupArn"));
}

static const char *state_of(const json_t *balancer, const char *key)
{
    return reply_text(json_object_get(balancer, "State"), key);
}

/* Whether a port is free depends on the nodes' addresses, so the managers decide. This fails before
 * the service changes, and before a listener that works is deleted. */
static void create_listener(struct serving *serving)
{
    json_auto_t *after = NULL;
    const char *code;

    json_decref(create(serving, "Listener", listener_request(serving)));
    after = web_find_balancer(&serving->calls, serving->serve->name);
    code = state_of(after, "Code");
    if (text_equals(code, "failed") || (text_equals(code, "active_impaired") &&
                                        text_equals(state_of(serving->balancer, "Code"), "active")))
        web_fail(&serving->calls,
                 "port %ld is already used by another load balancer: choose another --port",
                 serving->port);
}

char *address_problem(struct serving *serving)
{
    json_auto_t *balancer = web_find_balancer(&serving->calls, serving->serve->name);
    const char *reason = state_of(balancer, "Reason");

    if (!reason || text_equals(state_of(balancer, "Code"), "active"))
        return NULL;
    return mem_format("its load balancer is not active. %s", reason);
}

bool address_create(struct serving *serving, const char *target_type)
{
    if (serving->group)
        update_path(serving);
    else
        create_group(serving, target_type);
    if (!serving->balancer)
        serving->balancer =
            create(serving, "LoadBalancer", json_pack("{s:s}", "Name", serving->serve->name));
    if (!listener_on(serving->listeners, serving->port))
        create_listener(serving);
    return !serving->calls.failed;
}

bool address_drop_others(struct serving *serving)
{
    const json_t *one;
    size_t i;

    json_array_foreach(serving->listeners, i, one)
    {
        if (reply_number(one, "Port") != serving->port && is_own(serving, one))
            web_do(&serving->calls, ELB "DeleteListener",
                   json_pack("{s:s}", "ListenerArn", reply_text(one, "ListenerArn")));
    }
    return !serving->calls.failed;
}
