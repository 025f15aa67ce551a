/* Service changes shared by several commands: events, steady state and status. */
#include <errno.h>
#include <stdio.h>

#include "server/api/ec2/map/map_names.h"
#include "server/api/ec2/map/map_virtual.h"
#include "server/api/ecs/purge.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/task/tied.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/base/mem.h"

enum {
    EVENT_BYTES_MAX = 8192,
    EVENT_ID_BYTES_MAX = 64,
};

int service_add_event(struct apply *a, struct loaded *service, const char *id, const char *message)
{
    State__ServiceEvent event = STATE__SERVICE_EVENT__INIT;
    State__Service *record = service->service;
    scope(text_free) char *generated = apply_uuid(a, record->seq, ++record->event_count);
    char truncated[EVENT_BYTES_MAX + 1];
    char event_id[EVENT_ID_BYTES_MAX + 1];

    service->changed = true;
    snprintf(event_id, sizeof event_id, "%s", id && *id ? id : generated);
    snprintf(truncated, sizeof truncated, "%s", message);
    text_cut(truncated, EVENT_BYTES_MAX - 1); /* text_cut() does not split a character. */
    event.id = event_id;
    event.message = truncated;
    event.created_ms = a->now_ms;
    return err_up(table_add_service_event(a->txn, record->seq, record->event_count, &event));
}

int service_leave_steady_state(struct apply *a, uint64_t service_seq)
{
    struct loaded *loaded;
    int r;

    if (service_seq == 0)
        return 0;
    r = load_service(a, service_seq, &loaded);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (loaded->service->steady) {
        loaded->service->steady = false;
        loaded->changed = true;
    }
    return 0;
}

static int each_deployment(void *context, const State__Deployment *deployment)
{
    uint64_t *live = context;

    *live += deployment->running_count;
    *live += deployment->pending_count;
    *live += deployment->stopping_count;
    return 0;
}

/* Reads the tables, not the record cache, so call it before the command changes any task. */
int service_live_tasks(struct apply *a, uint64_t service_seq, uint64_t *out)
{
    uint64_t live = 0;
    int r = table_deployments(a->txn, service_seq, each_deployment, &live);

    if (r < 0)
        return err_up(r);
    *out = live;
    return 0;
}

int service_set_status(struct apply *a, struct loaded *service, State__ServiceStatus status)
{
    State__Service *record = service->service;
    struct loaded *count;
    int r;

    if (record->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE) {
        r = load_cluster_count(a, record->cluster_seq, &count);
        if (r != 0)
            return r > 0 ? err_new(-EUCLEAN) : err_up(r);
        if (count->count->active_services == 0)
            return err_new(-EUCLEAN);
        count->count->active_services--;
        count->changed = true;
    }
    if (status == STATE__SERVICE_STATUS__SERVICE_INACTIVE) {
        r = table_del_prefix(a->txn, &member_slot_table, key_number(record->seq));
        if (r == 0)
            r = map_remove_virtual(a, record->seq);
        if (r == 0)
            r = purge_later(a, PURGED_SERVICE, record->seq);
        if (r < 0)
            return err_up(r);
    }
    record->status = status;
    service->changed = true;
    return status == STATE__SERVICE_STATUS__SERVICE_INACTIVE
               ? err_up(map_remove_names(a, record->seq))
               : 0;
}
