/* Builds the PutMetricData and ListMetrics responses from the responses of all managers. */
#include "proto/cloudwatch.pb-c.h"
#include "proto/limits/cloudwatch.h"
#include "proto/limits/consensus.h"
#include "proto/metrics.pb-c.h"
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

/* Reads merge all managers' samples, so the manager that dropped the fewest counts. */
static uint32_t count_dropped(const struct render *render)
{
    const Metrics__PutResult *best = NULL;

    for (size_t i = 0; i < render->part_count; i++) {
        const Metrics__PutResult *result = (const void *)render->parts[i].response;

        if (result && (!best || result->dropped < best->dropped))
            best = result;
    }
    return best ? best->dropped : 0;
}

int render_put_metric_data(struct render *render)
{
    const Cloudwatch__PutMetricDataRequest *request = render->request;
    size_t out_of_range = metric_data_first_out_of_range(request, render->now_ms);
    uint32_t dropped = count_dropped(render);

    if (out_of_range < request->n_metric_data)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "The parameter MetricData.member.%zu.Timestamp must specify a time no "
                             "more than two weeks before now, and two hours after.",
                             out_of_range + 1);
    if (dropped > 0)
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
            "%u of %zu members of MetricData were not stored: the limit of %d metrics is reached, "
            "or the managers cannot write to their disks. Each combination of dimension values is "
            "a metric, so avoid ids in them.",
            dropped, request->n_metric_data, LIMIT_METRICS);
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
