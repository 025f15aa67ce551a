/* ReportHealth: a worker reports that it cannot start tasks, or that it can again. */
#include "server/api/ecs/api.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/record_cache.h"

int apply_report_health(struct apply *a, const void *message)
{
    const Command__ReportHealth *body = message;
    State__Worker *worker;
    struct loaded *loaded;
    bool was_impaired;
    int r = load_worker(a, body->worker_seq, &loaded);

    if (r < 0)
        return err_up(r);
    if (r > 0 || loaded->worker->session != body->session)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "stale session");
    worker = loaded->worker;
    was_impaired = *worker->impairment;
    text_cut(body->impairment, TEXT_REASON_BYTES);
    if (worker->health_ms == 0 || was_impaired != (*body->impairment != '\0'))
        worker->health_ms = a->now_ms;
    text_set(&worker->impairment, body->impairment);
    loaded->changed = true;
    return 0;
}
