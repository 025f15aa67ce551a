#include "server/lab/daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/clients/client_files.h"
#include "server/lab/control.h"
#include "server/lab/faults/leftovers.h"
#include "server/lab/lab_dir.h"
#include "server/lab/launch.h"
#include "server/lab/machine.h"
#include "server/lab/moto/moto.h"
#include "server/lab/network/containers/detours.h"
#include "server/lab/network/containers/filters.h"
#include "server/lab/object_store.h"
#include "server/lab/orders.h"
#include "server/lab/spares.h"
#include "server/net/owner.h"
#include "server/system/descriptors.h"
#include "server/system/log.h"
#include "server/worker/volumes/encrypted_disk.h"

enum {
    STEP_MS = 20,
    NODES_MS = 3000, /* Time for nodes to exit after SIGTERM, before SIGKILL. */
    TASKS_MS = 3000, /* Time for tasks to exit after SIGTERM. */
    WATCH_MS = 2000,
};

/* Faults go first because undoing some of them needs the managers. Nodes stop before tasks, so that
 * no agent starts another task. */
enum down_phase { DOWN_FAULTS, DOWN_NODES, DOWN_TASKS };

struct down {
    struct daemon *daemon;
    enum down_phase phase;
    uint64_t deadline_ms;
    uv_timer_t timer;
    struct control_call *call; /* NULL if a signal triggered the shutdown. */
};

char *daemon_node_dir(const struct daemon *daemon, size_t node)
{
    return launch_dir(daemon->layout, node, daemon->dir);
}

/* ---- shutdown */

static void close_all(struct daemon *daemon)
{
    detours_close(daemon->detours);
    filters_close(daemon->filters);
    active_faults_close(daemon->active_faults);
    traffic_close(daemon->traffic);
    control_close(daemon->control);
    hardware_close(daemon->hardware);
    object_store_close(daemon->object_store);
    moto_close(daemon->moto);
    front_close(daemon->front);
    fabric_close(daemon->fabric);
    daemon->control = NULL;
    daemon->front = NULL;
    daemon->fabric = NULL;
    uv_close((uv_handle_t *)&daemon->watch, NULL);
    for (size_t i = 0; i < 2; i++)
        uv_close((uv_handle_t *)&daemon->signals[i], NULL);
}

static void down_done(struct down *down)
{
    struct daemon *daemon = down->daemon;

    if (down->call)
        control_respond(down->call, json_pack("{s:b, s:[s]}", "ok", 1, "said", "the lab is down"));
    uv_close((uv_handle_t *)&down->timer, NULL);
    close_all(daemon);
}

static size_t for_workers(const struct daemon *daemon, size_t (*action)(const char *worker_dir))
{
    size_t sum = 0;

    for (size_t i = daemon->layout->manager_count; i < daemon->layout->node_count; i++) {
        char *dir = daemon_node_dir(daemon, i);

        sum += action(dir);
        free(dir);
    }
    return sum;
}

static void signal_nodes(struct daemon *daemon, int signal)
{
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        if (supervisor_state(daemon->supervisor, i) == PROC_GONE)
            continue;
        supervisor_signal(daemon->supervisor, i, signal);
        /* A stopped process would not handle SIGTERM. */
        supervisor_signal(daemon->supervisor, i, SIGCONT);
    }
}

static void on_down_tick(uv_timer_t *timer)
{
    struct down *down = timer->data;
    struct daemon *daemon = down->daemon;
    bool late = uv_now(&daemon->loop) >= down->deadline_ms;

    if (down->phase == DOWN_FAULTS) {
        if (!fault_jobs_are_done(daemon->jobs))
            return;
        down->phase = DOWN_NODES;
        down->deadline_ms = uv_now(&daemon->loop) + NODES_MS;
        signal_nodes(daemon, SIGTERM);
        return;
    }
    if (down->phase == DOWN_NODES) {
        if (supervisor_running(daemon->supervisor) > 0) {
            if (late)
                signal_nodes(daemon, SIGKILL);
            return;
        }
        down->phase = DOWN_TASKS;
        down->deadline_ms = uv_now(&daemon->loop) + TASKS_MS;
        for_workers(daemon, machine_stop_tasks);
        return;
    }
    if (late)
        for_workers(daemon, machine_destroy_tasks);
    if (for_workers(daemon, machine_task_count) > 0)
        return;
    for (size_t i = 0; i < daemon->layout->node_count; i++)
        power_on(daemon->power, i); /* Removes the containers of machines that are off. */
    for_workers(daemon, machine_destroy_balancer);
    leftovers_clear(daemon->dir);
    down_done(down);
}

