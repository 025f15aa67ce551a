#include "server/api/iam/changes/like_aws.h"

#include <jansson.h>

#include "server/api/iam/changes/apply.h"
#include "server/api/iam/names.h"
#include "server/base/text.h"
#include "server/model/task/cluster_policies.h"

#define refuse(a, ...) apply_refuse(a, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY, __VA_ARGS__)

/* Iterate over a member that is a single value or an array. Return NULL past the end. */
static const json_t *nth(const json_t *member, size_t index)
{
    if (json_is_array(member))
        return json_array_get(member, index);
    return index == 0 ? member : NULL;
}

/* The lab knows nothing of other accounts. */
static int check_principal(struct apply *a, const State__Settings *settings, const char *arn)
{
    scope(text_free) char *prefix = mem_format("arn:aws:iam::%s:", settings->account);
    struct iam_arn parts;
    const bool is_role = iam_arn_parse(arn, "role", &parts);
    int r;

    if ((!is_role && !iam_arn_parse(arn, "user", &parts)) || !text_starts_with(arn, prefix))
        return 0;
    r = table_has(a->txn, &identity_table,
                  identity_key(is_role ? STATE__IDENTITY_KIND__IDENTITY_ROLE
                                       : STATE__IDENTITY_KIND__IDENTITY_USER,
                               parts.name));
    return r > 0 ? refuse(a, "Invalid principal in policy: \"AWS\":\"%.300s\"", arn) : err_up(r);
}

static int check_principals(struct apply *a, const State__Settings *settings, const json_t *policy)
{
    const json_t *statement, *arn;
    int r = 0;

    for (size_t i = 0; r == 0 && (statement = nth(json_object_get(policy, "Statement"), i)); i++) {
        const json_t *arns = json_object_get(json_object_get(statement, "Principal"), "AWS");

        for (size_t j = 0; r == 0 && (arn = nth(arns, j)); j++)
            r = check_principal(a, settings, json_string_value(arn));
    }
    return out_up(r);
}

/* An inline policy may have the older version. */
static bool is_managed_policy(const ProtobufCMessage *request)
{
    return request->descriptor == &iam__create_policy_request__descriptor ||
           request->descriptor == &iam__create_policy_version_request__descriptor;
}

int documents_check_like_aws(struct apply *a, const void *request)
{
    const char *trust = iam_text(request, "assume_role_policy_document");
    const char *document = trust ? trust : iam_text(request, "policy_document");
    json_auto_t *policy = NULL;
    const State__Settings *settings;
    int r = document ? apply_settings(a, &settings) : 0;

    if (r < 0 || !document || !cluster_policies_of(settings).refuses_like_aws)
        return err_up(r);
    policy = json_loads(document, 0, NULL);
    if (is_managed_policy(request) &&
        !text_equals(json_string_value(json_object_get(policy, "Version")), "2012-10-17"))
        return refuse(a, "Policy document must be version 2012-10-17 or greater.");
    return out_up(check_principals(a, settings, policy));
}
