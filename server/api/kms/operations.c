#include "proto/kms.pb-c.h"
#include "server/api/kit/rules.h"
#include "server/api/kms/api.h"
#include "server/api/kms/keys.h"

static char *arn_of(const State__Settings *settings, const char *prefix, const char *name)
{
    return mem_format("arn:aws:kms:%s:%s:%s%s", settings->region, settings->account, prefix, name);
}

static int refuse_key(struct render *render, const char *name)
{
    return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                         "Key '%.255s' does not exist: " AWS_KEY_EXPECTED("SERVICE."), name);
}

static int render_list_aliases(struct render *render)
{
    const Kms__ListAliasesRequest *request = render->request;
    Kms__ListAliasesResponse *response = render->response;
    const struct aws_key *wanted = aws_key_find(request->key_id), *key;

    if (request->key_id && !wanted)
        return refuse_key(render, request->key_id);
    for (size_t i = 0; (key = aws_key_at(i)); i++) {
        Kms__AliasListEntry *entry;

        if (wanted && key != wanted)
            continue;
        entry = (void *)message_new(&kms__alias_list_entry__descriptor);
        entry->alias_name = mem_string(key->alias);
        entry->alias_arn = arn_of(render->settings, "", key->alias);
        entry->target_key_id = mem_string(key->id);
        ADD(response, aliases, entry);
    }
    SET(response, truncated, false);
    return 0;
}

static int render_describe_key(struct render *render)
{
    const Kms__DescribeKeyRequest *request = render->request;
    Kms__DescribeKeyResponse *response = render->response;
    const struct aws_key *key = aws_key_find(request->key_id);
    Kms__KeyMetadata *metadata;

    if (!key)
        return refuse_key(render, request->key_id);
    response->key_metadata = metadata = (void *)message_new(&kms__key_metadata__descriptor);
    metadata->aws_account_id = mem_string(render->settings->account);
    metadata->key_id = mem_string(key->id);
    metadata->arn = arn_of(render->settings, "key/", key->id);
    metadata->description = mem_string("A name only, which encrypts nothing. Data is encrypted at "
                                       "rest only if the operator has set that up.");
    metadata->key_state = mem_string("Unavailable");
    metadata->key_manager = mem_string("AWS");
    SET(metadata, enabled, false);
    return 0;
}

static int access_describe_key(struct access *access)
{
    const struct aws_key *key = aws_key_find(access_member(access, "key_id"));

    access_need(access, access_arn(access, "kms", "key/%s", key ? key->id : "*"));
    return 0;
}

#define TARGET "TrentService."
#define READ(Name, name)                                                                           \
    &kms_api, TARGET #Name, &kms__##name##_request__descriptor,                                    \
        &kms__##name##_response__descriptor, .kind = OPERATION_READS, .render = render_##name

static const struct operation operations[] = {
    {READ(ListAliases, list_aliases)},
    {READ(DescribeKey, describe_key), .access = access_describe_key},
};

static const struct field_rule rules[] = {
    {"key_id", .only = "DescribeKey", .required = true},
    {0},
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, "NotFoundException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "ValidationException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "KMSInternalException"},
};

const struct api_definition kms_api = {
    .service = "kms",
    .target = TARGET,
    .prefix = TARGET,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    .rules = rules,
    .invalid = COMMAND__ERROR_CODE__ERROR_VALIDATION,
    .readable = true,
};
