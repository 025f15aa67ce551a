#include "server/worker/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/encryption/encryption.h"
#include "server/encryption/key_change.h"
#include "server/migrations/worker/kept_access.h"
#include "server/migrations/worker/worker_directory.h"
#include "server/model/task/provider.h"
#include "server/model/task/quantity.h"
#include "server/net/address.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/system/procfs.h"
#include "server/worker/balancer/balancer.h"
#include "server/worker/images/prefetch.h"
#include "server/worker/impair/impairer.h"
#include "server/worker/logs/log_shipper.h"
#include "server/worker/metadata/metadata.h"
#include "server/worker/meter.h"
#include "server/worker/network/filter/filter_reconciler.h"
#include "server/worker/network/loopback.h"
#include "server/worker/network/map/map_watch.h"
#include "server/worker/network/names/name_agent.h"
#include "server/worker/network/network_reconciler.h"
#include "server/worker/network/public/public.h"
#include "server/worker/network/routes/routes.h"
#include "server/worker/network/silence/reset_reconciler.h"
#include "server/worker/network/virtual/virtual_reconciler.h"
#include "server/worker/oci/host_dns.h"
#include "server/worker/oci/oci_choice.h"
#include "server/worker/remote/remote.h"
#include "server/worker/runtime/private_files.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/session/enrolment.h"
#include "server/worker/session/manager_apis.h"
#include "server/worker/session/session.h"
#include "server/worker/session/worker_core.h"
#include "server/worker/shutdown.h"
#include "server/worker/volumes/store/store_guard.h"
#include "server/worker/volumes/sync/volume_sync.h"

struct worker {
    struct store *store;
    struct key_change *key_change; /* NULL if nothing is encrypted. */
    struct enrolment *enrolment;
    struct runtime *runtime;
    struct manager_link *link, *lookout_link;
    struct worker_core *core;
    struct remote_listener *remote_listener;
    struct meter *meter;
    struct shutdown *shutdown;
    char *reboot_command; /* May be NULL. */
    /* NULL if nothing here writes logs, or during a simulated power cut. */
    struct log_shipper *shipper;
    struct oci_choice *choice; /* NULL if tasks are plain processes. */
    struct metadata *metadata; /* NULL if the endpoint is not served. */
    struct balancer *balancer; /* NULL unless this worker is a load balancer node. */
    struct name_agent *names;  /* NULL if tasks have no networks of their own. */
    struct routes *routes;     /* Owned here until it is handed to `map`. */
    struct map_tasks map_tasks;
    struct map_watch *map;
    struct impairer *impairer; /* NULL if fault injection is disabled. */
    struct store_guard *store_guard;
    struct volume_sync *volumes; /* NULL if tasks are hollow. */
    struct prefetch *prefetch;   /* NULL if no images are pulled ahead. */
    bool is_powered_off;   /* An experiment is simulating a power cut, so the core gets no turns. */
    bool serves_balancers; /* These three fields are saved for reopening the balancer. */
    bool encrypts;
    bool has_containers;
    bool has_pool;
    bool lacks_filter;  /* It refuses containers that security groups protect. */
    bool runs_programs; /* The worker runs real (not hollow) tasks or a load balancer. */
    bool is_leaving;
    void (*on_left)(void *context); /* This and `context` are as in worker_config. */
    void *context;
    char *dir;
    uv_prepare_t turn; /* Runs after the loop's callbacks, before it waits. */
    uv_timer_t deadline;
    int open_handles;
};

/* ---- turns */

/* Only wakes the loop; the prepare handle then runs the turn. */
static void on_deadline(uv_timer_t *timer)
{
    (void)timer;
}

static void set_deadline(struct worker *worker, uint64_t now_ms)
{
    uint64_t at_ms = worker_core_deadline_ms(worker->core);

    uv_timer_stop(&worker->deadline);
    if (at_ms != UINT64_MAX)
        uv_timer_start(&worker->deadline, on_deadline, at_ms > now_ms ? at_ms - now_ms : 0, 0);
}

static const char *serving_problem(const struct worker *worker)
{
    if (worker->balancer)
        return balancer_problem(worker->balancer);
    return worker->serves_balancers ? "its load balancer node has not started" : NULL;
}

