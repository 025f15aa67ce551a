/* Builds the PutMetricData and ListMetrics responses from the responses of all managers. */
#include "proto/cloudwatch.pb-c.h"
#include "proto/limits/consensus.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/metric_list.h"
#include "server/api/cloudwatch/put.h"

int check_manager_responses(struct render *render)
{
    for (size_t i = 0; i < render->part_count; i++)
        if (render->parts[i].response)
            return 0;
    return render->part_count == 0 ? 0
                                   : render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVER,
                                                   "No manager can be reached that keeps metrics.");
}

int render_put_metric_data(struct render *render)
{
    const Cloudwatch__PutMetricDataRequest *request = render->request;
    size_t out_of_range = metric_data_first_out_of_range(request, render->now_ms);

    if (out_of_range < request->n_metric_data)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "The parameter MetricData.member.%zu.Timestamp must specify a time no "
                             "more than two weeks before now, and two hours after.",
                             out_of_range + 1);
    return check_manager_responses(render);
}

int render_list_metrics(struct render *render)
{
    const Cloudwatch__ListMetricsResponse *pages[LIMIT_MANAGERS];
    int r = check_manager_responses(render);

    for (size_t i = 0; i < render->part_count; i++)
        pages[i] = (const void *)render->parts[i].response;
    if (r == 0)
        metric_list_merge(pages, render->part_count, render->response);
    return r;
}
