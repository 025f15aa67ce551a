#include "server/api/state/verify.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/dump.h"
#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/command.pb-c.h"
#include "proto/level/level.h"
#include "server/api/operation.h"
#include "server/api/operator/settings/restore.h"
#include "server/api/state/state_changes_internal.h"
#include "server/api/state/tables_check.h"
#include "server/api/volumes/apply.h"
#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/verify_records.h"

#define PROBLEM(report, ...) ((report)->problem = mem_format(__VA_ARGS__))

void storage_report_fini(struct storage_report *report)
{
    free(report->problem);
}

static int count_records(struct txn *txn, struct storage_report *out)
{
    for (size_t table = 0; table < TABLE_COUNT; table++) {
        int r = txn_count(txn, table, &out->records[table]);

        if (r < 0)
            return err_up(r);
    }
    return 0;
}

static int verify_entry(struct txn *txn, uint64_t index, struct storage_report *out)
{
    struct log_entry entry;
    int r = log_get(txn, index, &entry);

    if (r == 0)
        return 0;
    if (r < 0 && r != -EUCLEAN)
        return err_up(r);
    out->damaged_entry = index;
    PROBLEM(out,
            r == LOG_ABSENT ? "log entry %" PRIu64 " is missing"
                            : "log entry %" PRIu64 ": checksum mismatch",
            index);
    return 0;
}

static int verify_log(struct txn *txn, struct storage_report *out)
{
    int r = log_bounds(txn, &out->log_first, &out->log_last);

    if (r < 0)
        return err_up(r);
    if (r == LOG_ABSENT) {
        out->log_first = out->log_last = 0;
        return 0;
    }
    for (uint64_t index = out->log_first; r == 0 && !out->problem && index <= out->log_last;
         index++)
        r = verify_entry(txn, index, out);
    if (r < 0 || out->problem)
        return err_up(r);
    if (out->log_first > out->applied.index + 1)
        PROBLEM(out, "the log starts at %" PRIu64 ", but the tables end at %" PRIu64,
                out->log_first, out->applied.index);
    else if (out->log_last < out->applied.index)
        PROBLEM(out, "the log ends at %" PRIu64 ", before the tables' applied index %" PRIu64,
                out->log_last, out->applied.index);
    return 0;
}

static int verify_tables(struct txn *txn, struct storage_report *out)
{
    char *difference = NULL;
    int r = tables_check(txn, &difference);

    if (r == -EUCLEAN) {
        PROBLEM(out, "a table record cannot be read");
        return 0;
    }
    if (difference)
        PROBLEM(out, "the tables are inconsistent: %s", difference);
    free(difference);
    return err_up(r);
}

static int read_meta(struct txn *txn, struct storage_report *out)
{
    int r = log_identity_get(txn, &out->identity);

    if (r == 0)
        r = log_vote_get(txn, &out->vote);
    if (r == 0)
        r = log_applied_get(txn, &out->applied);
    if (r != -EUCLEAN)
        return err_up(r);
    PROBLEM(out, "the Raft metadata cannot be read");
    return 0;
}

/* Read all records, because no other check reads some of them, such as the manager's identity. */
static int verify_all_records(struct txn *txn, struct storage_report *out)
{
    struct verify_records at = {0};
    int r = 0;

    while (r == 0 && !out->problem && at.table < TABLE_COUNT)
        r = verify_records(&at, txn, SIZE_MAX, &out->problem);
    return err_up(r);
}

int storage_verify(struct txn *txn, struct storage_report *out)
{
    int r;

    *out = (struct storage_report){0};
    r = count_records(txn, out);
    if (r == 0)
        r = read_meta(txn, out);
    if (r < 0 || out->problem)
        return err_up(r);
    if (out->identity.format > LOG_FORMAT) {
        PROBLEM(out, "it has format %" PRIu64 ", but this version supports formats up to %d",
                out->identity.format, LOG_FORMAT);
        return 0;
    }
    r = verify_log(txn, out);
    if (r == 0 && !out->problem)
        r = verify_all_records(txn, out);
    if (r < 0 || out->problem)
        return err_up(r);
    return err_up(verify_tables(txn, out));
}

/* ---- restored state */

/* Get the state's level if this version does not support it, otherwise 0. */
static int unsupported_level(struct txn *txn, uint32_t *out)
{
    State__Settings *settings = NULL;
    int r = table_settings(txn, &settings);

    *out = 0;
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (settings->level > levels_known.highest)
        *out = settings->level;
    state__settings__free_unpacked(settings, NULL);
    return 0;
}

