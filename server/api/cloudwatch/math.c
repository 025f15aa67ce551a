/* A recursive descent through the text, which works out values on its way. */
#include "server/api/cloudwatch/math.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "server/api/cloudwatch/math_internal.h"

enum {
    DEPTH_MOST = 100, /* Of all expressions that refer to each other. */
    NAME_CHARS = 255,
    ARRAY_MOST = 500, /* Series: as many as a request has queries. */
};

void math_fail(struct math *math, const char *why)
{
    if (!*math->why)
        snprintf(math->why, sizeof math->why, "%s", why);
}

/* ---- words */

static void skip_space(struct math *math)
{
    while (isspace((unsigned char)*math->at))
        math->at++;
}

/* Is this next? Then go behind it. */
static bool take(struct math *math, const char *sign)
{
    size_t len = strlen(sign);

    skip_space(math);
    if (strncmp(math->at, sign, len) != 0 ||
        (isalpha((unsigned char)*sign) &&
         (isalnum((unsigned char)math->at[len]) || math->at[len] == '_')))
        return false;
    math->at += len;
    return true;
}

static void expect(struct math *math, const char *sign)
{
    if (!take(math, sign) && !*math->why)
        snprintf(math->why, sizeof math->why, "%s is missing before \"%.20s\"", sign, math->at);
}

/* An id, or a function's name. "": there is none. */
static void take_name(struct math *math, char out[NAME_CHARS + 1])
{
    size_t len = 0;

    skip_space(math);
    while (len < NAME_CHARS && (isalnum((unsigned char)math->at[len]) || math->at[len] == '_'))
        len++;
    memcpy(out, math->at, len);
    out[len] = '\0';
    math->at += len;
}

