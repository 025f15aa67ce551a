/* Reads the state change log, which state_changes_write.c writes. */
#include "server/api/state/state_changes.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "server/api/state/state_changes_internal.h"
#include "server/base/err.h"
#include "storage/record.h"

static const struct {
    const char *kind;
    const char *name;
} types[STATE_CHANGE_TYPE_END] = {
    [STATE_CHANGE_TASK] = {"task", NULL},
    [STATE_CHANGE_INSTANCE] = {"instance", NULL},
    [STATE_CHANGE_STEADY_STATE] = {"service", "SERVICE_STEADY_STATE"},
    [STATE_CHANGE_PLACEMENT_FAILURE] = {"service", "SERVICE_TASK_PLACEMENT_FAILURE"},
    [STATE_CHANGE_START_IMPAIRED] = {"service", "SERVICE_TASK_START_IMPAIRED"},
    [STATE_CHANGE_DESIRED_COUNT] = {"service", "SERVICE_DESIRED_COUNT_UPDATED"},
    [STATE_CHANGE_DEPLOYMENT_IN_PROGRESS] = {"deployment", "SERVICE_DEPLOYMENT_IN_PROGRESS"},
    [STATE_CHANGE_DEPLOYMENT_COMPLETED] = {"deployment", "SERVICE_DEPLOYMENT_COMPLETED"},
    [STATE_CHANGE_DEPLOYMENT_FAILED] = {"deployment", "SERVICE_DEPLOYMENT_FAILED"},
};

const char *state_change_kind(enum state_change_type type)
{
    return types[type].kind;
}

const char *state_change_name(enum state_change_type type)
{
    return types[type].name;
}

/* ---- one record */

struct reader {
    const uint8_t *at, *end;
};

struct record {
    struct reader entries; /* The entries not read yet. */
    uint64_t time_ms;
    uint64_t before; /* The next entry's number minus one. */
    uint64_t last;
};

static bool record_open(struct bytes key, struct bytes value, struct record *out)
{
    const uint8_t *at = value.base;
    uint32_t count;

    if (key.len != 8 || value.len < CHANGES_HEAD_BYTES)
        return false;
    count = be32_get(at + 8);
    out->entries = (struct reader){at + CHANGES_HEAD_BYTES, at + value.len};
    out->time_ms = be64_get(at);
    out->last = be64_get(key.base);
    out->before = out->last - count;
    return count > 0 && count <= out->last;
}

static bool read_varint(struct reader *reader, uint64_t *out)
{
    *out = 0;
    for (unsigned shift = 0; shift < 64 && reader->at < reader->end; shift += 7) {
        uint8_t byte = *reader->at++;

        *out |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return true;
    }
    return false;
}

static bool read_state(struct reader *entry, struct state_change *out)
{
    uint64_t status, flag;

    if (!read_varint(entry, &status) || !read_varint(entry, &flag))
        return false;
    if (out->type == STATE_CHANGE_INSTANCE) {
        out->instance.status = (State__WorkerStatus)status;
        out->instance.connected = flag;
        return status <= STATE__WORKER_STATUS__WORKER_INACTIVE;
    }
    out->task.state = (State__TaskState)status;
    out->task.desired_stopped = flag;
    return status <= STATE__TASK_STATE__TASK_STOPPED && read_varint(entry, &out->task.version);
}

/* Read the next entry. Returns false if the record is malformed there. */
static bool record_next(struct record *record, struct state_change *out)
{
    struct reader *rest = &record->entries, entry;
    uint64_t type;

    if (rest->at == rest->end || *rest->at >= rest->end - rest->at)
        return false;
    entry = (struct reader){rest->at + 1, rest->at + 1 + *rest->at};
    rest->at = entry.end;
    *out = (struct state_change){.number = ++record->before, .time_ms = record->time_ms};
    if (!read_varint(&entry, &type) || type == 0 || type >= STATE_CHANGE_TYPE_END)
        return false;
    out->type = (enum state_change_type)type;
    if (!read_varint(&entry, &out->cluster_seq) || !read_varint(&entry, &out->service_seq))
        return false;
    if ((type == STATE_CHANGE_TASK || type == STATE_CHANGE_INSTANCE) && !read_state(&entry, out))
        return false;
    if (entry.end - entry.at > STATE_CHANGE_ID_BYTES)
        return false;
    memcpy(out->id, entry.at, (size_t)(entry.end - entry.at));
    return (record->before == record->last) == (rest->at == rest->end);
}

