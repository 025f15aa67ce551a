/*
 * Three workers with stores, and a leader that places standby copies and starts their jobs.
 */
#pragma once

#include "proto/limits/names.h"
#include "server/api/volumes/departure.h"
#include "server/api/volumes/standby/lines.h"
#include "server/api/volumes/standby/standby.h"
#include "server/api/volumes/standby/standby_target.h"
#include "server/manager/features/volumes/standby_scan.h"
#include "server/model/task/volume_name.h"
#include "tests/unit/volume_job_world.h"

enum { PORT = 4530, HOUR_MS = 60 * MINUTE_MS };

#define GIB (UINT64_C(1) << 30)

/* ---- the workers */

static uint64_t unfit_seq; /* The worker on which no service could run, or 0. */

/* Report a worker's directories, which are sorted and separated by spaces, with a store. Each
 * volume in `kept` has the states of 1, 2 and 3 o'clock. */
static inline void has_store(unsigned worker, const char *names, uint64_t free_bytes,
                             const char *kept)
{
    scope(message_free) ProtobufCMessage *message = message_new(&volume__inventory__descriptor);
    Volume__Inventory *inventory = (Volume__Inventory *)message;
    scope(text_free) char *present = mem_string(names), *earlier = mem_string(kept);
    char *rest;

    inventory->index = w.index;
    inventory->store = (Volume__Store *)message_new(&volume__store__descriptor);
    inventory->store->free_bytes = free_bytes;
    inventory->store->port = PORT + worker;
    for (char *name = strtok_r(present, " ", &rest); name; name = strtok_r(NULL, " ", &rest)) {
        ADD(inventory, directories, (void *)message_new(&volume__directory__descriptor));
        inventory->directories[inventory->n_directories - 1]->name = mem_string(name);
    }
    for (char *name = strtok_r(earlier, " ", &rest); name; name = strtok_r(NULL, " ", &rest)) {
        Volume__History *history = (void *)message_new(&volume__history__descriptor);

        history->volume = mem_string(name);
        for (uint64_t hour = 1; hour <= 3; hour++)
            ADD(history, states_ms, hour * HOUR_MS);
        ADD(inventory, histories, history);
    }
    send_inventory(worker, inventory);
    ck_assert_done();
}

/* The result is valid until the next call. */
static inline const Volume__SyncResponse *orders_of(unsigned worker)
{
    static Volume__SyncResponse *response;

    message_free((ProtobufCMessage *)response);
    response = (Volume__SyncResponse *)message_new(&volume__sync_response__descriptor);
    ck_assert_int_eq(volume_orders_of_worker(w.txn, worker, response), 0);
    return response;
}

/* Report a round for each of the worker's orders as a source. */
static inline void run_rounds(unsigned worker, const char *problem)
{
    const Volume__SyncResponse *response = orders_of(worker);

    for (size_t i = 0; i < response->n_standbys; i++) {
        const Volume__StandbyOrder *order = response->standbys[i];
        Volume__RoundResult round = VOLUME__ROUND_RESULT__INIT, *rounds[] = {&round};
        Volume__Report report = VOLUME__REPORT__INIT;

        round.volumes = order->volumes;
        round.n_volumes = order->n_volumes;
        round.target_seq = order->target_seq;
        round.current_ms = *problem ? 0 : w.now_ms;
        round.problem = (char *)problem;
        round.is_target_full = strcmp(problem, "full") == 0;
        report.rounds = rounds;
        report.n_rounds = order->is_source ? 1 : 0;
        send_report(worker, &report);
    }
}

/* Complete the current step of a volume's job, which a worker runs. */
static inline void complete_step_of(const char *name)
{
    const Volume__Job *job = volume_named(name)->job;
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT, *results[] = {&result};
    Volume__Report report = VOLUME__REPORT__INIT;

    ck_assert(job->from_state && job_actor(job) != 0);
    result.volume = (char *)name;
    result.job_id = job->id;
    result.step = job->step;
    result.state_ms = job->step == INSTALL && job->state_ms ? job->state_ms : w.now_ms;
    report.results = results;
    report.n_results = 1;
    send_report((unsigned)job_actor(job), &report);
}

/* ---- the leader */

static inline char *unfit(void *context, const uint64_t *service_seqs, size_t count,
                          uint64_t worker_seq)
{
    (void)context, (void)service_seqs, (void)count;
    return worker_seq == unfit_seq ? mem_string("too little memory is free") : NULL;
}

static inline void propose(ProtobufCMessage *request)
{
    Command__ChangeVolume body = COMMAND__CHANGE_VOLUME__INIT;
    bool changes = true;

    if (request->descriptor == &volume__place_standby__descriptor) {
        body.request_case = COMMAND__CHANGE_VOLUME__REQUEST_PLACE_STANDBY;
        ck_assert_int_eq(standby_target_choose(w.txn, &(struct job_fit){.obstacle = unfit},
                                               w.now_ms, (Volume__PlaceStandby *)request, &changes),
                         0);
    } else if (request->descriptor == &operator__move_volume_request__descriptor) {
        body.request_case = COMMAND__CHANGE_VOLUME__REQUEST_MOVE_VOLUME;
    } else {
        body.request_case = COMMAND__CHANGE_VOLUME__REQUEST_RESTORE_VOLUME;
    }
    body.place_standby = (Volume__PlaceStandby *)request; /* They share a union. */
    if (changes)
        APPLY(CHANGE_VOLUME, change_volume, &body);
}

/* Run as many scans as it takes to review every group, and return how many entries they logged. */
static inline uint64_t lead(void)
{
    const uint64_t index = w.index;

    for (uint64_t scan = 0; scan < 60; scan++) {
        struct volume_commands commands = {0};

        ck_assert_int_eq(standby_scan(w.txn, w.now_ms, scan, &commands), 0);
        for (size_t i = 0; i < commands.count; i++) {
            propose(commands.items[i]);
            message_free(commands.items[i]);
        }
    }
    return w.index - index;
}

static inline uint64_t target_of(const char *name)
{
    return volume_named(name)->standby->target_seq;
}

static inline const char *described(void)
{
    return read_json("DescribeVolume", "{'name':'data'}");
}

/* ---- setting up */

/* "data" is on w1, and has a current standby copy on w2, the only worker in another zone. */
static inline void standby_world_open(void)
{
    job_world_open();
    has_store(W1, "data", GIB, "");
    has_store(W2, "", GIB, "");
    has_store(W3, "", 100 * GIB, "");
    lead();
    run_rounds(W1, "");
}

/* Add the service "pair" with the volumes "a" and "b", whose task 2 is on w1. */
static inline void add_pair(void)
{
    add_service("pair", SHARED("a") "," SHARED("b"), MOUNT("a") "," MOUNT("b"), 2, W1);
    has_store(W1, "a b data", GIB, "a b data");
    lead();
    run_rounds(W1, "");
}

static inline void drain(unsigned worker)
{
    call("DrainWorker", "{'name':'w%u'}", worker);
    ck_assert_done();
}