static void take_text(struct math *math, char out[NAME_CHARS + 1])
{
    char quote = *math->at;
    const char *end = quote == '"' || quote == '\'' ? strchr(math->at + 1, quote) : NULL;

    *out = '\0';
    if (!end || end - math->at > NAME_CHARS) {
        math_fail(math, "a text in quotes is missing");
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

static double is_more(double a, double b)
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

static double is_other(double a, double b)
{
    return a != b;
}

static double both(double a, double b)
{
    return a != 0 && b != 0;
}

static double either(double a, double b)
{
    return a != 0 || b != 0;
}

static double negate(double number)
{
    return -number;
}

/* The weakest first. Of two where one begins as the other the longer comes first. */
static const struct {
    int strength;
    const char *sign;
    math_operator *join;
} operators[] = {
    {0, "OR", either},     {0, "||", either},      {1, "AND", both},    {1, "&&", both},
    {2, "<=", is_at_most}, {2, ">=", is_at_least}, {2, "==", is_equal}, {2, "!=", is_other},
    {2, "<", is_less},     {2, ">", is_more},      {3, "+", add},       {3, "-", subtract},
    {4, "*", multiply},    {4, "/", divide},
};

enum { STRONGEST = 4 };

static math_operator *take_operator(struct math *math, int strength)
{
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
        if (operators[i].strength == strength && take(math, operators[i].sign))
            return operators[i].join;
    return NULL;
}

/* Join b to a. Takes b. */
static void join_to(struct math *math, struct math_value *a, math_operator *join,
                    struct math_value *b)
{
    struct math_value joined = {0};
    const char *why = *math->why ? NULL : math_join(a, b, join, math->scope->budget, &joined);

    if (why)
        math_fail(math, why);
    math_value_fini(b);
    math_value_fini(a);
    *a = joined;
}

/* ---- what is joined */

static struct math_value read_array(struct math *math)
{
    struct math_value array = math_value_new(MATH_ARRAY, 0);

    do {
        struct math_value item = math_read(math);

        if (item.kind == MATH_NUMBER)
            math_fail(math, "an array is of metrics, not of numbers");
        array.items = mem_resize(array.items, array.count + item.count + 1, sizeof *array.items);
        if (item.count > 0)
            memcpy(array.items + array.count, item.items, item.count * sizeof *item.items);
        array.count += item.count;
        free(item.items);
        if (array.count > ARRAY_MOST)
            math_fail(math, "it needs too many points: an array has at most 500 series");
    } while (!*math->why && take(math, ","));
    expect(math, "]");
    return array;
}

static struct math_value read_metrics(struct math *math)
{
    struct math_value all = {0};
    char part[NAME_CHARS + 1] = "";
    const char *why;

    skip_space(math);
    if (*math->at != ')')
        take_text(math, part);
    expect(math, ")");
    why = *math->why ? NULL : math->scope->metrics(math->scope->context, part, &all);
    if (why)
        math_fail(math, why);
    return all;
}

static struct math_value read_call(struct math *math, const char *name)
{
    struct math_value arguments[MATH_ARGUMENTS] = {0}, result = {0};
    size_t count = 0;

    if (strcmp(name, "METRICS") == 0)
        return read_metrics(math);
    if (!math_knows(name)) {
        snprintf(math->why, sizeof math->why, "%.40s is not supported by Cais", name);
        return result;
    }
    do {
        if (count == 1 && strcmp(name, "FILL") == 0 && take(math, "REPEAT"))
            math->fill = MATH_REPEAT;
        else if (count == 1 && strcmp(name, "FILL") == 0 && take(math, "LINEAR"))
            math->fill = MATH_LINEAR;
        else
            arguments[count] = math_read(math);
        count++;
    } while (!*math->why && count < MATH_ARGUMENTS && take(math, ","));
    expect(math, ")");
    if (!*math->why)
        result = math_call(math, name, arguments, count);
    for (size_t i = 0; i < count; i++)
        math_value_fini(&arguments[i]);
    return result;
}

static struct math_value read_name(struct math *math)
{
    struct math_value value = {0};
    char name[NAME_CHARS + 1];
    const char *why;

    take_name(math, name);
    if (*name && take(math, "("))
        return read_call(math, name);
    if (isupper((unsigned char)*name)) { /* SELECT, say. */
        snprintf(math->why, sizeof math->why, "%.40s is not supported by Cais", name);
        return value;
    }
    why = *name ? math->scope->find(math->scope->context, name, &value) : NULL;
    if (!*name)
        snprintf(math->why, sizeof math->why, "a value is missing before \"%.20s\"", math->at);
    else if (why)
        snprintf(math->why, sizeof math->why, "%.40s %s", name, why);
    return value;
}

static struct math_value read_one(struct math *math)
{
    struct math_value value = {0};
    char *end;

    if (take(math, "(")) {
        value = math_read(math);
        expect(math, ")");
        return value;
    }
    if (take(math, "["))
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

/* A value with its powers and its sign: -a ^ b is -(a ^ b). */
static struct math_value read_power(struct math *math)
{
    struct math_value value, power;

    if (++math->scope->budget->depth > DEPTH_MOST) {
        math_fail(math, "it is nested too deeply");
        return (struct math_value){0};
    }
    if (take(math, "-")) {
        value = read_power(math);
        math_map(&value, negate);
    } else {
        value = read_one(math);
        if (!*math->why && take(math, "^")) {
            power = read_power(math);
            join_to(math, &value, pow, &power);
        }
    }
    math->scope->budget->depth--;
    return value;
}

static struct math_value read_strength(struct math *math, int strength)
{
    struct math_value value, other;
    math_operator *join;

    if (strength > STRONGEST)
        return read_power(math);
    value = read_strength(math, strength + 1);
    while (!*math->why && (join = take_operator(math, strength))) {
        other = read_strength(math, strength + 1);
        join_to(math, &value, join, &other);
    }
    return value;
}

struct math_value math_read(struct math *math)
{
    return read_strength(math, 0);
}

char *math_evaluate(const char *expression, const struct math_scope *scope, struct math_value *out)
{
    struct math math = {.scope = scope, .at = expression};
    struct math_value value = math_read(&math);

    skip_space(&math);
    if (!*math.why && *math.at)
        snprintf(math.why, sizeof math.why, "\"%.20s\" does not belong there", math.at);
    if (*math.why) {
        math_value_fini(&value);
        return mem_string(math.why);
    }
    *out = value;
    return NULL;
}
