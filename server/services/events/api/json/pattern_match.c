/* Matches an object against a pattern. */
#include <math.h>
#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/model/network/cidr.h"
#include "server/services/events/api/json/pattern.h"

/* Return an object's first key, or NULL for any other value. */
static const char *operator_of(const json_t *value)
{
    return json_object_iter_key(json_object_iter((json_t *)(uintptr_t)value));
}

/* ---- cost limit */

/* The array lengths of a pattern and an object multiply, so a match has a step budget. A step is
 * one comparison, or STEP_BYTES of the strings compared. */
enum { MATCH_STEPS = 4 << 20, STEP_BYTES = 16 };

struct match {
    double tolerance;
    size_t steps, max_steps;
};

/* Charge one comparison. Return false if the budget is exhausted, after which the match's result is
 * meaningless. */
static bool charge_step(struct match *match, size_t bytes)
{
    match->steps += 1 + bytes / STEP_BYTES;
    return match->steps <= match->max_steps;
}

/* ---- strings */

/* Copy the pattern up to the next '*' or its end, and advance *pattern there. Return the length
 * copied. */
static size_t read_piece(const char **pattern, char *out)
{
    const char *at = *pattern;
    size_t len = 0;

    for (; *at && *at != '*'; at++) {
        at += *at == '\\' && at[1];
        out[len++] = *at;
    }
    *pattern = at;
    return len;
}

/* '*' matches any characters, and '\' escapes the next one. The first and last pieces are anchored
 * at the ends of the text. For every other piece the earliest match is best, so there is no
 * backtracking. */
static bool matches_wildcard(const char *pattern, const char *text, size_t text_len)
{
    scope(text_free) char *piece = mem_string(pattern);
    const char *end = text + text_len;
    size_t len = read_piece(&pattern, piece);

    if (len > text_len || memcmp(text, piece, len) != 0)
        return false;
    if (!*pattern)
        return len == text_len;
    for (;;) {
        text += len;
        pattern++;
        len = read_piece(&pattern, piece);
        if (!*pattern)
            return len <= (size_t)(end - text) && memcmp(end - len, piece, len) == 0;
        text = memmem(text, (size_t)(end - text), piece, len);
        if (!text)
            return false;
    }
}

static bool is_in_block(const char *block, const char *address)
{
    struct cidr outer, inner;

    return cidr_parse(block, &outer) && cidr_of_address(address, &inner) &&
           cidr_covers(&outer, &inner);
}

static bool matches_text(const char *kind, const json_t *operand, const json_t *value,
                         struct match *match)
{
    const json_t *caseless = json_object_get(operand, "equals-ignore-case");
    const char *wanted = json_string_value(caseless ? caseless : operand);
    const char *text = json_string_value(value);
    int (*compare)(const char *, const char *, size_t) = caseless ? strncasecmp : strncmp;
    size_t len = wanted ? strlen(wanted) : 0, text_len = json_string_length(value);

    if (!wanted || !charge_step(match, len))
        return false;
    if (strcmp(kind, "prefix") == 0)
        return compare(text, wanted, len) == 0;
    if (strcmp(kind, "suffix") == 0)
        return text_len >= len && compare(text + text_len - len, wanted, len) == 0;
    if (strcmp(kind, "wildcard") == 0)
        return charge_step(match, text_len) && matches_wildcard(wanted, text, text_len);
    if (strcmp(kind, "cidr") == 0)
        return is_in_block(wanted, text);
    return strcasecmp(text, wanted) == 0;
}

/* ---- one value */

static bool is_equal(const json_t *one, const json_t *other, struct match *match)
{
    if (!charge_step(match, json_string_length(one)))
        return false;
    if (json_is_integer(one) && json_is_integer(other))
        return json_equal(one, other);
    if (json_is_number(one) && json_is_number(other))
        return fabs(json_number_value(one) - json_number_value(other)) <= match->tolerance;
    return json_equal(one, other);
}

static bool is_in_range(const json_t *range, const json_t *value, struct match *match)
{
    bool matches = json_is_number(value);

    for (size_t i = 0; matches && i + 1 < json_array_size(range); i += 2) {
        const char *comparison = json_string_value(json_array_get(range, i));
        double difference =
            json_number_value(value) - json_number_value(json_array_get(range, i + 1));

        matches = comparison && strchr(comparison, fabs(difference) <= match->tolerance ? '='
                                                   : difference < 0                     ? '<'
                                                                                        : '>');
    }
    return matches;
}

