#include <inttypes.h>
#include <string.h>

#include "server/model/task/cluster_policies.h"
#include "server/worker/balancer/haproxy/master_responses.h"
#include "server/worker/balancer/haproxy/proxy_actions.h"
#include "server/worker/balancer/haproxy/proxy_cut.h"
#include "server/worker/balancer/haproxy/proxy_escape.h"
#include "server/worker/balancer/haproxy/proxy_fallback.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/haproxy/proxy_log.h"
#include "server/worker/balancer/haproxy/proxy_settings.h"
#include "server/worker/balancer/source.h"

#define OWN_COOKIE "AWSALB"
#define APP_COOKIE "AWSALBAPP-0"

enum {
    IDLE_S = 60,
    TCP_IDLE_S = 350,
    /* `timeout tunnel` applies only after the inspection, so this is below every idle timeout. */
    INSPECT_S = 50,
    DAY_S = 86400,
};

/* ---- finding a group's listener */

static bool mentions_group(Elbv2__Action *const *actions, size_t count, const char *arn)
{
    for (size_t i = 0; i < count; i++) {
        const Elbv2__ForwardActionConfig *forward = actions[i]->forward_config;

        if (actions[i]->target_group_arn && strcmp(actions[i]->target_group_arn, arn) == 0)
            return true;
        for (size_t j = 0; forward && j < forward->n_target_groups; j++)
            if (forward->target_groups[j]->target_group_arn &&
                strcmp(forward->target_groups[j]->target_group_arn, arn) == 0)
                return true;
    }
    return false;
}

static bool forwards_to(const Balancer__Listener *listener, const char *arn)
{
    for (size_t i = 0; i < listener->n_rules; i++)
        if (mentions_group(listener->rules[i]->actions, listener->rules[i]->n_actions, arn))
            return true;
    return mentions_group(listener->default_actions, listener->n_default_actions, arn);
}

/* Return a listener that forwards to the group, or NULL. Any will do: a group belongs to one load
 * balancer, and every listener carries that load balancer's attributes. */
static const Balancer__Listener *listener_of(const struct proxy_file *file,
                                             const Balancer__TargetGroup *group)
{
    const Balancer__Configuration *all = file->configuration;

    for (size_t i = 0; i < all->n_listeners; i++)
        if (forwards_to(all->listeners[i], group->arn))
            return all->listeners[i];
    return NULL;
}

static uint32_t idle_timeout_of(const Balancer__Listener *listener, bool is_opaque)
{
    if (!listener)
        return IDLE_S;
    return is_opaque ? SETTING_NUMBER(listener, "tcp.idle_timeout.seconds", TCP_IDLE_S)
                     : SETTING_NUMBER(listener, "idle_timeout.timeout_seconds", IDLE_S);
}

/* ---- choosing a target */

static const char *algorithm_of(const Balancer__TargetGroup *group)
{
    const char *type = SETTING(group, "load_balancing.algorithm.type");

    if (strcmp(type, "least_outstanding_requests") == 0)
        return "leastconn";
    return strcmp(type, "weighted_random") == 0 ? "random(1)" : "roundrobin";
}

/* HAProxy sets its cookie only when the date in it, which advances in steps of four seconds, is out
 * of date. Other responses repeat the request's cookie, so that every response renews its
 * Max-Age. */
static void append_renewal(struct buffer *out, const char *name, uint32_t lifetime_s)
{
    buffer_append_format(
        out,
        "    http-request set-var(txn.cookie) req.cook(%1$s)\n"
        "    http-after-response set-var(txn.cookie) res.cook(%1$s)\n"
        "    acl sticks var(" ANSWERED ") -m found\n"
        "    http-after-response add-header Set-Cookie %1$s=%%[var(txn.cookie)];\\ path=/;\\ "
        "Max-Age=%2$u if sticks !{ res.cook(%1$s) -m found }\n",
        name, lifetime_s);
}

/* Browsers send only the second (CORS) cookie with cross-site requests. */
static void append_own_cookie(struct buffer *out, uint32_t lifetime_s)
{
    buffer_append_text(out, "    http-request add-header Cookie " OWN_COOKIE
                            "=%[req.cook(" OWN_COOKIE CORS ")] if { req.cook(" OWN_COOKIE CORS
                            ") -m found } !{ req.cook(" OWN_COOKIE ") -m found }\n");
    append_renewal(out, OWN_COOKIE, lifetime_s);
    buffer_append_format(out,
                         "    http-after-response add-header Set-Cookie " OWN_COOKIE CORS
                         "=%%[var(txn.cookie)];\\ path=/;\\ Max-Age=%u" CORS_ATTRIBUTES
                         " if sticks\n",
                         lifetime_s);
}

/* The balancer's cookie counts only while the client also has the application's. Otherwise it is
 * emptied, and set again for the target that gets the request. */