static void leave(struct worker *worker)
{
    log_warning("worker.leaving");
    worker->is_leaving = true;
    balancer_close(steal(worker->balancer));
    balancer_leave(worker->deadline.loop, worker->dir);
    shutdown_leave(worker->shutdown, worker->on_left, worker->context);
}

static void run_turn(uv_prepare_t *prepare)
{
    struct worker *worker = prepare->data;
    uint64_t now_ms = clock_steady_ms();
    bool is_registered;

    if (!worker->is_leaving && worker_core_is_removed(worker->core))
        leave(worker);
    if (!worker->is_powered_off)
        worker_core_turn(worker->core, now_ms, clock_wall_ms());
    is_registered = !worker->is_powered_off && worker_core_is_registered(worker->core);
    remote_listener_turn(worker->remote_listener, is_registered);
    log_shipper_turn(worker->shipper);
    meter_turn(worker->meter, is_registered);
    shutdown_turn(worker->shutdown, is_registered, !serving_problem(worker));
    map_watch_turn(worker->map, is_registered);
    if (worker->names)
        name_agent_turn(worker->names, is_registered);
    if (worker->balancer)
        balancer_turn(worker->balancer, is_registered, worker_core_is_refused(worker->core));
    if (worker->impairer)
        impairer_turn(worker->impairer, is_registered);
    if (worker->volumes)
        volume_sync_turn(worker->volumes, is_registered);
    if (worker->prefetch)
        prefetch_turn(worker->prefetch, is_registered);
    if (!worker->is_powered_off)
        set_deadline(worker, now_ms);
}

static void on_link_response(void *context, const struct manager_reply *answer)
{
    struct worker *worker = context;

    manager_apis_update(worker->deadline.loop, worker->dir, answer);
    worker_core_on_reply(worker->core, clock_steady_ms(), clock_wall_ms(), answer);
}

static void on_link_lost(void *context, const char *why, bool silent)
{
    struct worker *worker = context;

    worker_core_on_lost(worker->core, clock_steady_ms(), why, silent);
}

/* ---- opening */

static int save_credentials(void *context, const Supervise__Credentials *credentials)
{
    struct worker *worker = context;

    store_put_credentials(worker->store, credentials);
    return err_up(store_commit(worker->store));
}

static int open_enrolment(struct worker *worker, const struct worker_config *config)
{
    struct enrolment_config enrolment = {
        .worker_id = store_worker_id(worker->store),
        .token = config->token,
        .token_file = config->token_file,
        .seed = config->seed,
        .save = save_credentials,
        .context = worker,
    };
    Supervise__Credentials *saved = NULL;
    int r = config->tls ? store_get_credentials(worker->store, &saved) : STORE_ABSENT;

    if (r < 0 || !config->tls)
        return r < 0 ? err_up(r) : 0;
    enrolment.saved = saved;
    r = enrolment_new(&enrolment, &worker->enrolment);
    if (saved)
        supervise__credentials__free_unpacked(saved, NULL);
    return err_up(r);
}

static int open_link(struct worker *worker, uv_loop_t *loop, const struct worker_config *config)
{
    struct manager_link_config link = {
        .owner = {.on_reply = on_link_response, .on_lost = on_link_lost, .context = worker},
        .managers = config->managers,
        .addresses = config->addresses,
        .manager_count = config->manager_count,
        .connect_timeout_ms = CONNECT_TIMEOUT_MS,
        .enrolment = worker->enrolment,
    };
    scope(text_free) char *source =
        mem_format(strchr(config->address, ':') ? "[%s]:0" : "%s:0", config->address);
    int r = address_parse(source, &link.source, NULL);

    if (r < 0)
        return err_up(r);
    worker->link = manager_link_grpc_new(loop, &link);
    link.owner.on_lost = NULL;
    worker->lookout_link = manager_link_grpc_new(loop, &link);
    return 0;
}

