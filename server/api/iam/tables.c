/* Users, groups and roles, keyed by kind and name, and managed policies, keyed by name. */
#include "server/api/iam/tables.h"

#include <ctype.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/must.h"
#include "server/api/iam/names.h"
#include "server/api/iam/tables_write.h"
#include "storage/record.h"

/* ---- keys */

static void add_name(struct key *key, const char *name)
{
    for (; *name; name++)
        key_add_byte(key, (uint8_t)tolower((unsigned char)*name));
}

static void identity_key(struct key *key, State__IdentityKind kind, const char *name)
{
    key->len = 0;
    key_add_byte(key, (uint8_t)kind);
    add_name(key, name);
}

static void policy_key(struct key *key, const char *name)
{
    key->len = 0;
    add_name(key, name);
}

/* Advance a key to the smallest key that is greater. */
static void advance_key(struct key *key)
{
    key_add_byte(key, 0);
}

/* ---- counts */

static int count_one(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    (void)txn, (void)key, (void)value;
    ++*(size_t *)context;
    return 0;
}

int table_identity_count(struct txn *txn, State__IdentityKind kind, size_t *out)
{
    struct key from;

    *out = 0;
    identity_key(&from, kind, "");
    return err_up(record_walk(txn, TABLE_IDENTITY, &from, 1, count_one, out));
}

int table_managed_policy_count(struct txn *txn, size_t *out)
{
    return err_up(txn_count(txn, TABLE_MANAGED_POLICY, out));
}

/* ---- users, groups and roles */

int table_identity(struct txn *txn, State__IdentityKind kind, const char *name,
                   State__Identity **out)
{
    struct key key;
    int r;

    if (!key_name_fits(name))
        return TABLE_ABSENT;
    identity_key(&key, kind, name);
    r = record_get(txn, TABLE_IDENTITY, &key, &state__identity__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

static bool is_path(const struct iam_arn *parts, const char *path)
{
    return strlen(path) == parts->path_len && memcmp(path, parts->path, parts->path_len) == 0;
}

int table_identity_by_arn(struct txn *txn, const char *arn, State__Identity **out)
{
    static const State__IdentityKind kinds[] = {STATE__IDENTITY_KIND__IDENTITY_USER,
                                                STATE__IDENTITY_KIND__IDENTITY_GROUP,
                                                STATE__IDENTITY_KIND__IDENTITY_ROLE};
    scope(identity_record_free) State__Identity *record = NULL;
    struct iam_arn parts;
    size_t at = 0;
    int r;

    while (at < 3 && !iam_arn_parse(arn, identity_kind_name(kinds[at]), &parts))
        at++;
    r = at < 3 ? table_identity(txn, kinds[at], parts.name, &record) : TABLE_ABSENT;
    if (r != 0 || !is_path(&parts, record->path))
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out = steal(record);
    return 0;
}

struct identity_walk {
    int (*each)(void *context, const State__Identity *record);
    void *context;
};

static int each_identity(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct identity_walk *walk = context;
    scope(identity_record_free) State__Identity *record = NULL;
    int r = record_unpack(value, &state__identity__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_identities(struct txn *txn, State__IdentityKind kind, const char *after_name,
                     int (*each)(void *context, const State__Identity *record), void *context)
{
    struct identity_walk walk = {each, context};
    struct key from;

    must(!*after_name || key_name_fits(after_name));
    identity_key(&from, kind, after_name);
    if (*after_name)
        advance_key(&from);
    return err_up(record_walk(txn, TABLE_IDENTITY, &from, 1, each_identity, &walk));
}

int table_put_identity(struct txn *txn, const State__Identity *record)
{
    struct key key;

    must(key_name_fits(record->name));
    identity_key(&key, record->kind, record->name);
    return err_up(record_put(txn, TABLE_IDENTITY, &key, &record->base));
}

int table_del_identity(struct txn *txn, const State__Identity *record)
{
    struct key key;

    must(key_name_fits(record->name));
    identity_key(&key, record->kind, record->name);
    return err_up(record_drop(txn, TABLE_IDENTITY, &key));
}

/* ---- managed policies */

int table_managed_policy(struct txn *txn, const char *name, State__ManagedPolicy **out)
{
    struct key key;
    int r;

    if (!key_name_fits(name))
        return TABLE_ABSENT;
    policy_key(&key, name);
    r = record_get(txn, TABLE_MANAGED_POLICY, &key, &state__managed_policy__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_managed_policy_by_arn(struct txn *txn, const char *arn, State__ManagedPolicy **out)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    struct iam_arn parts;
    int r = iam_arn_parse(arn, "policy", &parts) && !is_aws_policy(arn)
                ? table_managed_policy(txn, parts.name, &record)
                : TABLE_ABSENT;

    if (r != 0 || !is_path(&parts, record->path))
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out = steal(record);
    return 0;
}

struct policy_walk {
    int (*each)(void *context, const State__ManagedPolicy *record);
    void *context;
};

static int each_policy(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct policy_walk *walk = context;
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    int r = record_unpack(value, &state__managed_policy__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_managed_policies(struct txn *txn, const char *after_name,
                           int (*each)(void *context, const State__ManagedPolicy *record),
                           void *context)
{
    struct policy_walk walk = {each, context};
    struct key from;

    must(!*after_name || key_name_fits(after_name));
    policy_key(&from, after_name);
    if (*after_name)
        advance_key(&from);
    return err_up(record_walk(txn, TABLE_MANAGED_POLICY, &from, 0, each_policy, &walk));
}

int table_put_managed_policy(struct txn *txn, const State__ManagedPolicy *record)
{
    struct key key;

    must(key_name_fits(record->name));
    policy_key(&key, record->name);
    return err_up(record_put(txn, TABLE_MANAGED_POLICY, &key, &record->base));
}

int table_del_managed_policy(struct txn *txn, const State__ManagedPolicy *record)
{
    struct key key;

    must(key_name_fits(record->name));
    policy_key(&key, record->name);
    return err_up(record_drop(txn, TABLE_MANAGED_POLICY, &key));
}
