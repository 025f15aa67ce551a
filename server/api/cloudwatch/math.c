/* A recursive descent parser that evaluates the expression as it goes. */
#include "server/api/cloudwatch/math.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "server/api/cloudwatch/math_internal.h"
#include "server/base/mem.h"

enum {
    DEPTH_MAX = 100, /* Maximum nesting, counted across expressions that refer to each other. */
    NAME_CHARS = 255,
    ARRAY_MAX = 500, /* Maximum series per array; equals the maximum queries per request. */
};

void math_fail(struct math *math, const char *error)
{
    if (!*math->error)
        snprintf(math->error, sizeof math->error, "%s", error);
}

/* ---- tokens */

static void skip_space(struct math *math)
{
    while (isspace((unsigned char)*math->at))
        math->at++;
}

/* Consume `token` if it comes next, and return whether it did. */
static bool consume(struct math *math, const char *token)
{
    size_t len = strlen(token);

    skip_space(math);
    if (strncmp(math->at, token, len) != 0 ||
        (isalpha((unsigned char)*token) &&
         (isalnum((unsigned char)math->at[len]) || math->at[len] == '_')))
        return false;
    math->at += len;
    return true;
}

static void expect(struct math *math, const char *token)
{
    if (!consume(math, token) && !*math->error)
        snprintf(math->error, sizeof math->error, "%s is missing before \"%.20s\"", token,
                 math->at);
}

/* Consume an id or a function name. `out` is "" if there is none. */
static void consume_name(struct math *math, char out[NAME_CHARS + 1])
{
    size_t len = 0;

    skip_space(math);
    while (len < NAME_CHARS && (isalnum((unsigned char)math->at[len]) || math->at[len] == '_'))
        len++;
    memcpy(out, math->at, len);
    out[len] = '\0';
    math->at += len;
}

static void consume_string(struct math *math, char out[NAME_CHARS + 1])
{
    char quote = *math->at;
    const char *end = quote == '"' || quote == '\'' ? strchr(math->at + 1, quote) : NULL;

    *out = '\0';
    if (!end || end - math->at > NAME_CHARS) {
        math_fail(math, "a quoted string is missing");
        return;
    }
    memcpy(out, math->at + 1, (size_t)(end - math->at - 1));
    out[end - math->at - 1] = '\0';
    math->at = end + 1;
}

/* ---- operators */

static double add(double a, double b)
{
    return a + b;
}

static double subtract(double a, double b)
{
    return a - b;
}

static double multiply(double a, double b)
{
    return a * b;
}

static double divide(double a, double b)
{
    return b == 0 ? (double)NAN : a / b;
}

static double is_less(double a, double b)
{
    return a < b;
}

static double is_at_most(double a, double b)
{
    return a <= b;
}

static double is_greater(double a, double b)
{
    return a > b;
}

static double is_at_least(double a, double b)
{
    return a >= b;
}

static double is_equal(double a, double b)
{
    return a == b;
}

static double is_not_equal(double a, double b)
{
    return a != b;
}

static double logical_and(double a, double b)
{
    return a != 0 && b != 0;
}

static double logical_or(double a, double b)
{
    return a != 0 || b != 0;
}

static double negate(double number)
{
    return -number;
}

/* Lowest precedence first. An operator comes before any other that is a prefix of it. */
static const struct {
    int precedence;
    const char *token;
    math_operator *join;
} operators[] = {
    {0, "OR", logical_or}, {0, "||", logical_or},  {1, "AND", logical_and}, {1, "&&", logical_and},
    {2, "<=", is_at_most}, {2, ">=", is_at_least}, {2, "==", is_equal},     {2, "!=", is_not_equal},
    {2, "<", is_less},     {2, ">", is_greater},   {3, "+", add},           {3, "-", subtract},
    {4, "*", multiply},    {4, "/", divide},
};

enum { PRECEDENCE_MAX = 4 };

static math_operator *consume_operator(struct math *math, int precedence)
{
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
        if (operators[i].precedence == precedence && consume(math, operators[i].token))
            return operators[i].join;
    return NULL;
}

/* Set `a` to `a` combined with `b`. Takes ownership of `b`. */
static void join_to(struct math *math, struct math_value *a, math_operator *join,
                    struct math_value *b)
{
    struct math_value joined = {0};
    const char *error = *math->error ? NULL : math_join(a, b, join, math->scope->budget, &joined);

    if (error)
        math_fail(math, error);
    math_value_fini(b);
    math_value_fini(a);
    *a = joined;
}

/* ---- operands */

static struct math_value read_array(struct math *math)
{
    struct math_value array = math_value_new(MATH_ARRAY, 0);