/* A failure is only logged, because tasks can run without the endpoint. */
static void open_metadata(struct worker *worker, uv_loop_t *loop,
                          const struct worker_config *config)
{
    const struct metadata_config metadata = {
        .dir = config->dir,
        .address = config->address,
        .networks = config->oci != NULL,
        .seed = config->seed,
    };
    int r = config->metadata ? metadata_open(loop, &metadata, &worker->metadata) : 0;

    if (r < 0)
        log_warning("metadata.unheard task=all error=\"%s\"", strerror(-r));
}

static bool encrypts(const struct worker_config *config)
{
    return config->encryption && encryption_is_on(config->encryption);
}

static int open_runtime(struct worker *worker, uv_loop_t *loop, const struct worker_config *config)
{
    static const struct metadata_urls none;
    const struct metadata_urls *urls = worker->metadata ? metadata_urls(worker->metadata) : &none;
    struct runtime_config runtime = {
        .dir = config->dir,
        .address = config->address,
        .zone = config->zone,
        .fargate = config->capacity_provider && provider_is_fargate(config->capacity_provider),
        .in_lab = config->lab_dir != NULL,
        .metadata = urls->metadata,
        .credentials = urls->credentials,
        .api = urls->api,
        .oci = config->oci,
        .mixed = config->mixed,
        .secrets = config->secrets,
        .environment_files = config->environment_files,
        .watchdog = config->watchdog,
        .file_systems = config->file_systems,
        .gpus = quantity_of(config->resources, config->resource_count, "GPU"),
        .privileged = config->privileged,
        .host_policy = config->host_policy,
        .process_user = config->process_user,
        .own_users = config->own_users,
        .cgroups = config->cgroups,
        .uses_private_files = encrypts(config),
        .ended_log_bytes = config->ended_log_bytes,
        .seed = config->seed,
    };

    return err_up(config->open_runtime(loop, &runtime, &worker->runtime));
}

/* The overlay key is derived from the worker's own key, so it is never written to disk. */
static void open_routes(struct worker *worker, const struct worker_config *config)
{
    uint8_t key[ENROLMENT_SECRET_BYTES];
    const struct routes_config routes = {
        .dir = config->dir,
        .zone = config->zone,
        .address = config->address,
        .has_containers = config->oci != NULL,
        .has_processes = !config->oci && config->open_runtime != runtime_hollow_open,
        .is_balancer_node = config->serves_balancers,
        .overlay = config->overlay,
        .overlay_port = config->overlay_port,
        .private_key = worker->enrolment ? key : NULL,
    };

    if (worker->enrolment)
        enrolment_secret(worker->enrolment, "overlay", key);
    worker->routes = routes_open(&routes);
    explicit_bzero(key, sizeof key);
}

static int open_core(struct worker *worker, const struct worker_config *config)
{
    char boot_id[PROCFS_BOOT_ID_SIZE];
    struct worker_core_config core = {
        .store = worker->store,
        .runtime = worker->runtime,
        .link = worker->link,
        .lookout_link = worker->lookout_link,
        .map_tasks = config->oci || worker->routes ? &worker->map_tasks : NULL,
        .boot_id = boot_id,
        .cluster = config->cluster,
        .name = config->name,
        .zone = config->zone,
        .address = config->address,
        .cpu = config->cpu,
        .memory = config->memory,
        .capacity_provider = config->capacity_provider,
        .attributes = config->attributes,
        .attribute_count = config->attribute_count,
        .resources = config->resources,
        .resource_count = config->resource_count,
        .fetches_files = worker->metadata && metadata_urls(worker->metadata)->api,
        .managers = config->managers,
        .manager_count = config->manager_count,
        .seed = config->seed,
    };

    procfs_read_boot_id(boot_id);
    return err_up(worker_core_open(&core, clock_wall_ms(), &worker->core));
}

/* Keep tasks' secrets in memory if the directory is encrypted. */
static int set_up_private_files(const struct worker *worker, const struct worker_config *config)
{
    scope(text_free) char *problem = NULL;

    if (encrypts(config))
        problem = private_files_open(config->dir, store_worker_id(worker->store));
    else
        private_files_close(config->dir);
    if (problem)
        log_error("worker.open_failed error=\"%s\"", problem);
    return problem ? WORKER_REFUSED : 0;
}

