/* The permissions that Secrets Manager operations need: the secret that a request names, always by
 * its full ARN. */
#include <stdlib.h>
#include <string.h>

#include "server/api/secretsmanager/api.h"
#include "server/api/secretsmanager/tables.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/secret.h"

#define READ_VALUE "secretsmanager:GetSecretValue"

/* Set the condition keys for the version being read, which the request names, or else the
 * reference. */
static void put_version(struct access *access, struct access_need *need,
                        const struct secret_reference *reference)
{
    bool is_direct = access->request &&
                     access->request->descriptor == &secrets__get_secret_value_request__descriptor;
    const char *id =
        is_direct ? access_member(access, "version_id") : text_or(reference->version, NULL);
    const char *stage =
        is_direct ? access_member(access, "version_stage") : text_or(reference->stage, NULL);

    if (id)
        access_key(access, need, "secretsmanager:VersionId", access_text(access, "%s", id));
    if (stage || !id)
        access_key(access, need, "secretsmanager:VersionStage",
                   access_text(access, "%s", text_or(stage, SECRET_CURRENT)));
}

int access_secret(struct access *access, const char *action, const char *id)
{
    scope(secret_reference_fini) struct secret_reference reference;
    scope(text_free) char *arn = NULL;
    struct access_need *need;
    State__Secret *secret;
    int r;

    secret_reference_read(id, &reference);
    r = secret_find(access->txn, &reference, &secret);
    if (r < 0)
        return err_up(r);
    arn = r == 0 ? secret_arn(access->settings, secret->name, secret->suffix)
                 : secret_arn(access->settings, reference.name, "");
    need = access_action(access, action, access_text(access, "%s", arn));
    access_key(access, need, "secretsmanager:SecretId", need->resource);
    if (strcmp(action, READ_VALUE) == 0)
        put_version(access, need, &reference);
    if (r == 0) {
        access_resource_policy(access, need, secret->policy);
        ACCESS_TAGS(access, need, secret);
        state__secret__free_unpacked(secret, NULL);
    }
    return 0;
}

static int need_to_read_all(struct access *access)
{
    scope(scan_fini) struct scan scan = scan_all(access->txn, &secret_table);
    const State__Secret *secret;

    while (scan_next(&scan, &secret)) {
        scope(text_free) char *arn = secret_arn(access->settings, secret->name, secret->suffix);
        struct access_need *need;

        if (secret_is_internal(secret->name))
            continue;
        need = access_action(access, READ_VALUE, access_text(access, "%s", arn));
        access_key(access, need, "secretsmanager:SecretId", need->resource);
        access_resource_policy(access, need, secret->policy);
        if (access_wants_tags(access))
            ACCESS_TAGS(access, need, secret);
    }
    return err_up(scan.error);
}

/* BatchGetSecretValue needs GetSecretValue on each secret. A request that selects by filters needs
 * it on every secret that filters can find. */
int access_batch_of_secrets(struct access *access)
{
    const Secrets__BatchGetSecretValueRequest *request = (const void *)access->request;
    int r = access_any(access);

    if (request->n_secret_id_list == 0) {
        access_key(access, &access->request_keys, "secretsmanager:VersionStage", SECRET_CURRENT);
        access_action(access, READ_VALUE, "*");
        r = need_to_read_all(access);
    }
    for (size_t i = 0; i < request->n_secret_id_list && r == 0; i++)
        r = access_secret(access, READ_VALUE, request->secret_id_list[i]);
    return err_up(r);
}

int access_secrets(struct access *access)
{
    const char *name = access_member(access, "name"), *id = access_member(access, "secret_id");

    if (!name && !id)
        return err_up(access_any(access));
    return err_up(access_secret(access, access_own_action(access), id ? id : name));
}
