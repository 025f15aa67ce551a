/* The table of dashboards, reads of it, and the permissions that operations need. */
#include "proto/limits/cloudwatch.h"
#include "server/api/cloudwatch/dashboards/api.h"
#include "server/api/kit/paging.h"
#include "server/api/text.h"
#include "server/base/text.h"

#define DASHBOARD_ARN "arn:aws:cloudwatch::%s:dashboard/%s"

const struct record_table dashboard_table = {TABLE_DASHBOARD, &state__dashboard__descriptor,
                                             .key = {"name"},
                                             .quota = {500, "dashboards", "LimitExceededFault"}};

int render_get_dashboard(struct render *render)
{
    const Cloudwatch__GetDashboardRequest *request = render->request;
    Cloudwatch__GetDashboardResponse *response = render->response;
    scope(dashboard_record_free) State__Dashboard *record = NULL;
    int r = table_get(render->txn, &dashboard_table, key_text(request->dashboard_name), &record);

    if (r != 0)
        return r < 0 ? err_up(r)
                     : render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                                     "Dashboard %s does not exist", request->dashboard_name);
    response->dashboard_arn = mem_format(DASHBOARD_ARN, render->settings->account, record->name);
    response->dashboard_name = mem_string(record->name);
    response->dashboard_body = mem_string(record->body);
    return 0;
}

int render_list_dashboards(struct render *render)
{
    const Cloudwatch__ListDashboardsRequest *request = render->request;
    Cloudwatch__ListDashboardsResponse *response = render->response;
    const char *prefix = text_or(request->dashboard_name_prefix, NULL);
    const struct scan scan = prefix ? scan_prefix(render->txn, &dashboard_table, key_text(prefix))
                                    : scan_all(render->txn, &dashboard_table);
    scope(page_fini) struct page page =
        page_begin(render, scan, text_or(request->next_token, NULL), LIMIT_DASHBOARDS_PAGE);
    const State__Dashboard *record;

    while (page_next(&page, &record)) {
        Cloudwatch__DashboardEntry *entry =
            (void *)message_new(&cloudwatch__dashboard_entry__descriptor);

        entry->dashboard_name = mem_string(record->name);
        entry->dashboard_arn = mem_format(DASHBOARD_ARN, render->settings->account, record->name);
        SET_TIME(entry, last_modified, record->changed_ms);
        SET(entry, size, (int64_t)strlen(record->body));
        ADD(response, dashboard_entries, entry);
    }
    return render_up(page_end(&page, &response->next_token));
}

int access_dashboards(struct access *access)
{
    const char *const *names;

    if (access_values(access, "dashboard_name", &names) == 0)
        access_values(access, "dashboard_names", &names);
    for (; *names; names++)
        access_need(access, access_text(access, DASHBOARD_ARN, access->settings->account, *names));
    return 0;
}
