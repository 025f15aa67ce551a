#include "server/worker/users/task_users.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/capability.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/secret_file.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/volume.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/users/id_range.h"
#include "server/worker/users/oci_user.h"
#include "server/worker/users/user_namespace.h"

/* ---- what the definition requires */

static bool container_needs_host_ids(const Ecs__ContainerDefinition *definition)
{
    return definition->privileged || definition->n_system_controls > 0 ||
           container_gpus(definition) > 0 ||
           (definition->linux_parameters && definition->linux_parameters->n_devices > 0) ||
           capability_needs_host(definition);
}

static bool needs_host_ids(const Supervise__Spec *spec)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec->definition;

    if ((definition->has_network_mode &&
         definition->network_mode == ECS__NETWORK_MODE__VALUE__host) ||
        (definition->has_pid_mode && definition->pid_mode == ECS__PID_MODE__VALUE__host) ||
        (definition->has_ipc_mode && definition->ipc_mode == ECS__IPC_MODE__VALUE__host))
        return true;
    for (size_t i = 0; i < spec->n_containers; i++)
        if (container_needs_host_ids(spec->containers[i]->definition))
            return true;
    return false;
}

/* A user that cannot be found is reported later. */
static bool has_high_ids(const Supervise__Container *container)
{
    const char *requested = container->definition->user;
    const char *text = requested && *requested ? requested : container->image->user;
    struct oci_user user = {0};
    bool high;

    if ((!*text || !strcmp(text, "root")) && !docker_label(container->definition, GROUP_ADD_LABEL))
        return false;
    free(oci_user_of(container, &user));
    high = user.uid >= ID_RANGE_SIZE || user.gid >= ID_RANGE_SIZE;
    for (size_t i = 0; i < user.group_count; i++)
        high = high || user.groups[i] >= ID_RANGE_SIZE;
    oci_user_fini(&user);
    return high;
}

static bool has_high_file_owner(const Supervise__Container *container)
{
    scope(secret_files_fini) struct secret_files files = {0};

    free(secret_files_parse(container->definition, &files));
    for (size_t i = 0; i < files.count; i++)
        if (files.items[i].uid >= ID_RANGE_SIZE || files.items[i].gid >= ID_RANGE_SIZE)
            return true;
    return false;
}

static bool have_high_ids(const Supervise__Spec *spec)
{
    for (size_t i = 0; i < spec->n_containers; i++)
        if (has_high_ids(spec->containers[i]) || has_high_file_owner(spec->containers[i]))
            return true;
    return false;
}

/* ---- what the host supports */

/* Network namespaces are mounted below /run/cais, and cannot be id-mapped. */
static bool contains_network_mounts(const char *path)
{
    static const char networks[] = "/run/cais";
    scope(text_free) char *resolved = realpath(path, NULL);
    size_t len = resolved ? strlen(resolved) : 0;

    return resolved && !strncmp(resolved, networks, len) &&
           (len == 1 || strchr("/", networks[len]));
}

/* Return whether the path can be id-mapped. A missing path will be created on its parent's file
 * system. */
static bool can_map(int user_ns, const char *path)
{
    scope(text_free) char *existing = mem_string(path);
    int r;

    if (contains_network_mounts(path))
        return false;
    while ((r = user_ns_mount_mapped(user_ns, *existing ? existing : "/", NULL)) == -ENOENT &&
           *existing)
        *strrchr(existing, '/') = '\0';
    return r == 0;
}

static bool can_map_volumes(int user_ns, const Ecs__RegisterTaskDefinitionRequest *definition)
{
    for (size_t i = 0; i < definition->n_volumes; i++) {
        const Ecs__Volume *volume = definition->volumes[i];
        const char *path = volume_directory(volume);

        /* Kernels before 6.3 cannot id-map a tmpfs. */
        if ((path && !can_map(user_ns, path)) || volume_memory_options(volume))
            return false;
    }
    return true;
}

static bool can_map_file_systems(const Supervise__Spec *spec)
{
    for (size_t i = 0; i < spec->n_file_systems; i++)
        if (!spec->file_systems[i]->maps_ids)
            return false;
    return true;
}

/* ---- opening */

static int open_user_ns(const Supervise__Spec *spec, uint32_t first, struct task_users *out)
{
    int user_ns, r;

    r = user_ns_create(first, &user_ns);
    if (r < 0)
        return err_up(r);
    if (can_map_volumes(user_ns, spec->definition))
        *out = (struct task_users){user_ns, first};
    else
        close(user_ns);
    return 0;
}

int task_users_open(const Supervise__Spec *spec, struct task_users *out)
{
    scope(text_free) char *path = NULL;
    struct task_users users = {0};
    uint32_t first;
    int r;

    if (spec->own_users && !needs_host_ids(spec) && !have_high_ids(spec) &&
        can_map_file_systems(spec)) {
        path = realpath(".", NULL);
        r = id_range_acquire(path, &first);
        if (r == 0)
            r = open_user_ns(spec, first, &users);
        if (r != 0)
            return r < 0 ? err_up(r) : err_new(-EUSERS);
    }
    *out = users;
    return 0;
}

void task_users_close(struct task_users *users)
{
    if (users->namespace_fd)
        close(users->namespace_fd);
}

int task_users_release(const Supervise__Spec *spec, const char *dir)
{
    scope(text_free) char *path = task_dir_path(dir, spec->task_id);

    return spec->own_users && !needs_host_ids(spec) ? err_up(id_range_release(path)) : 0;
}
