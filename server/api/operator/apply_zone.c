/* SetZone: evacuates, fences or reopens a zone. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/limits/names.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/task_targets.h"
#include "server/api/kit/peek.h"
#include "server/api/kit/tables_write.h"
#include "server/api/operator/api.h"
#include "server/api/operator/tables.h"

/* A fence ends the drains of this many workers' tasks. The leader's next verdicts
 * on targets end the others. */
enum { FENCED_AT_ONCE = 64 };

/* Marks every worker in the zone as changed, because the scheduler must re-evaluate them all. */
struct touch {
    struct apply *a;
    const char *zone;
    uint64_t *seqs;
    size_t count;
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct touch *touch = context;
    bool is_in_zone;
    int r = table_peek_equals(txn, &worker_table, seq, "zone", touch->zone, &is_in_zone);

    if (r < 0)
        return err_up(r);
    if (is_in_zone) {
        apply_changed(touch->a, CHANGE_WORKER, seq);
        touch->seqs = mem_resize(touch->seqs, touch->count + 1, sizeof *touch->seqs);
        touch->seqs[touch->count++] = seq;
    }
    return 0;
}

/* Refuse a zone that has never had a worker. That is probably a typo, which would be noticed too
 * late. */
static int touch_workers(struct apply *a, const char *zone, bool fence)
{
    struct touch touch = {.a = a, .zone = zone};
    int r = table_workers_containing(a->txn, zone, each_worker, &touch);

    if (r == 0 && touch.count == 0)
        r = table_has(a->txn, &zone_table, key_text(zone));
    if (!apply_is_before(a, LEVEL_FENCE_IN_STEPS))
        touch.count = MIN(touch.count, FENCED_AT_ONCE);
    for (size_t i = 0; i < touch.count && fence && r == 0; i++)
        r = task_targets_shorten_drain(a, touch.seqs[i], a->now_ms);
    free(touch.seqs);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "there are no workers in zone \"%.64s\"", zone);
    return err_up(r);
}

int apply_set_zone(struct apply *a, const void *message)
{
    const Command__SetZone *body = message;
    State__Zone zone = STATE__ZONE__INIT;
    State__ZoneStatus before;
    int r;

    if (!*body->name || strnlen(body->name, LIMIT_NAME_CHARS + 1) > LIMIT_NAME_CHARS ||
        body->status > STATE__ZONE_STATUS__ZONE_FENCED)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The zone name or status is invalid.");
    r = touch_workers(a, body->name, body->status == STATE__ZONE_STATUS__ZONE_FENCED);
    if (r == 0)
        r = table_zone_status(a->txn, body->name, &before);
    if (r != 0)
        return out_up(r);
    apply_result_name(a, body->name);
    if (before == body->status)
        return 0; /* Keep the time of the last change. */
    zone.name = body->name;
    zone.status = body->status;
    zone.changed_ms = a->now_ms;
    return err_up(table_put(a->txn, &zone_table, &zone));
}
