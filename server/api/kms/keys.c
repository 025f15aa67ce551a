#include "server/api/kms/keys.h"

#include "proto/limits/names.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"

#define ALIAS_PREFIX "alias/aws/"
#define KEY(service, number)                                                                       \
    {                                                                                              \
        ALIAS_PREFIX service, "00000000-0000-4000-8000-0000000000" number                          \
    }

static const struct aws_key keys[] = {
    KEY("acm", "01"),
    KEY("ebs", "02"),
    KEY("ecr", "03"),
    KEY("elasticfilesystem", "04"),
    KEY("rds", "05"),
    KEY("s3", "06"),
    KEY("secretsmanager", "07"),
    KEY("sns", "08"),
    KEY("sqs", "09"),
    KEY("ssm", "10"),
};

const struct aws_key *aws_key_at(size_t index)
{
    return index < sizeof keys / sizeof *keys ? &keys[index] : NULL;
}

const struct aws_key *aws_key_find(const char *name)
{
    const char *resource;

    if (!name || strlen(name) > LIMIT_NAME_CHARS)
        return NULL;
    resource = arn_resource_part(name, "kms");
    if (resource)
        name = text_starts_with(resource, "key/") ? resource + strlen("key/") : resource;
    for (size_t i = 0; aws_key_at(i); i++)
        if (text_equals(name, keys[i].alias) || text_equals(name, keys[i].id))
            return &keys[i];
    return NULL;
}

bool aws_key_matches(const char *service, const char *name)
{
    const struct aws_key *key = aws_key_find(name);

    return key && text_equals(key->alias + strlen(ALIAS_PREFIX), service);
}
