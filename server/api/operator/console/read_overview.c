/* GetOverview: the zones, workers and services of all clusters, in one response. */
#include <errno.h>

#include "server/api/operator/console/api.h"
#include "server/api/operator/console/summaries.h"

int summary_cluster(struct txn *txn, uint64_t cluster_seq, State__Cluster **cached, char **out)
{
    int r = 0;

    if (!*cached || (*cached)->seq != cluster_seq) {
        cluster_record_free(steal(*cached));
        r = table_cluster(txn, cluster_seq, cached);
    }
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = mem_string((*cached)->name);
    return 0;
}

int render_get_overview(struct render *render)
{
    int r = summarize_zones(render->txn, render->request, render->response);

    if (r < 0)
        return err_up(r);
    return err_up(summarize_services(render->txn, render->request, render->response));
}
