#include "server/base/must.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/runtime.h"
#include "server/worker/runtime/supervised.h"
#include "server/worker/session/report.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"
#include "tests/unit/shim_bench.h"
#include "tests/unit/worker_bench.h"

static struct runtime *runtime;
static char *id;
static bool cgroups;
static uv_timer_t tick_timer; /* Makes a loop iteration return even if only a timer did any work. */

static void on_tick(uv_timer_t *timer)
{
    (void)timer;
}

static void open_runtime(void)
{
    struct runtime_config config = {.dir = bench.dir,
                                    .address = "127.0.0.1",
                                    .zone = "z1",
                                    .cgroups = cgroups,
                                    .seed = (uint64_t)getpid()};

    ck_assert_int_eq(runtime_process_open(&loop, &config, &runtime), 0);
}

static void set_up(void)
{
    loop_set_up();
    uv_timer_init(&loop, &tick_timer);
    uv_timer_start(&tick_timer, on_tick, 5, 5);
    bench_open();
    close(bench.agent);
    bench.agent = -1;
    bench_remove(bench.task);
    id = bench_id(1);
    free(bench.task);
    bench.task = task_dir_path(bench.dir, id);
    cgroups = false;
    open_runtime();
}

static void tear_down(void)
{
    runtime->ops->close(runtime);
    uv_close((uv_handle_t *)&tick_timer, NULL);
    loop_tear_down();
    bench_close();
    free(id);
}

static Ecs__RegisterTaskDefinitionRequest *shell(const char *more, const char *script)
{
    char *text = mem_format("{'family':'web','containerDefinitions':[{'name':'web','image':'x',"
                            "'stopTimeout':120,'environment':[{'name':'BENCH','value':'%s'}],"
                            "%s'command':['/bin/sh','-c','%s']}]}",
                            bench_mark_value(), more, script);
    Ecs__RegisterTaskDefinitionRequest *definition = bench_definition(text);

    free(text);
    return definition;
}

/* Takes ownership of `definition`. */
static void start_task(Ecs__RegisterTaskDefinitionRequest *definition)
{
    Worker__Assignment *assignment = bench_assignment(id);

    runtime->ops->start(runtime, assignment, definition, &(struct given_secrets){0});
    worker__assignment__free_unpacked(assignment, NULL);
    ecs__register_task_definition_request__free_unpacked(definition, NULL);
}

static void start(const char *more, const char *script)
{
    start_task(shell(more, script));
}

static bool poll_report(State__TaskState state, Command__TaskReport **out)
{
    Command__TaskReport *report;

    while (!*out && (report = runtime->ops->next(runtime))) {
        if (report->state >= state)
            *out = report;
        else
            report_free(report);
    }
    return *out != NULL;
}

/* Wait for the next report that has reached at least `state`. The caller frees the result. */
static Command__TaskReport *await(State__TaskState state)
{
    Command__TaskReport *report = NULL;

    loop_until(poll_report(state, &report));
    return report;
}

static void stop_and_await(void)
{
    Command__TaskReport *report;

    runtime->ops->stop(runtime, id);
    report = await(STATE__TASK_STATE__TASK_STOPPED);
    ck_assert_int_eq(report->stop_code, STATE__STOP_CODE__STOP_NONE);
    report_free(report);
}

static bool exists(const char *directory, const char *name)
{
    char path[256];

    snprintf(path, sizeof path, "%s/%s/%s/%s", bench.dir, directory, id, name);
    return access(path, F_OK) == 0;
}

TEST(a_task_runs_is_stopped_and_forgotten_but_for_its_logs)
{
    Command__TaskReport *report;

    start("", "echo hello; exec sleep 600");
    report = await(STATE__TASK_STATE__TASK_RUNNING);
    ck_assert_str_eq(report->task_id, id);
    ck_assert_uint_gt(report->started_ms, 0);
    ck_assert_str_eq(report->containers[0]->name, "web");
    report_free(report);
    free(bench_file("web.stdout.log"));
    stop_and_await();
    runtime->ops->forget(runtime, id);
    loop_until(!exists("tasks", ""));
    ck_assert(exists("ended", "web.stdout.log"));
    ck_assert(!exists("ended", "spec"));
    ck_assert(!exists("ended", "work"));
}

