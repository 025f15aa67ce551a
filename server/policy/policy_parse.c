/*
 * From a document's text to what decisions are made with.
 */
#include <ctype.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "proto/base/mem.h"
#include "proto/limits/access.h"
#include "server/policy/keys.h"
#include "server/policy/policy_inner.h"
#include "server/policy/reading.h"

enum { ARENA_BLOCK = 2048 }; /* Most documents are short. */

/* json_decref() takes NULL. */
SCOPED(json_t *, json_decref);

/* ---- elements, each of which returns false if it was refused */

/* Whether a text, up to its end, has letters, digits and these others only. */
static bool is_of(const char *text, const char *end, const char *others)
{
    while (text < end && (isalnum((unsigned char)*text) || strchr(others, *text)))
        text++;
    return text == end;
}

static bool check_action(struct reading *reading, const char *text)
{
    const char *colon = strchr(text, ':'), *end = text + strlen(text);

    if (strcmp(text, "*") == 0)
        return true;
    if (!colon || colon == text || !colon[1] || !is_of(colon + 1, end, "-*?"))
        return refuse(reading, "Action \"%.128s\" is not like ecs:RunTask", text);
    return strncmp(text, "*:", 2) == 0 || is_of(text, colon, "-") ||
           refuse(reading, "Action \"%.128s\" names its service in part", text);
}

static bool parse_action(struct reading *reading, const char *text, struct glob *out)
{
    char *lower = reading_take(reading, strlen(text) + 1, 1);
    const char *why;

    if (!check_action(reading, text))
        return false;
    if (reading->kind == POLICY_TRUST && strncasecmp(text, "sts:", 4) != 0)
        return refuse(reading, "Action \"%.128s\": a trust policy is about sts:AssumeRole", text);
    for (size_t i = 0; text[i]; i++)
        lower[i] = (char)tolower((unsigned char)text[i]);
    return glob_parse(lower, GLOB_WILDCARDS, reading->arena, out, &why);
}

/* Refuse an ARN that could match nothing, or whose service is not a plain name. */
static bool check_resource(struct reading *reading, const char *text)
{
    const char *service = strncmp(text, "arn:", 4) == 0 ? strchr(text + 4, ':') : NULL;

    if (!service)
        return refuse(reading, "Resource \"%.128s\" is neither an ARN nor \"*\"", text);
    service++;
    if (strcspn(service, "*?$") < strcspn(service, ":") || *service == ':')
        return refuse(reading, "Resource \"%.128s\": an ARN names its service in full", text);
    return true;
}

static bool parse_resource(struct reading *reading, const char *text, struct glob *out)
{
    unsigned variables = reading->has_variables ? GLOB_VARIABLES : 0;
    const char *why;

    if (strcmp(text, "*") != 0 && !check_resource(reading, text))
        return false;
    if (!glob_parse(text, GLOB_WILDCARDS | variables, reading->arena, out, &why))
        return refuse(reading, "Resource \"%.128s\": %s", text, why);
    if (glob_arn_resource(out) == 0 && text[strlen(text) - 1] != '*')
        return refuse(reading, "Resource \"%.128s\": an ARN has six parts, or ends with *", text);
    return !glob_has_variable_before(out, glob_arn_resource(out)) ||
           refuse(reading, "Resource \"%.128s\": a variable stands behind the fifth colon", text);
}

typedef bool parse_glob(struct reading *reading, const char *text, struct glob *out);

static bool parse_globs(struct reading *reading, const char *name, json_t *json, parse_glob *parse,
                        struct globs *out)
{
    struct glob *items;
    size_t count;

    if (!reading_count(reading, name, json, &count))
        return false;
    items = reading_take(reading, count, sizeof *items);
    for (size_t i = 0; i < count; i++) {
        const char *text = json_string_value(many_at(json, i));

        if (!text)
            return refuse(reading, "%s is a string or a list of them", name);
        if (!parse(reading, text, &items[i]))
            return false;
    }
    *out = (struct globs){items, count, strncmp(name, "Not", 3) == 0};
    return true;
}

