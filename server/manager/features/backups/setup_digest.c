#include "server/manager/features/backups/setup_digest.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/rds_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "proto/volume.pb-c.h"
#include "server/base/err.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/env/env.h"

/* The tables whose records also change by themselves, with the fields that count. */
static const struct part {
    const ProtobufCMessageDescriptor *type;
    const char *fields[8];
} parts[TABLE_COUNT] = {
    [TABLE_SERVICE] = {&state__service__descriptor, {"status", "spec", "primary_deployment_seq"}},
    [TABLE_ALARM] = {&state__alarm__descriptor, {"put_ms", "tags"}},
    [TABLE_VOLUME] = {&volume__volume__descriptor, {"backup_plan", "pool_id", "pool_is_filled"}},
    [TABLE_VOLUME_COPY] = {&volume__copy__descriptor, {"state"}},
    [TABLE_DB_INSTANCE] = {&database__instance__descriptor,
                           {"id", "tags", "spec", "phase", "generation", "password_version"}},
};

/* FAMILY stands for the task definitions, which may be many. */
static bool is_ignored(enum table table)
{
    switch (table) {
    case TABLE_META:
    case TABLE_LOG:
    case TABLE_BACKUPS:
    case TABLE_TIMER:
    case TABLE_ALARM_EVENT:
    case TABLE_PENDING_ALARM:
    case TABLE_ISSUER_KEYS:
    case TABLE_VOLUME_STORE:
    case TABLE_VOLUME_HISTORY:
        return true;
    default:
        return table_is_deferred(table) && table != TABLE_SERVICE && table != TABLE_FAMILY;
    }
}

/* Copy a field's value or pointer. */
static void borrow_field(ProtobufCMessage *to, const ProtobufCMessage *from, const char *name)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(from->descriptor, name);
    bool is_list;

    must(field);
    is_list = field->label == PROTOBUF_C_LABEL_REPEATED;
    if (is_list)
        message_member(to, size_t, field->quantifier_offset) =
            message_const_member(from, size_t, field->quantifier_offset);
    memcpy((char *)to + field->offset, (const char *)from + field->offset,
           is_list ? sizeof(void *) : message_value_size(field->type));
}

static int add_part(const struct part *part, struct bytes value, uint64_t *digest)
{
    scope(message_free) ProtobufCMessage *record =
        protobuf_c_message_unpack(part->type, NULL, value.len, value.base);
    ProtobufCMessage *chosen;
    uint8_t *packed;

    if (!record)
        return err_new(-EUCLEAN);
    chosen = message_new(part->type);
    for (const char *const *name = part->fields; *name; name++)
        borrow_field(chosen, record, *name);
    packed = mem_zeroed(1, protobuf_c_message_get_packed_size(chosen) + 1);
    *digest = fnv_bytes(*digest, (struct bytes){packed, protobuf_c_message_pack(chosen, packed)});
    free(packed);
    free(chosen);
    return 0;
}

int setup_digest_add(struct txn *txn, enum table table, uint64_t *digest)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r;

    if (is_ignored(table))
        return 0;
    r = cursor_open(txn, table, &cursor);
    if (r == 0)
        r = cursor_seek(cursor, (struct bytes){0}, &key, &value);
    while (r == 0) {
        *digest = fnv_bytes(fnv_byte(*digest, (uint8_t)table), key);
        if (parts[table].type)
            r = add_part(&parts[table], value, digest);
        else
            *digest = fnv_bytes(*digest, value);
        if (r == 0)
            r = cursor_next(cursor, &key, &value);
    }
    return r < 0 ? err_up(r) : 0;
}