TEST(a_task_that_cannot_run_is_stopped_with_the_reason)
{
    Command__TaskReport *report;

    start("'workingDirectory':'/no/such',", "exit 0");
    report = await(STATE__TASK_STATE__TASK_STOPPED);
    ck_assert_int_eq(report->stop_code, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START);
    ck_assert_str_eq(report->reason, "CannotStartContainerError: workingDirectory /no/such: No "
                                     "such file or directory");
    report_free(report);
}

TEST(a_task_whose_spec_cannot_be_built_is_stopped_with_the_reason)
{
    Command__TaskReport *report;

    start("'user':'no-such-user-here',", "exit 0");
    report = await(STATE__TASK_STATE__TASK_STOPPED);
    ck_assert_int_eq(report->stop_code, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START);
    ck_assert_ptr_nonnull(strstr(report->reason, "no-such-user-here"));
    report_free(report);
}

/* Run a task with the volumes `own`, `all-s` (shared on the worker) and `host` mounted at
 * `mount_paths`. Return its final report, which the caller frees. */
static Command__TaskReport *run_with_volumes(const char *user, const char *const mount_paths[3],
                                             const char *script)
{
    char *text = mem_format(
        "{'family':'web','containerDefinitions':[{'name':'web','image':'x'%s,'mountPoints':[{"
        "'sourceVolume':'own','containerPath':'%s'},{'sourceVolume':'all-s','containerPath':'%s'},"
        "{'sourceVolume':'host','containerPath':'%s'}],'command':['/bin/sh','-ec','%s']}],"
        "'volumes':[{'name':'own'},{'name':'all-s','dockerVolumeConfiguration':{'scope':'shared',"
        "'autoprovision':true}},{'name':'host','host':{'sourcePath':'%s/machine'}}]}",
        user, mount_paths[0], mount_paths[1], mount_paths[2], script, bench.dir);

    start_task(bench_definition(text));
    free(text);
    return await(STATE__TASK_STATE__TASK_STOPPED);
}

TEST(volumes_are_directories)
{
    static const char *const mount_paths[] = {"/data", "/var/lib/all", "/var/lib/host/"};
    Command__TaskReport *report = run_with_volumes(
        "", mount_paths,
        "echo 1 >data/a; echo 2 >var/lib/all/b; echo 3 >var/lib/host/c; cat $VOLUME_own/a "
        "$VOLUME_all_s/b $VOLUME_host/c | wc -l | grep -q 3");
    char *path = mem_format("%s/volumes/all-s/b", bench.dir);

    ck_assert_msg(report->containers[0]->exit_code == 0, "%s", report->reason);
    ck_assert_int_eq(access(path, F_OK), 0);
    report_free(report);
    free(path);
}

static const struct {
    const char *user;
    const char *mount_paths[3];
    const char *reason;
} impossible[] = {
    {"",
     {"/data", "/data/sub", "/c"},
     "CannotCreateContainerError: a plain process cannot have a volume at /data/sub: Not a "
     "directory"},
    {"",
     {"/data", "/b", "/../../../c"},
     "CannotCreateContainerError: a plain process cannot have a volume at /../../../c: Invalid "
     "argument"},
    {",'user':'65534'",
     {"/data", "/b", "/c"},
     "CannotCreateContainerError: /b is a shared volume, which plain processes can only use as "
     "root: give it a host.sourcePath"},
};

TEST(volumes_that_processes_cannot_have_are_named, .rows = ROWS(impossible))
{
    Command__TaskReport *report;

    if (geteuid() != 0 && *impossible[_i].user)
        return;
    report = run_with_volumes(impossible[_i].user, impossible[_i].mount_paths, "exit 0");
    ck_assert_str_eq(report->reason, impossible[_i].reason);
    report_free(report);
}

static const char serve[] = "while [ ! -e go ]; do sleep 0.02; done; exec busybox httpd -f -h . "
                            "-p $HOST:$PORT";

