#include "server/worker/oci/task_setup.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/system/clock.h"
#include "server/system/spawn.h"
#include "server/worker/files/secret_mounts.h"
#include "server/worker/images/image_store.h"
#include "server/worker/network/connect/connect_proxy.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/loopback.h"
#include "server/worker/network/network.h"
#include "server/worker/oci/bundle.h"
#include "server/worker/oci/pause_process.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/cgroup_tree.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/spec/docker_check.h"
#include "server/worker/supervisor/process.h"
#include "server/worker/users/id_range.h"
#include "server/worker/users/task_users.h"
#include "server/worker/volumes/volumes.h"
#include "storage/files/directory.h"

enum {
    KILL_RETRY_US = 5000,
    KILL_MAX_ATTEMPTS = 2000,
};

/* ---- up */

static void add_image_check(Supervise__Container *container, const char *dir,
                            const struct image_request *request)
{
    json_auto_t *of_image = image_health_check(dir, request, container->image);

    docker_check_apply(container, of_image);
}

/* Pull all images. Returns NULL, or sets problem_container and returns the ECS reason why the task
 * cannot start, which the caller frees. */
static char *pull_images(const Supervise__Spec *spec, const char *dir,
                         Supervise__Prepared *prepared)
{
    char *problem = NULL;

    for (size_t i = 0; i < spec->n_containers && !problem; i++) {
        Supervise__Container *container = spec->containers[i];
        const struct image_request request = {
            .reference = container->definition->image ? container->definition->image : "",
            .digest = container->image_digest,
            .task_id = spec->task_id,
            .username = *container->registry_username ? container->registry_username : NULL,
            .password = *container->registry_username ? container->registry_password : NULL,
            .identity = container->registry_identity,
            .through = container->registry_address,
        };
        int r;

        prepared->problem_container = container->name; /* Only used if the pull fails. */
        r = container->image ? 0 : image_acquire(dir, &request, &container->image, &problem);

        if (r < 0)
            return mem_format("CannotPullContainerError: %s (%s)", strerror(-r), err_trace());
        if (r == 0 && docker_check_is_wanted(container))
            add_image_check(container, dir, &request);
    }
    return problem;
}

static char *create_network(const Supervise__Spec *spec, const char *dir,
                            const struct task_users *users, Supervise__Network **out)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec->definition;
    Ecs__ContainerDefinition *containers[LIMIT_CONTAINERS];
    struct network_request request = {
        .dir = dir,
        .address = spec->address,
        .zone = spec->zone,
        .task_id = spec->task_id,
        .cluster = spec->assignment ? spec->assignment->cluster : NULL,
        .member_name = spec->assignment ? spec->assignment->member_name : NULL,
        .is_of_service = spec->assignment && *spec->assignment->service,
        /* No other machine can reach a worker that has a loopback address, as in a lab. */
        .may_lack_filter = loopback_contains(spec->address),
        .virtual_address = spec->assignment ? spec->assignment->virtual_address : 0,
        .mode = definition->has_network_mode ? definition->network_mode
                                             : ECS__NETWORK_MODE__VALUE__bridge,
        .attachment = spec->assignment ? spec->assignment->attachment : NULL,
        .container_count = spec->n_containers,
        .containers = containers,
        .user_space = users->namespace_fd,
    };
    char *problem = NULL;
    int r;

    for (size_t i = 0; i < spec->n_containers; i++)
        containers[i] = spec->containers[i]->definition;
    r = network_up(&request, out, &problem);
    if (r < 0)
        return mem_format("network: %s (%s)", strerror(-r), err_trace());
    return problem;
}

static char *create_bundles(const Supervise__Spec *spec, const struct task_users *users,
                            Supervise__Prepared *prepared)
{
    char *problem = NULL;

    for (size_t i = 0; i < spec->n_containers && !problem; i++) {
        problem = bundle_create(spec, spec->containers[i], prepared->network, users);
        if (problem)
            prepared->problem_container = spec->containers[i]->name;
    }
    return problem;
}