    do {
        struct math_value item = math_read(math);

        if (item.kind == MATH_NUMBER)
            math_fail(math, "an array must contain metrics, not numbers");
        array.items = mem_resize(array.items, array.count + item.count + 1, sizeof *array.items);
        if (item.count > 0)
            memcpy(array.items + array.count, item.items, item.count * sizeof *item.items);
        array.count += item.count;
        free(item.items);
        if (array.count > ARRAY_MAX)
            math_fail(math, "it needs too many points: an array can have at most 500 series");
    } while (!*math->error && consume(math, ","));
    expect(math, "]");
    return array;
}

static struct math_value read_metrics(struct math *math)
{
    struct math_value all = {0};
    char substring[NAME_CHARS + 1] = "";
    const char *error;

    skip_space(math);
    if (*math->at != ')')
        consume_string(math, substring);
    expect(math, ")");
    error = *math->error ? NULL : math->scope->metrics(math->scope->context, substring, &all);
    if (error)
        math_fail(math, error);
    return all;
}

static struct math_value read_call(struct math *math, const char *name)
{
    struct math_value arguments[MATH_ARGUMENTS] = {0}, result = {0};
    size_t count = 0;

    if (strcmp(name, "METRICS") == 0)
        return read_metrics(math);
    if (!math_has_function(name)) {
        snprintf(math->error, sizeof math->error, "%.40s is not supported by Cais", name);
        return result;
    }
    do {
        if (count == 1 && strcmp(name, "FILL") == 0 && consume(math, "REPEAT"))
            math->fill = MATH_REPEAT;
        else if (count == 1 && strcmp(name, "FILL") == 0 && consume(math, "LINEAR"))
            math->fill = MATH_LINEAR;
        else
            arguments[count] = math_read(math);
        count++;
    } while (!*math->error && count < MATH_ARGUMENTS && consume(math, ","));
    expect(math, ")");
    if (!*math->error)
        result = math_call(math, name, arguments, count);
    for (size_t i = 0; i < count; i++)
        math_value_fini(&arguments[i]);
    return result;
}

static struct math_value read_name(struct math *math)
{
    struct math_value value = {0};
    char name[NAME_CHARS + 1];
    const char *error;

    consume_name(math, name);
    if (*name && consume(math, "("))
        return read_call(math, name);
    if (isupper((unsigned char)*name)) { /* A keyword such as SELECT. */
        snprintf(math->error, sizeof math->error, "%.40s is not supported by Cais", name);
        return value;
    }
    error = *name ? math->scope->find(math->scope->context, name, &value) : NULL;
    if (!*name)
        snprintf(math->error, sizeof math->error, "a value is missing before \"%.20s\"", math->at);
    else if (error)
        snprintf(math->error, sizeof math->error, "%.40s %s", name, error);
    return value;
}

static struct math_value read_primary(struct math *math)
{
    struct math_value value = {0};
    char *end;

    if (consume(math, "(")) {
        value = math_read(math);
        expect(math, ")");
        return value;
    }
    if (consume(math, "["))
        return read_array(math);
    skip_space(math);
    if (!isdigit((unsigned char)*math->at) && *math->at != '.')
        return read_name(math);
    value.number = strtod(math->at, &end);
    if (end == math->at || !isfinite(value.number))
        math_fail(math, "a number is malformed");
    math->at = end;
    return value;
}

/* Parse a value with its exponents and sign: -a ^ b is -(a ^ b). */
static struct math_value read_power(struct math *math)
{
    struct math_value value, power;

    if (math->scope->budget->depth >= DEPTH_MAX) {
        math_fail(math, "it is nested too deeply");
        return (struct math_value){0};
    }
    math->scope->budget->depth++;
    if (consume(math, "-")) {
        value = read_power(math);
        math_map(&value, negate);
    } else {
        value = read_primary(math);
        if (!*math->error && consume(math, "^")) {
            power = read_power(math);
            join_to(math, &value, pow, &power);
        }
    }
    math->scope->budget->depth--;
    return value;
}

static struct math_value read_binary(struct math *math, int precedence)
{
    struct math_value value, other;
    math_operator *join;

    if (precedence > PRECEDENCE_MAX)
        return read_power(math);
    value = read_binary(math, precedence + 1);
    while (!*math->error && (join = consume_operator(math, precedence))) {
        other = read_binary(math, precedence + 1);
        join_to(math, &value, join, &other);
    }
    return value;
}

struct math_value math_read(struct math *math)
{
    return read_binary(math, 0);
}

char *math_evaluate(const char *expression, const struct math_scope *scope, struct math_value *out)
{
    struct math math = {.scope = scope, .at = expression};
    struct math_value value = math_read(&math);

    skip_space(&math);
    if (!*math.error && *math.at)
        snprintf(math.error, sizeof math.error, "\"%.20s\" is unexpected", math.at);
    if (*math.error) {
        math_value_fini(&value);
        return mem_string(math.error);
    }
    *out = value;
    return NULL;
}
