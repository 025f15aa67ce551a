/* Validates the requests about OpenID Connect providers. */
#include <ctype.h>

#include "proto/limits/ecs.h"
#include "server/api/iam/oidc/api.h"
#include "server/api/iam/quotas.h"
#include "server/api/kit/rules.h"
#include "server/base/text.h"

enum { THUMBPRINTS_MAX = 5, THUMBPRINT_CHARS = 40 };

/* The host must have a dot, so that its condition keys cannot be mistaken for a service's. */
const char *oidc_name_of_url(const char *url)
{
    const char *name;

    if (!url || !text_starts_with(url, "https://") || strlen(url) > LIMIT_NAME_CHARS)
        return NULL;
    name = url + strlen("https://");
    for (const char *at = name; *at; at++)
        if (!isalnum((unsigned char)*at) && !strchr("-._~:/%", *at))
            return NULL;
    return strcspn(name, ".") < strcspn(name, ":/") ? name : NULL;
}

static void check_url(struct check *check, const char *url)
{
    if (!oidc_name_of_url(url))
        check_parameter(
            check, "Url must be https://HOST.DOMAIN[:PORT][/PATH], with at most %u characters.",
            LIMIT_NAME_CHARS);
}

static void check_client_id(struct check *check, const char *id)
{
    if (!id || !*id || strlen(id) > LIMIT_NAME_CHARS)
        check_parameter(check, "A client ID must have 1 to %u characters.", LIMIT_NAME_CHARS);
}

static void check_thumbprint(struct check *check, const char *thumbprint)
{
    if (strlen(thumbprint) != THUMBPRINT_CHARS)
        check_parameter(check, "A thumbprint must have %d characters.", THUMBPRINT_CHARS);
}

const struct field_rule oidc_provider_rules[] = {
    {"url", .text = check_url},
    {"provider_arn", .required = true, .max = IAM_ARN_CHARS},
    {"client_id", .text = check_client_id},
    {"client_id_list", .max = OIDC_CLIENT_IDS_MAX, .text = check_client_id},
    {"thumbprint_list", .max = THUMBPRINTS_MAX, .text = check_thumbprint},
    {"tags", .tags = true},
    {"tag_keys", .max = LIMIT_TAGS},
    {"max_items", .min = 1, .max = IAM_PAGE_MAX},
    {0},
};
