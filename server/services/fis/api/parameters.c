#include "server/services/fis/api/parameters.h"

#include <string.h>
#include <strings.h>

#include "server/api/cloudwatch/alarms/names.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/services/fis/api/machines/sources.h"
#include "server/services/fis/api/names.h"

enum {
    NUMBER_DIGITS = 9, /* Fits in 32 bits. */
    VALUE_CHARS = 1024,
    ALARMS_MAX = 5,
    SECOND_MS = 1000,
    LONGEST_MS = 12 * 3600 * SECOND_MS,
};

/* Parse the number at *at, and advance past it. */
static bool parse_number(const char **at, uint32_t *out)
{
    size_t len = strspn(*at, "0123456789");

    if (len == 0 || len > NUMBER_DIGITS)
        return false;
    for (*out = 0; len > 0; len--)
        *out = *out * 10 + (uint32_t)(*(*at)++ - '0');
    return true;
}

static bool skip_prefix(const char **at, const char *word)
{
    if (strncmp(*at, word, strlen(word)) != 0)
        return false;
    *at += strlen(word);
    return true;
}

uint32_t parameter_number(const char *text)
{
    uint32_t number;

    return text && parse_number(&text, &number) ? number : 0;
}

uint64_t parameter_duration_ms(const char *text)
{
    static const struct {
        const char *letter;
        uint64_t seconds;
    } units[] = {{"H", 3600}, {"M", 60}, {"S", 1}};
    uint64_t total_ms = 0;

    if (!text || !skip_prefix(&text, "PT"))
        return 0;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        const char *at = text;
        uint32_t number;

        if (parse_number(&at, &number) && skip_prefix(&at, units[i].letter)) {
            total_ms += number * units[i].seconds * SECOND_MS;
            text = at;
        }
    }
    return *text || total_ms > LONGEST_MS ? 0 : total_ms;
}

/* ---- lists */

char *comma_list_next(const char **rest)
{
    const char *item = *rest + strspn(*rest, ", ");
    size_t len = strcspn(item, ",");

    *rest = item + len;
    while (len > 0 && item[len - 1] == ' ')
        len--;
    return len > 0 ? mem_format("%.*s", (int)len, item) : NULL;
}

bool comma_list_has(const char *list, const char *item)
{
    for (;;) {
        scope(text_free) char *next = comma_list_next(&list);

        if (!next || strcmp(next, item) == 0)
            return next != NULL;
    }
}

static bool is_list_of(const struct parameter *parameter, const char *list)
{
    for (size_t count = 0; count <= ALARMS_MAX; count++) {
        scope(text_free) char *item = comma_list_next(&list);

        if (!item)
            return count > 0;
        if (parameter->choices ? !comma_list_has(parameter->choices, item)
                               : !alarm_name_from_arn(item))
            return false;
    }
    return false;
}

/* ---- checks */

const struct parameter *parameter_named(const struct parameter *known, const char *name)
{
    for (; known && known->name; known++)
        if (text_same(name, known->name))
            return known;
    return NULL;
}

static bool is_in_range(const struct parameter *parameter, const char *text)
{
    uint32_t number;

    return parse_number(&text, &number) && !*text && number >= parameter->low &&
           number <= parameter->high;
}

/* Return a description of the expected value, or NULL if `text` is valid. The caller frees the
 * result. */
static char *expected_of(const struct parameter *parameter, const char *text)
{
    switch (parameter->kind) {
    case PARAMETER_TEXT:
        break;
    case PARAMETER_DURATION:
        return parameter_duration_ms(text) > 0
                   ? NULL
                   : mem_string("a duration from PT1S to PT12H, such as PT1M30S");
    case PARAMETER_NUMBER:
        if (is_in_range(parameter, text))
            break;
        return parameter->low == parameter->high
                   ? mem_format("%u", parameter->low)
                   : mem_format("a whole number from %u to %u", parameter->low, parameter->high);
    case PARAMETER_FLAG:
        return strcasecmp(text, "true") == 0 || strcasecmp(text, "false") == 0
                   ? NULL
                   : mem_string("true or false");
    case PARAMETER_CHOICE:
        return comma_list_has(parameter->choices, text)
                   ? NULL
                   : mem_format("one of: %s", parameter->choices);
    case PARAMETER_CHOICES:
        return is_list_of(parameter, text) ? NULL
                                           : mem_format("one or more of: %s", parameter->choices);
    case PARAMETER_ALARMS:
        return is_list_of(parameter, text)
                   ? NULL
                   : mem_string("the ARNs of one to five alarms, separated by commas");
    case PARAMETER_SOURCES:
        return sources_are_valid(text)
                   ? NULL
                   : mem_string("IPv4 addresses, CIDR blocks, zones or ALL, separated by commas");
    }
    return NULL;
}

static void refuse_unknown(struct check *check, const char *owner, const struct parameter *known,
                           const char *name)
{
    scope(buffer_fini) struct buffer names = {0};

    for (; known && known->name; known++)
        buffer_append_format(&names, "%s%s", names.len > 0 ? ", " : "", known->name);
    check_parameter(check, "The %s has no parameter " QUOTED ". Its parameters are: %s.", owner,
                    name, names.len > 0 ? buffer_text(&names) : "none");
}

void check_parameters(struct check *check, const char *owner, const struct parameter *known,
                      Ecs__MapEntry *const *given, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        check_length(check, "A parameter's value is", given[i]->value, VALUE_CHARS);
        if (!parameter_named(known, given[i]->key))
            refuse_unknown(check, owner, known, text_or(given[i]->key, ""));
    }
    for (; known && known->name; known++) {
        const char *text = text_or(map_value(given, count, known->name), NULL);
        scope(text_free) char *expected = text ? expected_of(known, text) : NULL;

        if (!text && !known->fallback)
            check_parameter(check, "The %s requires the parameter %s. %s", owner, known->name,
                            known->description);
        if (expected)
            check_parameter(check, "The parameter %s of the %s is \"" QUOTED "\". It must be %s.",
                            known->name, owner, text, expected);
    }
}

/* ---- selection modes */

bool selection_parse(const char *text, struct selection *out)
{
    struct selection read = {.mode = SELECT_ALL};

    if (!text)
        return false;
    if (skip_prefix(&text, "COUNT("))
        read.mode = SELECT_COUNT;
    else if (skip_prefix(&text, "PERCENT("))
        read.mode = SELECT_PERCENT;
    else if (!skip_prefix(&text, "ALL"))
        return false;
    if (read.mode != SELECT_ALL &&
        !(parse_number(&text, &read.number) && read.number > 0 && skip_prefix(&text, ")")))
        return false;
    if (*text || (read.mode == SELECT_PERCENT && read.number > 100))
        return false;
    *out = read;
    return true;
}

size_t selection_size(struct selection selection, size_t count)
{
    if (selection.mode == SELECT_PERCENT)
        return count * selection.number / 100;
    return selection.mode == SELECT_COUNT && selection.number < count ? selection.number : count;
}
