#include "server/worker/balancer/haproxy/proxy_conditions.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/worker/balancer/haproxy/proxy_escape.h"

/* The values of one condition, any of which may match. */
struct values {
    char **items;
    size_t count;
};

/* ELBv2 has an old and a new member for the values of host and path conditions. */
#define VALUES(config, old)                                                                        \
    ((config) && (config)->n_values ? (struct values){(config)->values, (config)->n_values} : (old))

static void append_pattern(struct buffer *out, const char *before, const char *text,
                           enum wildcard_context in, const char *after)
{
    scope(buffer_fini) struct buffer pattern = {0};

    buffer_append_text(&pattern, before);
    wildcard_append(&pattern, text, in);
    buffer_append_text(&pattern, after);
    buffer_append_text(out, " ");
    word_append(out, buffer_text(&pattern));
}

static void append_values(struct buffer *out, const char *fetch, struct values values,
                          enum wildcard_context in)
{
    buffer_append_format(out, "%s -m reg --", fetch);
    for (size_t i = 0; i < values.count; i++)
        append_pattern(out, "(?s)\\A", values.items[i], in, "\\z");
}

/* ---- paths */

/* Consecutive slashes count as one, unless the condition itself contains "//". */
static void append_path(struct buffer *out, struct values values)
{
    bool has_slashes = false;

    for (size_t i = 0; i < values.count; i++)
        has_slashes |= strstr(values.items[i], "//") != NULL;
    append_values(out, has_slashes ? "var(txn.path)" : "var(txn.merged)", values, WILDCARD_WHOLE);
}

static bool has_path_condition(const Balancer__Listener *listener)
{
    for (size_t i = 0; i < listener->n_rules; i++) {
        for (size_t j = 0; j < listener->rules[i]->n_conditions; j++) {
            const char *field = listener->rules[i]->conditions[j]->field;

            if (field && strcmp(field, "path-pattern") == 0)
                return true;
        }
    }
    return false;
}

/* HAProxy can only normalize the request itself, so the original path is restored afterwards. Paths
 * like /a//../b are denied: servers resolve them differently, so no rule could be right for all.
 * The decoding line has no condition, because with one HAProxy 2.6 and 3.0 merge slashes
 * instead. */
void conditions_append_paths(struct buffer *out, const Balancer__Listener *listener)
{
    if (!has_path_condition(listener))
        return;
    buffer_append_text(
        out, "    http-request set-var(txn.sent) pathq if { pathq -m sub -- % /. // }\n"
             "    acl unusual var(txn.sent) -m found\n"
             "    http-request normalize-uri percent-decode-unreserved\n"
             "    http-request set-var(txn.unclear) bool(1) if unusual { path -m sub // } "
             "{ path -m reg /[.][.](/|\\\\z) }\n"
             "    http-request normalize-uri path-strip-dot if unusual\n"
             "    http-request normalize-uri path-strip-dotdot full if unusual\n"
             "    http-request set-var(txn.path) path\n"
             "    http-request normalize-uri path-merge-slashes if unusual\n"
             "    http-request set-var(txn.merged) path\n"
             "    http-request set-pathq %[var(txn.sent)] if unusual\n"
             "    http-request deny deny_status 400 if { var(txn.unclear) -m found }\n");
}

/* ---- headers */

static bool is_token(const char *text)
{
    static const char token[] = "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz"
                                "ABCDEFGHIJKLMNOPQRSTUVWXYZ";

    return *text && strspn(text, token) == strlen(text);
}

static void append_header(struct buffer *out, const Elbv2__HttpHeaderConditionConfig *header)
{
    if (!header->http_header_name || !is_token(header->http_header_name)) {
        buffer_append_text(out, "always_false"); /* No request has such a header. */
        return;
    }
    buffer_append_text(out, "req.fhdr(");
    word_append_argument(out, header->http_header_name);
    append_values(out, ") -i", (struct values){header->values, header->n_values}, WILDCARD_WHOLE);
}

/* ---- queries */

static void append_query(struct buffer *out, const Elbv2__QueryStringConditionConfig *query)
{
    buffer_append_text(out, "query -i -m reg --");
    for (size_t i = 0; i < query->n_values; i++) {
        const Elbv2__QueryStringKeyValuePair *pair = query->values[i];
        scope(buffer_fini) struct buffer before = {0};

        buffer_append_text(&before, "(?:\\A|&)");
        if (pair->key && *pair->key) {
            wildcard_append(&before, pair->key, WILDCARD_PAIR);
            buffer_append_text(&before, "=");
        } else {
            buffer_append_text(&before, "(?:[^&=]*=)?");
        }
        append_pattern(out, buffer_text(&before), pair->value ? pair->value : "", WILDCARD_PAIR,
                       "(?:&|\\z)");
    }
}

/* ---- addresses */

static bool is_prefix(const char *text, long max_bits)
{
    char *end;
    long bits = strtol(text, &end, 10);

    return *text >= '0' && *text <= '9' && !*end && bits <= max_bits;
}

static bool is_network(const char *text)
{
    scope(text_free) char *address = mem_string(text);
    char *slash = strchr(address, '/');
    uint8_t bytes[16];
    bool is_ipv4;

    if (slash)
        *slash = '\0';
    is_ipv4 = inet_pton(AF_INET, address, bytes) == 1;
    if (!is_ipv4 && inet_pton(AF_INET6, address, bytes) != 1)
        return false;
    return !slash || is_prefix(slash + 1, is_ipv4 ? 32 : 128);
}

static void append_sources(struct buffer *out, const Elbv2__SourceIpConditionConfig *sources)
{
    size_t valid_count = 0;

    for (size_t i = 0; i < sources->n_values; i++)
        if (is_network(sources->values[i]))
            buffer_append_format(out, "%s %s", valid_count++ ? "" : "src --", sources->values[i]);
    if (!valid_count)
        buffer_append_text(out, "always_false");
}

/* ---- whole conditions */

static void append_condition(struct buffer *out, const Elbv2__RuleCondition *condition)
{
    const struct values old = {condition->values, condition->n_values};
    const char *field = condition->field ? condition->field : "";

    if (strcmp(field, "host-header") == 0)
        append_values(out, "req.fhdr(host) -i", VALUES(condition->host_header_config, old),
                      WILDCARD_HOST);
    else if (strcmp(field, "path-pattern") == 0)
        append_path(out, VALUES(condition->path_pattern_config, old));
    else if (strcmp(field, "http-request-method") == 0)
        append_values(out, "method", VALUES(condition->http_request_method_config, old),
                      WILDCARD_WHOLE);
    else if (condition->http_header_config)
        append_header(out, condition->http_header_config);
    else if (condition->query_string_config)
        append_query(out, condition->query_string_config);
    else if (condition->source_ip_config)
        append_sources(out, condition->source_ip_config);
    else
        buffer_append_text(out, "always_false");
}

void conditions_append(struct buffer *out, const Balancer__Rule *rule, size_t n)
{
    for (size_t i = 0; i < rule->n_conditions; i++) {
        buffer_append_format(out, "    acl r%zu.%zu ", n, i);
        append_condition(out, rule->conditions[i]);
        buffer_append_text(out, "\n");
    }
}
