#include "server/services/codedeploy/api/names.h"

#include <stddef.h>
#include <string.h>

#include "server/model/arn/arn.h"

#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS   "0123456789"

bool code_name_is_valid(const char *name)
{
    size_t len = name ? strnlen(name, CODE_NAME_CHARS + 1) : 0;

    return len > 0 && len <= CODE_NAME_CHARS &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz" CAPITALS DIGITS "._+=,@-") == len;
}

bool code_deployment_id_is_valid(const char *id)
{
    return id && strncmp(id, "d-", 2) == 0 && strlen(id) == CODE_DEPLOYMENT_ID_CHARS &&
           strspn(id + 2, CAPITALS DIGITS) == CODE_DEPLOYMENT_ID_CHARS - 2;
}

/* Return the text after `prefix`, or NULL if it does not start with `prefix`. */
static const char *skip_prefix(const char *text, const char *prefix)
{
    size_t len = strlen(prefix);

    return text && strncmp(text, prefix, len) == 0 ? text + len : NULL;
}

static bool copy_name(const char *from, size_t len, char out[CODE_NAME_CHARS + 1])
{
    if (len > CODE_NAME_CHARS)
        return false;
    memcpy(out, from, len);
    out[len] = '\0';
    return code_name_is_valid(out);
}

bool code_arn_parse(const char *text, struct code_arn *out)
{
    const char *resource = text ? arn_resource_part(text, "codedeploy") : NULL;
    const char *application = skip_prefix(resource, "application:");
    const char *group = skip_prefix(resource, "deploymentgroup:");
    const char *slash = group ? strchr(group, '/') : NULL;

    *out = (struct code_arn){.group = ""};
    if (application)
        return copy_name(application, strlen(application), out->application);
    return slash && copy_name(group, (size_t)(slash - group), out->application) &&
           copy_name(slash + 1, strlen(slash + 1), out->group);
}
