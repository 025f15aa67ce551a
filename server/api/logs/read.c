/* Renders the reads of log groups. Apply builds the responses to changes. */
#include <string.h>

#include "proto/logs.pb-c.h"
#include "server/api/kit/paging.h"
#include "server/api/logs/api.h"
#include "server/api/logs/names.h"
#include "server/api/logs/tables.h"
#include "server/api/text.h"
#include "server/base/text.h"
#include "storage/logs/log_store.h"

enum { PAGE_DEFAULT = 50 }; /* The default page size. */

static Logs__LogGroup *group_new(const State__Settings *settings, const State__LogGroup *record)
{
    Logs__LogGroup *group = mem_new(Logs__LogGroup);

    logs__log_group__init(group);
    group->log_group_name = mem_string(record->name);
    SET_TIME(group, creation_time, record->created_ms);
    if (record->retention_days > 0)
        SET(group, retention_in_days, (int32_t)record->retention_days);
    SET(group, metric_filter_count, (int32_t)record->n_metric_filters);
    group->log_group_arn = log_group_arn(settings, record->name);
    group->arn = mem_format("%s:*", group->log_group_arn);
    group->log_group_class = mem_string("STANDARD");
    return group;
}

/* ---- DescribeLogGroups */

static bool is_named(const Logs__DescribeLogGroupsRequest *request, const char *name)
{
    for (size_t i = 0; i < request->n_log_group_identifiers; i++) {
        scope(text_free) char *requested = log_group_of(request->log_group_identifiers[i]);

        if (text_equals(requested, name))
            return true;
    }
    return request->n_log_group_identifiers == 0;
}

static bool is_wanted(const void *message, const void *record)
{
    const Logs__DescribeLogGroupsRequest *request = message;
    const char *name = ((const State__LogGroup *)record)->name;

    return (!request->log_group_name_pattern ||
            strcasestr(name, request->log_group_name_pattern)) &&
           is_named(request, name);
}

int render_describe_log_groups(struct render *render)
{
    const Logs__DescribeLogGroupsRequest *request = render->request;
    Logs__DescribeLogGroupsResponse *response = render->response;
    const char *prefix = text_or(request->log_group_name_prefix, "");
    const struct scan scan = *prefix ? scan_prefix(render->txn, &log_group_table, key_text(prefix))
                                     : scan_all(render->txn, &log_group_table);
    scope(page_fini) struct page page =
        page_begin(render, scan, text_or(request->next_token, NULL),
                   request->has_limit ? (size_t)request->limit : PAGE_DEFAULT);
    const State__LogGroup *record;

    page.filter = is_wanted;
    while (page_next(&page, &record)) {
        Logs__LogGroup *group = group_new(render->settings, record);

        if (render->log_sizes)
            SET(group, stored_bytes, (int64_t)log_sizes_of(render->log_sizes, record->id));
        ADD(response, log_groups, group);
    }
    return page_end(&page, &response->next_token);
}

/* ---- tags */

/* `name` is the group's name or ARN. */
static int find(struct render *render, const char *name, State__LogGroup **out)
{
    scope(text_free) char *group = log_group_of(name);

    return render_up(render_find(render, &log_group_kind, group, out));
}

int render_list_tags_of_log_resource(struct render *render)
{
    const Logs__ListTagsForResourceRequest *request = render->request;
    Logs__ListTagsForResourceResponse *response = render->response;
    scope(log_group_record_free) State__LogGroup *record = NULL;
    int r = find(render, request->resource_arn, &record);

    if (r == 0)
        MOVE_LIST(response, tags, record, tags);
    return render_up(r);
}

int render_list_tags_log_group(struct render *render)
{
    const Logs__ListTagsLogGroupRequest *request = render->request;
    Logs__ListTagsLogGroupResponse *response = render->response;
    scope(log_group_record_free) State__LogGroup *record = NULL;
    int r = find(render, request->log_group_name, &record);

    if (r == 0)
        MOVE_LIST(response, tags, record, tags);
    return render_up(r);
}
