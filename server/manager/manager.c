#include "server/manager/manager.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "proto/level/level.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/core.h"
#include "server/consensus/core/fatal_note.h"
#include "server/consensus/core/visibility.h"
#include "server/consensus/members/peer_mailbox.h"
#include "server/encryption/encryption.h"
#include "server/encryption/key_change.h"
#include "server/manager/certificates/certificate.h"
#include "server/manager/certificates/credentials.h"
#include "server/manager/components/lifecycle.h"
#include "server/manager/controllers/runner.h"
#include "server/manager/core_loop.h"
#include "server/manager/crash_handler.h"
#include "server/manager/dispatch/rpc_server.h"
#include "server/manager/features/audit/audit_copier.h"
#include "server/manager/features/audit/audit_trail.h"
#include "server/manager/features/balancing/address_reports.h"
#include "server/manager/features/balancing/group_traffic.h"
#include "server/manager/features/balancing/request_errors.h"
#include "server/manager/features/dns/dns_server.h"
#include "server/manager/features/logs/log_service.h"
#include "server/manager/features/metrics/metrics.h"
#include "server/manager/features/metrics/missed.h"
#include "server/manager/http/http_server.h"
#include "server/manager/listeners.h"
#include "server/manager/manager_internal.h"
#include "server/manager/manager_options.h"
#include "server/manager/manager_store.h"
#include "server/manager/outsiders.h"
#include "server/manager/removal.h"
#include "server/manager/restart.h"
#include "server/manager/retire.h"
#include "server/manager/settings/sync.h"
#include "server/manager/start_problem.h"
#include "server/manager/startup.h"
#include "server/manager/transport.h"
#include "server/migrations/state/levels.h"
#include "server/system/descriptors.h"
#include "server/system/directory_lock.h"
#include "server/system/log.h"
#include "server/system/settings.h"
#include "server/system/systemd.h"
#include "storage/rewrite.h"

enum { LINGER_MS = 500 }; /* For the calls that have waited for a transfer of leadership. */

/* ---- starting */

int manager_failed(const struct manager *manager, const char *what, const char *where, int r)
{
    char *trace = mem_string(err_trace());
    char *message = start_problem(manager->store.env, r);

    log_error("manager.start_failed what=\"%s\" where=\"%s\" error=\"%s\" trace=\"%s\"", what,
              where, message, trace);
    free(message);
    free(trace);
    return r;
}

static int bind_listeners(void *context, const struct member *self)
{
    struct manager *manager = context;
    struct listeners_error error;
    int r =
        listeners_open(&manager->listeners, &manager->loop, manager->options.bind, self, &error);

    if (r < 0)
        manager_failed(manager, error.what, error.where, r);
    return r < 0 ? STARTUP_FAILED : 0;
}

static int log_storage_in_use(const char *dir)
{
    scope(text_free) char *state = mem_format("%s/state", dir);
    scope(text_free) char *holder = directory_lock_holder(state);

    log_error("manager.start_failed what=\"open the storage\" where=\"%s\" error=\"another process "
              "is using it: %s\" help=\"stop that process, or give this manager another --dir\"",
              dir, holder);
    return -EUSERS;
}

int manager_refused(char *message)
{
    fprintf(stderr, "cais manager: %s\n", message);
    free(message);
    return STARTUP_FAILED;
}

static int write_state(void *context, struct keyring *keys)
{
    const struct manager_store *store = context;

    return err_up(state_rewrite(store->env, store->incoming, keys));
}

static int write_identity(void *context, struct keyring *from, struct keyring *to)
{
    const struct manager_store *store = context;

    return err_up(credentials_reencrypt(store->dir, from, to));
}

/* If this fails, the next start re-encrypts the identity. */
static void on_key_changed(void *context)
{
    struct manager *manager = context;
    struct keyring *keys = manager->encryption.key->keys;
    int r = write_identity(&manager->store, keys, keys);

    if (r < 0)
        log_warning("disk.unrenewed dir=\"%s\" error=\"%s\"", manager->store.dir, strerror(-r));
}

/* A new manager does not know its cluster's level yet. A state that this program cannot read is
 * left as it is. */
static bool is_encryption_due(const struct manager *manager)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings = NULL;
    bool is_due;
    int r = read_stale(manager->store.env, &txn);

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r != 0)
        return r > 0 && manager->options.max_level >= LEVEL_ENCRYPTION;
    is_due = !settings_are_before(settings, LEVEL_ENCRYPTION) &&
             settings_are_before(settings, levels_known.highest + 1);
    state__settings__free_unpacked(settings, NULL);
    return is_due;
}