static int open_parts(struct worker *worker, uv_loop_t *loop, const struct worker_config *config)
{
    int r = task_dir_init(config->dir);

    if (r == 0 && config->kept_settings)
        r = kept_access_save(config->dir, config->kept_settings);
    if (r == 0)
        r = store_open_sealed(config->dir, config->seed, config->encryption, &worker->store);
    if (r == 0)
        store_reserve_space(worker->store);
    if (r == 0)
        r = set_up_private_files(worker, config);
    if (r == 0)
        r = worker_directory_upgrade(config->dir);
    if (r == 0 && config->encryption && encryption_is_operators(config->encryption))
        r = key_change_open(loop, config->encryption, NULL, NULL, &worker->key_change);
    if (r == 0)
        r = open_enrolment(worker, config);
    if (r == 0)
        r = open_link(worker, loop, config);
    if (r == 0)
        open_metadata(worker, loop, config);
    if (r == 0)
        r = open_runtime(worker, loop, config);
    if (r == 0)
        open_routes(worker, config);
    if (r == 0)
        r = open_core(worker, config);
    return r < 0 ? err_up(r) : r;
}

/* ---- lifecycle */

/* Close the components, which have no uv handles or close their own. */
static void close_parts(struct worker *worker)
{
    volume_sync_close(worker->volumes);
    store_guard_close(steal(worker->store_guard));
    impairer_close(worker->impairer);
    remote_listener_close(worker->remote_listener);
    meter_close(worker->meter);
    shutdown_close(worker->shutdown);
    prefetch_close(worker->prefetch);
    log_shipper_close(worker->shipper);
    balancer_close(worker->balancer);
    name_agent_close(worker->names);
    map_watch_close(worker->map);
    routes_close(worker->routes);
    oci_choice_close(worker->choice);
    metadata_close(worker->metadata);
    worker_core_free(worker->core);
    map_tasks_fini(&worker->map_tasks);
    if (worker->link)
        worker->link->ops->close(worker->link);
    if (worker->lookout_link)
        worker->lookout_link->ops->close(worker->lookout_link);
    if (worker->runtime)
        worker->runtime->ops->close(worker->runtime);
    enrolment_free(worker->enrolment);
    key_change_close(worker->key_change);
    store_free(worker->store);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct worker *worker = handle->data;

    if (--worker->open_handles > 0)
        return;
    free(worker->reboot_command);
    free(worker->dir);
    free(worker);
}

static void on_health_checked(void *context, const char *impairment)
{
    struct worker *worker = context;

    if (!*impairment && worker->lacks_filter)
        impairment = "it has no packet filter to enforce security groups";
    worker_core_set_impairment(worker->core, impairment);
}

static void on_oci_changed(void *context, const char *oci)
{
    struct worker *worker = context;

    runtime_process_set_oci(worker->runtime, oci);
}

static void open_choice(struct worker *worker, uv_loop_t *loop, const struct worker_config *config)
{
    const struct oci_choice_config choice = {.dir = config->dir,
                                             .first = config->oci,
                                             .is_fixed = config->is_oci_fixed,
                                             .changed = on_oci_changed,
                                             .context = worker};

    if (config->oci)
        worker->choice = oci_choice_new(loop, &choice);
}

