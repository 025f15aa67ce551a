/* Connects the core to the manager's loop, its peers and its files. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#include "server/api/operator/tokens.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core.h"
#include "server/consensus/core/fatal_note.h"
#include "server/manager/certificates/certificate.h"
#include "server/manager/certificates/credentials.h"
#include "server/manager/components/lifecycle.h"
#include "server/manager/core_loop.h"
#include "server/manager/dispatch/rpc_server.h"
#include "server/manager/features/audit/audit_copier.h"
#include "server/manager/features/audit/audit_record.h"
#include "server/manager/features/audit/audit_trail.h"
#include "server/manager/features/capacity/capacity_scaler.h"
#include "server/manager/features/logs/log_copies.h"
#include "server/manager/manager_internal.h"
#include "server/manager/quarantine.h"
#include "server/manager/retire.h"
#include "server/manager/settings/sync.h"
#include "server/manager/start_problem.h"
#include "server/manager/startup.h"
#include "server/manager/transport.h"
#include "server/system/log.h"

enum {
    WORKER_HEARTBEATS = 3, /* Heartbeats within the timeout after which a worker counts as lost. */
    WORKER_HEARTBEAT_MAX_MS = 10000, /* Maximum interval between heartbeats. */
    ELECTION_MS = 300,               /* The adaptive timeout before anything is measured. */
    JOURNAL_BYTES = 4 << 20,
    RESERVE_BYTES = 8 << 20,
    HEADROOM_BYTES = 64 << 20,
};

/* ---- callbacks of the loop and the core */

/* The level rises once all managers are upgraded (proto/level/level.h); each manager records that
 * in its audit trail. */
static void record_level(struct manager *manager, const struct core_status *status)
{
    scope(text_free) char *detail = NULL;
    struct buffer line = {0};
    bool has_risen = manager->level > 0 && status->level > manager->level;

    manager->level = status->level;
    if (!manager->audit || !has_risen)
        return;
    detail = mem_format("{\"level\":%u}", status->level);
    audit_event_print("RaiseLevel", core_loop_wall_ms(), manager->startup.self.member.name, detail,
                      &line);
    audit_trail_add(manager->audit, &line);
}

static void record_secrets(void *context, const struct secrets_read *read)
{
    const struct manager *manager = context;
    struct buffer line = {0};

    audit_secrets_print(read, core_loop_wall_ms(), manager->startup.self.member.name, &line);
    audit_trail_add(manager->audit, &line);
}

static void publish_status(struct manager *manager)
{
    struct core_status status;

    core_status(manager->core, &status);
    if (status.leader != manager->logged_status.leader ||
        status.term != manager->logged_status.term)
        log_info("raft.leader term=%" PRIu64 " leader=%" PRIu64, status.term, status.leader);
    if (status.ready && !manager->logged_status.ready)
        log_info("raft.leads term=%" PRIu64 " index=%" PRIu64, status.term, status.commit_index);
    if (status.leader)
        quarantine_release_client();
    runner_notify(manager->runner, &status);
    if (manager->transport.blackout && status.applied_index != manager->logged_status.applied_index)
        blackout_wake(manager->transport.blackout);
    if (manager->rpc && (status.applied_index != manager->logged_status.applied_index ||
                         status.leader != manager->logged_status.leader ||
                         status.ready != manager->logged_status.ready))
        rpc_server_notify(manager->rpc);
    log_copies_enable(manager->logs, status.level >= LOG_COPIES_LEVEL &&
                                         status.voters.members + status.standbys.members > 1);
    record_level(manager, &status);
    if (manager->audit_copier)
        audit_copier_enable(manager->audit_copier,
                            status.level >= AUDIT_COPIES_LEVEL &&
                                status.voters.members + status.standbys.members > 1);
    manager->logged_status = status;
}

/* libraft's memory is ahead of the disk, so the only safe option is to exit and reopen the
 * directory. */
