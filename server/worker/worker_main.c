#include "server/worker/worker_main.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/encryption/encryption.h"
#include "server/system/descriptors.h"
#include "server/system/directory_lock.h"
#include "server/system/log.h"
#include "server/system/settings.h"
#include "server/system/systemd.h"
#include "server/worker/check.h"
#include "server/worker/machine_access.h"
#include "server/worker/network/exceptions.h"
#include "server/worker/network/network.h"
#include "server/worker/network/public/public_settings.h"
#include "server/worker/network/public/sysctl.h"
#include "server/worker/removal.h"
#include "server/worker/users/task_users.h"
#include "server/worker/worker.h"
#include "server/worker/worker_options.h"
#include "storage/files/node_directory.h"

enum { LOCK_TRIES = 40, LOCK_RETRY_MS = 25, NEIGHBOURS = 16384 };

struct run {
    uv_loop_t loop;
    uv_signal_t terminate, interrupt, power;
    uint64_t shutdown_timeout_ms;
    int signal; /* The last one received. */
    bool has_left;
    struct worker *worker;
};

static void stop(void *context)
{
    struct run *run = context;

    log_info("worker.stopping signal=%d", run->signal);
    worker_close(run->worker);
    uv_close((uv_handle_t *)&run->terminate, NULL);
    uv_close((uv_handle_t *)&run->interrupt, NULL);
    uv_close((uv_handle_t *)&run->power, NULL);
}

static void on_left(void *context)
{
    struct run *run = context;

    run->has_left = true;
    stop(run);
}

/* systemd sends SIGTERM both for a restart, which tasks outlive, and for a shutdown. */
static void on_signal(uv_signal_t *signal, int number)
{
    struct run *run = signal->data;

    run->signal = number;
    if (number == SIGPWR ||
        (number == SIGTERM && systemd_runs_this_process() && systemd_is_stopping()))
        worker_shut_down(run->worker, run->shutdown_timeout_ms, stop, run);
    else
        stop(run);
}

static void watch_signal(struct run *run, uv_signal_t *handle, int number)
{
    uv_signal_init(&run->loop, handle);
    handle->data = run;
    uv_signal_start(handle, on_signal, number);
}

/* Create the directory and return its absolute path, because supervisors and containers have other
 * working directories. The caller frees the result. On failure, return NULL and set errno. */
static char *make_dir(const char *dir)
{
    int r = node_directory_make(dir, 0755);

    errno = -r;
    return r < 0 ? NULL : realpath(dir, NULL);
}

static char *describe_error(const struct worker_options *options,
                            const struct encryption *encryption, int r)
{
    scope(text_free) char *database = mem_format("%s/db", options->dir);
    scope(text_free) char *holder = NULL;

    if (r == -ENOKEY)
        return encryption_locked_error(encryption);
    if (r != -EUSERS)
        return mem_string(strerror(-r));
    holder = directory_lock_holder(database);
    return mem_format("another worker uses it: %s", holder);
}

/* Report a failure to open. WORKER_REFUSED has already been logged. */
static int report_open_failure(const struct worker_options *options,
                               const struct encryption *encryption, int r)
{
    scope(text_free) char *trace = mem_string(err_trace());
    scope(text_free) char *why = r < 0 ? describe_error(options, encryption, r) : NULL;

    if (why) {
        fprintf(stderr, "cais worker: --dir %s: %s\n", options->dir, why);
        log_error("worker.open_failed error=\"%s\" trace=\"%s\"", why, trace);
    }
    return EXIT_FAILURE;
}

/* Return whether `dir` is a manager's directory, in which a new worker must not start. A worker
 * that already has its state there continues with a warning. */
static bool is_manager_dir(const char *dir)
{
    if (!directory_has(dir, "state/data.mdb"))
        return false;
    if (!directory_has(dir, "db/data.mdb")) {
        fprintf(stderr,
                "cais worker: %s is a manager's directory: give this worker a different --dir\n",
                dir);
        return true;
    }
    log_warning("worker.shares_dir dir=\"%s\" help=\"a manager also stores its state here: give "
                "each its own directory\"",
                dir);
    return false;
}

