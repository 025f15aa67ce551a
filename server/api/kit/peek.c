#include "server/api/kit/peek.h"

#include <errno.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/must.h"
#include "storage/record.h"

int table_peek_field(struct txn *txn, const struct record_table *table, uint64_t seq,
                     const char *name, struct outline_member *out)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(table->type, name);
    const struct key key = key_number(seq);
    struct outline_member member;
    struct bytes left;
    int r = txn_peek(txn, table->id, key_bytes(&key), &left);

    must(field);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    while (outline_next(&left, &member)) {
        if (member.number == field->id) {
            *out = member;
            return 0;
        }
    }
    if (left.len > 0)
        return err_new(-EUCLEAN);
    *out = (struct outline_member){0};
    return 0;
}

int table_peek_equals(struct txn *txn, const struct record_table *table, uint64_t seq,
                      const char *name, const char *text, bool *out)
{
    struct outline_member member;
    size_t len = strlen(text);
    int r = table_peek_field(txn, table, seq, name, &member);

    if (r == 0)
        *out =
            member.content.len == len && (len == 0 || memcmp(member.content.base, text, len) == 0);
    return err_up(r);
}

int table_contains_text(struct txn *txn, const struct record_table *table, const char *text,
                        bool *out)
{
    scope(scan_fini) struct scan scan = scan_all(txn, table);
    ProtobufCMessage *record;

    scan.containing = text;
    *out = scan_next(&scan, &record);
    return err_up(scan.error);
}