static _Noreturn void exit_on_core_error(struct manager *manager, int r)
{
    char *trace = mem_string(err_trace());
    char *message = start_problem(manager->store.env, r);

    log_error("core.failed error=\"%s\" trace=\"%s\" dir=\"%s\"", message, trace,
              manager->options.dir);
    fatal_note_failed(manager->fatal_note, r);
    _Exit(EXIT_FAILURE);
}

void manager_after_turn(void *context, int r)
{
    struct manager *manager = context;

    if (r < 0)
        exit_on_core_error(manager, r);
    publish_status(manager);
    settings_sync_core(manager->settings);
    retire_if_needed(&manager->retirement, manager->core);
}

static void wake(void *context)
{
    core_loop_wake(&((struct manager *)context)->core_loop);
}

static int applying(void *context, uint64_t index, uint64_t term)
{
    return fatal_note_applying(((struct manager *)context)->fatal_note, index, term);
}

static void queue_work(void *context, struct core_work *work)
{
    core_loop_work(&((struct manager *)context)->core_loop, work);
}

void manager_send(void *context, uint64_t to, struct bytes frame)
{
    transport_send(&((struct manager *)context)->transport, to, frame);
}

uint16_t manager_probe_port(const struct manager *manager)
{
    return manager_options_is_set(&manager->options, "worker-lost-ms")
               ? 0
               : (uint16_t)manager->options.probe_port;
}

static bool probe_machine(void *context, const char *address, const struct machine_probe *probe)
{
    return transport_probe(&((struct manager *)context)->transport, address, probe);
}

static void push_to_peers(void *context)
{
    transport_push(&((struct manager *)context)->transport);
}

static void reply_to_joiner(void *context, uint64_t guest, struct bytes frame)
{
    transport_answer(&((struct manager *)context)->transport, guest, frame);
}

static void members_changed(void *context, const struct member *members, size_t count)
{
    transport_set_members(&((struct manager *)context)->transport, members, count);
}

static int on_change(void *context, const struct turn *turn, const struct change *change)
{
    return err_up(components_log_change(((struct manager *)context)->components, turn, change));
}

static void on_certified(void *context, const char *problem, struct bytes certificate)
{
    struct manager *manager = context;
    struct tls_files files;

    if (!certificate_install(&manager->certificate, problem, certificate))
        return;
    files = credentials_files(&manager->startup.credentials);
    rpc_server_renew(manager->rpc, &files);
}

static void on_token_created(void *context)
{
    struct manager *manager = context;
    int r;

    /* The authority's key is already in the log, because it was committed before the token. */
    credentials_remove_authority_key(manager->options.dir);
    r = startup_write_tokens(manager->options.dir, &manager->startup);

    if (r < 0)
        log_warning("manager.token_unwritten dir=\"%s\" error=\"%s\"", manager->options.dir,
                    strerror(-r));
}

/* ---- opening */

/* With thousands of workers the operator may raise the timeout, which makes heartbeats less
 * frequent. */
static unsigned worker_heartbeat_ms(unsigned lost_ms)
{
    unsigned interval_ms = lost_ms / WORKER_HEARTBEATS;

    return interval_ms < WORKER_HEARTBEAT_MAX_MS ? interval_ms : WORKER_HEARTBEAT_MAX_MS;
}

/* A timeout that the operator has set is fixed. Otherwise it starts within its bounds, and adapts.
 */
static void set_timeouts(const struct manager_options *options, struct core_config *config)
{
    config->election_ms = options->election_ms;
    if (options->election_ms == 0) {
        config->election_min_ms = MAX(options->election_min_ms, 2 * options->heartbeat_ms);
        config->election_max_ms = options->election_max_ms;
        config->election_ms =
            MIN(MAX(ELECTION_MS, config->election_min_ms), config->election_max_ms);
    }
    config->worker_lost_ms = options->worker_lost_ms;
    if (!manager_options_is_set(options, "worker-lost-ms")) {
        config->worker_lost_min_ms = options->worker_lost_min_ms;
        config->worker_lost_max_ms = MAX(options->worker_lost_max_ms, options->worker_lost_min_ms);
        config->worker_lost_ms = MIN(MAX(options->worker_lost_ms, config->worker_lost_min_ms),
                                     config->worker_lost_max_ms);
    }
    config->worker_heartbeat_ms = worker_heartbeat_ms(config->worker_lost_ms);
}

