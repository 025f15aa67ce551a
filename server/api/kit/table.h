/*
 * Tables of records, declared as data. One row gives an API get, scan, put and delete:
 *
 *     const struct record_table topics = {TABLE_TOPIC, &state__topic__descriptor, .key = {"name"}};
 *
 * A key is the concatenation of its parts: a number is 8 bytes, big-endian, and a string is its
 * bytes, followed by a NUL if another part comes after it. storage/format.md lists the keys of each
 * table.
 *
 * Parameters called `out` are the address of a pointer to the table's record type. A record that
 * cannot be unpacked gives -EUCLEAN. Writes are in tables_write.h, which only apply may include.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "server/base/scope.h"
#include "storage/databases.h"
#include "storage/env/env.h"
#include "storage/key.h"

struct apply;

/* The most records that a table may have (state/quota.h). Apply depends on it, so a change requires
 * a new level. */
struct quota {
    size_t max;
    const char *plural; /* What the error message calls the records: "hosted zones". */
    const char *error;  /* The API's name for the error. */
};

struct record_table {
    enum table id;
    const ProtobufCMessageDescriptor *type;
    /* The fields that form a record's key, or a function for a key of another form. With neither,
     * the key is not in the record and writers pass it. */
    const char *key[2];
    struct key (*key_of)(const void *record);
    struct quota quota; /* Optional. */
    /* Optional: how a record of a range (state/deletions.h) is deleted with what depends on it. */
    int (*remove)(struct apply *a, const struct key *key);
};

/* ---- keys */

/* These accept any input. A string that is NULL, empty or too long gives the empty key, which no
 * record has. */
struct key key_text(const char *text);
struct key key_number(uint64_t number);
struct key key_byte(uint8_t byte);
struct key key_numbers(uint64_t first, uint64_t second);
struct key key_texts(const char *first, const char *second);
struct key key_text_number(const char *first, uint64_t second);
/* Return the prefix of all keys whose first part is `first`. */
struct key key_under(const char *first);
/* Append a string to a prefix, which may be empty; as it is, or in lower case. */
struct key key_with_text(struct key prefix, const char *text);
struct key key_with_lowercase(struct key prefix, const char *text);

/* Return the key of a record of this table. */
struct key table_key(const struct record_table *table, const void *record);

/* ---- one record */

/* The caller frees the record. TABLE_ABSENT leaves *out untouched. */
int table_get(struct txn *txn, const struct record_table *table, struct key key, void *out);
/* Like table_get(), but return a new, empty record instead of TABLE_ABSENT. */
int table_get_or_new(struct txn *txn, const struct record_table *table, struct key key, void *out);
/* Like table_get(), for a key of `index`, whose values are the numbers that key `table`. */
int table_get_indexed(struct txn *txn, const struct record_table *table, enum table index,
                      struct key key, void *out);
/* Returns 0 if the record exists, and TABLE_ABSENT if not. */
int table_has(struct txn *txn, const struct record_table *table, struct key key);
/* Count the records whose keys start with `prefix`, without unpacking them. The empty key selects
 * none; txn_count() counts a whole table. */
int table_count(struct txn *txn, const struct record_table *table, struct key prefix, size_t *out);

/* ---- records in the order of their keys
 *
 *     scope(scan_fini) struct scan scan = scan_all(txn, &topics);
 *     State__Topic *topic;
 *
 *     while (scan_next(&scan, &topic))
 *         ...
 *     return err_up(scan.error);
 *
 * The loop may write to the table: each step seeks the key after the previous one. */

struct scan {
    struct txn *txn;
    const struct record_table *table;
    struct key prefix;
    /* The current record's key. Set it before the first step to start after that key. */
    struct key key;
    ProtobufCMessage *record;
    bool reverse; /* Set it before the first step to scan from the highest key down. */
    /* Optional: skip, without unpacking them, the records that have this text in no field. */
    const char *containing;
    bool done;
    int error; /* -errno if the scan ended early. The loop may set it, which ends the scan. */
};

struct scan scan_all(struct txn *txn, const struct record_table *table);
/* Scan the records whose keys start with `prefix`. The empty key selects none. */
struct scan scan_prefix(struct txn *txn, const struct record_table *table, struct key prefix);

/* Return false, with *out NULL, at the end and after a failure. The scan frees the record at its
 * next step; until then the caller may change it or move fields out of it. */
bool scan_next(struct scan *scan, void *out);
/* Take ownership of the current record. The caller frees it. */
void *scan_take(struct scan *scan);

void scan_fini(struct scan *scan);

static inline void scan_fini_scoped(struct scan *scan)
{
    scan_fini(scan);
}