static bool matches_anything_but(const json_t *excluded, const json_t *value, struct match *match)
{
    const char *kind = operator_of(excluded);
    const json_t *list = kind ? json_object_get(excluded, kind) : excluded;
    size_t count = json_is_array(list) ? json_array_size(list) : 1;

    if (kind && !json_is_string(value))
        return false;
    for (size_t i = 0; i < count; i++) {
        const json_t *one = json_is_array(list) ? json_array_get(list, i) : list;

        if (kind ? matches_text(kind, one, value, match) : is_equal(one, value, match))
            return false;
    }
    return true;
}

/* `value` is NULL if the object has no such leaf. */
static bool matches_one(const json_t *wanted, const json_t *value, struct match *match)
{
    const char *kind = operator_of(wanted);
    const json_t *operand = kind ? json_object_get(wanted, kind) : NULL;

    if ((kind || !value) && !charge_step(match, 0))
        return false;
    if (kind && strcmp(kind, "exists") == 0)
        return json_is_true(operand) == (value != NULL);
    if (!value)
        return false;
    if (!kind)
        return is_equal(wanted, value, match);
    if (strcmp(kind, "numeric") == 0)
        return is_in_range(operand, value, match);
    if (strcmp(kind, "anything-but") == 0)
        return matches_anything_but(operand, value, match);
    return json_is_string(value) && matches_text(kind, operand, value, match);
}

/* ---- objects */

static bool matches_object(const json_t *pattern, const json_t *object, struct match *match);

/* `wanted` is a pattern or a leaf's array. An empty array counts as absent, and so does an object
 * where a leaf is expected. The parser limits how deeply arrays nest. */
static bool matches_member(const json_t *wanted, const json_t *value, struct match *match)
{
    const json_t *one;
    size_t i;

    if (!charge_step(match, 0))
        return false;
    if (json_array_size(value) > 0) {
        json_array_foreach(value, i, one) if (matches_member(wanted, one, match)) return true;
        return false;
    }
    if (json_is_object(wanted))
        return matches_object(wanted, value, match);
    if (json_is_object(value) || json_is_array(value))
        value = NULL;
    json_array_foreach(wanted, i, one) if (matches_one(one, value, match)) return true;
    return false;
}

static bool matches_choice(const json_t *choices, const json_t *object, struct match *match)
{
    const json_t *choice;
    size_t i;

    json_array_foreach(choices, i, choice) if (matches_object(choice, object, match)) return true;
    return false;
}

/* "detail.state" is the member with that exact name, or else the member "state" of "detail". */
static const json_t *member_of(const json_t *object, const char *name, struct match *match)
{
    const json_t *value;
    const char *dot;

    if (!object || !charge_step(match, strlen(name)))
        return NULL;
    value = json_object_get(object, name);
    dot = value ? NULL : strchr(name, '.');
    if (!dot)
        return value;
    return member_of(json_object_getn(object, name, (size_t)(dot - name)), dot + 1, match);
}

/* `object` may be NULL, which counts as empty. */
static bool matches_object(const json_t *pattern, const json_t *object, struct match *match)
{
    const char *name;
    json_t *wanted;

    json_object_foreach((json_t *)(uintptr_t)pattern, name, wanted)
    {
        bool is_choice = strcmp(name, "$or") == 0 && json_is_object(json_array_get(wanted, 0));

        if (is_choice ? !matches_choice(wanted, object, match)
                      : !matches_member(wanted, member_of(object, name, match), match))
            return false;
    }
    return true;
}

enum event_pattern_result event_pattern_match_within(const struct pattern_dialect *dialect,
                                                     const json_t *pattern, const json_t *object,
                                                     size_t max_steps, size_t *steps)
{
    size_t left = max_steps > *steps ? max_steps - *steps : 0;
    struct match match = {.tolerance = dialect->tolerance,
                          .max_steps = left < MATCH_STEPS ? left : MATCH_STEPS};
    bool matches = json_is_object(pattern) && json_is_object(object) &&
                   matches_object(pattern, object, &match);

    *steps += match.steps;
    if (match.steps > match.max_steps)
        return EVENT_PATTERN_TOO_COSTLY;
    return matches ? EVENT_PATTERN_MATCH : EVENT_PATTERN_NO_MATCH;
}

enum event_pattern_result event_pattern_match(const struct pattern_dialect *dialect,
                                              const json_t *pattern, const json_t *object)
{
    return event_pattern_match_within(dialect, pattern, object, SIZE_MAX, &(size_t){0});
}

bool event_pattern_matches(const struct pattern_dialect *dialect, const json_t *pattern,
                           const json_t *object)
{
    return event_pattern_match(dialect, pattern, object) == EVENT_PATTERN_MATCH;
}

bool event_pattern_may_match(const json_t *pattern, const char *name, const char *text)
{
    const json_t *wanted = json_object_get(pattern, name);
    scope(document_free) json_t *value = json_string(text);

    return !wanted || matches_member(wanted, value, &(struct match){.max_steps = MATCH_STEPS});
}