TEST(running_waits_until_the_port_is_listened_on)
{
    Command__TaskReport *report = NULL;
    char path[256];
    uint64_t began = clock_steady_ms(), deadline;
    FILE *go;

    start("'portMappings':[{'containerPort':80}],", serve);
    loop_until(access((snprintf(path, sizeof path, "%s/web.stdout.log", bench.task), path), F_OK) ==
               0);
    deadline = clock_steady_ms() + 200;
    while (!report && clock_steady_ms() < deadline) {
        uv_run(&loop, UV_RUN_NOWAIT);
        report = runtime->ops->next(runtime);
    }
    ck_assert(!report || clock_steady_ms() - began >= PORTS_TIMEOUT_MS); /* The machine stalled. */
    snprintf(path, sizeof path, "%s/work/go", bench.task);
    go = fopen(path, "we");
    ck_assert_ptr_nonnull(go);
    fclose(go);
    if (!report)
        report = await(STATE__TASK_STATE__TASK_RUNNING);
    ck_assert_int_eq(report->state, STATE__TASK_STATE__TASK_RUNNING);
    ck_assert_uint_eq(report->containers[0]->n_bindings, 1);
    ck_assert_uint_eq(report->containers[0]->bindings[0]->container_port, 80);
    ck_assert_uint_ge(report->containers[0]->bindings[0]->host_port, PORT_DYNAMIC_FIRST);
    ck_assert_str_eq(report->containers[0]->bindings[0]->address, "127.0.0.1");
    report_free(report);
    stop_and_await();
}

TEST(a_task_that_does_not_listen_is_running_after_a_while)
{
    Command__TaskReport *report;
    uint64_t began = clock_steady_ms();

    start("'portMappings':[{'containerPort':80}],", "exec sleep 600");
    report = await(STATE__TASK_STATE__TASK_RUNNING);
    ck_assert_uint_ge(clock_steady_ms() - began, PORTS_TIMEOUT_MS);
    report_free(report);
    stop_and_await();
}

static unsigned long orphans; /* The sum of the orphans' task numbers. */

static void found_orphan(void *context, const char *task_id,
                         const Ecs__RegisterTaskDefinitionRequest *definition,
                         const char *member_name)
{
    (void)context;
    (void)member_name;
    ck_assert_uint_eq(definition->n_container_definitions, 1);
    orphans += bench_number(task_id);
}

static void restart_agent(void)
{
    runtime->ops->close(runtime);
    uv_run(&loop, UV_RUN_NOWAIT);
    open_runtime();
}

TEST(another_agent_adopts_a_running_task)
{
    Command__TaskReport *before, *after;

    start("", "exec sleep 600");
    before = await(STATE__TASK_STATE__TASK_RUNNING);
    restart_agent();
    ck_assert_int_eq(runtime->ops->adopt(runtime, id, before), 0);
    runtime->ops->sweep(runtime, found_orphan, NULL);
    after = await(STATE__TASK_STATE__TASK_RUNNING);
    ck_assert_int_eq(after->state, STATE__TASK_STATE__TASK_RUNNING);
    ck_assert_str_eq(after->containers[0]->runtime_id, before->containers[0]->runtime_id);
    ck_assert_int_eq(kill((pid_t)strtol(after->containers[0]->runtime_id, NULL, 10), 0), 0);
    ck_assert_uint_eq(after->started_ms, before->started_ms);
    report_free(before);
    report_free(after);
    stop_and_await();
}

TEST(an_exit_without_an_agent_is_reported_by_the_next_agent)
{
    Command__TaskReport *report;
    pid_t shim;

    start("", "while [ ! -e go ]; do sleep 0.02; done; exit 6");
    report = await(STATE__TASK_STATE__TASK_RUNNING);
    shim = task_dir_lock_holder(bench.task);
    runtime->ops->close(runtime);
    uv_run(&loop, UV_RUN_NOWAIT);
    {
        char path[256];
        FILE *go;

        snprintf(path, sizeof path, "%s/work/go", bench.task);
        go = fopen(path, "we");
        ck_assert_ptr_nonnull(go);
        fclose(go);
    }
    bench_await_gone(shim);
    open_runtime();
    ck_assert_int_eq(runtime->ops->adopt(runtime, id, report), 0);
    report_free(report);
    report = await(STATE__TASK_STATE__TASK_STOPPED);
    ck_assert_int_eq(report->containers[0]->exit_code, 6);
    report_free(report);
}

TEST(a_task_that_was_never_started_cannot_be_adopted)
{
    ck_assert_int_eq(runtime->ops->adopt(runtime, id, NULL), RUNTIME_UNKNOWN);
}

static void check_killed(Command__TaskReport *report, const char *reason)
{
    ck_assert_int_eq(report->stop_code, STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED);
    ck_assert_str_eq(report->reason, reason);
    ck_assert_int_eq(report->containers[0]->state, STATE__TASK_STATE__TASK_STOPPED);
    report_free(report);
}

