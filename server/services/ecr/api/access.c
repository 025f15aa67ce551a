/* IAM requirements of Elastic Container Registry operations: the ARN of the repository that the
 * request names. */
#include <string.h>

#include "server/base/err.h"
#include "server/services/ecr/api/api.h"
#include "server/services/ecr/api/names.h"
#include "server/services/ecr/api/tables.h"

int access_repository_action(struct access *access, const char *action, const char *name)
{
    scope(repository_record_free) State__Repository *record = NULL;
    struct access_need *need =
        access_action(access, action, access_arn(access, "ecr", "repository/%s", name));
    int r = table_get(access->txn, &repository_table, key_text(name), &record);

    if (r == 0) {
        ACCESS_TAGS(access, need, record);
        access_resource_policy(access, need, record->policy);
    }
    return r < 0 ? err_up(r) : 0;
}

int access_repository(struct access *access)
{
    const char *action = access_own_action(access);
    const char *name = access_member(access, "repository_name");
    const char *arn = access_member(access, "resource_arn");
    char *const *names = NULL;
    size_t count = access_members(access, "repository_names", &names);
    int r = 0;

    if (arn)
        name = repository_of_arn(arn);
    if (name)
        r = access_repository_action(access, action, name);
    for (size_t i = 0; i < count && r == 0; i++)
        r = access_repository_action(access, action, names[i]);
    return r == 0 && !access->needs ? err_up(access_any(access)) : err_up(r);
}
