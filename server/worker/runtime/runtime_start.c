#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "proto/limits/rpc.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/model/task/task_network.h"
#include "server/model/task/task_override.h"
#include "server/model/task/task_requires.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/files/secret_mounts.h"
#include "server/worker/lease/lease_file.h"
#include "server/worker/network/loopback.h"
#include "server/worker/network/names/aws_names.h"
#include "server/worker/runtime/held_starts.h"
#include "server/worker/runtime/plain_task.h"
#include "server/worker/runtime/private_files.h"
#include "server/worker/runtime/pull_status.h"
#include "server/worker/runtime/runtime_process.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/session/report.h"
#include "server/worker/spec/spec.h"

enum { SECRET_BYTES = 16 };

/* ---- ports */

/* Chooses ports and GPUs for a new task. The choices are recorded here because the task is not in
 * the task list yet. */
struct chooser {
    struct process_runtime *process;
    uint32_t *chosen;
    size_t count;
    uint32_t gpus[LIMIT_RESOURCE_UNITS];
    size_t gpu_count;
};

static bool spec_has_port(const Supervise__Spec *spec, uint32_t port)
{
    for (size_t i = 0; i < spec->n_containers; i++)
        for (size_t j = 0; j < spec->containers[i]->n_bindings; j++)
            if (spec->containers[i]->bindings[j]->host_port == port)
                return true;
    return false;
}

static bool is_taken(const void *context, uint32_t port)
{
    const struct chooser *chooser = context;

    for (size_t i = 0; i < chooser->count; i++)
        if (chooser->chosen[i] == port)
            return true;
    list_each (link, &chooser->process->tasks) {
        const struct supervised *task = list_entry(link, struct supervised, link);

        if (!task->is_stopped && task->spec && spec_has_port(task->spec, port))
            return true;
    }
    return false;
}

static uint32_t choose_port(void *context, bool udp)
{
    struct chooser *chooser = context;
    uint32_t port;

    if (port_choose(&chooser->process->rng, chooser->process->address, udp, is_taken, chooser,
                    &port) == PORT_NONE_FREE)
        return 0;
    chooser->chosen = mem_resize(chooser->chosen, chooser->count + 1, sizeof port);
    chooser->chosen[chooser->count++] = port;
    return port;
}

/* ---- GPUs */

static size_t count_gpu(const uint32_t *gpus, size_t count, uint32_t gpu)
{
    size_t found = 0;

    for (size_t i = 0; i < count; i++)
        found += gpus[i] == gpu;
    return found;
}

static size_t holders_of(const struct chooser *chooser, uint32_t gpu)
{
    size_t holders = count_gpu(chooser->gpus, chooser->gpu_count, gpu);

    list_each (link, &chooser->process->tasks) {
        const struct supervised *task = list_entry(link, struct supervised, link);

        for (size_t i = 0; !task->is_stopped && task->spec && i < task->spec->n_containers; i++)
            holders +=
                count_gpu(task->spec->containers[i]->gpus, task->spec->containers[i]->n_gpus, gpu);
    }
    return holders;
}

/* Choose an unused GPU, or else the one with the fewest tasks, because a stopped task may not be
 * cleaned up yet. */
static bool choose_gpu(void *context, uint32_t *out)
{
    struct chooser *chooser = context;
    size_t fewest = SIZE_MAX;

    if (chooser->gpu_count == LIMIT_RESOURCE_UNITS)
        return false;
    for (uint32_t gpu = 0; gpu < chooser->process->gpus && fewest > 0; gpu++) {
        size_t holders = holders_of(chooser, gpu);

        if (holders < fewest)
            *out = gpu;
        fewest = holders < fewest ? holders : fewest;
    }
    if (fewest == SIZE_MAX)
        return false;
    chooser->gpus[chooser->gpu_count++] = *out;
    return true;
}

/* ---- starting */

