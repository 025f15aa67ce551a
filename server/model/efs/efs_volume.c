#include "server/model/efs/efs_volume.h"

#include <stdio.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"

bool efs_id_is_valid(const char *id, const char *prefix)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    size_t len = id ? strspn(id, allowed) : 0;

    return len > strlen(prefix) && len <= EFS_ID_CHARS && !id[len] &&
           strncmp(id, prefix, strlen(prefix)) == 0;
}

bool efs_id_is_pooled(const char *id)
{
    return efs_id_is_valid(id, EFS_POOLED) && strlen(id) == EFS_POOLED_CHARS;
}

char *efs_path_normalize(const char *path)
{
    scope(buffer_fini) struct buffer normal = {0};

    if (path && strlen(path) > EFS_PATH_CHARS)
        return NULL;
    while (path && *(path += strspn(path, "/"))) {
        size_t len = strcspn(path, "/");

        if (len == 2 && strncmp(path, "..", 2) == 0)
            return NULL;
        if (len != 1 || *path != '.')
            buffer_append_format(&normal, "/%.*s", (int)len, path);
        path += len;
    }
    return mem_string(buffer_text(&normal));
}

const char *efs_access_point(const Ecs__EFSVolumeConfiguration *efs)
{
    const char *id = efs->authorization_config ? efs->authorization_config->access_point_id : NULL;

    return id && *id ? id : NULL;
}

bool efs_wants_encryption(const Ecs__EFSVolumeConfiguration *efs)
{
    return efs->has_transit_encryption &&
           efs->transit_encryption == ECS__EFSTRANSIT_ENCRYPTION__VALUE__ENABLED;
}

bool efs_wants_iam(const Ecs__EFSVolumeConfiguration *efs)
{
    const Ecs__EFSAuthorizationConfig *config = efs->authorization_config;

    return config && config->has_iam &&
           config->iam == ECS__EFSAUTHORIZATION_CONFIG_IAM__VALUE__ENABLED;
}

void efs_attribute(const char *id, const char *suffix, char out[EFS_ATTRIBUTE_BYTES])
{
    snprintf(out, EFS_ATTRIBUTE_BYTES, EFS_ATTRIBUTE "%.*s%s%s", EFS_ID_CHARS, id,
             suffix ? "." : "", suffix ? suffix : "");
}

static void add(struct efs_attributes *all, const char *id, const char *suffix)
{
    char name[EFS_ATTRIBUTE_BYTES];

    efs_attribute(id, suffix, name);
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->names[i], name) == 0)
            return;
    if (all->count < EFS_ATTRIBUTES_MAX)
        memcpy(all->names[all->count++], name, sizeof name);
    else
        all->overflows = true;
}

void efs_attributes_of(const Ecs__RegisterTaskDefinitionRequest *spec, struct efs_attributes *out)
{
    out->count = 0;
    out->overflows = false;
    for (size_t i = 0; i < spec->n_volumes; i++) {
        const Ecs__EFSVolumeConfiguration *efs = spec->volumes[i]->efs_volume_configuration;

        if (!efs || !efs->file_system_id)
            continue;
        if (efs_id_is_pooled(efs->file_system_id)) {
            add(out, EFS_POOL, efs_wants_encryption(efs) ? EFS_ENCRYPTED : NULL);
            continue;
        }
        add(out, efs->file_system_id, efs_wants_encryption(efs) ? EFS_ENCRYPTED : NULL);
        if (efs_wants_iam(efs))
            add(out, efs->file_system_id, EFS_ANY_ROLE);
        if (efs_access_point(efs))
            add(out, efs_access_point(efs), NULL);
    }
}