static char *start_pause_process(const Supervise__Spec *spec, const struct task_users *users)
{
    uint32_t pid = 0;
    char *problem = pause_process_is_needed(spec) ? pause_process_start(spec, users, &pid) : NULL;

    for (size_t i = 0; i < spec->n_containers; i++)
        spec->containers[i]->holder = pid;
    return problem;
}

/* Create the network and bundles, with either the task's own user ids or the host's. */
static char *create_sandbox(const Supervise__Spec *spec, const char *dir,
                            Supervise__Prepared *prepared)
{
    struct task_users users;
    int r = task_users_open(spec, &users);
    char *problem;

    if (r == -EUSERS)
        return mem_format("no user ids are free: %d tasks on this machine already have their own",
                          ID_RANGE_COUNT);
    if (r < 0)
        return mem_format("user namespace: %s (%s)", strerror(-r), err_trace());
    problem = start_pause_process(spec, &users);
    if (!problem)
        problem = create_network(spec, dir, &users, &prepared->network);
    if (!problem)
        problem = connect_prepare(spec, prepared->network);
    if (!problem)
        problem = create_bundles(spec, &users, prepared);
    task_users_close(&users);
    return problem;
}

/* Return the same as pull_images(). Fills in the pull times and the network. */
static char *prepare(const Supervise__Spec *spec, Supervise__Prepared *prepared)
{
    scope(text_free) char *dir = realpath("../..", NULL);
    char *problem, *error;

    prepared->pull_started_ms = clock_wall_ms();
    problem = pull_images(spec, dir, prepared);
    prepared->pull_stopped_ms = clock_wall_ms();
    if (problem)
        return problem;
    prepared->problem_container = "";
    /* Its existence shows that all images were pulled. */
    if (mkdir("containers", 0700) < 0 && errno != EEXIST)
        return mem_format("CannotCreateContainerError: mkdir containers: %s", strerror(errno));
    error = create_sandbox(spec, dir, prepared);
    if (error)
        problem = mem_format("CannotCreateContainerError: %s", error);
    free(error);
    return problem;
}

int task_up(const Supervise__Spec *spec)
{
    Supervise__Prepared prepared = SUPERVISE__PREPARED__INIT;
    scope(text_free) char *problem = prepare(spec, &prepared);
    int r;

    if (problem) {
        prepared.problem = problem;
    } else {
        prepared.containers = spec->containers;
        prepared.n_containers = spec->n_containers;
    }
    r = task_dir_write_prepared(".", &prepared);
    if (prepared.network)
        supervise__network__free_unpacked(prepared.network, NULL);
    return err_up(r);
}

/* ---- down */

static size_t kill_all(const Supervise__Spec *spec, const char *marker)
{
    return cgroup_tree_kill(spec->cgroup_path) + process_kill_marked(marker);
}

/* Retries, because killed processes take a moment to exit and may have started others. */
int task_kill(const Supervise__Spec *spec)
{
    scope(text_free) char *marker = mem_format("CAIS_TASK_ID=%s", spec->task_id);

    for (int i = 0; i < KILL_MAX_ATTEMPTS; i++) {
        if (kill_all(spec, marker) == 0)
            return 0;
        usleep(KILL_RETRY_US);
    }
    return err_new(-EBUSY);
}

static int first_error(int r, int next)
{
    return r < 0 ? r : next;
}

int task_end(const Supervise__Spec *spec, const char *dir)
{
    int r = task_kill(spec);

    if (r < 0)
        return err_up(r);
    volumes_free_memory(spec); /* The next steps run programs, which need memory. */
    r = network_down(dir, spec->task_id);
    r = first_error(r, cgroup_tree_remove(spec->cgroup_path));
    r = first_error(r, task_users_release(spec, dir));
    r = first_error(r, secret_mounts_remove());
    return err_up(first_error(r, volumes_clean_up(spec)));
}

int task_remove(const Supervise__Spec *spec, const char *dir)
{
    int r = bundle_remove_all();

    return err_up(first_error(r, image_release(dir, spec->task_id)));
}

