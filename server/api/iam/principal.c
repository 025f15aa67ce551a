#include "server/api/iam/principal.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/iam/names.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/policy/managed.h"

struct principal *principal_ref(struct principal *principal)
{
    atomic_fetch_add(&principal->ref_count, 1);
    return principal;
}

void principal_free(struct principal *principal)
{
    if (!principal || atomic_fetch_sub(&principal->ref_count, 1) > 1)
        return;
    for (size_t i = 0; i < principal->policy_count; i++) {
        policy_free((struct policy *)(uintptr_t)principal->policies[i].policy);
        free((char *)(uintptr_t)principal->policies[i].name);
    }
    policy_free((struct policy *)(uintptr_t)principal->boundary.policy);
    free((char *)(uintptr_t)principal->boundary.name);
    free(principal->policies);
    for (size_t i = 0; i < principal->key_count; i++)
        free(principal->keys[i]);
    free(principal->keys);
    free(principal->arn);
    free(principal->unparsed);
    identity_record_free(principal->record);
    free(principal);
}

/* ---- the condition keys that policies use */

static void add_key(void *context, const char *key)
{
    struct principal *principal = context;

    for (size_t i = 0; i < principal->key_count; i++)
        if (strcasecmp(principal->keys[i], key) == 0)
            return;
    principal->keys =
        mem_resize(principal->keys, principal->key_count + 1, sizeof *principal->keys);
    principal->keys[principal->key_count++] = mem_string(key);
}

/* ---- documents */

static const State__PolicyVersion *default_version(const State__ManagedPolicy *record)
{
    for (size_t i = 0; i < record->n_versions; i++)
        if (record->versions[i]->number == record->default_version)
            return record->versions[i];
    return NULL;
}

int managed_policy_document(struct txn *txn, const char *arn, char **out)
{
    const struct managed_policy *aws = managed_policy_find(arn);
    scope(managed_policy_record_free) State__ManagedPolicy *record = NULL;
    const State__PolicyVersion *version;
    int r;

    *out = aws ? mem_string(aws->document) : NULL;
    if (aws)
        return 0;
    r = table_managed_policy_by_arn(txn, arn, &record);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    version = default_version(record);
    *out = version ? mem_string(version->document) : NULL;
    return 0;
}

/* Parse a policy, recording any failure in principal->unparsed. */
static struct policy *parse(struct principal *principal, const char *name, const char *document)
{
    struct policy *policy = NULL;
    scope(text_free) char *error = NULL;

    if (policy_parse(text_bytes(document), POLICY_IDENTITY, &policy, &error) == 0)
        policy_each_key(policy, add_key, principal);
    if (policy || principal->unparsed)
        return policy;
    principal->unparsed = mem_format("%s: %s", name, error);
    return NULL;
}

static void add(struct principal *principal, const char *name, const char *document)
{
    struct policy *policy = parse(principal, name, document);

    if (!policy)
        return;
    principal->policies =
        mem_resize(principal->policies, principal->policy_count + 1, sizeof *principal->policies);
    principal->policies[principal->policy_count++] =
        (struct policy_named){policy, mem_string(name)};
}

/* ---- collecting an identity's policies */

static int add_all(struct principal *principal, struct txn *txn, const State__Identity *identity)
{
    for (size_t i = 0; i < identity->n_policies; i++)
        add(principal, identity->policies[i]->name, identity->policies[i]->document);
    for (size_t i = 0; i < identity->n_attached_policies; i++) {
        scope(text_free) char *document = NULL;
        int r = managed_policy_document(txn, identity->attached_policies[i], &document);

        if (r < 0)
            return err_up(r);
        if (document)
            add(principal, identity->attached_policies[i], document);
    }
    return 0;
}

static int add_groups(struct principal *principal, struct txn *txn)
{
    const State__Identity *user = principal->record;

    for (size_t i = 0; i < user->n_groups; i++) {
        scope(identity_record_free) State__Identity *group = NULL;
        int r =
            table_get(txn, &identity_table,
                      identity_key(STATE__IDENTITY_KIND__IDENTITY_GROUP, user->groups[i]), &group);

        if (r == 0)
            r = add_all(principal, txn, group);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}

/* A deleted boundary allows nothing, like an empty one. */
static int add_boundary(struct principal *principal, struct txn *txn)
{
    const char *arn = principal->record->boundary;
    scope(text_free) char *document = NULL;
    int r = *arn ? managed_policy_document(txn, arn, &document) : 0;

    if (r < 0 || !*arn)
        return err_up(r);
    principal->boundary.policy = document ? parse(principal, arn, document) : NULL;
    if (principal->boundary.policy)
        principal->boundary.name = mem_string(arn);
    else if (!principal->unparsed)
        principal->unparsed = mem_format("%s: it is the permissions boundary, and is gone", arn);
    return 0;
}

int principal_read(struct txn *txn, const State__Settings *settings, State__IdentityKind kind,
                   const char *name, struct principal **out)
{
    scope(principal_free) struct principal *principal = mem_new(struct principal);
    int r = table_get(txn, &identity_table, identity_key(kind, name), &principal->record);

    atomic_init(&principal->ref_count, 1);
    principal->keys = mem_new_array(char *, 1);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    principal->arn = identity_arn(settings, principal->record);
    r = table_identity_version(txn, &principal->version);
    if (r == 0)
        r = add_all(principal, txn, principal->record);
    if (r == 0)
        r = add_groups(principal, txn);
    if (r == 0)
        r = add_boundary(principal, txn);
    if (r < 0)
        return err_up(r);
    *out = steal(principal);
    return 0;
}
