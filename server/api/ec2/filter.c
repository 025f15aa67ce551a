#include <string.h>

#include "server/api/ec2/api.h"

#define NAMES(list)                                                                                \
    {                                                                                              \
        list, sizeof list / sizeof *list                                                           \
    }

enum { FILTERS_MAX = 50, VALUES_MAX = 200 }; /* EC2's limits. */

static const char *const zone_filter_names[] = {
    "zone-name", "zone-id", "state", "zone-type", "region-name", "group-name", "opt-in-status"};

const struct filter_names zone_filters = NAMES(zone_filter_names);

static const char *const region_filter_names[] = {"region-name", "opt-in-status"};

const struct filter_names region_filters = NAMES(region_filter_names);

static bool is_tag_filter(const char *name)
{
    return strncmp(name, "tag:", 4) == 0 || strcmp(name, "tag-key") == 0;
}

/* Return the index of `name`, or known->count if it is unknown. */
static size_t find(const struct filter_names *known, const char *name)
{
    size_t i = 0;

    while (i < known->count && strcmp(known->names[i], name) != 0)
        i++;
    return i;
}

void check_filters_by(struct check *check, filter_name_predicate *is_known, const void *context,
                      size_t count, Ec2__Filter *const *filters)
{
    check_count(check, "Filters", count, FILTERS_MAX);
    for (size_t i = 0; i < count && !check->problem; i++) {
        const char *name = filters[i]->name ? filters[i]->name : "";

        check_count(check, "Filter.Values", filters[i]->n_value, VALUES_MAX);
        if (!is_tag_filter(name) && !is_known(context, name))
            check_parameter(check, "The filter '" QUOTED "' is invalid", name);
    }
}

static bool is_filter_name(const void *context, const char *name)
{
    const struct filter_names *known = context;

    return find(known, name) < known->count;
}

void check_filters(struct check *check, const struct filter_names *known, size_t count,
                   Ec2__Filter *const *filters)
{
    check_filters_by(check, is_filter_name, known, count, filters);
}

/* Wildcard match. It backtracks only to the last *, so the time is at most the product of both
 * lengths. */
static bool matches(const char *pattern, const char *text)
{
    const char *star = NULL, *backtrack = text;

    while (*text) {
        if (*pattern == '*') {
            star = pattern++;
            backtrack = text;
        } else if (*pattern == '?' || *pattern == *text) {
            pattern++;
            text++;
        } else if (star) {
            pattern = star + 1;
            text = ++backtrack;
        } else {
            return false;
        }
    }
    return pattern[strspn(pattern, "*")] == '\0';
}

bool filter_passes(const Ec2__Filter *filter, const char *value)
{
    for (size_t i = 0; i < filter->n_value; i++)
        if (matches(filter->value[i], value))
            return true;
    return false;
}

bool filters_pass(const struct filter_names *known, const char *const *values, size_t count,
                  Ec2__Filter *const *filters)
{
    for (size_t i = 0; i < count; i++) {
        size_t at = find(known, filters[i]->name);

        if (at == known->count || !filter_passes(filters[i], values[at]))
            return false;
    }
    return true;
}
