#include "server/policy/keys.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "server/policy/catalog.h"

/* AWS's global condition keys. A key that ends with '/' is followed by a tag key. */
static const char *const global[] = {
    "AssumedRoot",
    "CalledVia",
    "CalledViaFirst",
    "CalledViaLast",
    "ChatbotSourceArn",
    "CurrentTime",
    "Ec2InstanceSourcePrivateIPv4",
    "Ec2InstanceSourceVpc",
    "EpochTime",
    "FederatedProvider",
    "MultiFactorAuthAge",
    "MultiFactorAuthPresent",
    "PrincipalAccount",
    "PrincipalArn",
    "PrincipalIsAWSService",
    "PrincipalOrgID",
    "PrincipalOrgPaths",
    "PrincipalServiceName",
    "PrincipalServiceNamesList",
    "PrincipalTag/",
    "PrincipalType",
    "RequestTag/",
    "RequestedRegion",
    "ResourceAccount",
    "ResourceOrgID",
    "ResourceOrgPaths",
    "ResourceTag/",
    "SecureTransport",
    "SourceAccount",
    "SourceArn",
    "SourceIdentity",
    "SourceIp",
    "SourceOrgID",
    "SourceOrgPaths",
    "SourceVpc",
    "SourceVpcArn",
    "SourceVpce",
    "TagKeys",
    "TokenIssueTime",
    "UserAgent",
    "ViaAWSService",
    "VpcSourceIp",
    "VpceAccount",
    "VpceOrgID",
    "VpceOrgPaths",
    "referer",
    "userid",
    "username",
    NULL,
};

static bool is_in(const char *const *list, const char *name)
{
    for (size_t i = 0; list[i]; i++) {
        size_t len = strlen(list[i]);

        if (list[i][len - 1] != '/' ? strcasecmp(name, list[i]) == 0
                                    : strncasecmp(name, list[i], len) == 0 && name[len])
            return true;
    }
    return false;
}

/* Return NULL if the key is not one of a served service. */
static const struct served_service *service_of_key(const char *name)
{
    for (const struct served_service *service = served_services; service->prefix; service++)
        if (key_belongs_to_service(name, service->prefix))
            return service;
    return NULL;
}

bool key_is_known(const char *name)
{
    const struct served_service *service = service_of_key(name);
    const char *colon = strchr(name, ':');

    if (!colon || colon == name || !colon[1])
        return false;
    for (const char *at = name; at < colon; at++)
        if (!isalnum((unsigned char)*at) && *at != '-')
            return false;
    if (service && service->is_strict)
        return is_in(service->keys, name);
    return strncasecmp(name, "aws:", 4) != 0 || is_in(global, colon + 1);
}

bool key_is_valid(const char *name)
{
    const char *colon = strchr(name, ':');

    return colon && colon != name && colon[1] && strcspn(name, " *?$") > (size_t)(colon - name);
}

bool key_is_claim(const char *name)
{
    return strcspn(name, "./") < strcspn(name, ":");
}

bool key_may_apply(const char *name, const char *action)
{
    return key_belongs_to_service(name, action) || key_belongs_to_service(name, "aws") ||
           key_is_claim(name);
}

bool key_belongs_to_service(const char *name, const char *action)
{
    size_t len = strcspn(action, ":");

    return strncasecmp(name, action, len) == 0 && name[len] == ':';
}

bool key_is_unsupported(const char *name)
{
    const struct served_service *service = service_of_key(name);

    return service ? !is_in(service->keys, name) : !key_is_known(name);
}

void key_record_refused(void *context, const char *key)
{
    if (service_of_key(key))
        key_record_unsupported(context, key);
}

void key_record_unsupported(void *context, const char *key)
{
    const char **first = context;

    if (!*first && key_is_unsupported(key))
        *first = key;
}

const struct policy_key *key_in_request(const struct policy_request *request, const char *name)
{
    for (size_t i = 0; i < request->key_count; i++)
        if (strcasecmp(request->keys[i].name, name) == 0)
            return request->keys[i].count > 0 ? &request->keys[i] : NULL;
    return NULL;
}
