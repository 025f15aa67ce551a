/*
 * Parses a policy document into the form that is evaluated.
 */
#include <ctype.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "proto/limits/access.h"
#include "server/base/bom.h"
#include "server/base/mem.h"
#include "server/policy/keys.h"
#include "server/policy/policy_internal.h"
#include "server/policy/policy_parser.h"

enum { ARENA_BLOCK = 2048 }; /* Most documents are short. */

/* json_decref() accepts NULL. */
SCOPED(json_t *, json_decref);

/* ---- elements; each parser returns false if the element was refused */

/* Return whether the string up to `end` has only letters, digits and the characters in `others`. */
static bool consists_of(const char *text, const char *end, const char *others)
{
    while (text < end && (isalnum((unsigned char)*text) || strchr(others, *text)))
        text++;
    return text == end;
}

static bool check_action(struct policy_parser *parser, const char *text)
{
    const char *colon = strchr(text, ':'), *end = text + strlen(text);

    if (strcmp(text, "*") == 0)
        return true;
    if (!colon || colon == text || !colon[1] || !consists_of(colon + 1, end, "-*?"))
        return refuse(parser, "Action \"%.128s\" must have the form ecs:RunTask", text);
    return strncmp(text, "*:", 2) == 0 || consists_of(text, colon, "-") ||
           refuse(parser, "Action \"%.128s\" must name its service in full", text);
}

static bool parse_action(struct policy_parser *parser, const char *text, struct glob *out)
{
    char *lower = policy_parser_alloc(parser, strlen(text) + 1, 1);
    const char *error;

    if (!check_action(parser, text))
        return false;
    if (parser->kind == POLICY_TRUST && strncasecmp(text, "sts:", 4) != 0)
        return refuse(
            parser,
            "Action \"%.128s\": a trust policy may only have sts: actions, such as sts:AssumeRole",
            text);
    for (size_t i = 0; text[i]; i++)
        lower[i] = (char)tolower((unsigned char)text[i]);
    return glob_parse(lower, GLOB_WILDCARDS, parser->arena, out, &error);
}

/* Refuse an ARN that could match nothing, or whose service is not a plain name. */
static bool check_resource(struct policy_parser *parser, const char *text)
{
    const char *service = strncmp(text, "arn:", 4) == 0 ? strchr(text + 4, ':') : NULL;

    if (!service)
        return refuse(parser, "Resource \"%.128s\" is neither an ARN nor \"*\"", text);
    service++;
    if (strcspn(service, "*?$") < strcspn(service, ":") || *service == ':')
        return refuse(parser, "Resource \"%.128s\": an ARN must name its service in full", text);
    return true;
}

static bool parse_resource(struct policy_parser *parser, const char *text, struct glob *out)
{
    unsigned variables = parser->has_variables ? GLOB_VARIABLES : 0;
    const char *error;

    if (strcmp(text, "*") != 0 && !check_resource(parser, text))
        return false;
    if (!glob_parse(text, GLOB_WILDCARDS | variables, parser->arena, out, &error))
        return refuse(parser, "Resource \"%.128s\": %s", text, error);
    if (glob_arn_resource(out) == 0 && text[strlen(text) - 1] != '*')
        return refuse(parser, "Resource \"%.128s\": an ARN must have six parts, or end with *",
                      text);
    return !glob_has_variable_before(out, glob_arn_resource(out)) ||
           refuse(parser, "Resource \"%.128s\": a variable must come after the fifth colon", text);
}

typedef bool parse_glob(struct policy_parser *parser, const char *text, struct glob *out);

static bool parse_globs(struct policy_parser *parser, const char *name, json_t *json,
                        parse_glob *parse, struct globs *out)
{
    struct glob *items;
    size_t count;

    if (!policy_parser_count(parser, name, json, &count))
        return false;
    items = policy_parser_alloc(parser, count, sizeof *items);
    for (size_t i = 0; i < count; i++) {
        const char *text = json_string_value(many_at(json, i));

        if (!text)
            return refuse(parser, "%s must be a string or a list of strings", name);
        if (!parse(parser, text, &items[i]))
            return false;
    }
    *out = (struct globs){items, count, strncmp(name, "Not", 3) == 0};
    return true;
}

static bool parse_sid(struct policy_parser *parser, json_t *json, struct statement *out)
{
    const char *sid = json_string_value(json);

    if (!sid)
        return refuse(parser, "Sid must be a string");
    for (const char *at = sid; *at && parser->kind != POLICY_RESOURCE; at++)
        if (!isalnum((unsigned char)*at))
            return refuse(parser, "Sid \"%.128s\" must have letters and digits only", sid);
    out->sid = *sid ? policy_parser_copy(parser, sid) : NULL;
    return true;
}

