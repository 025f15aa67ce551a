#include "server/worker/oci/bundle.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/logs/firelens.h"
#include "server/worker/files/secret_mounts.h"
#include "server/worker/firelens/router.h"
#include "server/worker/firelens/router_config.h"
#include "server/worker/network/connect/connect_config.h"
#include "server/worker/network/network.h"
#include "server/worker/oci/bundle_files.h"
#include "server/worker/oci/gpus.h"
#include "server/worker/oci/host_dns.h"
#include "server/worker/oci/oci_config.h"
#include "server/worker/oci/oci_edits.h"
#include "server/worker/oci/oci_json.h"
#include "server/worker/oci/pause_process.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/channel_files.h"
#include "server/worker/runtime/private_files.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/spec/aws_data.h"
#include "server/worker/users/oci_user.h"
#include "server/worker/volumes/file_systems.h"
#include "server/worker/volumes/host_volumes.h"
#include "server/worker/volumes/subpaths.h"
#include "server/worker/volumes/volumes.h"
#include "storage/files/file.h"

static const char seccomp_profile[] = "/usr/share/containers/seccomp.json";
static const char init[] = "/usr/bin/tini-static"; /* Path on the host. */

char *bundle_path(const Supervise__Container *container, const char *name)
{
    return mem_format("containers/%s%s%s", container->name, *name ? "/" : "", name);
}

/* ---- creating the bundle */

static char *make_dirs(const Supervise__Container *container)
{
    static const char *const names[] = {"", "rootfs", "upper", "work"};

    if (mkdir("containers", 0700) < 0 && errno != EEXIST)
        return mem_format("mkdir containers: %s", strerror(errno));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        scope(text_free) char *path = bundle_path(container, names[i]);

        if (mkdir(path, 0755) < 0 && errno != EEXIST)
            return mem_format("mkdir %s: %s", path, strerror(errno));
    }
    return NULL;
}

static char *write_config(const Supervise__Container *container, const struct oci_config *config,
                          const json_t *gpus)
{
    scope(text_free) char *path = bundle_path(container, "config.json");
    scope(json_free) json_t *json = oci_config_new(config);
    int r;

    if (!json)
        return mem_string("an argument or variable is not UTF-8");
    oci_edits_apply(gpus, container, json);
    r = private_files_link(container->name, path);
    if (r == 0)
        r = oci_json_save(json, path);
    return r < 0 ? mem_format("write %s: %s", path, strerror(-r)) : NULL;
}

/* Settings that depend on this host and the image. */
struct resolved {
    struct oci_user user;
    struct volumes volumes;
    struct secret_files files;
    json_t *seccomp;
    json_t *gpus;
};

static void resolved_fini(struct resolved *resolved)
{
    oci_user_fini(&resolved->user);
    volumes_fini(&resolved->volumes);
    secret_files_fini(&resolved->files);
    json_decref(resolved->seccomp);
    json_decref(resolved->gpus);
}

static char *resolve(const Supervise__Spec *spec, const Supervise__Container *container,
                     struct resolved *out)
{
    char *problem = oci_user_of(container, &out->user);

    if (!problem)
        problem = oci_tmpfs_check(container->definition);
    if (!problem)
        problem = volumes_find(spec, container, &out->volumes);
    if (!problem)
        problem = subpaths_prepare(container, &out->volumes);
    if (!problem)
        problem = secret_files_parse(container->definition, &out->files);
    if (!problem)
        problem = gpus_find(container, gpus_cdi_dirs, &out->gpus);
    out->seccomp = json_load_file(seccomp_profile, 0, NULL);
    if (!problem && !out->seccomp)
        problem =
            mem_format("%s is missing or damaged (Debian package golang-github-containers-common)",
                       seccomp_profile);
    if (!problem && container->definition->linux_parameters &&
        container->definition->linux_parameters->init_process_enabled && access(init, X_OK) < 0)
        problem = mem_format("initProcessEnabled: %s is missing (Debian package tini)", init);
    return problem;
}