/* A full disk may have no space for the note; the manager runs without it. */
static void note_fatal_entries(struct manager *manager, struct core_config *config)
{
    int r = fatal_note_open(manager->options.dir, &config->fatal, &manager->fatal_note);

    if (r == 0)
        config->applying = applying;
    else
        log_warning("manager.notes_nothing dir=\"%s\" error=\"%s\"", manager->options.dir,
                    strerror(-r));
}

int manager_open_core(struct manager *manager)
{
    const struct startup *startup = &manager->startup;
    struct core_config config = {
        .id = startup->self.member.id,
        .first = &startup->self.member,
        .first_count = startup->first ? 1 : 0,
        .cluster = startup->self.cluster,
        .region = manager->options.region,
        .account = manager->options.account,
        .aws_speed = manager->options.lab_aws_speed,
        .registry = manager->options.registry_name,
        .has_store = manager->options.s3 != NULL,
        .env = manager->store.env,
        .map_grows = manager->options.map_mb == 0,
        .journal_bytes = JOURNAL_BYTES,
        .reserve_bytes = RESERVE_BYTES,
        /* A lab's fault of a full disk stands for one whose headroom is used up. */
        .headroom_bytes = manager->options.lab_panel ? 0 : HEADROOM_BYTES,
        .incoming = manager->store.incoming,
        .commit_delay_ms = manager->options.commit_delay_ms,
        .retention_ms = manager->options.retention_ms,
        .raft_heartbeat_ms = manager->options.heartbeat_ms,
        .worker_grace_ms = manager->options.worker_grace_ms,
        .healthy_after_ms = manager->options.healthy_after_ms,
        .manager_lost_ms = manager->options.manager_lost_ms,
        .worker_flapping_ms = manager->options.worker_flapping_ms,
        .reservations_ms = capacity_scaler_interval_ms(&manager->options),
        .voters = manager->options.voters,
        .levels = levels_known,
        .highest_level = manager->options.max_level,
        .send = manager_send,
        .push = push_to_peers,
        .members_changed = members_changed,
        .changed = on_change,
        .answer = reply_to_joiner,
        .certified = on_certified,
        .certificate_life_s = manager->options.certificate_life_s,
        .token_made = on_token_created,
        .authority = {startup->credentials.authority.base, startup->credentials.authority.len},
        .authority_key = {startup->authority_key.base, startup->authority_key.len},
        .probe = manager->options.probe_port ? probe_machine : NULL,
        .secrets_read = manager->audit ? record_secrets : NULL,
        .wake = wake,
        .work = queue_work,
        .context = manager,
    };
    struct core_status status;
    int r;

    if (startup->first) {
        config.record = member_format(&startup->self.member, manager->record);
        config.token_id = startup->token.id;
        tokens_digest((struct bytes){startup->token.secret, sizeof startup->token.secret},
                      config.token_digest);
        config.worker_token_id = startup->worker_token.id;
        tokens_digest(
            (struct bytes){startup->worker_token.secret, sizeof startup->worker_token.secret},
            config.worker_token_digest);
    }
    if (getrandom(&config.seed, sizeof config.seed, 0) != sizeof config.seed)
        return err_new(-EIO);
    config.dns_port = manager->options.dns_port;
    set_timeouts(&manager->options, &config);
    note_fatal_entries(manager, &config);
    config.has_crashed = !quarantine_is_empty();
    r = core_open(&config, core_loop_now_ms(), core_loop_wall_ms(), &manager->core);
    if (r < 0)
        return err_up(r);
    core_status(manager->core, &status);
    manager->level = status.level;
    core_loop_begin(&manager->core_loop, manager->core);
    return 0;
}
