#include "server/api/kit/table.h"

#include <ctype.h>
#include <errno.h>

#include "proto/codec/message.h"
#include "server/api/kit/tables_write.h"
#include "server/base/err.h"
#include "storage/record.h"

/* ---- keys */

/* Leaves space for a separator, and for the NUL that scan_next() adds. */
static bool add_text(struct key *key, const char *text)
{
    size_t space = KEY_BYTES_MAX - key->len;

    if (!text || !*text || strnlen(text, space) + 2 > space)
        return false;
    key_add_text(key, text);
    return true;
}

struct key key_with_text(struct key prefix, const char *text)
{
    return add_text(&prefix, text) ? prefix : (struct key){0};
}

struct key key_with_lowercase(struct key prefix, const char *text)
{
    struct key key = key_with_text(prefix, text);

    for (size_t i = prefix.len; i < key.len; i++)
        key.at[i] = (uint8_t)tolower(key.at[i]);
    return key;
}

struct key key_text(const char *text)
{
    return key_with_text((struct key){0}, text);
}

struct key key_byte(uint8_t byte)
{
    return (struct key){1, {byte}};
}

struct key key_numbers(uint64_t first, uint64_t second)
{
    struct key key = {0};

    key_seqs(&key, first, second);
    return key;
}

struct key key_number(uint64_t number)
{
    struct key key = {0};

    key_seq(&key, number);
    return key;
}

struct key key_under(const char *first)
{
    struct key key = key_text(first);

    if (key.len > 0)
        key_add_byte(&key, 0);
    return key;
}

struct key key_texts(const char *first, const char *second)
{
    struct key key = key_under(first);

    return key.len > 0 ? key_with_text(key, second) : key;
}

struct key key_text_number(const char *first, uint64_t second)
{
    struct key key = key_under(first);

    if (key.len == 0 || key.len + sizeof second >= KEY_BYTES_MAX)
        return (struct key){0};
    key_add_u64(&key, second);
    return key;
}

struct key table_key(const struct record_table *table, const void *record)
{
    struct key key = {0};

    if (table->key_of)
        return table->key_of(record);
    must(table->key[0]);
    for (size_t i = 0; i < 2 && table->key[i]; i++) {
        const ProtobufCFieldDescriptor *field =
            protobuf_c_message_descriptor_get_field_by_name(table->type, table->key[i]);

        must(field);
        if (field->type != PROTOBUF_C_TYPE_STRING) {
            must(message_value_size(field->type) == sizeof(uint64_t));
            key_add_u64(&key, message_const_member(record, uint64_t, field->offset));
        } else if (!add_text(&key, message_const_member(record, char *, field->offset))) {
            return (struct key){0};
        } else if (i == 0 && table->key[1]) {
            key_add_byte(&key, 0);
        }
    }
    return key;
}

/* ---- one record */

