/* Authorization for AssumeRole. The role's trust policy must allow the caller. If it names only the
 * account, the caller's own policies must allow the call too. A Deny in any policy refuses it. */
#include "proto/sts.pb-c.h"
#include "server/api/iam/oidc/api.h"
#include "server/api/iam/tables.h"
#include "server/api/sts/api.h"
#include "server/api/sts/jwt.h"

/* A trust policy that allows nobody. */
#define NO_TRUST                                                                                   \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"sts:None\","     \
    "\"Principal\":{\"Service\":\"none.amazonaws.com\"}}}"

int access_assume_role(struct access *access)
{
    const char *arn = access_member(access, "role_arn");
    scope(identity_record_free) State__Identity *role = NULL;
    struct access_need *need;
    int r = table_identity_by_arn(access->txn, arn, &role);

    if (r >= 0)
        r = access_role(access, access_own_action(access), arn, &need);
    if (r < 0)
        return err_up(r);
    need->trust_policy = role ? access_text(access, "%s", role->trust_policy) : NO_TRUST;
    return 0;
}

/* Condition keys ignore case, so a claim such as "Sub" is omitted: it would add a value to sub. */
static void put_claim(struct access *access, const char *provider, const struct jwt *jwt,
                      const char *name)
{
    const char *key = access_text(access, "%s:%s", provider, name), *value;
    const json_t *claim = json_object_get(jwt->claims, name);

    if (strpbrk(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
        return;
    if (json_is_boolean(claim))
        access_key(access, &access->request_keys, key, json_is_true(claim) ? "true" : "false");
    if (json_is_integer(claim))
        access_key(access, &access->request_keys, key,
                   access_text(access, "%" JSON_INTEGER_FORMAT, json_integer_value(claim)));
    for (size_t i = 0; (value = jwt_claim(jwt, name, i)); i++)
        access_key(access, &access->request_keys, key, access_text(access, "%s", value));
}

int access_web_identity(struct access *access)
{
    scope(jwt_fini) struct jwt jwt;
    const char *provider = jwt_decode(access_member(access, "web_identity_token"), &jwt)
                               ? oidc_name_of_url(jwt_claim(&jwt, "iss", 0))
                               : NULL;

    for (void *at = json_object_iter(jwt.claims); provider && at;
         at = json_object_iter_next(jwt.claims, at))
        put_claim(access, provider, &jwt, json_object_iter_key(at));
    return err_up(access_assume_role(access));
}