/* Retry while the directory is locked: a child that a killed worker had just forked may hold the
 * lock a moment longer. */
static int open_with_retries(uv_loop_t *loop, const struct worker_config *config,
                             struct worker **out)
{
    int r;

    for (int i = 0; i < LOCK_TRIES; i++) {
        r = worker_open(loop, config, out);
        if (r != -EUSERS)
            return r;
        uv_sleep(LOCK_RETRY_MS);
    }
    return r;
}

/* The kernel has one neighbour table for all network namespaces, with 1,024 entries by default.
 * Each task uses two, plus one for each local task that it talks to. */
static void enlarge_neighbour_tables(void)
{
    static const char *const tables[] = {"ipv4/neigh", "ipv6/neigh"};
    int r = 0;

    for (size_t i = 0; i < sizeof tables / sizeof *tables && r == 0; i++) {
        r = sysctl_raise(tables[i], "default", "gc_thresh3", NEIGHBOURS);
        if (r == 0)
            r = sysctl_raise(tables[i], "default", "gc_thresh2", NEIGHBOURS / 2);
    }
    if (r < 0)
        log_warning("network.few_neighbours error=\"%s\"", strerror(-r));
}

static int finish_removal(const char *dir)
{
    removal_erase(dir);
    log_error("worker.removed help=\"this worker was removed: to join again, give it an empty "
              "directory; its volumes are still in %s\"",
              dir);
    return EXIT_REMOVED;
}

static int run_worker(const struct worker_options *options, struct worker_config config)
{
    struct run run = {.shutdown_timeout_ms = (uint64_t)options->shutdown_timeout_s * 1000};
    int r = options->oci ? image_options_save(&options->images, &options->proxy, config.dir) : 0;

    if (r == 0 && options->oci)
        r = public_settings_write(config.dir, options->public_addresses, options->balancer);
    if (r == 0)
        r = exceptions_save(config.dir, options->exceptions);
    if (r == 0)
        r = uv_loop_init(&run.loop);
    if (r < 0)
        return report_open_failure(options, config.encryption, r);
    if (options->oci)
        enlarge_neighbour_tables();
    config.on_left = on_left;
    config.context = &run;
    r = open_with_retries(&run.loop, &config, &run.worker);
    if (r == 0) {
        watch_signal(&run, &run.terminate, SIGTERM);
        watch_signal(&run, &run.interrupt, SIGINT);
        watch_signal(&run, &run.power, SIGPWR);
    }
    uv_run(&run.loop, UV_RUN_DEFAULT);
    must_do(uv_loop_close(&run.loop) == 0);
    if (r != 0)
        return report_open_failure(options, config.encryption, r);
    return run.has_left ? finish_removal(config.dir) : EXIT_SUCCESS;
}

static int unlock_and_run(const struct worker_options *options, struct worker_config *config)
{
    struct encryption encryption = {
        .program = "worker", .dir = config->dir, .options = options->disk};
    scope(text_free) char *refusal = encryption_unlock(&encryption);
    int status = EXIT_FAILURE;

    config->encryption = &encryption;
    if (refusal)
        fprintf(stderr, "cais worker: %s\n", refusal);
    else
        status = run_worker(options, *config);
    config->encryption = NULL;
    encryption_fini(&encryption);
    return status;
}

/* Must be called while the process is single-threaded. */
static bool can_have_own_users(const struct worker_options *options, const char *dir)
{
    scope(text_free) char *reason = NULL;

    if (!options->oci || !options->own_users)
        return false;
    reason = task_users_unavailable_reason(dir);
    if (reason)
        log_warning("worker.shares_users reason=\"%s\"", reason);
    return !reason;
}

static bool has_networks(const struct worker_options *options)
{
    scope(text_free) char *reason = NULL;

    return options->oci && network_offers(ECS__NETWORK_MODE__VALUE__awsvpc, &reason);
}