void daemon_shut_down(struct daemon *daemon, struct control_call *call)
{
    struct down *down = mem_new(struct down);

    must(!daemon->down);
    log_info("lab.down");
    daemon->down = down;
    fault_jobs_stop_retrying(daemon->jobs);
    active_faults_heal(daemon->active_faults, "", NULL);
    down->daemon = daemon;
    down->call = call;
    uv_timer_init(&daemon->loop, &down->timer);
    down->timer.data = down;
    uv_timer_start(&down->timer, on_down_tick, 0, STEP_MS);
}

static void on_signal(uv_signal_t *handle, int signal)
{
    struct daemon *daemon = handle->data;

    (void)signal;
    if (!daemon->down)
        daemon_shut_down(daemon, NULL);
}

static void on_watch_timer(uv_timer_t *timer)
{
    struct daemon *daemon = timer->data;

    if (daemon->down || !lab_dir_is_lost(daemon->dir))
        return;
    log_error("lab.lost dir=\"%s\"", daemon->dir);
    daemon_shut_down(daemon, NULL);
}

/* ---- startup */

static void node_changed(void *owner, size_t node, bool running)
{
    struct daemon *daemon = owner;

    if (daemon->front && daemon->layout->nodes[node].manager)
        front_set_running(daemon->front, node, running);
    if (daemon->fabric && running)
        fabric_set_halted(daemon->fabric, node, false);
}

static int prepare_node(void *owner, size_t node)
{
    struct daemon *daemon = owner;

    power_on(daemon->power, node);
    return err_up(disks_power_on(daemon->disks, node));
}

static char **node_environment(void *owner, size_t node)
{
    struct daemon *daemon = owner;

    return hardware_environment(daemon->hardware, node);
}

static void on_request(void *owner, struct control_call *call, const json_t *request)
{
    orders_handle(owner, call, request);
}

static char *failure(const char *what, int r)
{
    log_error("lab.failed what=\"%s\" error=\"%s\" trace=\"%s\"", what, strerror(-r), err_trace());
    return mem_format("%s: %s", what, strerror(-r));
}

static void catch_signals(struct daemon *daemon)
{
    static const int numbers[] = {SIGTERM, SIGINT};

    for (size_t i = 0; i < 2; i++) {
        uv_signal_init(&daemon->loop, &daemon->signals[i]);
        daemon->signals[i].data = daemon;
        uv_signal_start(&daemon->signals[i], on_signal, numbers[i]);
    }
}

static void watch_dir(struct daemon *daemon)
{
    uv_timer_init(&daemon->loop, &daemon->watch);
    daemon->watch.data = daemon;
    uv_timer_start(&daemon->watch, on_watch_timer, WATCH_MS, WATCH_MS);
}

static void create_supervisor(struct daemon *daemon)
{
    struct supervisor_options options = {
        .layout = daemon->layout,
        .dir = daemon->dir,
        .binary = daemon->binary,
        .record = daemon->record,
        .changed = node_changed,
        .prepare = prepare_node,
        .environment = node_environment,
        .owner = daemon,
    };

    daemon->supervisor = supervisor_new(&daemon->loop, &options);
}

/* ready_wait() reports a worker that could not be started as dead. */
void daemon_admit_workers(struct daemon *daemon, size_t count)
{
    for (; daemon->admitted < MIN(count, daemon->layout->options.workers); daemon->admitted++) {
        size_t node = daemon->layout->manager_count + daemon->admitted;
        int r = 0;

        if (supervisor_pid(daemon->supervisor, node) == 0 && !power_is_cut(daemon->power, node))
            r = supervisor_start(daemon->supervisor, node);
        if (r < 0)
            free(failure(daemon->layout->nodes[node].name, r));
    }
}

static char *start_nodes(struct daemon *daemon)
{
    daemon->admitted = layout_first_workers(&daemon->layout->options);
    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        bool is_later = i >= daemon->layout->manager_count + daemon->admitted &&
                        !daemon->layout->nodes[i].spare;
        int r =
            is_later || spare_is_unused(daemon, i) ? 0 : supervisor_start(daemon->supervisor, i);

        if (r < 0)
            return failure(daemon->layout->nodes[i].name, r);
    }
    return NULL;
}

/* The lab is still usable without its panel. */
static void open_panel(struct daemon *daemon)
{
    int r = panel_open(daemon->dir, &daemon->layout->options, &daemon->panel);

    if (r < 0)
        log_warning("lab.no_panel port=%u error=\"%s\"",
                    daemon->layout->options.api_port + LAYOUT_PANEL_PORT_OFFSET, strerror(-r));
}

