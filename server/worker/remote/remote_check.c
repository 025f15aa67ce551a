/* Handles `check` requests by testing the host in the loop's thread pool. */
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/encryption/encryption.h"
#include "server/encryption/own_key.h"
#include "server/machine_checks/inspect.h"
#include "server/machine_checks/pool_replica.h"
#include "server/migrations/worker/kept_exceptions.h"
#include "server/system/clock.h"
#include "server/worker/balancer/balancer.h"
#include "server/worker/check.h"
#include "server/worker/machine_access.h"
#include "server/worker/oci/oci_choice.h"
#include "server/worker/remote/remote.h"
#include "server/worker/volumes/pool_check.h"

struct check_job {
    uv_work_t work;
    struct remote_session *remote; /* NULL: the operator has disconnected. */
    char *dir, *oci;
    Operator__Inspection *inspection; /* NULL if the request has no valid plan. */
    struct pool_check *pool;          /* NULL: there is none to check. */
    Ask__PoolReplica *replica;        /* NULL without `pool`. */
    bool is_for_doctor, containers, serves_balancers;
    bool is_encrypted, has_own_key, accepts_faults;
    struct buffer lines;
    bool works;
    bool is_done; /* The test has finished. */
    bool is_sent;
};

static void free_if_idle(struct check_job *check_job)
{
    if (check_job->remote || !check_job->is_done)
        return;
    buffer_fini(&check_job->lines);
    inspection_free(check_job->inspection);
    pool_check_free(check_job->pool);
    message_free((ProtobufCMessage *)check_job->replica);
    free(check_job->dir);
    free(check_job->oci);
    free(check_job);
}

static void inspect_safety(const struct check_job *check_job)
{
    const char *dir = check_job->dir;
    scope(text_free) char *key_problem =
        check_job->is_encrypted ? encryption_check_files(dir, check_job->has_own_key) : NULL;

    inspect_production(check_job->inspection, "worker",
                       (struct node_safety){.is_encrypted = check_job->is_encrypted,
                                            .has_key_inside = own_key_is_inside(dir),
                                            .key_problem = key_problem,
                                            .allows_faults = check_job->accepts_faults});
}

static void inspect(struct check_job *check_job)
{
    const struct check_config config = {check_job->dir, check_job->oci, check_job->containers,
                                        check_job->serves_balancers, check_job->inspection};

    inspect_safety(check_job);
    inspect_machine(check_job->inspection, check_job->dir);
    if (check_job->containers)
        inspect_nfs_callers(check_job->dir, check_job->inspection);
    check_job->works = check_machine(&config, &check_job->lines);
    if (check_job->pool) {
        pool_check_run(check_job->pool, "/proc/self/mountinfo", check_job->inspection);
        check_job->replica = pool_replica_measure("");
    }
    check_job->inspection->ended_ms = (int64_t)clock_wall_ms();
}

static void run_check(uv_work_t *work)
{
    struct check_job *check_job = work->data;

    if (check_job->is_for_doctor) {
        inspect(check_job);
        return;
    }
    check_job->works = check_machine(
        &(struct check_config){.dir = check_job->dir, .oci = check_job->oci}, &check_job->lines);
    if (check_job->inspection)
        check_firewall(check_job->inspection, &check_job->lines);
}

static void send_replica(const struct check_job *check_job)
{
    Ask__Machine machine = ASK__MACHINE__INIT;
    Ask__Frame frame = ASK__FRAME__INIT;

    machine.pool_replica = check_job->replica;
    frame.body_case = ASK__FRAME__BODY_MACHINE;
    frame.machine = &machine;
    remote_session_send(check_job->remote, &frame);
}

static void send_inspection(const struct check_job *check_job)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = operator__inspection__get_packed_size(check_job->inspection);
    Ask__Frame frame = ASK__FRAME__INIT;

    operator__inspection__pack(check_job->inspection, buffer_extend(&packed, len));
    frame.body_case = ASK__FRAME__BODY_INSPECTION;
    frame.inspection = (ProtobufCBinaryData){packed.len, packed.base};
    remote_session_send(check_job->remote, &frame);
}

static void send_result(void *context)
{
    struct check_job *check_job = context;
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__Output output = ASK__OUTPUT__INIT;

    if (!check_job->is_done || check_job->is_sent)
        return;
    check_job->is_sent = true;
    output.data = (ProtobufCBinaryData){check_job->lines.len, check_job->lines.base};
    frame.body_case = ASK__FRAME__BODY_OUTPUT;
    frame.output = &output;
    remote_session_send(check_job->remote, &frame);
    if (check_job->replica)
        send_replica(check_job);
    if (check_job->is_for_doctor)
        send_inspection(check_job);
    remote_session_end(check_job->remote, "", check_job->works ? 0 : 1);
}

static void on_check_done(uv_work_t *work, int status)
{
    struct check_job *check_job = work->data;

    (void)status;
    check_job->is_done = true;
    if (check_job->remote)
        send_result(check_job);
    free_if_idle(check_job);
}

static void on_closed(void *context)
{
    struct check_job *check_job = context;

    check_job->remote = NULL;
    free_if_idle(check_job);
}

void remote_handle_check(uv_loop_t *loop, const struct remote_listener_config *config,
                         const Ask__Check *request, struct remote_session *remote)
{
    struct check_job *check_job = mem_new(struct check_job);
    const struct remote_session_callbacks callbacks = {
        .on_ready = send_result, .on_closed = on_closed, .context = check_job};

    check_job->work.data = check_job;
    check_job->remote = remote;
    check_job->dir = mem_string(config->dir);
    check_job->oci = mem_string(oci_choice_fixed(config->choice));
    check_job->inspection = inspection_unpack_plan(request->plan);
    check_job->is_for_doctor = request->inspect && check_job->inspection;
    check_job->pool = pool_check_new(config->file_systems);
    check_job->containers = config->choice != NULL;
    check_job->serves_balancers = config->balancer && *config->balancer;
    check_job->is_encrypted = config->is_encrypted;
    check_job->has_own_key = config->has_own_key;
    check_job->accepts_faults = config->accepts_faults;
    if (check_job->is_for_doctor && config->options)
        machine_access_inspect(config->options, check_job->inspection);
    if (check_job->is_for_doctor && check_job->serves_balancers)
        balancer_inspect(*config->balancer, check_job->inspection);
    must_succeed(uv_queue_work(loop, &check_job->work, run_check, on_check_done));
    remote_session_start(remote, &callbacks);
}
