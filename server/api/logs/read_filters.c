/* Renders the reads of metric filters. Apply builds the responses to changes. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/kit/paging.h"
#include "server/api/logs/api.h"
#include "server/api/logs/metric_filter.h"
#include "server/api/logs/tables.h"
#include "server/api/text.h"
#include "server/base/text.h"

enum { FIELDS_SHOWN = 1000 }; /* Per tested message. */

/* ---- DescribeMetricFilters */

/* A token is the page token of the next filter's group, a colon, and that filter's name, because
 * both names together may be too long for a page position. */
static const struct page_format by_group = {.holds_next = true};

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

/* List the group's filters, starting at the name `from`. */
static void list_group(struct page *page, const State__LogGroup *record, const char *from)
{
    Logs__DescribeMetricFiltersResponse *response = page->render->response;

    for (size_t i = 0; i < record->n_metric_filters; i++) {
        Logs__MetricFilter *filter = record->metric_filters[i];

        if (strcmp(filter->filter_name, from) < 0 || !is_wanted(page->render->request, filter))
            continue;
        if (!page_accept_text(page, record->name)) {
            scope(text_free) char *head = page_token(page->listing, key_bytes(&page->last));

            response->next_token = mem_format("%s:%s", head, filter->filter_name);
            return;
        }
        filter = (Logs__MetricFilter *)message_copy(&filter->base);
        filter->log_group_name = mem_string(record->name);
        SET(filter, apply_on_transformed_logs, false);
        ADD(response, metric_filters, filter);
    }
}

int render_describe_metric_filters(struct render *render)
{
    const Logs__DescribeMetricFiltersRequest *request = render->request;
    const char *token = text_or(request->next_token, ""), *colon = strchr(token, ':');
    scope(text_free) char *head = mem_format("%.*s", colon ? (int)(colon - token) : 0, token);
    scope(page_fini) struct page page =
        page_begin_as(render, &by_group, scan_all(render->txn, &log_group_table),
                      *token ? head : NULL, PAGE_SIZE_IN(request, limit, FILTERS_PAGE));
    scope(log_group_record_free) State__LogGroup *first = NULL;
    const char *only = request->log_group_name;
    const State__LogGroup *record;
    int r;

    if (render->problem)
        return RENDER_PROBLEM;
    r = only ? render_find(render, &log_group_kind, only, &first)
             : table_get(render->txn, &log_group_table, page.after, &first);
    if (first)
        list_group(&page, first, colon ? colon + 1 : "");
    if (r < 0 || only)
        return render_up(r);
    while (!page.more && scan_next(&page.scan, &record))
        list_group(&page, record, "");
    return err_up(page.scan.error);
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