static int create_cgroups(struct process_runtime *process, const struct spec_source *spec_source,
                          Supervise__Spec *spec)
{
    struct cgroup_limits limits;
    char *dirs[CGROUP_DIRS_MAX];
    size_t count;
    int r;

    if (!process->cgroups.dir_count)
        return 0;
    spec_limits(spec_source, &limits);
    r = cgroup_create(&process->cgroups, spec->task_id, &limits, dirs, &count);
    if (r < 0)
        return err_up(r);
    spec->cgroups = mem_copy(dirs, count * sizeof *dirs);
    spec->n_cgroups = count;
    return 0;
}

/* Make work/ writable for the first container's user. */
static int chown_work_dir(const char *path, const Supervise__Spec *spec)
{
    scope(text_free) char *work = mem_format("%s/work", path);
    const Supervise__User *user = spec->containers[0]->user;

    if (user && chown(work, user->uid, user->gid) < 0)
        return err_new(-errno);
    return 0;
}

/* Create the task's directory. Sets *out_problem if its secrets cannot be provided. */
static int create_dir(const struct process_runtime *process, const struct spec_source *spec_source,
                      const struct supervised *task, char **out_problem)
{
    int r = task_dir_create(process->dir, task->id);

    if (r < 0 ||
        !(process->uses_private_files || task_definition_uses_secrets(spec_source->definition)))
        return err_up(r);
    *out_problem = private_files_prepare(process->dir, task->id);
    if (*out_problem)
        return 0;
    r = private_files_create(task->path);
    if (r == 0)
        *out_problem =
            secret_mounts_store(task->path, task->spec, &spec_source->secrets, spec_source->api);
    return err_up(r);
}

static int start_task(struct process_runtime *process, const struct spec_source *spec_source,
                      struct supervised *task)
{
    uint32_t lease_ms = spec_source->assignment->lease_ms;
    int r = lease_ms ? lease_file_create(task->path, lease_ms, process->watchdog != NULL) : 0;

    if (r < 0)
        return err_up(r);
    r = chown_work_dir(task->path, task->spec);
    if (r == 0 && spec_source->in_lab)
        r = aws_names_forbid(task->path, task->spec);
    if (r < 0)
        return err_up(r);
    r = create_cgroups(process, spec_source, task->spec);
    if (r < 0)
        return err_up(r);
    r = supervised_start(task);
    if (r < 0)
        for (size_t i = 0; i < task->spec->n_cgroups; i++)
            cgroup_remove(task->spec->cgroups[i]);
    return err_up(r);
}

static void refuse(struct process_runtime *process, const char *task_id, const char *error,
                   const char *message)
{
    scope(text_free) char *reason = mem_format("%s: %s", error, message);

    report_push(&process->events,
                report_stopped(task_id, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START, reason,
                               clock_wall_ms()));
}

/* As in ECS, a task with only one container also gets the reason on that container. */
static void refuse_container(struct process_runtime *process, const char *task_id,
                             const Ecs__RegisterTaskDefinitionRequest *definition,
                             const char *message)
{
    scope(text_free) char *reason = mem_format("CannotStartContainerError: %s", message);
    Command__TaskReport *report = report_stopped(
        task_id, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START, reason, clock_wall_ms());

    if (definition->n_container_definitions == 1)
        report_add_container(report, definition->container_definitions[0]->name, reason);
    report_push(&process->events, report);
}

/* Takes ownership of `spec`. */
static void start_spec(struct process_runtime *process, const struct spec_source *spec_source,
                       Supervise__Spec *spec)
{
    const char *id = spec_source->assignment->task_id;
    struct supervised *task =
        supervised_new(&process->owner, id, mem_string(spec_source->task_path), spec);
    scope(text_free) char *problem = NULL;
    int r = create_dir(process, spec_source, task, &problem);

    if (problem) {
        refuse(process, id, "ResourceInitializationError", problem);
        supervised_close(task);
        return;
    }
    if (r == 0)
        r = start_task(process, spec_source, task);
    if (r < 0) {
        log_error("task.start_failed task=%s error=\"%s\" trace=\"%s\"", id, strerror(-r),
                  err_trace());
        refuse(process, id, "CannotStartContainerError", strerror(-r));
        supervised_close(task);
        return;
    }
    list_append(&process->tasks, &task->link);
    pull_status_start_polling(process->pull_status);
}