static bool parse_effect(struct policy_parser *parser, json_t *json, struct statement *out)
{
    const char *effect = json_string_value(json);

    out->is_deny = effect && strcmp(effect, "Deny") == 0;
    return out->is_deny || (effect && strcmp(effect, "Allow") == 0) ||
           refuse(parser, "Effect must be \"Allow\" or \"Deny\"");
}

/* ---- statements */

static bool parse_element(struct policy_parser *parser, const char *name, json_t *json,
                          struct statement *out)
{
    if (strcmp(name, "Sid") == 0)
        return parse_sid(parser, json, out);
    if (strcmp(name, "Effect") == 0)
        return parse_effect(parser, json, out);
    if (strcmp(name, "Action") == 0 || strcmp(name, "NotAction") == 0)
        return parse_globs(parser, name, json, parse_action, &out->actions);
    if (strcmp(name, "Resource") == 0 || strcmp(name, "NotResource") == 0)
        return parse_globs(parser, name, json, parse_resource, &out->resources);
    if (strcmp(name, "Principal") == 0 || strcmp(name, "NotPrincipal") == 0)
        return principals_parse(parser, name, json, &out->principals);
    if (strcmp(name, "Condition") == 0)
        return conditions_parse(parser, json, &out->conditions);
    return refuse(parser, "there is no element \"%.64s\"", name);
}

/* Check that exactly one of an element and its Not form is present if this kind of policy needs it,
 * and neither otherwise. */
static bool check_pair(struct policy_parser *parser, const json_t *json, const char *element,
                       bool is_needed)
{
    scope(text_free) char *opposite = mem_format("Not%s", element);
    bool has = json_object_get(json, element), has_opposite = json_object_get(json, opposite);

    if (has && has_opposite)
        return refuse(parser, "%s and %s are mutually exclusive", element, opposite);
    if (is_needed && !has && !has_opposite)
        return refuse(parser, "%s is missing", element);
    if (!is_needed && (has || has_opposite))
        return refuse(parser, "%s is not allowed in %s", has ? element : opposite,
                      parser->kind == POLICY_TRUST ? "a role's trust policy"
                                                   : "an identity's policy");
    return true;
}

static bool check_elements(struct policy_parser *parser, const json_t *json,
                           struct statement *statement)
{
    bool omits_resource = parser->is_resource_optional && statement->resources.count == 0;

    statement->resources.is_except |= omits_resource; /* Everything except nothing. */
    if (!json_object_get(json, "Effect"))
        return refuse(parser, "Effect is missing");
    if (!check_pair(parser, json, "Action", true) ||
        !check_pair(parser, json, "Resource", parser->kind != POLICY_TRUST && !omits_resource) ||
        !check_pair(parser, json, "Principal", parser->kind != POLICY_IDENTITY))
        return false;
    if (statement->principals.is_except && parser->kind == POLICY_TRUST)
        return refuse(parser, "NotPrincipal is not allowed in a role's trust policy");
    return !statement->principals.is_except || statement->is_deny ||
           refuse(parser, "NotPrincipal with Allow would allow everybody else");
}

static bool parse_statement(struct policy_parser *parser, json_t *json, struct statement *out)
{
    const char *name;
    json_t *element;

    if (!json_is_object(json))
        return refuse(parser, "a statement must be an object");
    json_object_foreach(json, name, element)
    {
        if (!parse_element(parser, name, element, out))
            return false;
    }
    return check_elements(parser, json, out);
}

static bool parse_statements(struct policy_parser *parser, json_t *json, struct policy *policy)
{
    struct statement *statements;

    if (!json || many_count(json) == 0)
        return refuse(parser, "A policy needs a Statement");
    if (many_count(json) > LIMIT_POLICY_STATEMENTS)
        return refuse(parser, "A policy must have at most %u statements", LIMIT_POLICY_STATEMENTS);
    policy->count = many_count(json);
    policy->statements = statements =
        policy_parser_alloc(parser, policy->count, sizeof *statements);
    for (size_t i = 0; i < policy->count; i++) {
        parser->statement = i + 1;
        if (!parse_statement(parser, many_at(json, i), &statements[i]))
            return false;
        for (size_t n = 0; n < i && statements[i].sid; n++)
            if (statements[n].sid && strcmp(statements[n].sid, statements[i].sid) == 0)
                return refuse(parser, "Sid \"%.128s\" is already used by statement %zu",
                              statements[i].sid, n + 1);
    }
    return true;
}

