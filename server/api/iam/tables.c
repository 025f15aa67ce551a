#include "server/api/iam/tables.h"

#include <string.h>

#include "server/api/iam/names.h"

struct key identity_key(State__IdentityKind kind, const char *name)
{
    return key_with_lowercase(key_byte((uint8_t)kind), name);
}

struct key managed_policy_key(const char *name)
{
    return key_with_lowercase((struct key){0}, name);
}

static struct key key_of_identity(const void *record)
{
    const State__Identity *identity = record;

    return identity_key(identity->kind, identity->name);
}

static struct key key_of_policy(const void *record)
{
    return managed_policy_key(((const State__ManagedPolicy *)record)->name);
}

const struct record_table identity_table = {TABLE_IDENTITY, &state__identity__descriptor,
                                            .key_of = key_of_identity};
const struct record_table managed_policy_table = {
    TABLE_MANAGED_POLICY, &state__managed_policy__descriptor, .key_of = key_of_policy};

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
    r = at < 3 ? table_get(txn, &identity_table, identity_key(kinds[at], parts.name), &record)
               : TABLE_ABSENT;
    if (r != 0 || !is_path(&parts, record->path))
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out = steal(record);
    return 0;
}

int table_managed_policy_by_arn(struct txn *txn, const char *arn, State__ManagedPolicy **out)
{
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    struct iam_arn parts;
    int r = iam_arn_parse(arn, "policy", &parts) && !is_aws_policy(arn)
                ? table_get(txn, &managed_policy_table, managed_policy_key(parts.name), &record)
                : TABLE_ABSENT;

    if (r != 0 || !is_path(&parts, record->path))
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    *out = steal(record);
    return 0;
}

struct scan scan_identities(struct txn *txn, State__IdentityKind kind, const char *after_name)
{
    struct scan scan = scan_prefix(txn, &identity_table, key_byte((uint8_t)kind));

    scan.key = identity_key(kind, after_name);
    return scan;
}

bool identity_is_member(const State__Identity *user, const char *group)
{
    for (size_t i = 0; i < user->n_groups; i++)
        if (strcasecmp(user->groups[i], group) == 0)
            return true;
    return false;
}
