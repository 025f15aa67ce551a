/* Authorization for AssumeRole. The role's trust policy must allow the caller. If it names only the
 * account, the caller's own policies must allow the call too. A Deny in any policy refuses it. */
#include "proto/sts.pb-c.h"
#include "server/api/iam/tables.h"
#include "server/api/sts/api.h"

/* A trust policy that allows nobody. */
#define NO_TRUST                                                                                   \
    "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"sts:None\","     \
    "\"Principal\":{\"Service\":\"none.amazonaws.com\"}}}"

int access_assume_role(struct access *access)
{
    const Sts__AssumeRoleRequest *request = (const void *)access->request;
    scope(identity_record_free) State__Identity *role = NULL;
    struct access_need *need;
    int r = table_identity_by_arn(access->txn, request->role_arn, &role);

    if (r >= 0)
        r = access_role(access, access_own_action(access), request->role_arn, &need);
    if (r < 0)
        return err_up(r);
    need->trust_policy = role ? access_text(access, "%s", role->trust_policy) : NO_TRUST;
    return 0;
}
