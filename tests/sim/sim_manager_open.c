/*
 * Opens the core of a simulated manager and connects it to other managers, workers, clients and its
 * background work.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/operator.pb-c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/sim/sim_manager_internal.h"
#include "tests/sim/workload_capacity.h"

static const char cluster_name[] = "sim";

/* ---- callbacks from the core */

static void core_sends(void *context, uint64_t to, struct bytes frame)
{
    struct sim_manager *manager = context;

    if (manager->up && manager->peers)
        sim_peers_send(manager->peers, to, frame, manager->disk.spent_us);
}

static void core_pushes(void *context)
{
    (void)context;
}

static void core_members_changed(void *context, const struct member *members, size_t count)
{
    struct sim_manager *manager = context;

    if (manager->peers)
        sim_peers_set(manager->peers, members, count);
}

static void core_answers(void *context, uint64_t guest, struct bytes frame)
{
    struct sim_manager *manager = context;

    if (manager->up)
        sim_peers_answer(manager->peers, guest, frame, manager->disk.spent_us);
}

static void core_made_token(void *context)
{
    (void)context;
}

/* Simulate background work by running it all at once, after a delay. */
static void core_works(void *context, struct core_work *work)
{
    struct sim_manager *manager = context;

    must(!manager->work);
    manager->work = work;
    sim_set(manager->config.sim, &manager->work_ends,
            manager_now_us(manager) +
                sim_around(&manager->disk.rng, manager->config.plan->work_us));
}

void manager_end_work(struct sim_manager *manager)
{
    struct core_work *work = steal(manager->work);

    if (!work)
        return;
    sim_unset(manager->config.sim, &manager->work_ends);
    disk_use(&manager->disk);
    work->run(work);
    disk_use(NULL);
    work->ended = true;
}

void manager_work_due(struct event *event)
{
    struct sim_manager *manager = list_entry(event, struct sim_manager, work_ends);

    manager_end_work(manager);
    manager_wake(manager);
}

/* ---- callbacks from peers */

static size_t find(void *context, const char *host_name)
{
    struct sim_manager *manager = context;

    return manager->config.find(manager->config.context, host_name);
}

static void on_peer_frame(void *context, Peer__PeerFrame *frame)
{
    struct sim_manager *manager = context;

    manager_set_current(manager);
    core_receive(manager->core, frame);
    manager_wake(manager);
}

static void peer_lost(void *context, uint64_t peer)
{
    struct sim_manager *manager = context;

    manager_set_current(manager);
    core_peer_lost(manager->core, peer);
    manager_wake(manager);
}

static void peer_greeted(void *context, uint64_t peer, const Peer__Hello *hello)
{
    struct sim_manager *manager = context;

    if (!manager->core)
        return; /* The manager is shutting down. */
    manager_set_current(manager);
    core_peer_hello(manager->core, peer, hello);
    manager_wake(manager);
}

static uint64_t peer_removed_as_of(void *context, uint64_t id)
{
    return core_removed_as_of(((struct sim_manager *)context)->core, id);
}

static void on_peer_goodbye(void *context, uint64_t from, uint64_t index)
{
    struct sim_manager *manager = context;

    if (core_is_goodbye_outdated(manager->core, index))
        return;
    sim_trace(manager->config.sim, "%s is told that it was removed by=%llu", manager->name,
              (unsigned long long)from);
    manager->removed = true;
    manager_die(manager, true);
}

static void on_join_request(void *context, uint64_t guest, Peer__PeerFrame *frame)
{
    struct sim_manager *manager = context;

    manager_set_current(manager);
    core_join(manager->core, guest, frame);
    manager_wake(manager);
}

static void accepted(void *context, struct pipe *pipe, enum net_port port)
{
    struct sim_manager *manager = context;

    if (port == NET_PEER)
        sim_peers_accept(manager->peers, pipe);
    else
        serve_accept(manager->serve, pipe, port);
}

/* ---- opening */

/* Return the current release's rows, and those of the commands that it pretends to have added. */
static const struct level_row *all_rows(size_t *out_count)
{
    static struct level_row *rows;
    static size_t count;
    const struct level_row pretended[] = {
        {&operator__drain_worker_request__descriptor, NULL, levels_known.highest},
        {&operator__activate_worker_request__descriptor, NULL, levels_known.highest},
        {&command__update_container_instances_state__descriptor, NULL, levels_known.highest},
    };

    if (!rows) {
        count = sizeof pretended / sizeof *pretended;
        rows = mem_new_array(struct level_row, count + levels_known.row_count);
        memcpy(rows, pretended, sizeof pretended);
        for (size_t i = 0; i < levels_known.row_count; i++)
            rows[count++] = levels_known.rows[i];
    }
    *out_count = count;
    return rows;
}

struct levels manager_levels(const struct sim_manager *manager)
{
    struct levels levels = levels_known;

    levels.previous = MIN(levels.previous, manager->program);
    levels.rows = all_rows(&levels.row_count);
    return levels;
}

uint32_t first_level(const struct sim_plan *plan)
{
    if (plan->old_level)
        return plan->old_level;
    return plan->starts_older ? levels_known.previous : levels_known.highest;
}

