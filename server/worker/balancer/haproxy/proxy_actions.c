#include "server/worker/balancer/haproxy/proxy_actions.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/balancer/haproxy/proxy_escape.h"
#include "server/worker/balancer/haproxy/proxy_file.h"

#define GROUP_COOKIE "AWSALBTG"
#define OWN          ".own" /* Key suffix for a group's own (not cumulative) weight. */

enum { STICKY_S = 86400 };

/* ---- shares of target groups */

static const Balancer__TargetGroup *group_of(const struct actions *actions, const char *arn)
{
    const Balancer__Configuration *all = actions->configuration;

    for (size_t i = 0; arn && i < all->n_groups; i++)
        if (strcmp(all->groups[i]->arn, arn) == 0)
            return all->groups[i];
    return NULL;
}

/* The last action decides. Those before it only authenticate the client, which nodes do not do. */
static const Elbv2__Action *final_action(const struct actions *actions)
{
    const Elbv2__Action *last = NULL;

    for (size_t i = 0; i < actions->count; i++)
        if (!last || actions->items[i]->order >= last->order)
            last = actions->items[i];
    return last;
}

static bool is_type(const Elbv2__Action *action, const char *type)
{
    return action && action->type && strcmp(action->type, type) == 0;
}

size_t actions_shares(const struct actions *actions, struct share out[MAX_SHARES])
{
    const Elbv2__Action *action = final_action(actions);
    const Elbv2__ForwardActionConfig *forward = action ? action->forward_config : NULL;
    size_t count = 0;

    if (!is_type(action, "forward"))
        return 0;
    for (size_t i = 0; forward && i < forward->n_target_groups && count < MAX_SHARES; i++) {
        const Elbv2__TargetGroupTuple *tuple = forward->target_groups[i];
        uint32_t weight = tuple->has_weight && tuple->weight >= 0 ? (uint32_t)tuple->weight : 1;

        out[count] = (struct share){group_of(actions, tuple->target_group_arn), weight};
        count += out[count].group != NULL;
    }
    if (count == 0) {
        out[0] = (struct share){group_of(actions, action->target_group_arn), 1};
        count = out[0].group != NULL;
    }
    return count;
}

/* ---- responses */

static void append_if(struct buffer *out, const struct actions *actions)
{
    if (actions->listener->n_rules > 0)
        buffer_append_format(out, " if { var(txn.do) -m int %zu }", actions->number);
}

void actions_append_log_vars(struct buffer *out, const struct actions *actions)
{
    const Elbv2__Action *action = final_action(actions);
    size_t number = actions->number;

    buffer_append_format(out, "    http-request set-var(txn.priority) int(%u)",
                         number > 0 ? actions->listener->rules[number - 1]->priority : 0);
    append_if(out, actions);
    buffer_append_format(out, "\n    http-request set-var(txn.action) str(%s)",
                         is_type(action, "redirect")         ? "redirect"
                         : is_type(action, "fixed-response") ? "fixed-response"
                                                             : "forward");
    append_if(out, actions);
    buffer_append_text(out, "\n");
}

static void append_fixed(struct buffer *out, const struct actions *actions,
                         const Elbv2__FixedResponseActionConfig *fixed)
{
    buffer_append_text(out, "    http-request return status ");
    word_append(out, fixed->status_code ? fixed->status_code : "200");
    if (fixed->message_body && *fixed->message_body) {
        buffer_append_text(out, " content-type ");
        word_append(out, fixed->content_type && *fixed->content_type ? fixed->content_type
                                                                     : "text/plain");
        buffer_append_text(out, " string ");
        word_append(out, fixed->message_body);
    }
    append_if(out, actions);
    buffer_append_text(out, "\n");
}

/* ---- redirects */

/* Append a part of the redirect location, in which #{...} stands for a part of the original
 * request. */
