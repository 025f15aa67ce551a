#include "server/api/logs/names.h"

#include <string.h>

#include "proto/limits/names.h"
#include "server/api/text.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/logs/firelens.h"

static bool is_valid(const char *name, size_t len)
{
    static const char allowed[] = ALPHANUMERIC ".-_/#";

    return len > 0 && len <= LIMIT_NAME_CHARS && strspn(name, allowed) >= len;
}

bool log_group_name_is_valid(const char *name)
{
    return is_valid(name, strnlen(name, LIMIT_NAME_CHARS + 1));
}

char *log_group_arn(const State__Settings *settings, const char *name)
{
    return mem_format("arn:aws:logs:%s:%s:log-group:%s", settings->region, settings->account, name);
}

char *log_group_of(const char *text)
{
    static const char kind[] = "log-group:";
    const char *resource = text ? arn_resource_part(text, "logs") : NULL;
    size_t len;

    if (!resource)
        return text && log_group_name_is_valid(text) ? mem_string(text) : NULL;
    if (strncmp(resource, kind, strlen(kind)) != 0)
        return NULL;
    resource += strlen(kind);
    len = strcspn(resource, ":");
    if (!is_valid(resource, len) || (resource[len] && strcmp(resource + len, ":*") != 0))
        return NULL;
    return mem_format("%.*s", (int)len, resource);
}

const char *log_group_of_container(const Ecs__LogConfiguration *logging)
{
    bool is_awslogs = logging && logging->has_log_driver &&
                      logging->log_driver == ECS__LOG_DRIVER__VALUE__awslogs;
    const char *group = is_awslogs ? firelens_option(logging, "awslogs-group") : NULL;

    return group && log_group_name_is_valid(group) ? group : NULL;
}

char *log_stream_of_container(const Ecs__LogConfiguration *logging, const char *container,
                              const char *task_id)
{
    const char *prefix = firelens_option(logging, "awslogs-stream-prefix");
    char *stream = prefix && *prefix ? mem_format("%.200s/%s/%s", prefix, container, task_id)
                                     : mem_format("%s/%s", container, task_id);

    for (char *at = stream; (at = strpbrk(at, ":*"));)
        *at = '-'; /* Stream names cannot contain these. */
    return stream;
}
