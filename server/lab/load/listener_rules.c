#include "server/lab/load/listener_rules.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/reply.h"

/* ---- conditions */

/* Return the values of a condition, in its new or its old form. */
static const json_t *condition_values(const json_t *condition)
{
    const char *key;
    const json_t *config;

    json_object_foreach((json_t *)condition, key, config)
    {
        if (text_ends_with(key, "Config") && json_object_get(config, "Values"))
            return json_object_get(config, "Values");
    }
    return json_object_get(condition, "Values");
}

static const char *header_name(const json_t *condition)
{
    return reply_text(json_object_get(condition, "HttpHeaderConfig"), "HttpHeaderName");
}

/* Return a value of a query condition as KEY=VALUE. The caller frees the result. */
static char *query_pattern(const json_t *pair)
{
    const char *key = reply_text(pair, "Key"), *value = reply_text(pair, "Value");

    return mem_format("%s=%s", key && *key ? key : "*", value ? value : "");
}

/* Return whether one of the parts of `text`, between the separators, matches. */
static bool has_matching_part(const char *pattern, const char *text, const char *separators)
{
    scope(text_free) char *copy = mem_string(text);

    for (char *rest = copy; rest;)
        if (fnmatch(pattern, strsep(&rest, separators), FNM_NOESCAPE | FNM_CASEFOLD) == 0)
            return true;
    return false;
}

static bool value_matches(const json_t *condition, const json_t *value,
                          const struct service_entry *request)
{
    const char *field = reply_text(condition, "Field"), *text = json_string_value(value);
    const char *query = strchrnul(request->path, '?');
    scope(text_free) char *path = mem_format("%.*s", (int)(query - request->path), request->path);
    scope(text_free) char *pattern = NULL;

    if (!text) {
        pattern = query_pattern(value);
        return *query && has_matching_part(pattern, query + 1, "&");
    }
    if (header_name(condition)) {
        pattern = mem_format("%s: %s", header_name(condition), text);
        return has_matching_part(pattern, request->headers, "\r\n");
    }
    if (text_equals(field, "host-header"))
        return has_matching_part(text, request->host, "");
    if (text_equals(field, "path-pattern"))
        return fnmatch(text, path, FNM_NOESCAPE) == 0;
    if (text_equals(field, "source-ip"))
        return text_starts_with(text, "127.") || strcmp(text, "0.0.0.0/0") == 0;
    return strcmp(text, "GET") == 0;
}

static bool rule_matches(const json_t *rule, const struct service_entry *request)
{
    const json_t *condition;
    size_t i;

    json_array_foreach(json_object_get(rule, "Conditions"), i, condition)
    {
        const json_t *values = condition_values(condition);
        bool matches = false;

        for (size_t k = 0; k < json_array_size(values); k++)
            matches |= value_matches(condition, json_array_get(values, k), request);
        if (!matches)
            return false;
    }
    return true;
}

static uint64_t rule_priority(const json_t *rule)
{
    const char *text = reply_text(rule, "Priority");

    return text && strcmp(text, "default") != 0 ? number_prefix(text) : UINT64_MAX;
}

static const json_t *deciding_rule(const json_t *rules, const struct service_entry *request)
{
    const json_t *rule, *first = NULL;
    size_t i;

    json_array_foreach(rules, i, rule)
    {
        if ((!first || rule_priority(rule) < rule_priority(first)) && rule_matches(rule, request))
            first = rule;
    }
    return first;
}

/* ---- actions */

void rules_add_group(char list[ENTRY_GROUPS_SIZE], const char *arn)
{
    size_t len = strlen(list);

    snprintf(list + len, ENTRY_GROUPS_SIZE - len, "%s ",
             strrchr(arn, '/') ? strrchr(arn, '/') + 1 : arn);
}

/* Return whether the rule gives the service any requests, and list the other groups that it has. */
static bool rule_forwards(const json_t *rule, const json_t *groups, char *out_siblings)
{
    const json_t *action = json_array_get(json_object_get(rule, "Actions"), 0), *share;
    const json_t *shares =
        json_object_get(json_object_get(action, "ForwardConfig"), "TargetGroups");
    const char *only = reply_text(action, "TargetGroupArn");
    bool forwards = only && json_object_get(groups, only);
    size_t i;

    *out_siblings = '\0';
    json_array_foreach(shares, i, share)
    {
        const char *arn = reply_text(share, "TargetGroupArn");
        bool is_off = json_object_get(share, "Weight") && reply_number(share, "Weight") == 0;

        if (arn && json_object_get(groups, arn))
            forwards |= !is_off;
        else if (arn && !is_off)
            rules_add_group(out_siblings, arn);
    }
    return forwards;
}

/* ---- requests that fit a rule */