static void append_part(struct buffer *out, const struct actions *actions, const char *part,
                        bool has_query)
{
    const Balancer__Listener *listener = actions->listener;
    scope(text_free) char *port = mem_format("%u", listener->port);
    const struct {
        const char *name, *text;
    } known[] = {
        {"#{protocol}", strcmp(listener->protocol, "HTTPS") == 0 ? "https" : "http"},
        {"#{host}", "%[req.fhdr(host),regsub(:\\\\d*\\\\z,)]"},
        {"#{port}", port},
        {"#{path}", "%[path,bytes(1)]"},
        {"#{query}", has_query ? "%[query]" : ""},
    };

    while (*part) {
        char one[2] = {*part, '\0'};
        size_t i = 0;

        while (i < sizeof known / sizeof *known && !text_starts_with(part, known[i].name))
            i++;
        if (i < sizeof known / sizeof *known) {
            buffer_append_text(out, known[i].text);
            part += strlen(known[i].name);
            continue;
        }
        word_append_format(out, one);
        part++;
    }
}

static const char *or_else(const char *text, const char *otherwise)
{
    return text && *text ? text : otherwise;
}

static void append_protocol(struct buffer *out, const struct actions *actions, const char *protocol)
{
    if (strcmp(protocol, "HTTP") == 0)
        buffer_append_text(out, "http");
    else if (strcmp(protocol, "HTTPS") == 0)
        buffer_append_text(out, "https");
    else
        append_part(out, actions, protocol, false);
}

static void append_location(struct buffer *out, const struct actions *actions,
                            const Elbv2__RedirectActionConfig *to, bool has_query)
{
    scope(buffer_fini) struct buffer query = {0};

    append_protocol(out, actions, or_else(to->protocol, "#{protocol}"));
    buffer_append_text(out, "://");
    append_part(out, actions, or_else(to->host, "#{host}"), has_query);
    buffer_append_text(out, ":");
    append_part(out, actions, or_else(to->port, "#{port}"), has_query);
    append_part(out, actions, or_else(to->path, "/#{path}"), has_query);
    append_part(&query, actions, to->query ? to->query : "#{query}", has_query);
    if (query.len > 0)
        buffer_append_format(out, "\\x3f%s", buffer_text(&query));
}

/* HAProxy's formats have no conditionals, so requests without a query get a separate line. */
static void append_redirect(struct buffer *out, const struct actions *actions,
                            const Elbv2__RedirectActionConfig *to)
{
    const char *code = to->status_code && strcmp(to->status_code, "HTTP_301") == 0 ? "301" : "302";

    for (int has_query = 0; has_query < 2; has_query++) {
        buffer_append_text(out, "    http-request redirect location ");
        append_location(out, actions, to, has_query);
        buffer_append_format(out, " code %s if %s{ query -m len gt 0 }", code,
                             has_query ? "" : "!");
        if (actions->listener->n_rules > 0)
            buffer_append_format(out, " { var(txn.do) -m int %zu }", actions->number);
        buffer_append_text(out, "\n");
    }
}

/* ---- several groups */

static char *weight_key(const struct actions *actions, size_t i)
{
    return mem_format("l%" PRIu64 ".%zu.%zu", actions->listener->seq, actions->number, i);
}

void actions_each_weight(const struct actions *actions, weight_each *each, void *context)
{
    struct share shares[MAX_SHARES];
    size_t count = actions_shares(actions, shares);
    uint64_t total = 0, sum = 0;

    for (size_t i = 0; i < count; i++)
        total += shares[i].weight;
    for (size_t i = 0; i < count && count > 1; i++) {
        scope(text_free) char *key = weight_key(actions, i);

        scope(text_free) char *own = mem_format("%s" OWN, key);

        sum += shares[i].weight;
        each(context, key, total ? (uint32_t)(sum * WEIGHTS_TOTAL / total) : 0);
        each(context, own, shares[i].weight);
    }
}