TEST(a_killed_supervisor_is_noticed_and_cleared_away)
{
    Command__TaskReport *report;
    pid_t left;

    start("", "setsid sleep 600 & echo $! >left; exec sleep 600");
    report_free(await(STATE__TASK_STATE__TASK_RUNNING));
    left = bench_pid("work/left");
    ck_assert_int_eq(kill(task_dir_lock_holder(bench.task), SIGKILL), 0);
    report = await(STATE__TASK_STATE__TASK_STOPPED);
    check_killed(report, "The task's supervisor was killed");
    bench_await_gone(left);
}

TEST(a_supervisor_killed_while_there_was_no_agent_is_noticed_too)
{
    Command__TaskReport *report;
    pid_t shim;

    start("", "exec sleep 600");
    report = await(STATE__TASK_STATE__TASK_RUNNING);
    shim = task_dir_lock_holder(bench.task);
    runtime->ops->close(runtime);
    uv_run(&loop, UV_RUN_NOWAIT);
    ck_assert_int_eq(kill(shim, SIGKILL), 0);
    bench_await_gone(shim);
    open_runtime();
    ck_assert_int_eq(runtime->ops->adopt(runtime, id, report), RUNTIME_ENDING);
    report_free(report);
    check_killed(await(STATE__TASK_STATE__TASK_STOPPED),
                 "The task's supervisor was killed while the worker was down");
}

TEST(a_task_nobody_knows_is_stopped_and_removed)
{
    pid_t shim;

    start("", "exec sleep 600");
    report_free(await(STATE__TASK_STATE__TASK_RUNNING));
    shim = task_dir_lock_holder(bench.task);
    restart_agent();
    runtime->ops->sweep(runtime, found_orphan, NULL);
    ck_assert_uint_eq(orphans, bench_number(id));
    report_free(await(STATE__TASK_STATE__TASK_STOPPED));
    loop_until(!exists("tasks", ""));
    bench_await_gone(shim);
}

TEST(the_memory_of_a_task_in_a_control_group_is_limited)
{
    struct cgroup_base base;
    Command__TaskReport *report;
    char *dir;

    if (cgroup_base_find(&base, false) < 0) {
        printf("skipped: no control groups can be made here\n");
        ck_assert(base.dir_count == 0);
        return;
    }
    dir = mem_format("%s/cais-%s", base.dirs[base.dir_count - 1], id);
    cgroups = true;
    restart_agent();
    start("'memory':16,", "x=x; while :; do x=$x$x; done");
    report = await(STATE__TASK_STATE__TASK_STOPPED);
    ck_assert_int_eq(report->containers[0]->exit_code, 137);
    ck_assert_str_eq(report->containers[0]->reason,
                     "OutOfMemoryError: Container killed due to memory usage");
    ck_assert_int_eq(access(dir, F_OK), -1);
    report_free(report);
    free(dir);
    cgroup_base_fini(&base);
}

/* The agent creates a task's groups before it writes the spec that names them. Afterwards the task
 * is adopted (0), or found as an orphan (1). */
TEST(an_agent_that_dies_before_it_writes_the_spec_leaves_no_control_group, .rows = 2)
{
    struct cgroup_base base;
    char *dirs[CGROUP_DIRS_MAX];
    size_t count;

    if (cgroup_base_find(&base, false) < 0) {
        printf("skipped: no control groups can be made here\n");
        ck_assert(base.dir_count == 0);
        return;
    }
    ck_assert_int_eq(task_dir_create(bench.dir, id), 0);
    ck_assert_int_eq(cgroup_create(&base, id, &(struct cgroup_limits){0}, dirs, &count), 0);
    cgroups = true;
    restart_agent();
    if (_i == 0) {
        ck_assert_int_eq(runtime->ops->adopt(runtime, id, NULL), RUNTIME_UNKNOWN);
    } else {
        runtime->ops->sweep(runtime, found_orphan, NULL);
        report_free(await(STATE__TASK_STATE__TASK_STOPPED));
    }
    for (size_t i = 0; i < count; i++) {
        ck_assert_msg(rmdir(dirs[i]) < 0 && errno == ENOENT, "%s is left", dirs[i]);
        free(dirs[i]);
    }
    cgroup_base_fini(&base);
}

TEST(without_control_groups_the_memory_of_a_container_is_limited)
{
    Command__TaskReport *report;

    start("'memory':16,", "x=x; while :; do x=$x$x; done");
    report = await(STATE__TASK_STATE__TASK_STOPPED);
    ck_assert_int_ne(report->containers[0]->exit_code, 0); /* The shell gives up. */
    report_free(report);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
