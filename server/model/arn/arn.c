#include "server/model/arn/arn.h"

#include <stdlib.h>
#include <string.h>

#include "proto/limits/names.h"
#include "server/base/mem.h"

/* Colons before the resource: arn:PARTITION:ecs:REGION:ACCOUNT:RESOURCE. */
enum { ARN_COLONS = 5 };

/* Whether the first len bytes of the text are a valid name. Nearly every request has names, and
 * strspn() would build this table for each. */
static bool is_name(const char *text, size_t len)
{
    static const bool allowed[256] = {['a' ... 'z'] = true,
                                      ['A' ... 'Z'] = true,
                                      ['0' ... '9'] = true,
                                      ['-'] = true,
                                      ['_'] = true};
    size_t span = 0;

    while (allowed[(unsigned char)text[span]])
        span++;
    return len > 0 && len <= LIMIT_NAME_CHARS && span >= len;
}

bool name_is_valid(const char *name)
{
    return is_name(name, strlen(name));
}

bool id_is_valid(const char *id)
{
    return strspn(id, "0123456789abcdef") == ARN_ID_CHARS && !id[ARN_ID_CHARS];
}

static char *format_arn(const State__Settings *settings, const char *kind, const char *cluster,
                        const char *last)
{
    return mem_format("arn:aws:ecs:%s:%s:%s/%s/%s", settings->region, settings->account, kind,
                      cluster, last);
}

char *arn_cluster(const State__Settings *settings, const char *cluster)
{
    return mem_format("arn:aws:ecs:%s:%s:cluster/%s", settings->region, settings->account, cluster);
}

char *arn_task_definition(const State__Settings *settings, const char *family, uint32_t revision)
{
    return mem_format("arn:aws:ecs:%s:%s:task-definition/%s:%u", settings->region,
                      settings->account, family, revision);
}

char *arn_service(const State__Settings *settings, const char *cluster, const char *service)
{
    return format_arn(settings, "service", cluster, service);
}

char *arn_task(const State__Settings *settings, const char *cluster, const char *task_id)
{
    return format_arn(settings, "task", cluster, task_id);
}

char *arn_container(const State__Settings *settings, const char *cluster, const char *task_id,
                    const char *container)
{
    return mem_format("arn:aws:ecs:%s:%s:container/%s/%s/%s", settings->region, settings->account,
                      cluster, task_id, container);
}

char *arn_container_instance(const State__Settings *settings, const char *cluster,
                             const char *worker_id)
{
    return format_arn(settings, "container-instance", cluster, worker_id);
}

#define DEPLOYMENT_PREFIX         "ecs-svc/"
/* Put before the number in a service deployment's id, which in ECS has at least 21 characters. */
#define SERVICE_DEPLOYMENT_PREFIX "sd"

static char *format_rollout_arn(const State__Settings *settings, const char *kind,
                                const char *cluster, const char *service, const char *prefix,
                                const char *deployment_id)
{
    const char *slash = strrchr(deployment_id, '/');

    return mem_format("arn:aws:ecs:%s:%s:%s/%s/%s/%s%s", settings->region, settings->account, kind,
                      cluster, service, prefix, slash ? slash + 1 : deployment_id);
}

char *arn_service_revision(const State__Settings *settings, const char *cluster,
                           const char *service, const char *deployment_id)
{
    return format_rollout_arn(settings, "service-revision", cluster, service, "", deployment_id);
}

char *arn_service_deployment(const State__Settings *settings, const char *cluster,
                             const char *service, const char *deployment_id)
{
    return format_rollout_arn(settings, "service-deployment", cluster, service,
                              SERVICE_DEPLOYMENT_PREFIX, deployment_id);
}

char *arn_task_set(const State__Settings *settings, const char *cluster, const char *service,
                   const char *id)
{
    return mem_format("arn:aws:ecs:%s:%s:task-set/%s/%s/%s", settings->region, settings->account,
                      cluster, service, id);
}

/* Return a pointer to the resource part of an ECS ARN, or NULL if `text` is not one. Region and
 * account are not compared: an installation has one of each. */
static const char *resource_of(const char *text)
{
    static const char *const parts[ARN_COLONS] = {"arn", NULL, "ecs", NULL, NULL};

    for (int i = 0; i < ARN_COLONS; i++) {
        size_t len = strcspn(text, ":");

        if (!text[len])
            return NULL;
        if (parts[i] && (len != strlen(parts[i]) || strncmp(text, parts[i], len) != 0))
            return NULL;
        if (len == 0)
            return NULL;
        text += len + 1;
    }
    return text;
}

static bool is_arn(const char *text)
{
    return strncmp(text, "arn:", 4) == 0;
}