static void append_app_cookie(struct buffer *out, const char *name, uint32_t lifetime_s)
{
    buffer_append_text(out, "    http-request replace-header Cookie ^(.*)" APP_COOKIE
                            "=[^;]*(.*)$ \\1" APP_COOKIE "=\\2 if !{ req.cook(");
    word_append_argument(out, name);
    buffer_append_text(out, ") -m found }\n");
    append_renewal(out, APP_COOKIE, lifetime_s);
}

static void append_cookie(struct buffer *out, const struct proxy_file *file,
                          const Balancer__TargetGroup *group)
{
    bool is_own = !SETTING_IS(group, "stickiness.type", "app_cookie");
    uint32_t lifetime_s = SETTING_NUMBER(group,
                                         is_own ? "stickiness.lb_cookie.duration_seconds"
                                                : "stickiness.app_cookie.duration_seconds",
                                         DAY_S);

    buffer_append_format(out,
                         "    cookie %s insert indirect dynamic maxidle %us attr Max-Age=%u\n"
                         "    dynamic-cookie-key ",
                         is_own ? OWN_COOKIE : APP_COOKIE, lifetime_s, lifetime_s);
    word_append(out, *file->configuration->cookie_key ? file->configuration->cookie_key : "cais");
    buffer_append_text(out, "\n");
    if (is_own)
        append_own_cookie(out, lifetime_s);
    else
        append_app_cookie(out, SETTING(group, "stickiness.app_cookie.cookie_name"), lifetime_s);
}

static void append_choice(struct buffer *out, const struct proxy_file *file,
                          const Balancer__TargetGroup *group)
{
    bool is_sticky = SETTING_IS(group, "stickiness.enabled", "true");

    if (protocol_is_opaque(group->protocol)) {
        buffer_append_text(out, is_sticky ? "    balance source\n    hash-type consistent\n"
                                          : "    balance roundrobin\n");
        return;
    }
    buffer_append_format(out, "    balance %s\n", algorithm_of(group));
    if (is_sticky)
        append_cookie(out, file, group);
}

/* ---- targets */

static bool speaks_http_2(const Balancer__TargetGroup *group)
{
    return strcmp(group->protocol_version, "HTTP2") == 0 ||
           strcmp(group->protocol_version, "GRPC") == 0;
}

static void append_transport(struct buffer *out, const Balancer__TargetGroup *group)
{
    bool is_http_2 = speaks_http_2(group);
    uint32_t slow_s = SETTING_NUMBER(group, "slow_start.duration_seconds", 0);

    buffer_append_text(out, "    default-server init-addr last,libc,none");
    if (strcmp(group->protocol, "HTTPS") == 0)
        buffer_append_format(out, " ssl verify none alpn %s", is_http_2 ? "h2" : "http/1.1");
    else if (strcmp(group->protocol, "TLS") == 0)
        buffer_append_text(out, " ssl verify none");
    else if (is_http_2)
        buffer_append_text(out, " proto h2");
    if (SETTING_IS(group, "proxy_protocol_v2.enabled", "true"))
        buffer_append_text(out, " send-proxy-v2");
    if (slow_s > 0)
        buffer_append_format(out, " slowstart %us", slow_s);
    buffer_append_text(out, "\n");
}

static const struct slots *slots_of(const struct proxy_file *file,
                                    const Balancer__TargetGroup *group)
{
    for (size_t i = 0; i < file->configuration->n_groups; i++)
        if (file->configuration->groups[i] == group)
            return &file->slots[i];
    return NULL;
}

bool proxy_group_has_source(const struct proxy_file *file, const struct slots *slots)
{
    for (size_t i = 0; slots && i < slots->count; i++)
        if (slots->items[i].target && !source_reaches(slots->items[i].wanted.address))
            return false;
    return file->source != NULL;
}

static void append_slots(struct buffer *out, const struct slots *slots)
{
    for (size_t i = 0; slots && i < slots->count; i++) {
        const struct slot_state *wanted = &slots->items[i].wanted;

        buffer_append_format(out, "    server s%zu ", i);
        word_append(out, *wanted->address ? wanted->address : "127.0.0.1");
        buffer_append_format(out, ":%u%s\n", wanted->port ? wanted->port : 1,
                             wanted->is_open ? "" : " disabled");
    }
}

/* A request is retried at another target only if connecting to the first failed (HAProxy's
 * default): a request that crashes its target would crash the next. As with ELB, a failed
 * connection is a 502, and 503 means that there is no target. */
static void append_failures(struct buffer *out, uint64_t group)
{
    buffer_append_format(out,
                         "    http-after-response set-status 502 if { status 503 } !{ "
                         "var(" ANSWERED ") -m found } { nbsrv(f%" PRIu64 ") gt 0 }\n",
                         group);
}

/* ELB tries one target, and responds with 504 if that accepts no connection in time. HAProxy has
 * the same status for a refusal, so only the time tells the two apart. */