static int open_storage(struct manager *manager)
{
    const struct manager_options *options = &manager->options;
    int r = manager_store_open(&manager->store, options->dir, (size_t)options->map_mb << 20,
                               encryption_keys(&manager->encryption));

    if (r == -EUSERS)
        return log_storage_in_use(options->dir);
    if (r == -ENOKEY)
        return manager_refused(encryption_locked_error(&manager->encryption));
    if (r < 0)
        return manager_failed(manager, "open the storage", options->dir, r);
    r = encryption_apply(&manager->encryption, manager->store.env,
                         &(struct encryption_parts){write_state, write_identity, &manager->store,
                                                    is_encryption_due(manager)});
    if (r == 0 && encryption_is_operators(&manager->encryption))
        r = key_change_open(&manager->loop, &manager->encryption, on_key_changed, manager,
                            &manager->key_change);
    return r < 0 ? manager_failed(manager, "encrypt or decrypt the storage", options->dir, r) : 0;
}

/* Open the storage and run the startup (startup.h). Returns 0, a startup_outcome or -errno. */
static int start_up(struct manager *manager)
{
    const struct startup_claim how = {bind_listeners, manager, &manager->listeners.source};
    const struct manager_options *options = &manager->options;
    char *refusal;
    int r;

    refusal = manager_store_check_dir(options->dir, options->bootstrap || options->join);
    manager->encryption =
        (struct encryption){.program = "manager", .dir = options->dir, .options = options->disk};
    if (!refusal)
        refusal = encryption_unlock(&manager->encryption);
    if (refusal)
        return manager_refused(refusal);
    r = open_storage(manager);
    if (r != 0)
        return r;
    r = startup_run(&manager->loop, &manager->options, manager->store.env, &how, &manager->startup);
    if (r < 0)
        return manager_failed(manager, "load the state", manager->options.dir, r);
    return r;
}

/* A nonzero result has already been logged. */
static int open_all(struct manager *manager)
{
    int r = certificate_open(&manager->certificate, &manager->startup.credentials,
                             &manager->startup.self);

    if (r < 0)
        return manager_failed(manager, "load the identity of this manager", manager->options.dir,
                              r);
    r = settings_sync_open(manager, &manager->settings);
    if (r < 0)
        return manager_failed(manager, "load the state", manager->options.dir, r);
    manager->traffic = group_traffic_new(manager->options.scale_out_after_ms < TRAFFIC_SPAN_MS
                                             ? manager->options.scale_out_after_ms
                                             : TRAFFIC_SPAN_MS);
    manager->transport.live = live_managers_new(manager->startup.self.member.id);
    manager->unreachable = unreachable_new();
    manager_open_file_keys(manager, is_encryption_due(manager));
    manager_open_metrics(manager);
    manager_open_audit(manager);
    r = manager_open_core(manager);
    if (r < 0)
        return manager_failed(manager, "load the state", manager->options.dir, r);
    manager_open_logs(manager);
    r = certificate_start_renewal(&manager->certificate, manager->options.dir,
                                  &manager->startup.credentials,
                                  manager->options.certificate_life_s, &manager->core_loop);
    if (r < 0)
        return manager_failed(manager, "generate random numbers", manager->options.dir, r);
    if (!listeners_are_open(&manager->listeners))
        r = bind_listeners(manager, &manager->startup.self.member);
    return r != 0 ? r : manager_open_servers(manager);
}

/* ---- stopping: callers are closed before what they call */

static void close_threads(struct manager *manager)
{
    blackout_close(steal(manager->transport.blackout));
    core_loop_end(&manager->core_loop);
    if (manager->core)
        core_stop(manager->core);
    runner_stop(manager->runner);
    /* Closed before the API, to which it passes tasks' connections. */
    rpc_server_close(manager->rpc);
    manager_close_floating(manager);
    api_close(manager->api);
    api_close(manager->operators);
    dns_server_close(manager->dns);
}

static void close_loop(struct manager *manager)
{
    uv_close((uv_handle_t *)&manager->term, NULL);
    uv_close((uv_handle_t *)&manager->interrupt, NULL);
    uv_close((uv_handle_t *)&manager->power, NULL);
    uv_close((uv_handle_t *)&manager->linger, NULL);
    key_change_close(manager->key_change);
    core_loop_close(&manager->core_loop);
    missed_close(manager->missed);
    tallies_close(manager->counters);
    audit_copier_close(steal(manager->audit_copier));
    peer_mailbox_close(manager->mailbox);
    manager->transport.inquiries = NULL;
    inquiries_close(manager->inquiries);
    listeners_close(&manager->listeners);
    manager_store_stop_maintenance(&manager->store);
    certificate_stop_renewal(&manager->certificate);
    transport_close(&manager->transport);
    uv_run(&manager->loop, UV_RUN_DEFAULT);
    must_succeed(uv_loop_close(&manager->loop));
}

static void stop(struct manager *manager)
{
    if (!manager_hand_over(manager))
        uv_stop(&manager->loop);
}

/* Only a machine's own manager transfers leadership: those of a lab all stop together. */
static void on_stop_signal(uv_signal_t *handle, int number)
{
    struct manager *manager = handle->data;

    log_info("manager.stopping signal=%d", number);
    restart_cancel();
    if ((number == SIGPWR || systemd_runs_this_process()) && manager->core_loop.core &&
        !manager->retirement.started)
        retire(&manager->retirement, manager->core);
    else
        stop(manager);
}