/* Append a string that matches the pattern, without the characters that would end a line. */
static void append_example(struct buffer *out, const char *pattern, const char *for_star)
{
    for (const char *at = pattern; *at; at++)
        if (*at == '*' || *at == '?')
            buffer_append_text(out, *at == '*' ? for_star : "a");
        else if ((unsigned char)*at >= ' ')
            buffer_append(out, at, 1);
}

static void add_examples(json_t *out, const json_t *patterns, bool are_paths)
{
    for (size_t i = 0; i < json_array_size(patterns); i++) {
        const char *pattern = json_string_value(json_array_get(patterns, i));
        scope(buffer_fini) struct buffer example = {0};

        if (!pattern || strchr(pattern, ' '))
            continue;
        buffer_append_text(&example, are_paths && *pattern != '/' ? "/" : "");
        append_example(&example, pattern, are_paths ? "" : "www");
        json_array_append_new(out, reply_string(buffer_text(&example)));
    }
}

/* The parts of requests that may fit a rule. Each array has the most natural one first. */
struct candidates {
    json_t *hosts, *paths;
    struct buffer query, headers;
};

static void add_condition(struct candidates *candidates, const json_t *condition)
{
    const json_t *values = condition_values(condition), *first = json_array_get(values, 0);

    if (reply_has_text(condition, "Field", "host-header")) {
        add_examples(candidates->hosts, values, false);
    } else if (reply_has_text(condition, "Field", "path-pattern")) {
        add_examples(candidates->paths, values, true);
    } else if (header_name(condition) && json_is_string(first)) {
        append_example(&candidates->headers, header_name(condition), "*");
        buffer_append_text(&candidates->headers, ": ");
        append_example(&candidates->headers, json_string_value(first), "a");
        buffer_append_text(&candidates->headers, "\r\n");
    } else if (json_is_object(first)) {
        scope(text_free) char *pattern = query_pattern(first);

        buffer_append_text(&candidates->query, candidates->query.len > 0 ? "&" : "?");
        append_example(&candidates->query, strchr(pattern, ' ') ? "" : pattern, "a");
    }
}

/* The last host and the last path are those that fit the rule best. */
static void candidates_init(struct candidates *candidates, const struct rules_query *query,
                            const json_t *rule)
{
    const json_t *conditions = json_object_get(rule, "Conditions");

    *candidates = (struct candidates){.hosts = json_array(), .paths = json_pack("[s]", "/")};
    add_examples(candidates->hosts, query->names, false);
    json_array_append_new(candidates->hosts, json_string(""));
    if (query->health_path && !strchr(query->health_path, ' '))
        json_array_append_new(candidates->paths, reply_string(query->health_path));
    for (size_t i = 0; i < json_array_size(conditions); i++)
        add_condition(candidates, json_array_get(conditions, i));
    if (candidates->headers.len >= ENTRY_HEADERS_SIZE)
        buffer_clear(&candidates->headers);
}

static void candidates_fini(struct candidates *candidates)
{
    json_decref(candidates->hosts);
    json_decref(candidates->paths);
    buffer_fini(&candidates->query);
    buffer_fini(&candidates->headers);
}

static void set_request(struct service_entry *out, const struct rules_query *query,
                        struct candidates *candidates, size_t host, size_t path)
{
    snprintf(out->host, sizeof out->host, "%s",
             query->host ? query->host
                         : json_string_value(json_array_get(candidates->hosts, host)));
    snprintf(out->path, sizeof out->path, "%s%s",
             query->path ? query->path : json_string_value(json_array_get(candidates->paths, path)),
             query->path ? "" : buffer_text(&candidates->query));
    snprintf(out->headers, sizeof out->headers, "%s", buffer_text(&candidates->headers));
}

/* An earlier rule may take a request that fits this one. */
static void try_rule(const struct rules_query *query, const json_t *rule, struct service_entry *out)
{
    struct candidates candidates;

    candidates_init(&candidates, query, rule);
    for (size_t path = 0; path < json_array_size(candidates.paths) && !out->is_routed; path++) {
        for (size_t host = 0; host < json_array_size(candidates.hosts) && !out->is_routed; host++) {
            set_request(out, query, &candidates, host, path);
            out->takes_get |= rule_matches(rule, out);
            out->is_routed =
                rule_forwards(deciding_rule(query->rules, out), query->groups, out->siblings);
        }
    }
    candidates_fini(&candidates);
}

/* The default rule comes last, and is tried first because it needs the plainest request. */
bool rules_find_request(const struct rules_query *query, struct service_entry *out)
{
    size_t count = json_array_size(query->rules);
    bool is_found = false;

    out->is_routed = out->takes_get = false;
    for (size_t i = 0; i < count && !out->is_routed; i++) {
        const json_t *rule = json_array_get(query->rules, (i + count - 1) % count);
        char unused[ENTRY_GROUPS_SIZE];

        if (!rule_forwards(rule, query->groups, unused))
            continue;
        is_found = true;
        try_rule(query, rule, out);
    }
    if (!out->is_routed)
        *out->siblings = '\0';
    return is_found;
}
