#include "server/cli/run/calls.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/run/origin.h"

bool web_fail(struct web_calls *calls, const char *format, ...)
{
    scope(text_free) char *message = NULL;
    va_list args;

    va_start(args, format);
    message = mem_vformat(format, args);
    va_end(args);
    if (calls->program && !calls->failed)
        cli_failed(calls->program, "%s", message);
    calls->failed = true;
    return false;
}

static const char *error_of(const json_t *body)
{
    const char *type = reply_text(body, "__type");
    const char *hash = type ? strchr(type, '#') : NULL;

    return hash ? hash + 1 : type ? type : "";
}

json_t *web_call(struct web_calls *calls, const char *target, json_t *request, const char *expected)
{
    json_auto_t *owned = request;
    struct client_response response = {0};
    int r;

    if (calls->failed)
        return NULL;
    r = contact_call(calls->contact, target, owned, WEB_CALL_TIMEOUT_MS, &response);
    calls->is_unanswered = r < 0 || response.status >= 500;
    if (r < 0)
        web_fail(calls, "%s", contact_problem(calls->contact));
    else if (response.status == 200)
        return response.body;
    else if (!expected || !text_starts_with(error_of(response.body), expected))
        web_fail(calls, "%s: %s", strchr(target, '.') + 1, contact_problem(calls->contact));
    json_decref(response.body);
    return NULL;
}

bool web_do(struct web_calls *calls, const char *target, json_t *request)
{
    json_decref(web_call(calls, target, request, NULL));
    return !calls->failed;
}

json_t *web_list(struct web_calls *calls, const char *target, json_t *request, const char *list)
{
    bool is_elb = text_starts_with(target, ELB), has_more = true;
    json_t *all = json_array();

    while (has_more) {
        json_auto_t *page = web_call(calls, target, json_incref(request), NULL);
        json_t *token = json_object_get(page, is_elb ? "NextMarker" : "nextToken");

        json_array_extend(all, json_object_get(page, list));
        has_more = json_is_string(token);
        if (has_more)
            json_object_set(request, is_elb ? "Marker" : "nextToken", token);
    }
    json_decref(request);
    return all;
}

json_t *web_find_service(struct web_calls *calls, const char *cluster, const char *name)
{
    json_auto_t *response =
        web_call(calls, ECS "DescribeServices",
                 json_pack("{s:s*, s:[o]}", "cluster", cluster, "services", reply_string(name)),
                 cluster ? NULL : "ClusterNotFound");
    json_t *service = web_first(response, "services");

    return text_equals(reply_text(service, "status"), "INACTIVE") ? NULL : json_incref(service);
}

json_t *web_find_group(struct web_calls *calls, const char *name)
{
    json_auto_t *response = web_call(calls, ELB "DescribeTargetGroups",
                                     json_pack("{s:[s]}", "Names", name), "TargetGroupNotFound");

    return json_incref(web_first(response, "TargetGroups"));
}

json_t *web_find_balancer(struct web_calls *calls, const char *name)
{
    json_auto_t *response = web_call(calls, ELB "DescribeLoadBalancers",
                                     json_pack("{s:[s]}", "Names", name), "LoadBalancerNotFound");

    return json_incref(web_first(response, "LoadBalancers"));
}

json_t *web_listeners(struct web_calls *calls, const json_t *balancer)
{
    const char *arn = reply_text(balancer, "LoadBalancerArn");

    return arn ? web_list(calls, ELB "DescribeListeners",
                          json_pack("{s:s}", "LoadBalancerArn", arn), "Listeners")
               : NULL;
}

bool web_is_tagged(struct web_calls *calls, const char *arn, const char *name)
{
    json_auto_t *response =
        arn ? web_call(calls, ELB "DescribeTags", json_pack("{s:[s]}", "ResourceArns", arn), NULL)
            : NULL;

    return web_has_tag(json_object_get(web_first(response, "TagDescriptions"), "Tags"), name);
}

bool web_leads_only_to(struct web_calls *calls, const json_t *listener, const json_t *group)
{
    json_auto_t *rules =
        web_list(calls, ELB "DescribeRules",
                 json_pack("{s:s}", "ListenerArn", reply_text(listener, "ListenerArn")), "Rules");

    return json_array_size(rules) == 1 &&
           json_equal(json_object_get(web_first(listener, "DefaultActions"), "TargetGroupArn"),
                      json_object_get(group, "TargetGroupArn"));
}

json_t *web_first(const json_t *object, const char *list)
{
    return json_array_get(json_object_get(object, list), 0);
}

void web_pause(void)
{
    nanosleep(&(struct timespec){0, WEB_POLL_INTERVAL_MS * 1000000L}, NULL);
}
