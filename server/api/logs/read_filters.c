/* Renders the reads of metric filters. Apply builds the responses to changes. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/logs/api.h"
#include "server/api/logs/metric_filter.h"
#include "server/api/logs/tables.h"
#include "server/api/page.h"

enum { FIELDS_SHOWN = 1000 }; /* Per tested message. */

/* ---- DescribeMetricFilters */

/* A token is the page token of the next filter's group, a colon, and that filter's name, because
 * both names together may be too long for a page position. */
static const char listing[] = "DescribeMetricFilters";

struct filters {
    struct render *render;
    size_t limit;
    const char *from; /* The filter name at which to start in the next group. */
};

static bool is_wanted(const Logs__DescribeMetricFiltersRequest *request,
                      const Logs__MetricFilter *filter)
{
    const Logs__MetricTransformation *transformation = filter->metric_transformations[0];
    /* As in AWS. */
    const char *prefix = request->log_group_name ? request->filter_name_prefix : NULL;

    if (prefix && strncmp(filter->filter_name, prefix, strlen(prefix)) != 0)
        return false;
    return !request->metric_name ||
           (strcmp(transformation->metric_name, request->metric_name) == 0 &&
            strcmp(transformation->metric_namespace, request->metric_namespace) == 0);
}

static char *token_of(const char *group, const char *filter)
{
    scope(text_free) char *head = page_token(listing, (struct bytes){group, strlen(group)});

    return mem_format("%s:%s", head, filter);
}

/* Return false if the token is invalid. *out_filter is borrowed from the token. */
static bool read_token(const char *token, char out_group[PAGE_POSITION_MAX],
                       const char **out_filter)
{
    const char *colon = strchr(token, ':');
    scope(text_free) char *head = mem_format("%.*s", colon ? (int)(colon - token) : 0, token);
    size_t len;

    if (!colon || page_position(listing, head, (uint8_t *)out_group, &len) != 0)
        return false;
    *out_filter = colon + 1;
    return true;
}

static int list_group(void *context, const State__LogGroup *record)
{
    struct filters *page = context;
    Logs__DescribeMetricFiltersResponse *response = page->render->response;

    for (size_t i = 0; i < record->n_metric_filters; i++) {
        Logs__MetricFilter *filter;

        if (strcmp(record->metric_filters[i]->filter_name, page->from) < 0 ||
            !is_wanted(page->render->request, record->metric_filters[i]))
            continue;
        if (response->n_metric_filters == page->limit) {
            response->next_token = token_of(record->name, record->metric_filters[i]->filter_name);
            return WALK_STOP;
        }
        filter = (Logs__MetricFilter *)message_copy(&record->metric_filters[i]->base);
        filter->log_group_name = mem_string(record->name);
        SET(filter, apply_on_transformed_logs, false);
        ADD(response, metric_filters, filter);
    }
    page->from = "";
    return WALK_CONTINUE;
}

int render_describe_metric_filters(struct render *render)
{
    const Logs__DescribeMetricFiltersRequest *request = render->request;
    struct filters page = {render, request->has_limit ? (size_t)request->limit : FILTERS_PAGE, ""};
    scope(log_group_record_free) State__LogGroup *record = NULL;
    char group[PAGE_POSITION_MAX + 1] = "";
    const char *only = request->log_group_name, *first = only ? only : group;
    int r;

    if (request->next_token && *request->next_token &&
        !read_token(request->next_token, group, &page.from))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "The specified nextToken is invalid.");
    r = *first ? table_log_group(render->txn, first, &record) : TABLE_ABSENT;
    if (r < 0)
        return err_up(r);
    if (only && !record)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             "The specified log group does not exist.");
    if (!record)
        page.from = "";
    if (record && (list_group(&page, record) == WALK_STOP || only))
        return 0;
    return err_up(table_log_groups(render->txn, first, list_group, &page));
}

/* ---- TestMetricFilter */

static void add_field(void *context, const char *name, size_t number, struct bytes value)
{
    Logs__MetricFilterMatchRecord *match = context;
    Ecs__MapEntry *entry;

    if (!name && number > FIELDS_SHOWN)
        return;
    entry = mem_new(Ecs__MapEntry);
    ecs__map_entry__init(entry);
    entry->key = name ? mem_format("$%s", name) : mem_format("$%zu", number);
    entry->value = mem_format("%.*s", (int)value.len, (const char *)value.base);
    ADD(match, extracted_values, entry);
}

int render_test_metric_filter(struct render *render)
{
    const Logs__TestMetricFilterRequest *request = render->request;
    Logs__TestMetricFilterResponse *response = render->response;
    scope(log_pattern_free) struct log_pattern *pattern = NULL;
    scope(text_free) char *problem = NULL;

    if (log_pattern_parse(request->filter_pattern, &pattern, &problem) != 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", problem);
    for (size_t i = 0; i < request->n_log_event_messages; i++) {
        const char *message = request->log_event_messages[i];
        const struct bytes line = {message, strlen(message)};
        Logs__MetricFilterMatchRecord *match;

        if (!log_pattern_matches(pattern, line))
            continue;
        match = mem_new(Logs__MetricFilterMatchRecord);
        logs__metric_filter_match_record__init(match);
        SET(match, event_number, (int64_t)i);
        match->event_message = mem_string(message);
        log_pattern_fields(pattern, line, add_field, match);
        ADD(response, matches, match);
    }
    return 0;
}