/* Start the lab. Return NULL, or an error message that the caller frees. */
static char *start_lab(struct daemon *daemon)
{
    struct control_options control = {daemon->dir, on_request, daemon};
    int r = owner_check_support();

    if (r < 0)
        return failure("finding the users of sockets (the kernel's module tcp_diag)", r);
    r = control_open(&daemon->loop, &control, &daemon->control);
    if (r < 0)
        return failure("the control socket", r);
    r = encrypted_disk_create_key(daemon->dir);
    if (r < 0)
        return failure("the storage key", r);
    r = object_store_open(&daemon->loop, daemon->dir, &daemon->object_store);
    if (r < 0)
        return failure("the S3 store (CAIS_LAB_WEED)", r);
    if (daemon->layout->options.moto)
        r = moto_open(&daemon->loop, daemon->dir, daemon->layout->options.account, &daemon->moto);
    if (r < 0)
        return failure("moto", r);
    r = client_files_write(daemon->dir, &daemon->layout->options);
    if (r < 0)
        return failure("the files for AWS's clients", r);
    r = fabric_open(daemon->layout, daemon->faults, uv_hrtime(), &daemon->fabric);
    if (r < 0)
        return failure("the fabric", r);
    fabric_attach(daemon->fabric, daemon->traffic);
    relay_process_attach(&daemon->relay, &daemon->inventory, daemon->traffic);
    r = front_open(&daemon->loop, daemon->layout, FRONT_WAIT_MS, &daemon->front);
    if (r < 0)
        return failure("the endpoint", r);
    r = proc_identify(getpid(), &daemon->record->daemon);
    if (r < 0)
        return failure("the daemon", r);
    open_panel(daemon);
    return start_nodes(daemon);
}

static void report_startup(int fd, const char *problem)
{
    json_t *json =
        problem ? json_pack("{s:b, s:s}", "ok", 0, "error", problem) : json_pack("{s:b}", "ok", 1);

    json_dumpfd(json, fd, JSON_COMPACT);
    json_decref(json);
    close(fd);
}

/* Find the path of this program, which the nodes run too. */
static int find_binary(char *out, size_t size)
{
    ssize_t len = readlink("/proc/self/exe", out, size - 1);

    if (len < 0)
        return err_new(-errno);
    out[len] = '\0';
    return 0;
}

static int run(struct daemon *daemon, int ready_fd)
{
    char *problem;
    int r;

    daemon->record->options.balancers = machine_has_haproxy();
    daemon->layout = layout_new(&daemon->record->options);
    r = relay_process_start(daemon->layout, daemon->dir, &daemon->relay);
    uv_loop_init(&daemon->loop);
    catch_signals(daemon);
    watch_dir(daemon);
    daemon->faults = faults_new(daemon->layout);
    daemon->active_faults = active_faults_new(daemon);
    daemon->jobs = fault_jobs_new(daemon);
    daemon->power = power_new(daemon);
    daemon->traffic = traffic_new(daemon);
    daemon->filters = filters_new(daemon);
    daemon->detours = detours_new(daemon);
    lab_inventory_init(&daemon->inventory, daemon->layout, daemon->dir);
    daemon->disks = disks_new(daemon);
    daemon->hardware = hardware_new(daemon);
    create_supervisor(daemon);
    problem = r < 0 ? failure("the relay", r) : start_lab(daemon);
    if (problem) {
        daemon_shut_down(daemon, NULL);
    } else {
        log_info("lab.up managers=%u workers=%u zones=%u", daemon->layout->options.managers,
                 daemon->layout->options.workers, daemon->layout->options.zones);
        report_startup(ready_fd, NULL);
    }
    uv_run(&daemon->loop, UV_RUN_DEFAULT);
    panel_close(daemon->panel); /* Its threads may have been waiting for the loop. */
    must_do(uv_loop_close(&daemon->loop) == 0);
    if (problem)
        report_startup(ready_fd, problem);
    supervisor_free(daemon->supervisor);
    fault_jobs_free(daemon->jobs);
    disks_free(daemon->disks);
    power_free(daemon->power);
    lab_inventory_fini(&daemon->inventory);
    fault_log_fini(&daemon->fault_log);
    faults_free(daemon->faults);
    layout_free(daemon->layout);
    free(daemon->down);
    free(problem);
    return problem ? 1 : 0;
}

int daemon_run(const char *dir, int ready_fd)
{
    scope(record_free) struct record *record = NULL;
    char binary[4096];
    struct daemon daemon = {.dir = dir, .binary = binary};
    int code;
    int r;

    log_setup("lab", LOG_INFO);
    descriptors_raise(); /* Each relay needs two descriptors, and nodes inherit the limit. */
    fcntl(ready_fd, F_SETFD, FD_CLOEXEC);
    if (record_load(dir, &record) != 0 || find_binary(binary, sizeof binary) < 0) {
        report_startup(ready_fd, "the lab's record cannot be read");
        return 1;
    }
    daemon.record = record;
    code = run(&daemon, ready_fd);
    record->daemon = (struct proc){0};
    r = record_save(dir, record);
    if (r < 0)
        log_error("lab.unsaved error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    return code;
}