static int task_down(const Supervise__Spec *spec)
{
    scope(text_free) char *dir = realpath("../..", NULL);
    int r = task_end(spec, dir);

    return r == -EBUSY ? err_up(r) : err_up(first_error(r, task_remove(spec, dir)));
}

bool task_has_bundles(const char *task_path)
{
    scope(text_free) char *path = mem_format("%s/containers", task_path);

    return access(path, F_OK) == 0;
}

int task_down_spawn(const char *task_path, pid_t *out_pid)
{
    const char *const argv[] = {"cais", "task", "down", task_path, NULL};

    return err_up(spawn_start(&(struct spawn){.path = SPAWN_SELF, .argv = argv}, out_pid));
}

/* ---- the command */

/* Add each entry of volumes/ as a disk, so that it is unmounted if it is a mount point. */
static void add_found_volumes(Ecs__RegisterTaskDefinitionRequest *definition)
{
    scope(directory_close) DIR *entries = opendir("volumes");

    for (const char *name; (name = directory_read(entries, NULL));) {
        Ecs__Volume *volume = mem_new(Ecs__Volume);

        ecs__volume__init(volume);
        volume->name = mem_string(name);
        volume->configured_at_launch = true;
        definition->volumes =
            mem_resize(definition->volumes, definition->n_volumes + 1, sizeof *definition->volumes);
        definition->volumes[definition->n_volumes++] = volume;
    }
}

/* Clean up with what the task's directory shows. If the control groups cannot be found, the
 * processes are still recognized by their environment. */
static int down_without_spec(void)
{
    scope(text_free) char *path = realpath(".", NULL);
    const char *task_id = path ? strrchr(path, '/') + 1 : "";
    struct cgroup_base base;
    Supervise__Spec *spec;
    int r;

    if (!id_is_valid(task_id))
        return err_new(-EBADMSG);
    spec = (void *)message_new(&supervise__spec__descriptor);
    spec->task_id = mem_string(task_id);
    spec->own_users = true;
    if (cgroup_base_find(&base, true) == 0)
        spec->cgroup_path = mem_format("%s/cais-%s", base.path, task_id);
    cgroup_base_fini(&base);
    spec->definition = (void *)message_new(&ecs__register_task_definition_request__descriptor);
    add_found_volumes(spec->definition);
    r = task_down(spec);
    supervise__spec__free_unpacked(spec, NULL);
    return err_up(r);
}

static int run_in(const char *path, bool is_up)
{
    Supervise__Spec *spec = NULL;
    int r;

    if (chdir(path) < 0)
        return err_new(-errno);
    r = task_dir_read_spec(".", &spec);
    if (r < 0)
        return err_up(r);
    if (r == TASK_DIR_ABSENT && !task_has_bundles("."))
        return 0; /* Nothing was prepared. */
    if (r == 0 && spec->definition)
        r = is_up ? task_up(spec) : task_down(spec);
    else
        r = is_up ? err_new(-EBADMSG) : down_without_spec();
    if (spec)
        supervise__spec__free_unpacked(spec, NULL);
    return err_up(r);
}

/* Remove the listeners' filter rules. For callers, such as the lab, that stop a node's HAProxy
 * while it has no agent. */
static int unguard(const char *dir)
{
    scope(text_free) char *problem = NULL;
    int r = filter_end_listeners(dir, &problem);

    if (r != 0)
        fprintf(stderr, "task unguard %s: %s\n", dir, r < 0 ? strerror(-r) : problem);
    return r != 0;
}

int task_main(int argc, char **argv)
{
    bool up = argc == 3 && !strcmp(argv[1], "up");
    int r;

    if (argc == 3 && !strcmp(argv[1], "unguard"))
        return unguard(argv[2]);
    if (!up && (argc != 3 || strcmp(argv[1], "down") != 0)) {
        fprintf(stderr, "usage: cais task up|down TASK_DIR (started by the worker)\n");
        return 2;
    }
    r = run_in(argv[2], up);
    if (r < 0)
        fprintf(stderr, "task %s %s: %s (%s)\n", argv[1], argv[2], strerror(-r), err_trace());
    return r < 0;
}
