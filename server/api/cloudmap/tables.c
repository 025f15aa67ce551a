/* Cloud Map's namespaces and services, keyed by sequence number and indexed by name. */
#include <ctype.h>
#include <errno.h>

#include "proto/base/err.h"
#include "proto/limits/cloud_map.h"
#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/cloudmap/tables_write.h"
#include "server/api/state/tables_write.h"
#include "storage/record.h"

/* Build the index key for a name, in lower case because DNS ignores case. Namespace 0 holds the
 * names of namespaces. Return false if the name is invalid. */
static bool name_key(struct key *key, uint64_t namespace_seq, const char *name)
{
    size_t len = name ? strlen(name) : 0;

    if (len == 0 || len > LIMIT_DISCOVERY_NAME_CHARS)
        return false;
    key_seq(key, namespace_seq);
    for (size_t i = 0; i < len; i++)
        key_add_byte(key, (uint8_t)tolower((unsigned char)name[i]));
    return true;
}

static int seq_by_name(struct txn *txn, uint64_t namespace_seq, const char *name, uint64_t *out)
{
    struct key key;
    int r = name_key(&key, namespace_seq, name)
                ? record_get_seq(txn, TABLE_DISCOVERY_NAME, &key, out)
                : TABLE_ABSENT;

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_namespace(struct txn *txn, uint64_t seq, State__Namespace **out)
{
    struct key key;
    int r;

    key_seq(&key, seq);
    r = record_get(txn, TABLE_NAMESPACE, &key, &state__namespace__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_namespace_by_name(struct txn *txn, const char *name, State__Namespace **out)
{
    uint64_t seq;
    int r = seq_by_name(txn, 0, name, &seq);

    if (r == 0)
        r = table_namespace(txn, seq, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_namespace_by_name_or_arn(struct txn *txn, const char *name_or_arn, State__Namespace **out)
{
    enum discovery_kind kind = DISCOVERY_NAMESPACE;
    uint64_t seq = discovery_parse_arn(name_or_arn, &kind);
    int r = seq && kind == DISCOVERY_NAMESPACE ? table_namespace(txn, seq, out)
                                               : table_namespace_by_name(txn, name_or_arn, out);

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_registry(struct txn *txn, uint64_t seq, State__Registry **out)
{
    struct key key;
    int r;

    key_seq(&key, seq);
    r = record_get(txn, TABLE_REGISTRY, &key, &state__registry__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_registry_by_name(struct txn *txn, uint64_t namespace_seq, const char *name,
                           State__Registry **out)
{
    uint64_t seq;
    int r = seq_by_name(txn, namespace_seq, name, &seq);

    if (r == 0)
        r = table_registry(txn, seq, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

enum { SEQ_BYTES = 8 }; /* Size of the namespace number before each name. */

struct suffix_search {
    struct key name; /* The name, with a leading dot. */
    bool found;
};

static int each_name(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct suffix_search *suffix_search = context;
    size_t len = suffix_search->name.len;

    (void)txn;
    (void)value;
    suffix_search->found =
        key.len > SEQ_BYTES + len &&
        memcmp((const uint8_t *)key.base + key.len - len, suffix_search->name.at, len) == 0;
    return suffix_search->found;
}

int table_name_has_subdomains(struct txn *txn, uint64_t namespace_seq, const char *name, bool *out)
{
    struct suffix_search suffix_search = {0};
    struct key from;
    int r = 0;

    if (name_key(&from, namespace_seq, name)) {
        key_add_byte(&suffix_search.name, '.');
        key_add(&suffix_search.name, from.at + SEQ_BYTES, from.len - SEQ_BYTES);
        key_seq(&from, namespace_seq);
        r = record_walk(txn, TABLE_DISCOVERY_NAME, &from, from.len, each_name, &suffix_search);
    }
    *out = suffix_search.found;
    return err_up(r);
}

struct discovery_walk {
    int (*each_namespace)(void *context, const State__Namespace *record);
    int (*each_registry)(void *context, const State__Registry *record);
    void *context;
};

static int each_namespace(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct discovery_walk *walk = context;
    State__Namespace *record;
    int r = record_unpack(value, &state__namespace__descriptor, &record);

    (void)txn;
    (void)key;
    if (r < 0)
        return err_up(r);
    r = walk->each_namespace(walk->context, record);
    state__namespace__free_unpacked(record, NULL);
    return r;
}

int table_namespaces(struct txn *txn, uint64_t after_seq,
                     int (*each)(void *context, const State__Namespace *record), void *context)
{
    struct discovery_walk walk = {.each_namespace = each, .context = context};
    struct key from;

    if (after_seq == UINT64_MAX)
        return 0;
    key_seq(&from, after_seq + 1);
    return err_up(record_walk(txn, TABLE_NAMESPACE, &from, 0, each_namespace, &walk));
}

static int each_registry(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct discovery_walk *walk = context;
    State__Registry *record;
    int r = record_unpack(value, &state__registry__descriptor, &record);

    (void)txn;
    (void)key;
    if (r < 0)
        return err_up(r);
    r = walk->each_registry(walk->context, record);
    state__registry__free_unpacked(record, NULL);
    return r;
}

int table_registries(struct txn *txn, uint64_t after_seq,
                     int (*each)(void *context, const State__Registry *record), void *context)
{
    struct discovery_walk walk = {.each_registry = each, .context = context};
    struct key from;

    if (after_seq == UINT64_MAX)
        return 0;
    key_seq(&from, after_seq + 1);
    return err_up(record_walk(txn, TABLE_REGISTRY, &from, 0, each_registry, &walk));
}

static int each_named(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct discovery_walk *walk = context;
    scope(registry_record_free) State__Registry *record = NULL;
    struct key name = {0};
    uint64_t seq;
    int r;

    (void)value;
    key_add(&name, key.base, key.len);
    r = record_get_seq(txn, TABLE_DISCOVERY_NAME, &name, &seq);
    if (r == 0)
        r = table_registry(txn, seq, &record);
    if (r != 0)
        return r < 0 ? err_up(r) : err_new(-EUCLEAN);
    return walk->each_registry(walk->context, record);
}

int table_registries_in(struct txn *txn, uint64_t namespace_seq,
                        int (*each)(void *context, const State__Registry *record), void *context)
{
    struct discovery_walk walk = {.each_registry = each, .context = context};
    struct key from;

    key_seq(&from, namespace_seq);
    return err_up(record_walk(txn, TABLE_DISCOVERY_NAME, &from, from.len, each_named, &walk));
}

/* ---- writes */

static int put_name(struct txn *txn, uint64_t namespace_seq, const char *name, uint64_t seq)
{
    struct key key;

    must_do(name_key(&key, namespace_seq, name));
    return err_up(record_put_seq(txn, TABLE_DISCOVERY_NAME, &key, seq));
}

static int del_name(struct txn *txn, uint64_t namespace_seq, const char *name)
{
    struct key key;

    must_do(name_key(&key, namespace_seq, name));
    return err_up(record_drop(txn, TABLE_DISCOVERY_NAME, &key));
}

int table_put_namespace(struct txn *txn, const State__Namespace *record)
{
    struct key key;
    int r = put_name(txn, 0, record->name, record->seq);

    key_seq(&key, record->seq);
    return r < 0 ? err_up(r) : err_up(record_put(txn, TABLE_NAMESPACE, &key, &record->base));
}

int table_del_namespace(struct txn *txn, const State__Namespace *record)
{
    struct key key;
    int r = del_name(txn, 0, record->name);

    key_seq(&key, record->seq);
    return r < 0 ? err_up(r) : err_up(record_drop(txn, TABLE_NAMESPACE, &key));
}

int table_put_registry(struct txn *txn, const State__Registry *record)
{
    struct key key;
    int r = put_name(txn, record->namespace_seq, record->name, record->seq);

    key_seq(&key, record->seq);
    return r < 0 ? err_up(r) : err_up(record_put(txn, TABLE_REGISTRY, &key, &record->base));
}

int table_del_registry(struct txn *txn, const State__Registry *record)
{
    struct key key;
    int r = del_name(txn, record->namespace_seq, record->name);

    key_seq(&key, record->seq);
    return r < 0 ? err_up(r) : err_up(record_drop(txn, TABLE_REGISTRY, &key));
}