/* Write a bundle file, and mount it unless a volume is already at the destination. Takes ownership
 * of `text`. */
static char *mount_text(const Supervise__Container *container, const char *name,
                        const char *destination, char *text, struct volumes *volumes)
{
    scope(text_free) char *path = bundle_path(container, name);
    scope(text_free) char *contents = text;
    int r = file_write(path, O_CREAT | O_TRUNC, 0666, text_bytes(contents));

    if (r < 0)
        return mem_format("write %s: %s", path, strerror(-r));
    volumes_add(volumes, path, destination);
    return NULL;
}

/* Return the contents of /etc/hosts, which the caller frees. The first line for a name wins, so
 * extraHosts come before the Service Connect endpoints. */
static char *hosts_of(const Supervise__Spec *spec, const Ecs__ContainerDefinition *definition,
                      const Supervise__Network *network)
{
    scope(text_free) char *own = network_hosts(network, definition);
    scope(buffer_fini) struct buffer text = {0};

    buffer_append_text(&text, own);
    if (connect_is_wanted(spec->assignment) && !definition->disable_networking)
        connect_write_hosts(spec->assignment->connect, &text);
    return mem_string(buffer_text(&text));
}

static char *mount_resolv_conf(const Supervise__Container *container,
                               const Supervise__Network *network, struct volumes *volumes)
{
    scope(text_free) char *text = network_resolv_conf(network, container->definition);
    scope(text_free) char *copy = bundle_path(container, HOST_DNS_COPY);
    int r = network->mode == ECS__NETWORK_MODE__VALUE__host
                ? file_write(copy, O_CREAT | O_TRUNC, 0600, text_bytes(text))
                : 0;

    if (r < 0)
        return mem_format("write %s: %s", copy, strerror(-r));
    return mount_text(container, "resolv.conf", "/etc/resolv.conf", steal(text), volumes);
}

static char *mount_name_files(const Supervise__Spec *spec, const Supervise__Container *container,
                              const Supervise__Network *network, const char *hostname,
                              struct volumes *volumes)
{
    const Ecs__ContainerDefinition *definition = container->definition;
    char *problem =
        mount_text(container, "hostname", "/etc/hostname", mem_format("%s\n", hostname), volumes);

    if (!problem)
        problem = mount_text(container, "hosts", "/etc/hosts", hosts_of(spec, definition, network),
                             volumes);
    return problem ? problem : mount_resolv_conf(container, network, volumes);
}

/* Mount the files of a log router (firelens/router.h). */
static char *mount_router(const Supervise__Container *container, struct resolved *resolved)
{
    const Ecs__ContainerDefinition *definition = container->definition;
    const char *config = router_config_path(definition);
    scope(text_free) char *run = bundle_path(container, ROUTER_RUN_DIR);
    struct volumes *volumes = &resolved->volumes;
    char *problem;

    if (volumes_has(volumes, ROUTER_SOCKET_DIR) || volumes_has(volumes, config))
        return mem_format("FireLens needs " ROUTER_SOCKET_DIR
                          " and %s in the log router: do not mount a volume there",
                          config);
    if ((mkdir(run, 0755) < 0 && errno != EEXIST) ||
        chown(run, resolved->user.uid, resolved->user.gid) < 0)
        return mem_format("create %s: %s", run, strerror(errno));
    volumes_add(volumes, run, ROUTER_SOCKET_DIR);
    problem = mount_text(container, "router.conf", config,
                         mem_string(container->router->configuration), volumes);
    if (!problem && firelens_object(definition))
        problem = mount_text(container, "included.conf", router_config_included_path(definition),
                             mem_string(container->router->included), volumes);
    return problem;
}

