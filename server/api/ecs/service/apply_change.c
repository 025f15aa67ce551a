/* Service changes shared by several commands: events, steady state and status. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_write.h"

enum {
    EVENT_BYTES_MAX = 8192,
    EVENT_ID_BYTES_MAX = 64,
    UUID_BYTES = 37,
};

/* Generate a UUID (version 8, custom) that is the same on every manager, because apply cannot use
 * randomness. */
static void derive_uuid(char out[UUID_BYTES], uint64_t index, uint64_t service_seq, uint64_t number)
{
    uint64_t high = (index + 1) * UINT64_C(0x9e3779b97f4a7c15) ^ service_seq;
    uint64_t low = (number + 1) * UINT64_C(0xbf58476d1ce4e5b9) ^ (high >> 31);

    high = high * UINT64_C(0x94d049bb133111eb) ^ (low >> 29);
    low = low * UINT64_C(0x9e3779b97f4a7c15) ^ (high >> 32);
    snprintf(out, UUID_BYTES, "%08x-%04x-8%03x-%04x-%012llx", (unsigned)(high >> 32),
             (unsigned)(high >> 16 & 0xffff), (unsigned)(high & 0xfff),
             (unsigned)(0x8000 | (low >> 48 & 0x3fff)),
             (unsigned long long)(low & UINT64_C(0xffffffffffff)));
}

char *service_uuid(const struct apply *a, uint64_t service_seq, uint64_t number)
{
    char generated[UUID_BYTES];

    derive_uuid(generated, a->index, service_seq, number);
    return mem_string(generated);
}

int service_add_event(struct apply *a, struct loaded *service, const char *id, const char *message)
{
    State__ServiceEvent event = STATE__SERVICE_EVENT__INIT;
    State__Service *record = service->service;
    char generated[UUID_BYTES];
    char truncated[EVENT_BYTES_MAX + 1];
    char event_id[EVENT_ID_BYTES_MAX + 1];

    record->event_count++;
    service->changed = true;
    derive_uuid(generated, a->index, record->seq, record->event_count);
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
    record->status = status;
    service->changed = true;
    return 0;
}