static void on_lingered(uv_timer_t *timer)
{
    stop(timer->data);
}

/* Stop the loop, unless the manager is already stopping. */
static void on_retired(void *context)
{
    struct manager *manager = context;

    if (!manager->core_loop.core)
        return;
    if (manager->retirement.is_worn)
        uv_stop(&manager->loop);
    else
        uv_timer_start(&manager->linger, on_lingered, LINGER_MS, 0);
}

static void init_loop(struct manager *manager)
{
    manager->retirement = (struct retirement){.ready = on_retired, .context = manager};
    must_succeed(uv_loop_init(&manager->loop));
    core_loop_init(&manager->core_loop, &manager->loop, manager_after_turn, manager);
    transport_init(&manager->transport, &manager->core_loop);
    must_succeed(uv_signal_init(&manager->loop, &manager->term));
    must_succeed(uv_signal_init(&manager->loop, &manager->interrupt));
    must_succeed(uv_signal_init(&manager->loop, &manager->power));
    must_succeed(uv_timer_init(&manager->loop, &manager->linger));
    manager->power.data = manager;
    manager->linger.data = manager;
    manager->term.data = manager;
    manager->interrupt.data = manager;
    manager->usages = usages_new();
    manager->address_reports = address_reports_new();
    manager->request_errors = request_errors_new();
    manager->mailbox = peer_mailbox_open(&manager->loop, manager_send, manager);
    must_succeed(uv_signal_start(&manager->term, on_stop_signal, SIGTERM));
    must_succeed(uv_signal_start(&manager->interrupt, on_stop_signal, SIGINT));
    must_succeed(uv_signal_start(&manager->power, on_stop_signal, SIGPWR));
}

static void run(struct manager *manager)
{
    const struct member *self = &manager->startup.self.member;

    manager_store_start_maintenance(&manager->store, &manager->loop);
    log_info("manager.started id=%" PRIu64 " zone=%s host=%s api=%u", self->id, self->zone,
             self->host, self->api_port);
    uv_run(&manager->loop, UV_RUN_DEFAULT);
}

/* Returns the exit status. */
static int start_and_run(struct manager *manager)
{
    int r;

    if (manager_removal_resume(manager->options.dir))
        return MANAGER_EXIT_REMOVED;
    r = start_up(manager);
    if (r == STARTUP_DONE)
        return EXIT_SUCCESS;
    if (r != 0)
        return EXIT_FAILURE;
    log_setup(manager->startup.self.member.name, LOG_INFO);
    crash_handler_prepare(manager->options.dir);
    if (open_all(manager) != 0)
        return EXIT_FAILURE;
    run(manager);
    if (manager->transport.is_unneeded)
        return MANAGER_EXIT_REMOVED;
    return manager->transport.removed || manager->retirement.is_worn ? EXIT_FAILURE : EXIT_SUCCESS;
}

int manager_main(int argc, char **argv)
{
    struct manager *manager = mem_new(struct manager);
    bool restarts;
    int status;

    manager_options_parse(argc, argv, &manager->options);
    manager->options.disk.is_set_up = settings_are_of_setup(argc, argv);
    log_setup(manager->options.name ? manager->options.name : "manager", LOG_INFO);
    proxy_export(&manager->options.proxy,
                 (const char *const[]){manager->options.advertise, manager->options.join}, 2);
    crash_handler_prepare(manager->options.dir);
    signal(SIGPIPE, SIG_IGN);
    descriptors_raise(); /* Each worker, client and long poll needs a descriptor. */
    /* With libuv's four threads, one caller's searches would hold up logs, metrics and snapshots.
     */
    setenv("UV_THREADPOOL_SIZE", "16", 0);
    pause_gate_init(&manager->pause_gate);
    init_loop(manager);
    status = start_and_run(manager);
    restarts = manager->retirement.is_worn && !manager->transport.removed;
    close_threads(manager);
    close_loop(manager);
    runner_free(manager->runner);
    components_free(manager->components);
    pause_gate_fini(&manager->pause_gate);
    audit_trail_close(manager->audit);
    audit_trail_close(manager->audit_copies);
    metrics_close(manager->metrics);
    log_service_close(manager->logs);
    tallies_free(manager->counters);
    usages_free(manager->usages);
    group_traffic_free(manager->traffic);
    request_errors_free(manager->request_errors);
    address_reports_free(manager->address_reports);
    unreachable_free(manager->unreachable);
    outsiders_free(manager->outsiders);
    live_managers_free(manager->transport.live);
    core_free(manager->core);
    fatal_note_close(manager->fatal_note);
    manager_store_close(&manager->store);
    keyring_free(manager->file_keys.keyring);
    encryption_fini(&manager->encryption);
    if (manager->transport.is_unneeded)
        manager_removal_erase(manager->options.dir, manager->startup.self.member.id);
    certificate_close(&manager->certificate);
    startup_fini(&manager->startup);
    settings_sync_free(manager->settings);
    manager_options_fini(&manager->options);
    free(manager);
    if (restarts)
        restart_now();
    return status;
}