static const Elbv2__TargetGroupStickinessConfig *stickiness_of(const struct actions *actions)
{
    const Elbv2__Action *action = final_action(actions);
    const Elbv2__ForwardActionConfig *forward = action ? action->forward_config : NULL;
    const Elbv2__TargetGroupStickinessConfig *sticky =
        forward ? forward->target_group_stickiness_config : NULL;

    return sticky && sticky->has_enabled && sticky->enabled ? sticky : NULL;
}

static void append_group_cookie(struct buffer *out, const struct actions *actions)
{
    const Elbv2__TargetGroupStickinessConfig *sticky = stickiness_of(actions);

    for (int is_twin = 0; sticky && is_twin < 2; is_twin++) {
        buffer_append_format(out,
                             "    http-after-response add-header Set-Cookie " GROUP_COOKIE
                             "%s=%%[be_name];\\ Max-Age=%d;\\ Path=/%s",
                             is_twin ? CORS : "",
                             sticky->has_duration_seconds ? sticky->duration_seconds : STICKY_S,
                             is_twin ? CORS_ATTRIBUTES : "");
        append_if(out, actions);
        buffer_append_text(out, "\n");
    }
}

void actions_append_response(struct buffer *out, const struct actions *actions)
{
    const Elbv2__Action *action = final_action(actions);
    struct share shares[MAX_SHARES];

    if (is_type(action, "fixed-response") && action->fixed_response_config)
        append_fixed(out, actions, action->fixed_response_config);
    else if (is_type(action, "redirect") && action->redirect_config)
        append_redirect(out, actions, action->redirect_config);
    else if (actions_shares(actions, shares) > 1)
        append_group_cookie(out, actions);
}

/* ---- backends */

static void append_choice(struct buffer *out, const struct actions *actions, uint64_t group,
                          const char *condition)
{
    buffer_append_format(out, "    use_backend g%" PRIu64 " if", group);
    if (actions->listener->n_rules > 0)
        buffer_append_format(out, " { var(txn.do) -m int %zu }", actions->number);
    buffer_append_format(out, "%s\n", condition);
}

/* A client with a group's cookie stays with that group as long as its weight is not zero. */
static void append_sticky_choices(struct buffer *out, const struct actions *actions,
                                  const struct share *shares, size_t count, const char *cookie)
{
    for (size_t i = 0; i < count; i++) {
        scope(text_free) char *key = weight_key(actions, i);
        scope(text_free) char *condition =
            mem_format(" { req.cook(%s) -m str g%" PRIu64 " } { str(%s" OWN
                       "),map_str_int(" WEIGHTS_FILE ",0) gt 0 }",
                       cookie, shares[i].group->seq, key);

        append_choice(out, actions, shares[i].group->seq, condition);
    }
}

void actions_append_source_pick(struct buffer *out, const struct actions *actions)
{
    if (stickiness_of(actions))
        buffer_append_format(
            out, "    tcp-request content set-var(txn.pick) src,crc32(1),mod(%d)\n", WEIGHTS_TOTAL);
}

void actions_append_forward(struct buffer *out, const struct actions *actions)
{
    struct share shares[MAX_SHARES];
    size_t count = actions_shares(actions, shares);

    if (count == 1) {
        if (actions->listener->n_rules > 0)
            append_choice(out, actions, shares[0].group->seq, "");
        else
            buffer_append_format(out, "    default_backend g%" PRIu64 "\n", shares[0].group->seq);
        return;
    }
    if (stickiness_of(actions) && !protocol_is_opaque(actions->listener->protocol)) {
        append_sticky_choices(out, actions, shares, count, GROUP_COOKIE);
        append_sticky_choices(out, actions, shares, count, GROUP_COOKIE CORS);
    }
    for (size_t i = 0; i < count; i++) {
        scope(text_free) char *key = weight_key(actions, i);
        scope(text_free) char *condition =
            mem_format(" { str(%s),map_str_int(" WEIGHTS_FILE ",0),sub(txn.pick) gt 0 }", key);

        append_choice(out, actions, shares[i].group->seq, condition);
    }
}
