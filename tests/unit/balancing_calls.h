/*
 * Elastic Load Balancing requests for tests, as JSON. The form and XML codecs have their own tests.
 */
#pragma once

#include "tests/unit/api_cluster.h"

#define BALANCING_ARN "arn:aws:elasticloadbalancing:us-east-1:000000000000:"

static inline struct reply balancing_call(const char *operation, const char *body)
{
    char *head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                            "X-Amz-Target: ElasticLoadBalancing_v10.%s\r\n",
                            operation);
    struct reply reply = ask(head, body);

    free(head);
    return reply;
}

/* Return the response, whose status must be 200. The caller must json_decref() it. In the body, '
 * stands for ". */
__attribute__((format(printf, 2, 3))) static inline json_t *balancing_ok(const char *operation,
                                                                         const char *format, ...)
{
    struct reply reply;
    va_list args;
    char *body;
    json_t *json;

    va_start(args, format);
    ck_assert_int_ge(vasprintf(&body, format, args), 0);
    va_end(args);
    for (char *at = body; *at; at++)
        *at = *at == '\'' ? '"' : *at;
    reply = balancing_call(operation, body);
    ck_assert_msg(reply.status == 200, "%s %.1000s: %d %.1000s", operation, body, reply.status,
                  reply.body);
    json = json_loads(reply.body, 0, NULL);
    ck_assert_ptr_nonnull(json);
    free(reply.body);
    free(body);
    return json;
}

#define balancing_do(...) json_decref(balancing_ok(__VA_ARGS__))

/* Assert that the call is refused with this code and a message containing `piece`. */
__attribute__((format(printf, 4, 5))) static inline void ck_assert_refuses(const char *operation,
                                                                           const char *code,
                                                                           const char *piece,
                                                                           const char *format, ...)
{
    struct reply reply;
    va_list args;
    char *body;

    va_start(args, format);
    ck_assert_int_ge(vasprintf(&body, format, args), 0);
    va_end(args);
    for (char *at = body; *at; at++)
        *at = *at == '\'' ? '"' : *at;
    reply = balancing_call(operation, body);
    ck_assert_msg(reply.status == 400 && strstr(reply.body, code) && strstr(reply.body, piece),
                  "%s %.1000s: %d %.1000s", operation, body, reply.status, reply.body);
    free(reply.body);
    free(body);
}

/* Return a copy of the string at `path`, which the caller frees. Takes ownership of `json`. */
static inline char *extract_text(json_t *json, const char *path)
{
    char *text = mem_string(text_at(json, path));

    json_decref(json);
    return text;
}

/* Each returns an ARN that the caller frees. `more` is extra request members, starting with a
 * comma. */
static inline char *make_balancer(const char *name, const char *more)
{
    return extract_text(balancing_ok("CreateLoadBalancer", "{'Name':'%s'%s}", name, more),
                        "LoadBalancers.0.LoadBalancerArn");
}

static inline char *make_group(const char *name, const char *more)
{
    return extract_text(balancing_ok("CreateTargetGroup",
                                     "{'Name':'%s','Protocol':'HTTP','Port':80%s}", name, more),
                        "TargetGroups.0.TargetGroupArn");
}

/* Create an HTTP listener that forwards to a group. */
static inline char *make_listener(const char *balancer, int port, const char *group)
{
    return extract_text(
        balancing_ok("CreateListener",
                     "{'LoadBalancerArn':'%s','Protocol':'HTTP','Port':%d,'DefaultActions':["
                     "{'Type':'forward','TargetGroupArn':'%s'}]}",
                     balancer, port, group),
        "Listeners.0.ListenerArn");
}

/* A fixed 404 action, for rules such as those that make_rule creates for a path. */
#define FIXED "{'Type':'fixed-response','FixedResponseConfig':{'StatusCode':'404'}}"
static inline char *make_rule(const char *listener, int priority, const char *action)
{
    return extract_text(
        balancing_ok("CreateRule",
                     "{'ListenerArn':'%s','Priority':%d,'Conditions':[{'Field':'path-pattern',"
                     "'Values':['/a/*']}],'Actions':[%s]}",
                     listener, priority, action),
        "Rules.0.RuleArn");
}