static char *mount_channel(const State__Channel *channel, struct volumes *volumes)
{
    static const char program[] = SECRET_MOUNTS_DIR "/cais-member";
    scope(text_free) char *path = channel_files_path(".");
    char *problem = secret_mounts_prepare();
    int r;

    if (problem)
        return problem;
    r = channel_files_create(path, channel->order);
    if (r < 0)
        return mem_format("create %s: %s", path, strerror(-r));
    r = channel_files_create_program(program);
    if (r < 0)
        return mem_format("create %s: %s", program, strerror(-r));
    volumes_replace(volumes, path, CHANNEL_DIR, false);
    volumes_replace(volumes, program, CHANNEL_PROGRAM, true);
    return NULL;
}

/* Build the id mapping of a container with a user namespace. Moves the volumes' source paths into
 * the result, and replaces them with the mount points that only the runtime sees
 * (bundle_files.h). */
static Supervise__Users *map_users(const struct task_users *users, const char *network,
                                   struct resolved *resolved)
{
    Supervise__Users *own = mem_new(Supervise__Users);

    supervise__users__init(own);
    own->first = users->first;
    own->uid = users->first + resolved->user.uid;
    own->gid = users->first + resolved->user.gid;
    own->network = mem_string(network);
    own->volumes = mem_new_array(char *, resolved->volumes.mount_count);
    for (; own->n_volumes < resolved->volumes.mount_count; own->n_volumes++) {
        char **source = &resolved->volumes.mounts[own->n_volumes].source;

        own->volumes[own->n_volumes] = *source;
        *source = mem_format(FILES_VOLUME, own->n_volumes);
    }
    return own;
}

/* Paths of the namespaces that the containers of the task share. */
struct shared_namespaces {
    const char *network, *pid, *ipc;
};

static void set_namespaces(const Supervise__Spec *spec, const Supervise__Container *container,
                           const struct shared_namespaces *shared_namespaces,
                           struct oci_config *out)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec->definition;
    const Supervise__Users *own = container->users;

    out->network_namespace =
        own && *shared_namespaces->network ? FILES_NETWORK : shared_namespaces->network;
    if (definition->has_pid_mode)
        out->pid_namespace =
            definition->pid_mode == ECS__PID_MODE__VALUE__task ? shared_namespaces->pid : "";
    if (definition->has_ipc_mode && definition->ipc_mode != ECS__IPC_MODE__VALUE__none)
        out->ipc_namespace =
            definition->ipc_mode == ECS__IPC_MODE__VALUE__task ? shared_namespaces->ipc : "";
    if (container->holder && out->ipc_namespace && *out->ipc_namespace)
        out->shm = bundle_files_shm(container);
    if (own) {
        out->user_namespace = FILES_USERS;
        out->first_id = own->first;
    }
}

/* Return the complement of this process's bounding set. */
static uint64_t missing_capabilities(void)
{
    uint64_t missing = 0;

    for (unsigned long number = 0; number < 64; number++)
        if (prctl(PR_CAPBSET_READ, number) != 1)
            missing |= UINT64_C(1) << number;
    return missing;
}

static char *build_config(const Supervise__Spec *spec, const Supervise__Container *container,
                          const struct resolved *resolved, const char *hostname,
                          const char *network)
{
    scope(text_free) char *cgroup = cgroup_of_container(spec->cgroup_path, container->name);
    scope(text_free) char *pid_namespace = pause_process_path(container->holder, "pid");
    scope(text_free) char *ipc_namespace = pause_process_path(container->holder, "ipc");
    const struct shared_namespaces shared_namespaces = {network, pid_namespace, ipc_namespace};
    struct oci_config config = {
        .container = container,
        .hostname = hostname,
        .cgroup_path = cgroup,
        .root = container->users ? FILES_ROOT : "rootfs",
        .task_memory_bytes = spec->memory_bytes,
        .task_cpu = spec->cpu,
        .counts_swap = spec->n_cgroups && cgroup_counts_swap(spec->cgroups[spec->n_cgroups - 1]),
        .has_swappiness = access("/sys/fs/cgroup/cgroup.controllers", F_OK) < 0,
        .missing_capabilities = missing_capabilities(),
        .init = init,
        .home = resolved->user.home,
        .uid = resolved->user.uid,
        .gid = resolved->user.gid,
        .groups = resolved->user.groups,
        .group_count = resolved->user.group_count,
        .forbids_root = file_systems_forbid_root(container),
        .mounts = resolved->volumes.mounts,
        .mount_count = resolved->volumes.mount_count,
        .devices = resolved->volumes.devices,
        .device_count = resolved->volumes.device_count,
        .seccomp = resolved->seccomp,
    };

    set_namespaces(spec, container, &shared_namespaces, &config);
    return write_config(container, &config, resolved->gpus);
}