/* ---- the log */

int state_changes_bounds(struct txn *txn, uint64_t *out_oldest, uint64_t *out_newest)
{
    struct bytes oldest, newest;
    int r = txn_bounds(txn, TABLE_STATE_CHANGE, &oldest, &newest);

    if (r < 0)
        return err_up(r);
    if (r == 0 && (oldest.len != 8 || newest.len != 8))
        return err_new(-EUCLEAN);
    *out_oldest = r == 0 ? be64_get(oldest.base) : 0;
    *out_newest = r == 0 ? be64_get(newest.base) : 0;
    return 0;
}

int state_changes_last(struct txn *txn, uint64_t *out)
{
    uint64_t oldest;

    return err_up(state_changes_bounds(txn, &oldest, out));
}

struct walk {
    uint64_t cursor;
    bool started;
    uint64_t lost;
    int (*each)(void *context, const struct state_change *change);
    void *context;
};

static int each_record(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct walk *walk = context;
    struct state_change change;
    struct record record;
    int r = 0;

    (void)txn;
    if (!record_open(key, value, &record) || (walk->started && record.before != walk->cursor))
        return err_new(-EUCLEAN);
    if (record.before > walk->cursor)
        walk->lost = record.before - walk->cursor;
    while (r == 0 && record.before < record.last) {
        if (!record_next(&record, &change))
            return err_new(-EUCLEAN);
        if (change.number > walk->cursor)
            r = walk->each(walk->context, &change);
    }
    walk->started = true;
    walk->cursor = record.last;
    return r < 0 ? err_up(r) : r;
}

int state_changes_read(struct txn *txn, uint64_t cursor,
                       int (*each)(void *context, const struct state_change *change), void *context,
                       uint64_t *out_lost)
{
    struct walk walk = {.cursor = cursor, .each = each, .context = context};
    struct key from;
    int r;

    key_seq(&from, cursor);
    r = record_walk(txn, TABLE_STATE_CHANGE, &from, 0, each_record, &walk);
    if (r < 0)
        return err_up(r);
    *out_lost = walk.lost;
    return 0;
}

/* ---- dump */

static void dump_change(const struct state_change *change, struct buffer *out)
{
    buffer_append_format(out,
                         "{\"number\":%" PRIu64 ",\"time_ms\":%" PRIu64 ",\"type\":%d,"
                         "\"cluster_seq\":%" PRIu64 ",\"service_seq\":%" PRIu64 ",\"id\":\"",
                         change->number, change->time_ms, (int)change->type, change->cluster_seq,
                         change->service_seq);
    for (const char *at = change->id; *at; at++)
        buffer_append(out, *at >= ' ' && *at <= '~' && *at != '"' && *at != '\\' ? at : "?", 1);
    buffer_append_text(out, "\"");
    if (change->type == STATE_CHANGE_TASK)
        buffer_append_format(out, ",\"state\":%d,\"desired_stopped\":%s,\"version\":%" PRIu64,
                             (int)change->task.state,
                             change->task.desired_stopped ? "true" : "false", change->task.version);
    if (change->type == STATE_CHANGE_INSTANCE)
        buffer_append_format(out, ",\"status\":%d,\"connected\":%s", (int)change->instance.status,
                             change->instance.connected ? "true" : "false");
    buffer_append_text(out, "}");
}

bool state_changes_dump(struct bytes key, struct bytes value, struct buffer *out)
{
    size_t start = out->len;
    struct state_change change;
    struct record record;

    if (!record_open(key, value, &record))
        return false;
    while (record.before < record.last) {
        if (!record_next(&record, &change)) {
            out->len = start;
            return false;
        }
        buffer_append_text(out, out->len == start ? "[" : ",");
        dump_change(&change, out);
    }
    buffer_append_text(out, "]");
    return true;
}
