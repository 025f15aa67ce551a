#include "server/api/cloudwatch/alarms/tables.h"

#include "proto/codec/outline.h"
#include "storage/record.h"

enum { FIELD_STATE = 6, FIELD_HEIGHT = 11 }; /* Field numbers in state.Alarm. */

static struct key alarm_key(bool composite, const char *name)
{
    return key_with_text(key_byte(composite), name);
}

static struct key key_of_alarm(const void *record)
{
    const State__Alarm *alarm = record;

    return alarm_key(alarm->composite != NULL, alarm->name);
}

const struct record_table alarm_table = {TABLE_ALARM, &state__alarm__descriptor,
                                         .key_of = key_of_alarm};
const struct record_table alarm_event_table = {TABLE_ALARM_EVENT, &state__alarm_event__descriptor,
                                               .key = {0}};
const struct record_table pending_alarm_table = {
    TABLE_PENDING_ALARM, &state__pending_alarm__descriptor, .key = {"height", "name"}};

const struct api_resource alarm_kind = {
    .table = &alarm_table,
    .find = table_alarm,
    .not_found = COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
    .not_found_text = "There is no alarm {id}.",
};

/* Get the packed record, borrowed as from txn_peek(). */
static int peek_alarm(struct txn *txn, const char *name, struct bytes *out)
{
    int r = TABLE_ABSENT;

    for (int composite = 0; key_name_fits(name) && composite <= 1 && r > 0; composite++) {
        const struct key key = alarm_key(composite, name);

        r = txn_peek(txn, TABLE_ALARM, key_bytes(&key), out);
    }
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_alarm(struct txn *txn, const char *name, void *out)
{
    struct bytes packed;
    int r = peek_alarm(txn, name, &packed);

    return r > 0 ? r : err_up(r < 0 ? r : record_unpack(packed, alarm_table.type, out));
}

int table_alarm_summary(struct txn *txn, const char *name, State__AlarmState *out_state,
                        uint32_t *out_height)
{
    struct outline_member member;
    struct bytes packed;
    int r = peek_alarm(txn, name, &packed);

    if (r != 0)
        return r > 0 ? r : err_up(r);
    /* Protobuf omits a field whose value is 0. */
    *out_height = 0;
    *out_state = STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA;
    while (outline_next(&packed, &member))
        if (member.number == FIELD_STATE)
            *out_state = (State__AlarmState)member.value;
        else if (member.number == FIELD_HEIGHT)
            *out_height = (uint32_t)member.value;
    return 0;
}

int table_alarm_state(struct txn *txn, const char *name, State__AlarmState *out)
{
    return table_alarm_summary(txn, name, out, &(uint32_t){0});
}

struct scan scan_alarms(struct txn *txn, bool composite, const char *after_name)
{
    struct scan scan = scan_prefix(txn, &alarm_table, key_byte(composite));

    scan.key = alarm_key(composite, after_name);
    return scan;
}