/* ---- documents */

static bool parse_version(struct policy_parser *parser, const json_t *json)
{
    const char *version = json ? json_string_value(json) : "2008-10-17";

    parser->has_variables = version && strcmp(version, "2012-10-17") == 0;
    return parser->has_variables || (version && strcmp(version, "2008-10-17") == 0) ||
           refuse(parser, "Version must be 2012-10-17 or 2008-10-17");
}

static bool parse_document(struct policy_parser *parser, json_t *json, struct policy *policy)
{
    const char *name;
    json_t *element;

    if (!json_is_object(json))
        return refuse(parser, "A policy must be a JSON object");
    json_object_foreach(json, name, element)
    {
        if (strcmp(name, "Id") == 0 && !json_is_string(element))
            return refuse(parser, "Id must be a string");
        if (strcmp(name, "Version") != 0 && strcmp(name, "Id") != 0 &&
            strcmp(name, "Statement") != 0)
            return refuse(parser, "A policy has no element \"%.64s\"", name);
    }
    return parse_version(parser, json_object_get(json, "Version")) &&
           parse_statements(parser, json_object_get(json, "Statement"), policy);
}

/* Load JSON, skipping a byte order mark that an editor may have added. */
static json_t *load(struct policy_parser *parser, struct bytes text)
{
    struct bytes unmarked = bom_skip(text.len > 0 ? text : (struct bytes){"", 0});
    json_error_t error;
    json_t *json;

    if (text.len > LIMIT_POLICY_BYTES) {
        refuse(parser, "A policy must have at most %u bytes", LIMIT_POLICY_BYTES);
        return NULL;
    }
    json = json_loadb(unmarked.base, unmarked.len, JSON_REJECT_DUPLICATES, &error);
    if (!json)
        refuse(parser, "Line %d, column %d: %s", error.line, error.column, error.text);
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

static int parse_with(struct policy_parser parser, struct bytes text, struct policy **out,
                      char **out_error)
{
    scope(policy_free) struct policy *policy = mem_new(struct policy);
    scope(json_decref) json_t *json = load(&parser, text);

    policy->arena.block_bytes = ARENA_BLOCK;
    parser.arena = &policy->arena;
    policy->kind = parser.kind;
    policy->chars = count_chars(text);
    if (!json || !parse_document(&parser, json, policy)) {
        *out_error = parser.error;
        return POLICY_MALFORMED;
    }
    *out = steal(policy);
    return 0;
}

int policy_parse(struct bytes text, enum policy_kind kind, struct policy **out, char **out_error)
{
    return parse_with((struct policy_parser){.kind = kind}, text, out, out_error);
}

int policy_parse_attached(struct bytes text, struct policy **out, char **out_error)
{
    const struct policy_parser parser = {.kind = POLICY_RESOURCE, .is_resource_optional = true};

    return parse_with(parser, text, out, out_error);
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

static const char *unsupported_variable(const struct policy *policy)
{
    const char *key = NULL;

    for (size_t i = 0; i < policy->count; i++)
        for (size_t n = 0; n < policy->statements[i].resources.count; n++)
            glob_each_key(&policy->statements[i].resources.items[n], key_record_unsupported, &key);
    return key;
}

const char *policy_unsupported_key(const struct policy *policy, bool in_deny_only)
{
    const char *key = in_deny_only ? NULL : unsupported_variable(policy);

    for (size_t i = 0; i < policy->count && !key; i++)
        if (policy->statements[i].is_deny || !in_deny_only)
            key = conditions_unsupported_key(&policy->statements[i].conditions);
    return key;
}

char *policy_refusal(const struct policy *policy)
{
    const char *variable = unsupported_variable(policy), *key = variable;

    policy_each_key(policy, key_record_refused, &key);
    return key ? mem_format("The %s \"%.128s\" is not supported: Cais never sets it in a request. "
                            "Remove it; docs/reference/policies.md lists the supported keys.",
                            variable ? "variable" : "condition key", key)
               : NULL;
}

bool policy_is_public(const struct policy *policy)
{
    static const struct policy_principal anonymous;

    for (size_t i = 0; i < policy->count; i++) {
        const struct statement *statement = &policy->statements[i];

        if (!statement->is_deny &&
            principals_match(&statement->principals, &anonymous) != CONSENT_NONE &&
            !conditions_limit_callers(&statement->conditions))
            return true;
    }
    return false;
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