int table_get(struct txn *txn, const struct record_table *table, struct key key, void *out)
{
    int r = key.len > 0 ? record_get(txn, table->id, &key, table->type, out) : TABLE_ABSENT;

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_get_or_new(struct txn *txn, const struct record_table *table, struct key key, void *out)
{
    int r = table_get(txn, table, key, out);

    if (r > 0)
        *(ProtobufCMessage **)out = message_new(table->type);
    return r < 0 ? err_up(r) : 0;
}

int table_get_indexed(struct txn *txn, const struct record_table *table, enum table index,
                      struct key key, void *out)
{
    uint64_t number;
    int r = key.len > 0 ? record_get_seq(txn, index, &key, &number) : TABLE_ABSENT;

    if (r == 0)
        r = table_get(txn, table, key_number(number), out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_has(struct txn *txn, const struct record_table *table, struct key key)
{
    struct bytes value;
    int r = key.len > 0 ? txn_peek(txn, table->id, key_bytes(&key), &value) : ENV_ABSENT;

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

static int count_record(void *count, struct txn *txn, struct bytes key, struct bytes value)
{
    (void)txn, (void)key, (void)value;
    ++*(size_t *)count;
    return 0;
}

int table_count(struct txn *txn, const struct record_table *table, struct key prefix, size_t *out)
{
    *out = 0;
    return prefix.len > 0
               ? err_up(record_walk(txn, table->id, &prefix, prefix.len, count_record, out))
               : 0;
}

/* ---- scans */

struct scan scan_all(struct txn *txn, const struct record_table *table)
{
    return (struct scan){.txn = txn, .table = table};
}

struct scan scan_prefix(struct txn *txn, const struct record_table *table, struct key prefix)
{
    return (struct scan){.txn = txn, .table = table, .prefix = prefix, .done = prefix.len == 0};
}

static bool has_prefix(struct bytes key, const struct key *prefix)
{
    return key.len >= prefix->len && memcmp(key.base, prefix->at, prefix->len) == 0;
}

/* Compare two keys in the order of a table. */
static int key_compare(const struct key *a, const struct key *b)
{
    int order = memcmp(a->at, b->at, a->len < b->len ? a->len : b->len);

    return order != 0 ? order : (a->len > b->len) - (a->len < b->len);
}

static int read_first(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct scan *scan = context;
    int r;

    (void)txn;
    if (!has_prefix(key, &scan->prefix))
        return 1;
    if (scan->containing &&
        !memmem(value.base, value.len, scan->containing, strlen(scan->containing)))
        return 0;
    r = key.len < KEY_BYTES_MAX ? record_unpack(value, scan->table->type, &scan->record)
                                : err_new(-EUCLEAN);
    if (r < 0)
        return err_up(r);
    scan->key.len = 0;
    key_add(&scan->key, key.base, key.len);
    return 1;
}

static int step_up(struct scan *scan)
{
    struct key from = scan->key;

    if (from.len > 0)
        key_add_byte(&from, 0); /* The smallest key that is greater. */
    if (key_compare(&from, &scan->prefix) < 0)
        from = scan->prefix;
    return err_up(record_walk(scan->txn, scan->table->id, &from, 0, read_first, scan));
}

static int step_down(struct scan *scan)
{
    struct key before = scan->prefix;

    while (before.len < KEY_BYTES_MAX)
        key_add_byte(&before, 0xff); /* Greater than every key with the prefix. */
    if (scan->key.len > 0 && key_compare(&scan->key, &before) < 0)
        before = scan->key;
    return err_up(record_walk_down(scan->txn, scan->table->id, &before, read_first, scan));
}

bool scan_next(struct scan *scan, void *out)
{
    message_free(steal(scan->record));
    *(ProtobufCMessage **)out = NULL;
    if (scan->done || scan->error < 0)
        return false;
    scan->error = scan->reverse ? step_down(scan) : step_up(scan);
    scan->done = !scan->record;
    *(ProtobufCMessage **)out = scan->record;
    return !scan->done;
}

void *scan_take(struct scan *scan)
{
    return steal(scan->record);
}

void scan_fini(struct scan *scan)
{
    message_free(steal(scan->record));
}

/* ---- writes */

int table_put_at(struct txn *txn, const struct record_table *table, struct key key,
                 const void *record)
{
    const ProtobufCMessage *message = record;

    must(message->descriptor == table->type);
    must(key.len > 0);
    return err_up(record_put(txn, table->id, &key, message));
}

int table_put(struct txn *txn, const struct record_table *table, const void *record)
{
    return err_up(table_put_at(txn, table, table_key(table, record), record));
}

int table_del_at(struct txn *txn, const struct record_table *table, struct key key)
{
    must(key.len > 0);
    return err_up(record_drop(txn, table->id, &key));
}

int table_del(struct txn *txn, const struct record_table *table, const void *record)
{
    return err_up(table_del_at(txn, table, table_key(table, record)));
}

int table_del_prefix(struct txn *txn, const struct record_table *table, struct key prefix)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open_keys(txn, table->id, &cursor);

    must(prefix.len > 0);
    if (r == 0)
        r = cursor_seek(cursor, key_bytes(&prefix), &key, &value);
    while (r == 0 && has_prefix(key, &prefix)) {
        r = cursor_del(cursor);
        if (r == 0)
            r = cursor_next(cursor, &key, &value);
    }
    return r < 0 ? err_up(r) : 0;
}
