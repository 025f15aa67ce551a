/* Renders the reads of metric filters. Apply builds the responses to changes. */
#include <string.h>

#include "proto/base/text.h"
#include "proto/codec/message.h"
#include "server/api/kit/paging.h"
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

    if (prefix && !text_starts_with(filter->filter_name, prefix))
        return false;
    return !request->metric_name ||
           (strcmp(transformation->metric_name, request->metric_name) == 0 &&
            strcmp(transformation->metric_namespace, request->metric_namespace) == 0);
}

static char *token_of(const char *group, const char *filter)
{
    scope(text_free) char *head = page_token(listing, text_bytes(group));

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

static void list_group(struct filters *page, const State__LogGroup *record)
{
    Logs__DescribeMetricFiltersResponse *response = page->render->response;

    for (size_t i = 0; i < record->n_metric_filters; i++) {
        Logs__MetricFilter *filter;

        if (strcmp(record->metric_filters[i]->filter_name, page->from) < 0 ||
            !is_wanted(page->render->request, record->metric_filters[i]))
            continue;
        if (response->n_metric_filters == page->limit) {
            response->next_token = token_of(record->name, record->metric_filters[i]->filter_name);
            return;
        }
        filter = (Logs__MetricFilter *)message_copy(&record->metric_filters[i]->base);
        filter->log_group_name = mem_string(record->name);
        SET(filter, apply_on_transformed_logs, false);
        ADD(response, metric_filters, filter);
    }
    page->from = "";
}

int render_describe_metric_filters(struct render *render)
{
    const Logs__DescribeMetricFiltersRequest *request = render->request;
    const Logs__DescribeMetricFiltersResponse *response = render->response;
    struct filters page = {render, request->has_limit ? (size_t)request->limit : FILTERS_PAGE, ""};
    scope(scan_fini) struct scan scan = scan_all(render->txn, &log_group_table);
    scope(log_group_record_free) State__LogGroup *first = NULL;
    const char *only = request->log_group_name;
    char group[PAGE_POSITION_MAX + 1] = "";
    const State__LogGroup *record;
    int r;

    if (request->next_token && *request->next_token &&
        !read_token(request->next_token, group, &page.from))
        return page_refuse(render);
    scan.key = key_text(group);
    r = only ? render_find(render, &log_group_kind, only, &first)
             : table_get(render->txn, &log_group_table, scan.key, &first);
    if (first)
        list_group(&page, first);
    if (r < 0 || only)
        return render_up(r);
    page.from = "";
    while (!response->next_token && scan_next(&scan, &record))
        list_group(&page, record);
    return err_up(scan.error);
}

/* ---- TestMetricFilter */

static void add_field(void *context, const char *name, size_t number, struct bytes value)
{
    Logs__MetricFilterMatchRecord *match = context;
    scope(text_free) char *key = NULL;

    if (!name && number > FIELDS_SHOWN)
        return;
    key = name ? mem_format("$%s", name) : mem_format("$%zu", number);
    ADD(match, extracted_values,
        render_entry(key, mem_format("%.*s", (int)value.len, (const char *)value.base)));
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
        const struct bytes line = text_bytes(message);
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