static void append_single_attempt(struct buffer *out, const Balancer__TargetGroup *group)
{
    const uint32_t timeout_ms = cluster_policies_of(group).target_connect_timeout_ms;

    buffer_append_format(out, "    timeout connect %ums\n    retries 0\n", timeout_ms);
    if (!protocol_is_opaque(group->protocol))
        buffer_append_format(
            out,
            "    http-request set-var(txn.began) date(0,ms)\n"
            "    http-after-response set-status 504 if { status 503 } !{ var(" ANSWERED
            ") -m found } { date(0,ms),sub(txn.began) ge %u }\n",
            timeout_ms * 9 / 10);
}

/* A local client can ask how often its request was retried, and which group got it. These must be
 * the backend's last `http-after-response` rules. */
static void append_retries(struct buffer *out, const char *arn)
{
    buffer_append_text(out, "    http-request set-var(txn.asks) int(1) if "
                            "{ req.hdr(" PROXY_RETRIES ") -m found } { src 127.0.0.0/8 }\n"
                            "    http-after-response allow unless { var(txn.asks) -m found }\n"
                            "    http-after-response set-header " PROXY_RETRIES " %rc "
                            "if { var(" ANSWERED ") -m found }\n"
                            "    http-after-response set-header " PROXY_GROUP " ");
    word_append_format(out, strrchr(arn, '/') ? strrchr(arn, '/') + 1 : arn);
    buffer_append_text(out, "\n");
}

/* A network load balancer's connection can be kept alive by TCP keepalives, which HAProxy does not
 * see. So HAProxy applies no idle timeout, and the kernel detects dead peers. */
static void append_lifetime(struct buffer *out, uint32_t idle_s)
{
    buffer_append_format(out,
                         "    timeout tunnel %1$ds\n    timeout server-fin %2$us\n"
                         "    default-server tcp-ut %2$us\n",
                         PROXY_FOREVER_S, idle_s);
    proxy_append_keepalive(out, "srv", idle_s);
}

/* Count a TCP connection's first response if it is HTTP. No protocol is delayed: the rules run as
 * soon as the target has sent a byte, on a copy, because a condition on the payload would wait for
 * more. */
static void append_status_counts(struct buffer *out)
{
    buffer_append_format(
        out,
        "    tcp-request content track-sc0 be_name table " STATUS_TABLE "\n"
        "    tcp-response inspect-delay %ds\n"
        "    tcp-response content set-var(res.head) res.payload(0,10) if { res.len gt 0 }\n"
        "    tcp-response content sc-inc-gpc0(0) if { var(res.head) -m beg HTTP/1. }\n"
        "    tcp-response content sc-inc-gpc1(0) if { var(res.head) -m beg 'HTTP/1.0 5' 'HTTP/1.1 "
        "5' }\n",
        INSPECT_S);
}

/* Append the end of a section: its servers, and how it connects to them. */
static void append_targets(struct buffer *out, const struct proxy_file *file,
                           const Balancer__TargetGroup *group)
{
    if (protocol_is_opaque(group->protocol))
        append_lifetime(out, idle_timeout_of(listener_of(file, group), true));
    else
        proxy_cut_append_backend(out);
    if (proxy_group_has_source(file, slots_of(file, group)))
        buffer_append_format(out, "    source %s\n", file->source);
    append_transport(out, group);
    append_slots(out, slots_of(file, group));
}

void proxy_group_append(struct buffer *out, const struct proxy_file *file,
                        const Balancer__TargetGroup *group)
{
    const Balancer__Listener *listener = listener_of(file, group);
    bool is_opaque = protocol_is_opaque(group->protocol);
    const bool retries_targets = cluster_policies_of(group).retries_targets;
    const struct fallback fallback = {
        .group = group->seq,
        .is_opaque = is_opaque,
        .is_http_2 = speaks_http_2(group),
        .is_tls = strcmp(group->protocol, "HTTPS") == 0 || strcmp(group->protocol, "TLS") == 0,
        .is_sticky = SETTING_IS(group, "stickiness.enabled", "true"),
        .user = file->user,
    };

    fallback_append_listen(out, &fallback);
    append_targets(out, file, group);

    buffer_append_format(out, "\nbackend g%" PRIu64 "\n    mode %s\n    timeout server %us\n",
                         group->seq, is_opaque ? "tcp" : "http",
                         idle_timeout_of(listener, is_opaque));
    if (retries_targets)
        fallback_append_use(out, &fallback);
    else
        append_single_attempt(out, group);
    append_choice(out, file, group);
    if (!is_opaque) {
        proxy_log_append_backend(out, listener);
        if (retries_targets)
            fallback_append_response_rules(out);
        append_failures(out, group->seq);
        append_retries(out, group->arn);
    } else {
        append_status_counts(out);
    }
    append_targets(out, file, group);
}
