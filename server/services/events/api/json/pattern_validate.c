/* Validates patterns. */
#include <string.h>

#include "server/base/mem.h"
#include "server/model/network/cidr.h"
#include "server/services/events/api/json/pattern.h"

enum { DEPTH_MAX = 10 };

const struct pattern_dialect event_patterns = {.is_nested = true};

struct validation {
    const struct pattern_dialect *dialect;
    unsigned leaves;
    double combinations;
    char *error;
};

/* Record the first error. Takes ownership of `error`. */
static bool refuse(struct validation *validation, char *error)
{
    if (validation->error)
        free(error);
    else
        validation->error = error;
    return false;
}

/* Return the key of an object with exactly one member, or "" for any other value. */
static const char *operator_of(const json_t *value)
{
    return json_object_size(value) == 1
               ? json_object_iter_key(json_object_iter((json_t *)(uintptr_t)value))
               : "";
}

static bool is_comparison(const char *text)
{
    static const char *const known[] = {"=", "<", "<=", ">", ">="};

    for (size_t i = 0; text && i < sizeof known / sizeof *known; i++)
        if (strcmp(known[i], text) == 0)
            return true;
    return false;
}

/* ["=", 3] or [">", 0, "<=", 150] */
static bool check_numeric(struct validation *validation, const json_t *list)
{
    size_t count = json_array_size(list);
    bool is_valid = count == 2 || count == 4;

    for (size_t i = 0; is_valid && i < count; i += 2)
        is_valid = is_comparison(json_string_value(json_array_get(list, i))) &&
                   json_is_number(json_array_get(list, i + 1));
    return is_valid ||
           refuse(validation, mem_string("Value of numeric must be one or two of =, <, <=, > "
                                         "and >=, each with a number"));
}

static bool is_affix(const char *kind)
{
    return strcmp(kind, "prefix") == 0 || strcmp(kind, "suffix") == 0;
}

static bool is_string_operator(const char *kind)
{
    return is_affix(kind) || strcmp(kind, "equals-ignore-case") == 0 ||
           strcmp(kind, "wildcard") == 0;
}

/* Return whether `value` is a string (or, with `numbers`, a number), or a non-empty array of
 * those. */
static bool is_one_or_list(const json_t *value, bool numbers)
{
    size_t count = json_is_array(value) ? json_array_size(value) : 1;

    for (size_t i = 0; i < count; i++) {
        const json_t *one = json_is_array(value) ? json_array_get(value, i) : value;

        if (!json_is_string(one) && !(numbers && json_is_number(one)))
            return false;
    }
    return count > 0;
}

static bool check_anything_but(struct validation *validation, const json_t *value)
{
    const char *kind = operator_of(value);

    if (is_string_operator(kind) ? is_one_or_list(json_object_get(value, kind), false)
                                 : is_one_or_list(value, true))
        return true;
    return refuse(validation,
                  mem_string("Value of anything-but must be a string, a number, a list of them, or "
                             "an object with prefix, suffix, wildcard or equals-ignore-case"));
}

static bool check_string_operand(struct validation *validation, const char *kind,
                                 const json_t *operand)
{
    if (is_affix(kind) && strcmp(operator_of(operand), "equals-ignore-case") == 0)
        operand = json_object_get(operand, "equals-ignore-case");
    return json_is_string(operand) ||
           refuse(validation, mem_format("%s match pattern must be a string", kind));
}

static bool check_match_value(struct validation *validation, const json_t *value)
{
    const char *kind = operator_of(value);
    const json_t *operand = json_object_get(value, kind);
    struct cidr block;

    if (!json_is_object(value) && !json_is_array(value))
        return true;
    if (!operand)
        return refuse(validation, mem_string("Match value must be String, number, true, false, or "
                                             "null, or an object with one operator"));
    if (is_string_operator(kind))
        return check_string_operand(validation, kind, operand);
    if (strcmp(kind, "exists") == 0)
        return json_is_boolean(operand) ||
               refuse(validation, mem_string("exists match pattern must be either true or false."));
    if (strcmp(kind, "cidr") == 0)
        return (json_is_string(operand) && cidr_parse(json_string_value(operand), &block)) ||
               refuse(validation, mem_string("cidr must be a CIDR block such as 10.0.0.0/24"));
    if (strcmp(kind, "numeric") == 0)
        return check_numeric(validation, operand);
    if (strcmp(kind, "anything-but") == 0)
        return check_anything_but(validation, operand);
    return refuse(validation, mem_format("Cais does not support the match type %.32s", kind));
}

static bool check_object(struct validation *validation, const json_t *pattern, unsigned depth);

static bool check_choices(struct validation *validation, const json_t *choices, unsigned depth)
{
    const json_t *choice;
    size_t i;

    if (json_array_size(choices) < 2)
        return refuse(validation, mem_string("$or must be a list of at least two patterns"));
    json_array_foreach(choices, i,
                       choice) if (!check_object(validation, choice, depth)) return false;
    validation->combinations *= (double)json_array_size(choices);
    return true;
}

static bool check_member(struct validation *validation, const char *name, const json_t *values,
                         unsigned depth)
{
    const json_t *value;
    size_t i;

    if (strcmp(name, "$or") == 0 && json_is_object(json_array_get(values, 0)))
        return check_choices(validation, values, depth);
    if (json_is_object(values) && validation->dialect->is_nested)
        return check_object(validation, values, depth);
    if (json_is_object(values))
        return refuse(validation,
                      mem_string("Filter policy scope MessageAttributes does not support "
                                 "nested filter policy"));
    if (json_array_size(values) == 0)
        return refuse(validation,
                      mem_format("\"%.64s\" must be an object or an array with values", name));
    validation->leaves++;
    validation->combinations *= (double)json_array_size(values);
    json_array_foreach(values, i, value) if (!check_match_value(validation, value)) return false;
    return true;
}

static bool check_object(struct validation *validation, const json_t *pattern, unsigned depth)
{
    const struct pattern_dialect *dialect = validation->dialect;
    const char *name;
    json_t *values;

    if (!json_is_object(pattern))
        return refuse(validation, mem_string("failed to parse JSON: a pattern must be an object"));
    if (depth > DEPTH_MAX)
        return refuse(validation,
                      mem_format("a pattern can be nested at most %d levels deep", DEPTH_MAX));
    json_object_foreach((json_t *)(uintptr_t)pattern, name, values)
    {
        if (!check_member(validation, name, values, depth + 1))
            return false;
        if (dialect->leaves > 0 && (validation->combinations > dialect->combinations ||
                                    validation->leaves > dialect->leaves))
            return refuse(validation, mem_format("Filter policy is too complex: it can have at "
                                                 "most %u keys and %u combinations of values",
                                                 dialect->leaves, dialect->combinations));
    }
    return true;
}

char *event_pattern_error(const struct pattern_dialect *dialect, const json_t *pattern)
{
    struct validation validation = {.dialect = dialect, .combinations = 1};

    check_object(&validation, pattern, 0);
    return validation.error;
}
