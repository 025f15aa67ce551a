#include "server/api/ssm/names.h"

#include <string.h>
#include <strings.h>

#include "proto/limits/names.h"
#include "server/api/ssm/public.h"
#include "server/api/text.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"

char *parameter_arn(const State__Settings *settings, const char *name)
{
    const char *account = text_starts_with(name, PUBLIC_PARAMETERS) ? "" : settings->account;

    return mem_format("arn:aws:ssm:%s:%s:parameter%s%s", settings->region, account,
                      *name == '/' ? "" : "/", name);
}

const char *parameter_path(const char *text)
{
    const size_t kind = strlen("parameter");
    const char *resource = arn_resource_part(text, "ssm");

    if (!resource || strncmp(resource, "parameter/", kind + 1) != 0)
        return NULL;
    return resource + kind + strspn(resource + kind, "/") - 1;
}

char *parameter_other_name(const char *name)
{
    if (!*name || strchr(name + 1, '/'))
        return NULL;
    return *name == '/' ? mem_string(name + 1) : mem_format("/%s", name);
}

/* A name that contains a slash is a path: it must start with a slash and have no empty
 * component. */
bool parameter_name_is_valid(const char *name)
{
    size_t len = strlen(name);

    return len > 0 && len <= LIMIT_NAME_CHARS && strspn(name, ALPHANUMERIC "_.-/") == len &&
           (!strchr(name, '/') || *name == '/') && !strstr(name, "//") && name[len - 1] != '/';
}

bool parameter_name_is_reserved(const char *name)
{
    name += *name == '/';
    return strncasecmp(name, "aws", 3) == 0 || strncasecmp(name, "ssm", 3) == 0;
}

bool parameter_is_below(const char *name, const char *path, bool recursive)
{
    size_t len = strlen(path);

    len -= len > 0 && path[len - 1] == '/';
    if (*name != '/') /* "db" is equivalent to "/db". */
        return len == 0;
    return strncmp(name, path, len) == 0 && name[len] == '/' &&
           (recursive || !strchr(name + len + 1, '/'));
}