static bool parse_sid(struct reading *reading, json_t *json, struct statement *out)
{
    const char *sid = json_string_value(json);

    if (!sid)
        return refuse(reading, "Sid is a string");
    for (const char *at = sid; *at && reading->kind != POLICY_RESOURCE; at++)
        if (!isalnum((unsigned char)*at))
            return refuse(reading, "Sid \"%.128s\" has letters and digits only", sid);
    out->sid = *sid ? reading_copy(reading, sid) : NULL;
    return true;
}

static bool parse_effect(struct reading *reading, json_t *json, struct statement *out)
{
    const char *effect = json_string_value(json);

    out->is_deny = effect && strcmp(effect, "Deny") == 0;
    return out->is_deny || (effect && strcmp(effect, "Allow") == 0) ||
           refuse(reading, "Effect is \"Allow\" or \"Deny\"");
}

/* ---- statements */

static bool parse_element(struct reading *reading, const char *name, json_t *json,
                          struct statement *out)
{
    if (strcmp(name, "Sid") == 0)
        return parse_sid(reading, json, out);
    if (strcmp(name, "Effect") == 0)
        return parse_effect(reading, json, out);
    if (strcmp(name, "Action") == 0 || strcmp(name, "NotAction") == 0)
        return parse_globs(reading, name, json, parse_action, &out->actions);
    if (strcmp(name, "Resource") == 0 || strcmp(name, "NotResource") == 0)
        return parse_globs(reading, name, json, parse_resource, &out->resources);
    if (strcmp(name, "Principal") == 0 || strcmp(name, "NotPrincipal") == 0)
        return principals_parse(reading, name, json, &out->principals);
    if (strcmp(name, "Condition") == 0)
        return conditions_parse(reading, json, &out->conditions);
    return refuse(reading, "there is no element \"%.64s\"", name);
}

/* Check that one of an element and its opposite is there if the kind of policy needs it, and none
 * if it must not have it. */
static bool check_pair(struct reading *reading, const json_t *json, const char *element,
                       bool is_needed)
{
    scope(text_free) char *opposite = mem_format("Not%s", element);
    bool has = json_object_get(json, element), has_opposite = json_object_get(json, opposite);

    if (has && has_opposite)
        return refuse(reading, "%s and %s exclude each other", element, opposite);
    if (is_needed && !has && !has_opposite)
        return refuse(reading, "%s is missing", element);
    if (!is_needed && (has || has_opposite))
        return refuse(reading, "%s has no place in %s", has ? element : opposite,
                      reading->kind == POLICY_TRUST ? "a role's trust policy"
                                                    : "an identity's policy");
    return true;
}

static bool check_elements(struct reading *reading, const json_t *json,
                           const struct statement *statement)
{
    if (!json_object_get(json, "Effect"))
        return refuse(reading, "Effect is missing");
    if (!check_pair(reading, json, "Action", true) ||
        !check_pair(reading, json, "Resource", reading->kind != POLICY_TRUST) ||
        !check_pair(reading, json, "Principal", reading->kind != POLICY_IDENTITY))
        return false;
    if (statement->principals.is_except && reading->kind == POLICY_TRUST)
        return refuse(reading, "NotPrincipal has no place in a role's trust policy");
    return !statement->principals.is_except || statement->is_deny ||
           refuse(reading, "NotPrincipal with Allow would allow everybody else");
}

static bool parse_statement(struct reading *reading, json_t *json, struct statement *out)
{
    const char *name;
    json_t *element;

    if (!json_is_object(json))
        return refuse(reading, "a statement is an object");
    json_object_foreach(json, name, element)
    {
        if (!parse_element(reading, name, element, out))
            return false;
    }
    return check_elements(reading, json, out);
}

static bool parse_statements(struct reading *reading, json_t *json, struct policy *policy)
{
    struct statement *statements;

    if (!json || many_count(json) == 0)
        return refuse(reading, "A policy needs a Statement");
    if (many_count(json) > LIMIT_POLICY_STATEMENTS)
        return refuse(reading, "A policy has at most %u statements", LIMIT_POLICY_STATEMENTS);
    policy->count = many_count(json);
    policy->statements = statements = reading_take(reading, policy->count, sizeof *statements);
    for (size_t i = 0; i < policy->count; i++) {
        reading->statement = i + 1;
        if (!parse_statement(reading, many_at(json, i), &statements[i]))
            return false;
        for (size_t n = 0; n < i && statements[i].sid; n++)
            if (statements[n].sid && strcmp(statements[n].sid, statements[i].sid) == 0)
                return refuse(reading, "Sid \"%.128s\" is taken by statement %zu",
                              statements[i].sid, n + 1);
    }
    return true;
}

