/* Renders the reads of log groups. Apply builds the responses to changes. */
#include <string.h>

#include "proto/logs.pb-c.h"
#include "server/api/logs/api.h"
#include "server/api/logs/names.h"
#include "server/api/logs/tables.h"
#include "server/api/page.h"

enum { PAGE_DEFAULT = 50 }; /* The default page size. */

static const char listing[] = "DescribeLogGroups";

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

struct groups {
    struct render *render;
    const Logs__DescribeLogGroupsRequest *request;
    size_t left;
};

static bool is_named(const Logs__DescribeLogGroupsRequest *request, const char *name)
{
    for (size_t i = 0; i < request->n_log_group_identifiers; i++) {
        scope(text_free) char *requested = log_group_of(request->log_group_identifiers[i]);

        if (requested && strcmp(requested, name) == 0)
            return true;
    }
    return request->n_log_group_identifiers == 0;
}

static int each_group(void *context, const State__LogGroup *record)
{
    struct groups *page = context;
    Logs__DescribeLogGroupsResponse *response = page->render->response;
    const char *prefix = page->request->log_group_name_prefix;
    const char *pattern = page->request->log_group_name_pattern, *last;

    if (prefix && strncmp(record->name, prefix, strlen(prefix)) != 0)
        return strcmp(record->name, prefix) > 0 ? WALK_STOP : WALK_CONTINUE;
    if ((pattern && !strcasestr(record->name, pattern)) || !is_named(page->request, record->name))
        return WALK_CONTINUE;
    if (page->left-- > 0) {
        ADD(response, log_groups, group_new(page->render->settings, record));
        return WALK_CONTINUE;
    }
    last = response->log_groups[response->n_log_groups - 1]->log_group_name;
    response->next_token = page_token(listing, (struct bytes){last, strlen(last)});
    return WALK_STOP;
}

int render_describe_log_groups(struct render *render)
{
    const Logs__DescribeLogGroupsRequest *request = render->request;
    struct groups page = {render, request,
                          request->has_limit ? (size_t)request->limit : PAGE_DEFAULT};
    char after[PAGE_POSITION_MAX + 1];
    size_t len = 0;

    if (request->next_token && *request->next_token &&
        page_position(listing, request->next_token, (uint8_t *)after, &len) != 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "The specified nextToken is invalid.");
    after[len] = '\0';
    return err_up(table_log_groups(render->txn, after, each_group, &page));
}

/* ---- tags */

/* `name` is the group's name or ARN. */
static int find(struct render *render, const char *name, State__LogGroup **out)
{
    scope(text_free) char *group = log_group_of(name);
    int r = table_log_group(render->txn, group, out);

    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                                 "The specified log group does not exist.")
                 : err_up(r);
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