static uint64_t generate_seed(void)
{
    uint64_t seed;

    return getrandom(&seed, sizeof seed, 0) == sizeof seed ? seed : (uint64_t)getpid();
}

static void export_proxy(const struct worker_options *options)
{
    const char *own_hosts[1 + LIMIT_MANAGERS] = {options->address};

    for (size_t i = 0; i < options->manager_count; i++)
        own_hosts[1 + i] = options->managers[i];
    proxy_export(&options->proxy, own_hosts, 1 + options->manager_count);
}

int worker_main(int argc, char **argv)
{
    struct worker_options options;
    scope(text_free) char *dir = NULL;
    int r;

    if (check_is_requested(argc, argv)) {
        const char *file = settings_chosen_file(argc, argv);

        if (file)
            worker_options_check_file(argv[0], file);
        return check_main(argc, argv);
    }
    worker_options_parse(argc, argv, &options);
    options.disk.is_set_up = settings_are_of_setup(argc, argv);
    log_setup(options.name, LOG_INFO);
    if (options.dropped_attributes.len > 0)
        log_error("worker.attributes_dropped names=%s limit=%u",
                  buffer_text(&options.dropped_attributes), LIMIT_ATTRIBUTES);
    export_proxy(&options);
    signal(SIGPIPE, SIG_IGN);
    descriptors_raise(); /* Each task needs one or two descriptors. */
    if (is_manager_dir(options.dir)) {
        worker_options_fini(&options);
        return EXIT_FAILURE;
    }
    dir = make_dir(options.dir);
    r = -errno;
    if (dir && removal_is_marked(dir)) {
        r = finish_removal(dir);
    } else if (dir) {
        struct worker_config config = {
            .dir = dir,
            .cluster = options.cluster,
            .name = options.name,
            .zone = options.zone,
            .address = options.address,
            .cpu = options.cpu,
            .memory = options.memory,
            .capacity_provider = options.capacity_provider,
            .attributes = options.attributes,
            .attribute_count = options.attribute_count,
            .resources = options.resources,
            .resource_count = options.resource_count,
            .managers = (const char *const *)options.managers,
            .addresses = options.addresses,
            .manager_count = options.manager_count,
            .tls = true,
            .token = options.token,
            .token_file = options.token_file,
            .open_runtime =
                strcmp(options.runtime, "hollow") ? runtime_process_open : runtime_hollow_open,
            .oci = options.oci,
            .mixed = strcmp(options.runtime, "mixed") == 0,
            .is_oci_fixed = options.is_oci_fixed,
            .secrets = options.secrets,
            .environment_files = options.environment_files,
            .watchdog = options.watchdog,
            .file_systems = &options.file_systems,
            .privileged = options.privileged,
            .process_user = options.process_user,
            .kept_settings = buffer_text(&options.kept_settings),
            .options = &options,
            .host_policy = &options.host_policy,
            .own_users = can_have_own_users(&options, dir),
            .cgroups = options.cgroups,
            .ended_log_bytes = (uint64_t)options.ended_logs_mib << 20,
            .prefetch_bytes = (uint64_t)options.images.prefetch_mb << 20,
            .metadata = strcmp(options.runtime, "hollow") != 0,
            .serves_balancers = options.balancer != NULL,
            .serves_dns = has_networks(&options),
            .filter_impairment = options.filter_impairment,
            .waives_filter = machine_access_waives_filter(&options),
            .accepts_faults = options.fault_injection,
            .lab_dir = options.lab_power,
            .overlay = options.overlay,
            .overlay_port = options.overlay_port,
            .reboot_command = *options.reboot_command ? options.reboot_command : NULL,
            .seed = generate_seed(),
        };

        r = unlock_and_run(&options, &config);
    } else {
        r = report_open_failure(&options, NULL, err_new(r));
    }
    worker_options_fini(&options);
    return r;
}