/* A failure is only logged, because tasks can run without the balancer. */
static void open_balancer(struct worker *worker, uv_loop_t *loop)
{
    const struct balancer_config balancer = {.link = worker->link,
                                             .identity = worker_core_identity(worker->core),
                                             .managers = worker_core_managers(worker->core),
                                             .dir = worker->dir,
                                             .keys_in_memory = worker->encrypts,
                                             .has_containers = worker->has_containers};
    int r = worker->serves_balancers ? balancer_open(loop, &balancer, &worker->balancer) : 0;

    if (!worker->serves_balancers) {
        balancer_leave(loop, worker->dir);
        balancer_remove_keys(worker->dir);
    }
    if (r < 0)
        log_error("balancer.open_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
}

static void open_names(struct worker *worker, uv_loop_t *loop, const struct worker_config *config)
{
    const struct name_agent_config names = {worker->link, worker_core_managers(worker->core),
                                            worker->dir};

    if (config->serves_dns)
        worker->names = name_agent_open(loop, &names);
}

static void open_map(struct worker *worker, uv_loop_t *loop, const struct worker_config *config)
{
    const struct filter_reconciler_config filter = {
        .dir = worker->dir,
        .identity = worker_core_identity(worker->core),
        .runs_containers = config->oci != NULL,
        .serves_balancers = config->serves_balancers,
        .impairment = config->filter_impairment,
        .is_waived = config->waives_filter,
    };
    const struct map_watch_config watch = {
        .link = worker->link,
        .identity = worker_core_identity(worker->core),
        .dir = worker->dir,
        .tasks = &worker->map_tasks,
        .has_readers = worker->runs_programs,
        .reconcilers =
            {
                filter_reconciler_open(&filter),
                network_reconciler(worker->dir),
                routes_reconciler(steal(worker->routes)),
                public_reconciler(worker->dir),
                worker->names ? name_agent_reconciler(worker->dir) : (struct map_reconciler){0},
                worker->names ? virtual_reconciler(worker->dir) : (struct map_reconciler){0},
                reset_reconciler(worker->dir),
                config->oci ? host_dns_reconciler(worker->dir) : (struct map_reconciler){0},
            },
    };

    worker->map = map_watch_open(loop, &watch);
}

static void open_shipper(struct worker *worker, uv_loop_t *loop)
{
    const struct log_shipper_config shipper = {.link = worker->link,
                                               .managers = worker_core_managers(worker->core),
                                               .dir = worker->dir,
                                               .identity = worker_core_identity(worker->core)};

    if (worker->runs_programs)
        worker->shipper = log_shipper_new(loop, &shipper);
}

/* Start or end a simulated power cut. The session is notified of the lost connection only when
 * power returns; otherwise it would reconnect. */
static void switch_power(void *context, bool is_on)
{
    struct worker *worker = context;
    uv_loop_t *loop = worker->deadline.loop;

    if (worker->is_leaving)
        return;
    worker->is_powered_off = !is_on;
    if (is_on) {
        worker_core_on_lost(worker->core, clock_steady_ms(), "an experiment had cut the power",
                            false);
        open_shipper(worker, loop);
        open_balancer(worker, loop);
        return;
    }
    worker_core_on_power_cut(worker->core);
    worker->link->ops->hang_up(worker->link);
    worker->lookout_link->ops->hang_up(worker->lookout_link);
    log_shipper_close(steal(worker->shipper));
    balancer_close(steal(worker->balancer));
    balancer_leave(loop, worker->dir);
}

static void open_impairer(struct worker *worker, uv_loop_t *loop,
                          const struct worker_config *config)
{
    const struct impairer_config impairer = {.link = worker->link,
                                             .managers = worker_core_managers(worker->core),
                                             .worker_id = store_worker_id(worker->store),
                                             .dir = worker->dir,
                                             .lab_dir = config->lab_dir,
                                             .name = config->name,
                                             .on_power_changed = switch_power,
                                             .context = worker};

    worker->impairer = impairer_open(loop, &impairer);
}

static void open_volumes(struct worker *worker, uv_loop_t *loop, const struct worker_config *config)
{
    const struct volume_sync_config volumes = {
        .link = worker->link,
        .identity = worker_core_identity(worker->core),
        .store = worker->enrolment ? worker->store : NULL,
        .dir = worker->dir,
        .api = worker->metadata ? metadata_urls(worker->metadata)->api : NULL,
        .file_systems = config->file_systems};

    worker->store_guard = store_guard_open(loop, worker->dir);
    worker->volumes = volume_sync_open(loop, &volumes);
}

static void open_prefetch(struct worker *worker, uv_loop_t *loop,
                          const struct worker_config *config)
{
    const struct prefetch_config prefetch = {
        .link = worker->link,
        .identity = worker_core_identity(worker->core),
        .dir = worker->dir,
        .secrets_dir = config->secrets,
        .api = worker->metadata ? metadata_urls(worker->metadata)->api : NULL,
        .budget_bytes = config->prefetch_bytes,
    };

    if (config->oci && config->prefetch_bytes > 0)
        worker->prefetch = prefetch_open(loop, &prefetch);
}

static struct machine_state machine_state(void *context)
{
    const struct worker *worker = context;

    return (struct machine_state){
        .reboot_command = worker->reboot_command,
        .problem = serving_problem(worker),
        .is_shutting_down = shutdown_has_started(worker->shutdown),
        .has_pool = worker->has_pool,
    };
}

static bool is_task_active(void *context, const char *task_id)
{
    const struct worker *worker = context;

    return worker_core_is_task_active(worker->core, task_id);
}

/* Open the components that call the leader outside the session: usage reports, metadata, remote
 * commands, images, load balancers, the network map, volumes and fault injection. */
static void open_side_channels(struct worker *worker, uv_loop_t *loop,
                               const struct worker_config *config)
{
    const Worker__RegisterRequest *identity = worker_core_identity(worker->core);

    open_choice(worker, loop, config);
    worker->remote_listener = remote_listener_new(
        loop, &(struct remote_listener_config){
                  .link = worker->link,
                  .dir = worker->dir,
                  .identity = identity,
                  .choice = worker->choice,
                  .balancer = &worker->balancer,
                  .file_systems = config->file_systems,
                  .is_encrypted = encrypts(config),
                  .has_own_key = encrypts(config) && !encryption_is_operators(config->encryption),
                  .options = config->options,
                  .accepts_faults = config->accepts_faults,
                  .machine_state = machine_state,
                  .is_task_active = is_task_active,
                  .context = worker});
    worker->shutdown = shutdown_open(loop, worker->link, worker->core);
    open_prefetch(worker, loop, config);
    worker->has_pool = file_system_settings_have_own_pool(config->file_systems);
    worker->lacks_filter = config->oci && config->filter_impairment && !config->waives_filter &&
                           !loopback_contains(config->address);
    worker->meter = meter_new(loop, &(struct meter_config){.link = worker->link,
                                                           .dir = worker->dir,
                                                           .choice = worker->choice,
                                                           .prefetch = worker->prefetch,
                                                           .has_pool = worker->has_pool,
                                                           .identity = identity,
                                                           .on_checked = on_health_checked,
                                                           .context = worker});
    worker->runs_programs = config->open_runtime != runtime_hollow_open || config->serves_balancers;
    open_shipper(worker, loop);
    if (worker->metadata)
        metadata_use(worker->metadata, worker->link, worker_core_managers(worker->core), identity);
    open_names(worker, loop, config);
    open_map(worker, loop, config);
    open_balancer(worker, loop); /* After the filter, which its listeners need. */
    if (config->open_runtime != runtime_hollow_open)
        open_volumes(worker, loop, config);
    if (config->accepts_faults)
        open_impairer(worker, loop, config);
}

int worker_open(uv_loop_t *loop, const struct worker_config *config, struct worker **out)
{
    struct worker *worker = mem_new(struct worker);
    int r = open_parts(worker, loop, config);

    if (r != 0) {
        close_parts(worker);
        free(worker);
        return r < 0 ? err_up(r) : r;
    }
    worker->dir = mem_string(config->dir);
    worker->reboot_command = mem_string(config->reboot_command);
    worker->serves_balancers = config->serves_balancers;
    worker->encrypts = encrypts(config);
    worker->on_left = config->on_left;
    worker->context = config->context;
    worker->has_containers = config->oci != NULL;
    open_side_channels(worker, loop, config);
    uv_prepare_init(loop, &worker->turn);
    uv_timer_init(loop, &worker->deadline);
    worker->open_handles = 2;
    worker->turn.data = worker;
    worker->deadline.data = worker;
    uv_prepare_start(&worker->turn, run_turn);
    *out = worker;
    return 0;
}

void worker_shut_down(struct worker *worker, uint64_t timeout_ms, void (*done)(void *context),
                      void *context)
{
    if (!shutdown_has_started(worker->shutdown))
        shutdown_start(worker->shutdown, timeout_ms, done, context);
}

void worker_close(struct worker *worker)
{
    close_parts(worker);
    private_files_close(worker->dir); /* Has an effect only if there are no tasks. */
    uv_close((uv_handle_t *)&worker->turn, on_handle_closed);
    uv_close((uv_handle_t *)&worker->deadline, on_handle_closed);
}
