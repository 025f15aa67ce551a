#include "server/services/ecr/api/describe.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/migrations/state/levels.h"
#include "server/services/ecr/api/names.h"

bool registry_is_own(const State__Settings *settings, const char *registry_id)
{
    return !registry_id || !*registry_id || strcmp(registry_id, settings->account) == 0;
}

bool repository_is_immutable(const char *mutability)
{
    return mutability && strcmp(mutability, "IMMUTABLE") == 0;
}

const char *repository_mutability(const State__Repository *record)
{
    return record->immutable ? "IMMUTABLE" : "MUTABLE";
}

Ecr__Repository *repository_describe(const State__Settings *settings,
                                     enum registry_encryption registry,
                                     const State__Repository *record)
{
    Ecr__Repository *out = mem_new(Ecr__Repository);

    ecr__repository__init(out);
    out->repository_arn = repository_arn(settings, record->name);
    out->registry_id = mem_string(settings->account);
    out->repository_name = mem_string(record->name);
    out->has_created_at = true;
    out->created_at = (int64_t)record->created_ms;
    out->image_tag_mutability = mem_string(repository_mutability(record));
    out->image_scanning_configuration = mem_new(Ecr__ImageScanningConfiguration);
    ecr__image_scanning_configuration__init(out->image_scanning_configuration);
    out->image_scanning_configuration->has_scan_on_push = true;
    out->image_scanning_configuration->scan_on_push = record->scan_on_push;
    if (!repository_is_encrypted(record, registry) &&
        !settings_are_before(settings, LEVEL_ENCRYPTION))
        return out;
    out->encryption_configuration = mem_new(Ecr__EncryptionConfiguration);
    ecr__encryption_configuration__init(out->encryption_configuration);
    out->encryption_configuration->encryption_type =
        mem_string(*record->kms_key ? "KMS" : "AES256");
    out->encryption_configuration->kms_key = *record->kms_key ? mem_string(record->kms_key) : NULL;
    return out;
}

char **repository_policy_for(State__Repository *record, const ProtobufCMessage *response)
{
    return protobuf_c_message_descriptor_get_field_by_name(response->descriptor, "policy_text")
               ? &record->policy
               : &record->lifecycle_policy;
}

void repository_policy_describe(const State__Settings *settings, const char *name,
                                const char *policy, ProtobufCMessage *response)
{
    const char *const values[] = {settings->account, name, policy};

    for (size_t i = 0; i < sizeof values / sizeof *values; i++)
        message_member(response, char *, response->descriptor->fields[i].offset) =
            mem_string(values[i]);
}
