#include "server/api/iam/names.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"

const char *identity_kind_name(State__IdentityKind kind)
{
    switch (kind) {
    case STATE__IDENTITY_KIND__IDENTITY_USER:
        return "user";
    case STATE__IDENTITY_KIND__IDENTITY_GROUP:
        return "group";
    default:
        return "role";
    }
}

static char *arn_of(const State__Settings *settings, const char *kind, const char *path,
                    const char *name)
{
    return mem_format("arn:aws:iam::%s:%s%s%s", settings->account, kind, path, name);
}

char *identity_arn(const State__Settings *settings, const State__Identity *record)
{
    return arn_of(settings, identity_kind_name(record->kind), record->path, record->name);
}

char *managed_policy_arn(const State__Settings *settings, const State__ManagedPolicy *record)
{
    return arn_of(settings, "policy", record->path, record->name);
}

bool iam_arn_parse(const char *arn, const char *kind, struct iam_arn *out)
{
    const char *resource = arn ? arn_resource_part(arn, "iam") : NULL;
    const char *path = resource ? strchr(resource, '/') : NULL;

    if (!path || (size_t)(path - resource) != strlen(kind) ||
        memcmp(resource, kind, strlen(kind)) != 0)
        return false;
    out->path = path;
    out->name = strrchr(path, '/') + 1;
    out->path_len = (size_t)(out->name - path);
    return true;
}

bool is_aws_policy(const char *arn)
{
    return text_starts_with(arn, "arn:aws:iam::aws:");
}

char *policy_arn_in_account(const State__Settings *settings, const char *arn)
{
    struct iam_arn parts;

    if (!iam_arn_parse(arn, "policy", &parts) || is_aws_policy(arn))
        return mem_string(arn ? arn : "");
    return mem_format("arn:aws:iam::%s:policy%s", settings->account, parts.path);
}