/* Accept any partition, and empty regions and accounts: some services omit them. */
const char *arn_resource_part(const char *text, const char *service)
{
    const char *at = is_arn(text) ? strchr(text + 4, ':') : NULL;
    size_t len = strlen(service);

    if (!at || strncmp(at + 1, service, len) != 0 || at[1 + len] != ':')
        return NULL;
    for (int colons = 0; at && colons < 3; colons++)
        at = strchr(at + 1, ':');
    return at ? at + 1 : NULL;
}

/* Return a pointer to what follows "kind/" in an ARN, or NULL if the ARN is malformed or of another
 * kind. */
static const char *resource_of_kind(const char *arn, const char *kind)
{
    const char *resource = resource_of(arn);
    size_t len = strlen(kind);

    if (!resource || strncmp(resource, kind, len) != 0 || resource[len] != '/')
        return NULL;
    return resource + len + 1;
}

static int copy_valid_name(const char *name, char **out)
{
    if (!name || !name_is_valid(name))
        return ARN_MALFORMED;
    *out = mem_string(name);
    return 0;
}

int arn_parse_cluster(const char *text, char **out_name)
{
    if (!text)
        text = "default";
    return copy_valid_name(is_arn(text) ? resource_of_kind(text, "cluster") : text, out_name);
}

int arn_parse_member(const char *text, const char *kind, char **out_id)
{
    const char *id = is_arn(text) ? resource_of_kind(text, kind) : text;
    const char *slash = id ? strchr(id, '/') : NULL;

    if (!slash)
        return copy_valid_name(id, out_id);
    if (!is_arn(text) || !is_name(id, (size_t)(slash - id)))
        return ARN_MALFORMED;
    return copy_valid_name(slash + 1, out_id);
}

int arn_parse_rollout(const char *text, const char *kind, struct arn_rollout *out)
{
    const char *cluster = is_arn(text) ? resource_of_kind(text, kind) : NULL;
    const char *service = cluster ? strchr(cluster, '/') : NULL;
    const char *number = service ? strchr(service + 1, '/') : NULL;
    size_t prefix = strcmp(kind, "service-deployment") == 0 ? strlen(SERVICE_DEPLOYMENT_PREFIX) : 0;

    if (!number || !is_name(cluster, (size_t)(service - cluster)) ||
        !is_name(service + 1, (size_t)(number - service - 1)) || !name_is_valid(number + 1))
        return ARN_MALFORMED;
    if (strncmp(number + 1, SERVICE_DEPLOYMENT_PREFIX, prefix) != 0)
        prefix = 0; /* Not a Cais id: no deployment will be found. */
    *out = (struct arn_rollout){
        .cluster = mem_format("%.*s", (int)(service - cluster), cluster),
        .service = mem_format("%.*s", (int)(number - service - 1), service + 1),
        .deployment_id = mem_format(DEPLOYMENT_PREFIX "%s", number + 1 + prefix),
    };
    return 0;
}

void arn_rollout_fini(struct arn_rollout *parts)
{
    free(parts->cluster);
    free(parts->service);
    free(parts->deployment_id);
    *parts = (struct arn_rollout){0};
}

/* Return what follows the next slash, or NULL if there is none. */
static const char *after_slash(const char *text)
{
    const char *slash = text ? strchr(text, '/') : NULL;

    return slash ? slash + 1 : NULL;
}

int arn_parse_task_set(const char *text, char **out_id)
{
    const size_t prefix = strlen(DEPLOYMENT_PREFIX);
    const char *id =
        is_arn(text) ? after_slash(after_slash(resource_of_kind(text, "task-set"))) : text;

    if (!id || strncmp(id, DEPLOYMENT_PREFIX, prefix) != 0 || !name_is_valid(id + prefix))
        return ARN_MALFORMED;
    *out_id = mem_string(id);
    return 0;
}

/* Accept digits only, without a leading zero, up to UINT32_MAX. */
static bool parse_revision(const char *text, uint32_t *out)
{
    uint64_t value = 0;
    size_t len = strspn(text, "0123456789");

    if (len == 0 || len > 10 || text[len] || text[0] == '0')
        return false;
    for (size_t i = 0; i < len; i++)
        value = value * 10 + (uint64_t)(text[i] - '0');
    if (value > UINT32_MAX)
        return false;
    *out = (uint32_t)value;
    return true;
}

int arn_parse_task_definition(const char *text, char **out_family, uint32_t *out_revision)
{
    const char *family = is_arn(text) ? resource_of_kind(text, "task-definition") : text;
    uint32_t revision = 0;
    size_t len;

    if (!family)
        return ARN_MALFORMED;
    len = strcspn(family, ":");
    if (!is_name(family, len) || (family[len] && !parse_revision(family + len + 1, &revision)))
        return ARN_MALFORMED;
    *out_family = mem_format("%.*s", (int)len, family);
    *out_revision = revision;
    return 0;
}