static void open_peers(struct sim_manager *manager)
{
    struct sim_peers_config config = {
        .sim = manager->config.sim,
        .net = manager->config.net,
        .host = manager->host,
        .self = manager->self.member,
        .cluster = cluster_name,
        .highest_level = manager->program,
        .redial_max_us = (uint64_t)manager->config.plan->election_ms * SIM_MS,
        .find = find,
        .received = on_peer_frame,
        .lost = peer_lost,
        .greeted = peer_greeted,
        .removed_as_of = peer_removed_as_of,
        .goodbye = on_peer_goodbye,
        .joining = on_join_request,
        .context = manager,
    };

    manager->peers = sim_peers_new(&config);
}

/* The record of a fatal entry survives the process, but is not durable. */
static int applying(void *context, uint64_t index, uint64_t term)
{
    struct sim_manager *manager = context;

    if (index == 0 ||
        !manager->config.is_fatal(manager->config.context, manager->config.number, index))
        return 0;
    if (manager->fatal.index != index)
        manager->fatal = (struct fatal_entry){index, term, 0};
    manager->fatal.crashes++;
    return -ECANCELED;
}

static int open_core(struct sim_manager *manager)
{
    const struct sim_plan *plan = manager->config.plan;
    struct core_config config = {
        .id = manager->self.member.id,
        .cluster = cluster_name,
        .region = "us-east-1",
        .account = "000000000000",
        .env = manager->env,
        .journal_bytes = plan->journal_bytes,
        .reserve_bytes = (uint64_t)plan->reserve_mb << 20,
        .incoming = manager->incoming,
        .keep_entries = plan->keep_entries,
        .commit_delay_ms = CORE_COMMIT_DELAY_MS,
        .election_ms = plan->election_ms,
        .raft_heartbeat_ms = plan->raft_heartbeat_ms,
        .worker_heartbeat_ms = plan->worker_heartbeat_ms,
        .worker_lost_ms = plan->worker_lost_ms,
        .worker_grace_ms = plan->worker_grace_ms,
        .manager_lost_ms = plan->manager_lost_ms,
        .reservations_ms = plan->has_capacity ? POOL_INTERVAL_MS : 0,
        .voters = plan->voters,
        .worker_flapping_ms = plan->worker_flapping_ms,
        .levels = manager_levels(manager),
        .highest_level = manager->program,
        .seed = rng_next(&manager->rng),
        .fatal = manager->fatal,
        .applying = applying,
        .send = core_sends,
        .push = core_pushes,
        .members_changed = core_members_changed,
        .answer = core_answers,
        .token_made = core_made_token,
        .wake = manager_wake,
        .work = plan->work_us ? core_works : NULL,
        .context = manager,
    };

    if (plan->is_adaptive) { /* With a script's timeouts, these are about a real manager's bounds.
                              */
        config.election_min_ms = MAX(plan->election_ms / 2, 2 * plan->raft_heartbeat_ms);
        config.election_max_ms = MAX(plan->election_ms * 3 / 2, 3000);
        config.worker_lost_min_ms = 300;
        config.worker_lost_max_ms = plan->worker_lost_ms + 12000;
        config.probe = manager_probe;
    }
    if (manager->is_first) {
        config.first = manager->config.first;
        config.first_count = manager->config.first_count;
        config.record = member_format(&manager->self.member, manager->record);
        config.token_id = join_token(config.token_digest);
    }
    return err_up(
        core_open(&config, manager_steady_ms(manager), manager_wall_ms(manager), &manager->core));
}

int manager_serve(struct sim_manager *manager)
{
    struct serve_config config = {.env = manager->env, .after_us = &manager->disk.spent_us};
    int r;

    open_peers(manager);
    r = open_core(manager);
    if (r < 0)
        return err_up(r);
    config.core = manager->core;
    manager->serve = serve_new(&config);
    sim_controllers_start(manager);
    net_listen(manager->config.net, manager->host, accepted, manager);
    manager_report_startup(manager);
    manager->busy_until_us = manager_now_us(manager) + manager->disk.spent_us;
    manager_wake(manager);
    return 0;
}

static void joined(void *context, const struct manager_identity *self)
{
    struct sim_manager *manager = context;
    int r;

    manager_set_current(manager);
    manager->self = *self;
    manager->disk.spent_us = 0;
    disk_use(&manager->disk);
    r = manager_identity_save(manager->env, self);
    if (r == 0)
        r = manager_serve(manager);
    disk_use(NULL);
    if (r < 0)
        manager_fail(manager, r);
}

static void refused(void *context)
{
    struct sim_manager *manager = context;

    sim_trace(manager->config.sim, "%s is refused", manager->name);
    manager->removed = true;
    manager_die(manager, true);
}

void manager_start_join(struct sim_manager *manager)
{
    struct join_config config = {
        .sim = manager->config.sim,
        .net = manager->config.net,
        .host = manager->host,
        .via = manager->via,
        .number = manager->config.number,
        .zone = manager->config.zone,
        .find = find,
        .joined = joined,
        .refused = refused,
        .context = manager,
    };

    manager->join = join_new(&config);
}