/* ---- documents */

static bool parse_version(struct reading *reading, const json_t *json)
{
    const char *version = json ? json_string_value(json) : "2008-10-17";

    reading->has_variables = version && strcmp(version, "2012-10-17") == 0;
    return reading->has_variables || (version && strcmp(version, "2008-10-17") == 0) ||
           refuse(reading, "Version is 2012-10-17 or 2008-10-17");
}

static bool parse_document(struct reading *reading, json_t *json, struct policy *policy)
{
    const char *name;
    json_t *element;

    if (!json_is_object(json))
        return refuse(reading, "A policy is a JSON object");
    json_object_foreach(json, name, element)
    {
        if (strcmp(name, "Id") == 0 && !json_is_string(element))
            return refuse(reading, "Id is a string");
        if (strcmp(name, "Version") != 0 && strcmp(name, "Id") != 0 &&
            strcmp(name, "Statement") != 0)
            return refuse(reading, "A policy has no element \"%.64s\"", name);
    }
    return parse_version(reading, json_object_get(json, "Version")) &&
           parse_statements(reading, json_object_get(json, "Statement"), policy);
}

/* Load JSON, which editors may have begun with a byte order mark. */
static json_t *load(struct reading *reading, struct bytes text)
{
    static const char mark[] = "\xef\xbb\xbf";
    const char *begin = text.len > 0 ? text.base : "";
    bool is_marked = text.len >= strlen(mark) && memcmp(begin, mark, strlen(mark)) == 0;
    size_t skipped = is_marked ? strlen(mark) : 0;
    json_error_t error;
    json_t *json;

    if (text.len > LIMIT_POLICY_BYTES) {
        refuse(reading, "A policy has at most %u bytes", LIMIT_POLICY_BYTES);
        return NULL;
    }
    json = json_loadb(begin + skipped, text.len - skipped, JSON_REJECT_DUPLICATES, &error);
    if (!json)
        refuse(reading, "Line %d, column %d: %s", error.line, error.column, error.text);
    return json;
}

static size_t count_chars(struct bytes text)
{
    const unsigned char *at = text.base;
    size_t count = 0;

    for (size_t i = 0; i < text.len; i++)
        count += (at[i] & 0xc0) != 0x80 && !strchr(" \t\r\n", at[i]);
    return count;
}

int policy_parse(struct bytes text, enum policy_kind kind, struct policy **out, char **out_why)
{
    scope(policy_free) struct policy *policy = mem_new(struct policy);
    struct reading reading = {.kind = kind, .arena = &policy->arena};
    scope(json_decref) json_t *json = load(&reading, text);

    policy->arena.block_bytes = ARENA_BLOCK;
    policy->kind = kind;
    policy->chars = count_chars(text);
    if (!json || !parse_document(&reading, json, policy)) {
        *out_why = reading.why;
        return POLICY_MALFORMED;
    }
    *out = steal(policy);
    return 0;
}

void policy_free(struct policy *policy)
{
    if (policy)
        arena_fini(&policy->arena);
    free(policy);
}

void policy_each_key(const struct policy *policy, policy_key_seen *seen, void *context)
{
    for (size_t i = 0; i < policy->count; i++) {
        const struct statement *statement = &policy->statements[i];

        for (size_t n = 0; n < statement->resources.count; n++)
            glob_each_key(&statement->resources.items[n], seen, context);
        conditions_each_key(&statement->conditions, seen, context);
    }
}

const char *policy_unsupported_key(const struct policy *policy, bool in_deny_only)
{
    const char *key = NULL;

    if (!in_deny_only)
        policy_each_key(policy, key_note_unsupported, &key);
    for (size_t i = 0; i < policy->count && !key; i++)
        if (policy->statements[i].is_deny)
            key = conditions_unsupported_key(&policy->statements[i].conditions);
    return key;
}

const char *policy_deleted_principal(const struct policy *policy)
{
    const char *id = NULL;

    for (size_t i = 0; i < policy->count && !id; i++)
        id = principals_deleted(&policy->statements[i].principals);
    return id;
}

size_t policy_chars(const struct policy *policy)
{
    return policy->chars;
}