char *bundle_create(const Supervise__Spec *spec, Supervise__Container *container,
                    const Supervise__Network *network, const struct task_users *users)
{
    scope(text_free) char *hostname = network_hostname(network, container->definition);
    const char *network_namespace = network_of(network, container->name)->namespace_path;
    struct resolved resolved = {0};
    char *problem = make_dirs(container);

    router_add_environment(spec, network, container);
    if (!problem)
        problem = resolve(spec, container, &resolved);
    if (!problem)
        problem = file_systems_assign(spec, &resolved.volumes, resolved.user.uid, resolved.user.gid,
                                      users->first, container);
    if (!problem)
        problem = secret_mounts_add(container, &resolved.files, users->first, &resolved.volumes);
    if (!problem)
        problem = mount_name_files(spec, container, network, hostname, &resolved.volumes);
    if (!problem && *container->aws_data)
        volumes_replace(&resolved.volumes, container->aws_data, AWS_DATA_MOUNT, true);
    if (!problem && container->router)
        problem = mount_router(container, &resolved);
    if (!problem && spec->assignment && spec->assignment->channel)
        problem = mount_channel(spec->assignment->channel, &resolved.volumes);
    if (!problem)
        secret_mounts_nest(spec, container, &resolved.volumes);
    if (!problem && users->namespace_fd)
        container->users = map_users(users, network_namespace, &resolved);
    if (!problem)
        problem = build_config(spec, container, &resolved, hostname, network_namespace);
    resolved_fini(&resolved);
    return problem;
}

/* ---- entering the bundle */

/* crun does not start if cgroup v2 is mounted alongside v1. It treats a tmpfs mounted there as
 * another v1 controller, and what it creates in it disappears with the mount namespace. */
static void hide_hybrid_cgroup(void)
{
    static const char path[] = "/sys/fs/cgroup/unified";

    if (umount2(path, MNT_DETACH) == 0)
        mount("none", path, "tmpfs", 0, "size=64k,mode=755");
}

/* Mount the runtime's binary read-only. Otherwise the runtime first copies itself (1.5 ms) to
 * protect the binary from the container. */
static void protect_runtime(const char *runtime)
{
    if (mount(runtime, runtime, NULL, MS_BIND, NULL) == 0)
        mount(NULL, runtime, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL);
}

const char *bundle_enter(const Supervise__Spec *spec, const Supervise__Container *container,
                         const char *runtime, bool first)
{
    scope(text_free) char *path = bundle_path(container, "");
    const char *problem;

    if (chdir(path) < 0)
        return "bundle";
    if (unshare(CLONE_NEWNS) < 0)
        return "mount namespace";
    problem = first ? file_systems_mount(container, spec->task_id) : NULL;
    if (problem)
        return errno = 0, problem;
    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return "mount namespace";
    problem = first ? host_volumes_mount(spec, "../../volumes") : NULL;
    if (first && !problem)
        problem = subpaths_mount(container);
    if (problem)
        return errno = 0, problem;
    hide_hybrid_cgroup();
    protect_runtime(runtime);
    return first ? bundle_files_mount(container) : bundle_files_enter(container);
}

int bundle_remove_all(void)
{
    static const char *const names[] = {"containers", "runtime", "volumes"};
    int r = 0;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        int removed = tree_remove(names[i]);

        r = r < 0 ? r : removed;
    }
    return err_up(r);
}
