/*
 * Writes the state change log. A command collects its entries in memory, in their stored format,
 * and appends them as one record at the end. Every task change passes through here, so entries are
 * packed by hand rather than with protobuf. Each change also goes to the event bus.
 */
#include <string.h>

#include "server/api/ecs/apply_shared.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/state_changes_internal.h"
#include "server/model/task/task_phase.h"
#include "server/services/events/api/delivery/bus_write.h"
#include "storage/record.h"

enum {
    VARINT_BYTES = 10,
    ENTRY_BYTES = 1 + 6 * VARINT_BYTES + STATE_CHANGE_ID_BYTES,
};

/* ---- a command's entries */

static uint8_t *put_varint(uint8_t *at, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        *at++ = (uint8_t)(value | 0x80);
    *at++ = (uint8_t)value;
    return at;
}

static void add(struct apply *a, const uint64_t *numbers, size_t count, const char *id)
{
    size_t head =
        a->state_changes.len == 0 ? CHANGES_HEAD_BYTES : 0; /* Space for the record header. */
    uint8_t *entry = buffer_extend(&a->state_changes, head + ENTRY_BYTES) + head, *at = entry + 1;
    size_t id_len = strnlen(id, STATE_CHANGE_ID_BYTES);

    for (size_t i = 0; i < count; i++)
        at = put_varint(at, numbers[i]);
    at = mempcpy(at, id, id_len);
    *entry = (uint8_t)(at - entry - 1);
    a->state_changes.len = (size_t)(at - a->state_changes.base);
}

void state_changes_add_task(struct apply *a, const State__Task *task,
                            const State__TaskStatus *status)
{
    const uint64_t numbers[] = {STATE_CHANGE_TASK,       task->cluster_seq,       task->service_seq,
                                (uint64_t)status->state, !task_is_wanted(status), status->version};

    add(a, numbers, sizeof numbers / sizeof *numbers, task->id);
    bus_note_task(a, task, status);
}

void state_changes_add_instance(struct apply *a, const State__Worker *worker, bool connected)
{
    const uint64_t numbers[] = {STATE_CHANGE_INSTANCE, worker->cluster_seq, 0,
                                (uint64_t)worker->status, connected};

    add(a, numbers, sizeof numbers / sizeof *numbers, worker->id);
    bus_note_instance(a, worker, connected);
}

void state_changes_add_service(struct apply *a, const State__Service *service,
                               enum state_change_type type, const State__Deployment *deployment)
{
    const uint64_t numbers[] = {type, service->cluster_seq, service->seq};

    add(a, numbers, sizeof numbers / sizeof *numbers, deployment ? deployment->id : "");
    bus_note_service(a, service, type, deployment ? deployment->id : "",
                     deployment ? deployment->rollout_reason : "");
}

void state_changes_add_unplaced(struct apply *a, const State__Service *service, const char *message)
{
    const uint64_t numbers[] = {STATE_CHANGE_PLACEMENT_FAILURE, service->cluster_seq, service->seq};

    add(a, numbers, sizeof numbers / sizeof *numbers, "");
    bus_note_service(a, service, STATE_CHANGE_PLACEMENT_FAILURE, "", message);
}

/* ---- the table */

/* Append as many entries from *offset as fit into one record, and advance *offset and *last. The
 * header is written just before them in the buffer, overwriting any entries that are already
 * stored. */
static int append_record(struct apply *a, size_t *offset, uint64_t *last)
{
    uint8_t *head = a->state_changes.base + *offset - CHANGES_HEAD_BYTES;
    struct bytes value = {head, 0};
    uint32_t count = 0;
    struct key key;

    for (; *offset < a->state_changes.len && count < CHANGES_PER_RECORD; count++)
        *offset += 1 + (size_t)a->state_changes.base[*offset];
    be64_put(head, a->now_ms);
    be32_put(head + 8, count);
    value.len = (size_t)(a->state_changes.base + *offset - head);
    *last += count;
    key_seq(&key, *last);
    return err_up(txn_append(a->txn, TABLE_STATE_CHANGE, key_bytes(&key), value));
}

/* Remove the records that have no entry above this number. */
static int drop_until(struct txn *txn, uint64_t number)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open_keys(txn, TABLE_STATE_CHANGE, &cursor);

    if (r == 0)
        r = cursor_seek(cursor, (struct bytes){0}, &key, &value);
    while (r == 0 && key.len == 8 && be64_get(key.base) <= number) {
        r = cursor_del(cursor);
        if (r == 0)
            r = cursor_next(cursor, &key, &value);
    }
    return r < 0 ? err_up(r) : 0;
}

static int write_log(struct apply *a)
{
    uint64_t oldest, last;
    int r;

    if (a->state_changes.len == 0)
        return 0;
    r = state_changes_bounds(a->txn, &oldest, &last);
    /* The level never decreases, so once the log has entries, commands need not read the
     * settings. */
    if (r < 0 || (last == 0 && apply_is_before(a, LEVEL_STATE_CHANGES)))
        return err_up(r);
    for (size_t offset = CHANGES_HEAD_BYTES; r == 0 && offset < a->state_changes.len;)
        r = append_record(a, &offset, &last);
    /* Old records are dropped in batches, so that most commits write only the table's last page. */
    if (r == 0 && last - oldest >= STATE_CHANGES_KEPT + STATE_CHANGES_EXTRA - CHANGES_PER_RECORD)
        r = drop_until(a->txn, last - STATE_CHANGES_KEPT);
    return err_up(r);
}

int state_changes_write(struct apply *a)
{
    int r = write_log(a);

    return err_up(r < 0 ? r : bus_write(a));
}

void state_changes_fini(struct apply *a)
{
    buffer_fini(&a->state_changes);
    held_bus_free(a->bus);
}