int storage_prepare_restored(const void *context, struct txn *txn, char **out_problem,
                             char **out_notes)
{
    static const struct restore_options defaults;
    struct storage_report found = {0};
    uint32_t level;
    int r = storage_verify(txn, &found);

    if (r == 0 && found.problem)
        *out_problem = mem_format("its content is damaged: %s", found.problem);
    storage_report_fini(&found);
    if (r < 0 || *out_problem)
        return err_up(r);
    r = unsupported_level(txn, &level);
    if (r == 0 && level > 0)
        *out_problem = mem_format("it is at level %u, but this version of cais supports levels up "
                                  "to %u: restore it with a newer version",
                                  level, levels_known.highest);
    if (r < 0 || *out_problem)
        return err_up(r);
    r = volumes_drop_orders(txn);
    return err_up(r < 0 ? r : settings_restore(txn, context ? context : &defaults, out_notes));
}

/* ---- dump */

static const char *const entry_types[] = {[1] = "command", [2] = "barrier", [3] = "configuration"};

/* Dump the value as a message of `type` if it parses as one, otherwise as bytes. */
static void dump_value(const ProtobufCMessageDescriptor *type, struct bytes value,
                       struct buffer *out)
{
    ProtobufCMessage *message =
        type ? protobuf_c_message_unpack(type, &unpacking, value.len, value.base) : NULL;

    if (message)
        dump_message(message, out);
    else
        dump_bytes(value, out);
    message_free(message);
}

struct dump {
    struct buffer text;
    int (*line)(void *context, struct bytes json);
    void *context;
};

static void print_entry(struct buffer *out, uint64_t index, const struct log_entry *entry)
{
    bool known = entry->type > 0 && entry->type < sizeof entry_types / sizeof *entry_types;

    buffer_append_format(
        out, "{\"entry\":%" PRIu64 ",\"term\":%" PRIu64 ",\"type\":\"%s\",\"data\":", index,
        entry->term, known ? entry_types[entry->type] : "unknown");
    dump_value(entry->type == 1 ? &command__command__descriptor : NULL, entry->data, out);
    buffer_append_text(out, "}");
}

static int dump_log(struct txn *txn, struct dump *dump)
{
    uint64_t first, last;
    int r = log_bounds(txn, &first, &last);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    for (uint64_t index = first; r == 0 && index <= last; index++) {
        struct log_entry entry;

        r = log_get(txn, index, &entry);
        if (r < 0 && r != -EUCLEAN)
            return err_up(r);
        buffer_clear(&dump->text);
        if (r == 0)
            print_entry(&dump->text, index, &entry);
        else
            buffer_append_format(&dump->text, "{\"entry\":%" PRIu64 ",\"error\":\"%s\"}", index,
                                 r == LOG_ABSENT ? "missing" : "checksum");
        r = dump->line(dump->context, (struct bytes){dump->text.base, dump->text.len});
    }
    return err_up(r);
}

/* Return the message type of a record's value. In META, only the settings are a message. */
static const ProtobufCMessageDescriptor *type_of(size_t table, struct bytes key)
{
    static const char settings[] = "settings";

    if (table == TABLE_META && key.len == sizeof settings - 1 &&
        memcmp(key.base, settings, key.len) == 0)
        return &state__settings__descriptor;
    return record_type((enum table)table);
}

/* A task is dumped whole, even if its record refers to a group. Returns false if it is damaged. */
static bool dump_task(struct txn *txn, struct bytes key, struct buffer *out)
{
    scope(task_record_free) State__Task *task = NULL;

    if (key.len != sizeof(uint64_t) || table_task(txn, be64_get(key.base), &task) != 0)
        return false;
    dump_message(&task->base, out);
    return true;
}

static int dump_table(struct txn *txn, size_t table, struct dump *dump)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open(txn, table, &cursor);

    if (r < 0)
        return err_up(r);
    r = cursor_seek(cursor, (struct bytes){0}, &key, &value);
    while (r == 0) {
        buffer_clear(&dump->text);
        buffer_append_format(&dump->text, "{\"table\":\"%s\",\"key\":", table_names[table]);
        dump_bytes(key, &dump->text);
        buffer_append_text(&dump->text, ",\"value\":");
        if ((table != TABLE_STATE_CHANGE || !state_changes_dump(key, value, &dump->text)) &&
            (table != TABLE_TASK || !dump_task(txn, key, &dump->text)))
            dump_value(type_of(table, key), value, &dump->text);
        buffer_append_text(&dump->text, "}");
        r = dump->line(dump->context, (struct bytes){dump->text.base, dump->text.len});
        if (r == 0)
            r = cursor_next(cursor, &key, &value);
    }
    return r == ENV_ABSENT ? 0 : err_up(r);
}

int storage_dump(struct txn *txn, int (*line)(void *context, struct bytes json), void *context)
{
    struct dump dump = {.line = line, .context = context};
    int r = dump_log(txn, &dump);

    for (size_t table = 0; r == 0 && table < TABLE_COUNT; table++)
        if (table != TABLE_LOG)
            r = dump_table(txn, table, &dump);
    buffer_fini(&dump.text);
    return err_up(r);
}