/* Returns false if getrandom() fails. The task then has no metadata endpoint. */
static bool generate_secret(char out[2 * SECRET_BYTES + 1])
{
    uint8_t bytes[SECRET_BYTES];

    if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes)
        return false;
    hex_put(bytes, sizeof bytes, out);
    return true;
}

const char *process_oci(const struct process_runtime *process,
                        const Ecs__RegisterTaskDefinitionRequest *definition)
{
    return process->mixed && task_is_plain(definition, loopback_contains(process->address))
               ? NULL
               : process->oci;
}

void process_start(struct runtime *runtime, const Worker__Assignment *assignment,
                   const Ecs__RegisterTaskDefinitionRequest *definition,
                   const struct given_secrets *secrets)
{
    const struct process_runtime *process = (struct process_runtime *)runtime;

    if (!held_starts_add(process->held, assignment, definition, secrets))
        process_start_now(runtime, assignment, definition, secrets);
}

void process_start_now(struct runtime *runtime, const Worker__Assignment *assignment,
                       const Ecs__RegisterTaskDefinitionRequest *definition,
                       const struct given_secrets *secrets)
{
    struct process_runtime *process = (struct process_runtime *)runtime;
    scope(text_free) char *path = task_dir_path(process->dir, assignment->task_id);
    struct chooser chooser = {.process = process};
    char secret[2 * SECRET_BYTES + 1];
    struct spec_source spec_source = {
        .assignment = assignment,
        .definition = definition,
        .dir = process->dir,
        .task_path = path,
        .address = process->address,
        .zone = process->zone,
        .fargate = process->fargate,
        .in_lab = process->in_lab,
        .metadata = process->metadata,
        .credentials = process->credentials,
        .api = process->api,
        .secret = generate_secret(secret) ? secret : NULL,
        .secrets = {.dir = process->secrets,
                    .given = *secrets,
                    .execution_role = task_execution_role(definition, assignment->overrides)},
        .environment_files = process->environment_files,
        .file_systems = process->file_systems,
        .runtime = process_oci(process, definition),
        .privileged = process->privileged,
        .process_user = process->process_user,
        .own_users = process->own_users,
        .cgroup_path = process->cgroups.path,
        .memory_by_rlimit = !process->cgroups.dir_count,
        .choose_port = choose_port,
        .choose_gpu = choose_gpu,
        .context = &chooser,
    };
    scope(text_free) char *problem = NULL;
    char own_address[INET_ADDRSTRLEN];
    Supervise__Spec *spec;

    if (assignment->aws_start && *assignment->aws_start->error) {
        refuse(process, assignment->task_id, assignment->aws_start->error,
               assignment->aws_start->problem);
        return;
    }
    if (spec_source.runtime) /* Only its user confines a plain process. */
        spec_source.host_policy = process->host_policy;
    if (!spec_source.runtime && task_has_address(definition) &&
        loopback_contains(process->address)) {
        if (!*assignment->member_name ||
            !loopback_of_member(definition, assignment->member_number, own_address))
            loopback_choose(&process->rng, definition, own_address);
        spec_source.address = own_address;
        spec_source.own_address = true;
    }
    switch (spec_build(&spec_source, &spec, &problem)) {
    case SPEC_REFUSED:
        refuse_container(process, assignment->task_id, definition, problem);
        break;
    case SPEC_UNAVAILABLE:
        refuse(process, assignment->task_id, "ResourceInitializationError", problem);
        break;
    default:
        start_spec(process, &spec_source, spec);
    }
    free(chooser.chosen);
}
