#include "server/api/kit/peek.h"

#include <errno.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/must.h"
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

struct search {
    const char *text;
    bool found;
};

static int search_record(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct search *search = context;

    (void)txn, (void)key;
    search->found = memmem(value.base, value.len, search->text, strlen(search->text)) != NULL;
    return search->found;
}

int table_contains_text(struct txn *txn, const struct record_table *table, const char *text,
                        bool *out)
{
    struct search search = {.text = text};
    int r = record_walk(txn, table->id, &(struct key){0}, 0, search_record, &search);

    *out = search.found;
    return err_up(r);
}
