/* Load balancers, listeners and target groups, by sequence number and by name. */
#include "server/api/elbv2/tables.h"

#include <ctype.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/must.h"
#include "server/api/elbv2/tables_write.h"
#include "storage/record.h"

/* The first byte of a name's key. */
enum name_kind { NAME_OF_BALANCER = 1, NAME_OF_GROUP = 2 };

/* Build a name key. Load balancer names are lowercased, because they appear in DNS, which ignores
 * case. */
static bool name_key(struct key *key, enum name_kind kind, const char *name)
{
    size_t len = name ? strlen(name) : 0;

    if (len == 0 || len > BALANCING_NAME_CHARS)
        return false;
    *key = (struct key){0};
    key_add_byte(key, (uint8_t)kind);
    for (size_t i = 0; i < len; i++)
        key_add_byte(
            key, (uint8_t)(kind == NAME_OF_BALANCER ? tolower((unsigned char)name[i]) : name[i]));
    return true;
}

static int seq_by_name(struct txn *txn, enum name_kind kind, const char *name, uint64_t *out)
{
    struct key key;
    int r = name_key(&key, kind, name) ? record_get_seq(txn, TABLE_BALANCING_NAME, &key, out)
                                       : TABLE_ABSENT;

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* ---- load balancers */

int table_load_balancer(struct txn *txn, uint64_t seq, State__LoadBalancer **out)
{
    struct key key;
    int r;

    key_seq(&key, seq);
    r = record_get(txn, TABLE_LOAD_BALANCER, &key, &state__load_balancer__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_load_balancer_by_name(struct txn *txn, const char *name, State__LoadBalancer **out)
{
    uint64_t seq;
    int r = seq_by_name(txn, NAME_OF_BALANCER, name, &seq);

    if (r == 0)
        r = table_load_balancer(txn, seq, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_load_balancer_by_arn(struct txn *txn, const struct balancing_arn *arn,
                               State__LoadBalancer **out)
{
    State__LoadBalancer *found = NULL;
    int r = arn->kind == BALANCING_NONE || arn->kind == BALANCING_GROUP
                ? TABLE_ABSENT
                : table_load_balancer_by_name(txn, arn->name, &found);

    if (r == 0 && strcmp(found->id, arn->id) != 0) {
        load_balancer_record_free(found);
        return TABLE_ABSENT;
    }
    if (r == 0)
        *out = found;
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* ---- target groups */

int table_target_group(struct txn *txn, uint64_t seq, State__TargetGroup **out)
{
    struct key key;
    int r;

    key_seq(&key, seq);
    r = record_get(txn, TABLE_TARGET_GROUP, &key, &state__target_group__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_target_group_by_name(struct txn *txn, const char *name, State__TargetGroup **out)
{
    uint64_t seq;
    int r = seq_by_name(txn, NAME_OF_GROUP, name, &seq);

    if (r == 0)
        r = table_target_group(txn, seq, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_target_group_by_arn(struct txn *txn, const char *text, State__TargetGroup **out)
{
    struct balancing_arn arn = balancing_arn_parse(text);
    int r = table_target_group_by_parsed_arn(txn, &arn, out);

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_target_group_by_parsed_arn(struct txn *txn, const struct balancing_arn *arn,
                                     State__TargetGroup **out)
{
    State__TargetGroup *found = NULL;
    int r = arn->kind != BALANCING_GROUP ? TABLE_ABSENT
                                         : table_target_group_by_name(txn, arn->name, &found);

    if (r == 0 && strcmp(found->id, arn->id) != 0) {
        target_group_record_free(found);
        return TABLE_ABSENT;
    }
    if (r == 0)
        *out = found;
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* ---- listeners */

int table_listener(struct txn *txn, uint64_t balancer_seq, uint64_t listener_seq,
                   State__Listener **out)
{
    struct key key;
    int r;

    key_seqs(&key, balancer_seq, listener_seq);
    r = record_get(txn, TABLE_LISTENER, &key, &state__listener__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* ---- walks */

struct walk {
    int (*each_balancer)(void *context, const State__LoadBalancer *record);
    int (*each_group)(void *context, const State__TargetGroup *record);
    int (*each_listener)(void *context, const State__Listener *record);
    void *context;
};

static int each_balancer(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct walk *walk = context;
    scope(load_balancer_record_free) State__LoadBalancer *record = NULL;
    int r = record_unpack(value, &state__load_balancer__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each_balancer(walk->context, record);
}

static int each_group(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct walk *walk = context;
    scope(target_group_record_free) State__TargetGroup *record = NULL;
    int r = record_unpack(value, &state__target_group__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each_group(walk->context, record);
}

static int each_listener(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct walk *walk = context;
    scope(listener_record_free) State__Listener *record = NULL;
    int r = record_unpack(value, &state__listener__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each_listener(walk->context, record);
}

int table_load_balancers(struct txn *txn, uint64_t after_seq,
                         int (*each)(void *context, const State__LoadBalancer *record),
                         void *context)
{
    struct walk walk = {.each_balancer = each, .context = context};
    struct key from;

    if (after_seq == UINT64_MAX)
        return 0;
    key_seq(&from, after_seq + 1);
    return err_up(record_walk(txn, TABLE_LOAD_BALANCER, &from, 0, each_balancer, &walk));
}

int table_target_groups(struct txn *txn, uint64_t after_seq,
                        int (*each)(void *context, const State__TargetGroup *record), void *context)
{
    struct walk walk = {.each_group = each, .context = context};
    struct key from;

    if (after_seq == UINT64_MAX)
        return 0;
    key_seq(&from, after_seq + 1);
    return err_up(record_walk(txn, TABLE_TARGET_GROUP, &from, 0, each_group, &walk));
}

int table_listeners(struct txn *txn, uint64_t balancer_seq,
                    int (*each)(void *context, const State__Listener *record), void *context)
{
    struct walk walk = {.each_listener = each, .context = context};
    struct key from;

    key_seq(&from, balancer_seq);
    return err_up(record_walk(txn, TABLE_LISTENER, &from, from.len, each_listener, &walk));
}

struct search {
    const char *id;
    uint64_t seq; /* 0 if no listener has this id. */
};

static int match_listener_id(void *context, const State__Listener *record)
{
    struct search *search = context;

    if (strcmp(record->id, search->id) != 0)
        return 0;
    search->seq = record->seq;
    return 1;
}

int table_listener_by_arn(struct txn *txn, const struct balancing_arn *arn,
                          State__LoadBalancer **out_balancer, State__Listener **out)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    struct search search = {.id = arn->listener_id};
    int r = *arn->listener_id ? table_load_balancer_by_arn(txn, arn, &balancer) : TABLE_ABSENT;

    if (r == 0)
        r = table_listeners(txn, balancer->seq, match_listener_id, &search);
    if (r == 0)
        r = search.seq ? table_listener(txn, balancer->seq, search.seq, out) : TABLE_ABSENT;
    if (r == 0)
        *out_balancer = steal(balancer);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* ---- changes */

static int put_name(struct txn *txn, enum name_kind kind, const char *name, uint64_t seq)
{
    struct key key;

    must_do(name_key(&key, kind, name));
    return err_up(record_put_seq(txn, TABLE_BALANCING_NAME, &key, seq));
}

static int del_name(struct txn *txn, enum name_kind kind, const char *name)
{
    struct key key;

    must_do(name_key(&key, kind, name));
    return err_up(record_drop(txn, TABLE_BALANCING_NAME, &key));
}

int table_put_load_balancer(struct txn *txn, const State__LoadBalancer *record)
{
    struct key key;
    int r = put_name(txn, NAME_OF_BALANCER, record->spec->name, record->seq);

    key_seq(&key, record->seq);
    return r < 0 ? err_up(r) : err_up(record_put(txn, TABLE_LOAD_BALANCER, &key, &record->base));
}

int table_del_load_balancer(struct txn *txn, const State__LoadBalancer *record)
{
    struct key key;
    int r = del_name(txn, NAME_OF_BALANCER, record->spec->name);

    key_seq(&key, record->seq);
    return r < 0 ? err_up(r) : err_up(record_drop(txn, TABLE_LOAD_BALANCER, &key));
}

int table_put_target_group(struct txn *txn, const State__TargetGroup *record)
{
    struct key key;
    int r = put_name(txn, NAME_OF_GROUP, record->spec->name, record->seq);

    key_seq(&key, record->seq);
    return r < 0 ? err_up(r) : err_up(record_put(txn, TABLE_TARGET_GROUP, &key, &record->base));
}

int table_del_target_group(struct txn *txn, const State__TargetGroup *record)
{
    struct key key;
    int r = del_name(txn, NAME_OF_GROUP, record->spec->name);

    key_seq(&key, record->seq);
    return r < 0 ? err_up(r) : err_up(record_drop(txn, TABLE_TARGET_GROUP, &key));
}

int table_put_listener(struct txn *txn, const State__Listener *record)
{
    struct key key;

    key_seqs(&key, record->load_balancer_seq, record->seq);
    return err_up(record_put(txn, TABLE_LISTENER, &key, &record->base));
}

int table_del_listener(struct txn *txn, const State__Listener *record)
{
    struct key key;

    key_seqs(&key, record->load_balancer_seq, record->seq);
    return err_up(record_drop(txn, TABLE_LISTENER, &key));
}
