#include <stdbool.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/oci/oci_config.h"

/* Groups of mutually exclusive options. In addition, "noX" excludes "X". */
static const char *const exclusive[][9] = {
    {"ro", "rw"},
    {"sync", "async"},
    {"private", "rprivate", "shared", "rshared", "slave", "rslave", "unbindable", "runbindable"},
};

static const char *without_no(const char *option)
{
    return text_starts_with(option, "no") ? option + 2 : option;
}

/* Whether a later option overrides an earlier one. */
static bool replaces(const char *later, const char *earlier)
{
    size_t name_len = strcspn(later, "=");

    for (size_t i = 0; i < sizeof exclusive / sizeof *exclusive; i++)
        if (text_in_list(later, exclusive[i]) && text_in_list(earlier, exclusive[i]))
            return true;
    if (later[name_len] == '=')
        return strncmp(later, earlier, name_len + 1) == 0;
    return strcmp(without_no(later), without_no(earlier)) == 0;
}

static void add_option(json_t *options, const char *option)
{
    if (strcmp(option, "defaults") == 0) /* Docker ignores it. */
        return;
    for (size_t i = json_array_size(options); i-- > 0;)
        if (replaces(option, json_string_value(json_array_get(options, i))))
            json_array_remove(options, i);
    json_array_append_new(options, json_string_nocheck(option));
}

json_t *oci_tmpfs_options(const Ecs__Tmpfs *tmpfs)
{
    scope(text_free) char *size = mem_format("size=%dm", tmpfs->size);
    json_t *options = json_pack("[sss]", "nosuid", "noexec", "nodev");

    for (size_t i = 0; i < tmpfs->n_mount_options; i++)
        add_option(options, tmpfs->mount_options[i]);
    add_option(options, size);
    return options;
}

char *oci_tmpfs_check(const Ecs__ContainerDefinition *definition)
{
    static const char *const refused[] = {"remount", "bind", "rbind", NULL};
    const Ecs__LinuxParameters *parameters = definition->linux_parameters;

    for (size_t i = 0; parameters && i < parameters->n_tmpfs; i++) {
        const Ecs__Tmpfs *tmpfs = parameters->tmpfs[i];

        for (size_t j = 0; j < tmpfs->n_mount_options; j++)
            if (text_in_list(tmpfs->mount_options[j], refused))
                return mem_format("tmpfs %s: the mount option %s is not allowed, because it acts "
                                  "on an existing file system",
                                  tmpfs->container_path, tmpfs->mount_options[j]);
    }
    return NULL;
}
