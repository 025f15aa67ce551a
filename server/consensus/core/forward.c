#include "server/consensus/core/forward.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/problem.h"
#include "proto/codec/unpacking.h"
#include "server/api/ecs/service/cleared_fields.h"
#include "server/api/impair/inject.h"
#include "server/api/operation.h"
#include "server/api/operator/backups.h"
#include "server/api/operator/settings/api.h"
#include "server/api/volumes/apply.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_internal.h"

enum {
    PAUSE_MS = 20, /* Delay before retrying after a "not leader" response. */
    /* How long a deposed leader may take to report a write's outcome. */
    DEPOSED_LEADER_WAIT_MS = 500,
};

/* ---- our calls, forwarded to the leader */

void forward_call(struct core *core, struct call *call, uint64_t leader)
{
    scope(buffer_fini) struct buffer packed = {0};
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Forward body = PEER__FORWARD__INIT;

    call->number = ++core->forwarding.number;
    call->to = leader;
    body.call = call->number;
    if (call->write) {
        size_t len = protobuf_c_message_get_packed_size(call->request);

        protobuf_c_message_pack(call->request, buffer_extend(&packed, len));
        body.action = (char *)call->operation->name;
        body.request = (ProtobufCBinaryData){packed.len, packed.base};
    }
    frame.from = core->config.id;
    frame.body_case = PEER__PEER_FRAME__BODY_FORWARD;
    frame.forward = &body;
    core_hold(core, leader, &frame);
    list_append(&core->forwarding.calls, &call->link);
}

static struct call *find_forwarded(struct core *core, uint64_t number)
{
    list_each (link, &core->forwarding.calls) {
        struct call *call = list_entry(link, struct call, link);

        if (call->number == number)
            return call;
    }
    return NULL; /* It timed out and was already answered. */
}

static void receive_forwarded(struct core *core, uint64_t from, Peer__Forwarded *body)
{
    struct call *call = find_forwarded(core, body->call);

    if (!call || call->to != from)
        return;
    list_remove(&call->link);
    if (body->throttled && call->share.caller) {
        call_finish(core, call, CALL_THROTTLED);
    } else if (body->not_leader) {
        calls_doubt_leader(core, from);
        core->forwarding.after_ms = core->turn.now_ms + PAUSE_MS;
        list_append(&core->calls.parked, &call->link);
    } else if (body->unknown || (call->write && !body->result)) {
        call_finish(core, call, CALL_UNKNOWN);
    } else {
        call->result = steal(body->result);
        call->index = body->index;
        list_append(&core->calls.applying, &call->link);
    }
}

void forward_leader_changed(struct core *core, uint64_t to)
{
    bool is_deposed = core->forwarding.transferring_leader != to;

    core->forwarding.transferring_leader = 0;
    /* Only a timeout that follows the leader's delays shows that it is more than slow. */
    if (core->config.election_max_ms != 0 &&
        core->turn.now_ms >=
            raft_node_last_seen_ms(core->turn.raft, to) + raft_node_election_ms(core->turn.raft))
        core->forwarding.silent_leader = to;
    list_each (link, &core->forwarding.calls) {
        struct call *call = list_entry(link, struct call, link);

        if (call->to != to)
            continue;
        if (!call->write) {
            call_requeue(core, call);
        } else if (is_deposed && call->deadline_ms > core->turn.now_ms + DEPOSED_LEADER_WAIT_MS) {
            call->deadline_ms = core->turn.now_ms + DEPOSED_LEADER_WAIT_MS;
        }
    }
}

void forward_leader_known(struct core *core, uint64_t leader)
{
    if (core->forwarding.silent_leader != 0 && core->forwarding.silent_leader != leader)
        forward_peer_lost(core, core->forwarding.silent_leader);
    core->forwarding.silent_leader = 0;
}

void forward_peer_lost(struct core *core, uint64_t to)
{
    list_each (link, &core->forwarding.calls) {
        struct call *call = list_entry(link, struct call, link);

        if (call->to != to)
            continue;
        list_remove(link);
        if (call->write)
            call_finish(core, call, CALL_UNKNOWN);
        else
            list_append(&core->calls.parked, &call->link);
    }
}

/* ---- other managers' calls, while we lead */

/* A call from another manager. */
struct remote_call {
    struct call call;
    struct core *core;
    uint64_t from;
    uint64_t number;
    ProtobufCMessage *request;
};

static void send_forwarded(struct core *core, uint64_t to, uint64_t number,
                           const Peer__Forwarded *what)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Forwarded body = *what;

    body.call = number;
    frame.from = core->config.id;
    frame.body_case = PEER__PEER_FRAME__BODY_FORWARDED;
    frame.forwarded = &body;
    core_hold(core, to, &frame);
}

static void remote_call_done(struct call *call)
{
    struct remote_call *remote = list_entry(call, struct remote_call, call);
    Peer__Forwarded answer = PEER__FORWARDED__INIT;

    answer.throttled = call->outcome == CALL_THROTTLED;
    answer.not_leader = call->outcome == CALL_NO_LEADER || answer.throttled;
    answer.unknown = call->outcome == CALL_UNKNOWN;
    answer.result = call->result;
    answer.index = call->index;
    send_forwarded(remote->core, remote->from, remote->number, &answer);
    if (call->result)
        command__command_result__free_unpacked(call->result, NULL);
    if (remote->request)
        protobuf_c_message_free_unpacked(remote->request, NULL);
    free(remote);
}

static bool is_valid(const ProtobufCMessage *request)
{
    scope(problem_free) Command__Problem *problem = NULL;
    Ecs__UpdateServiceRequest update;

    if (request->descriptor == &ecs__update_service_request__descriptor) {
        update = cleared_fields_unmarked((const Ecs__UpdateServiceRequest *)request);
        request = &update.base;
    }
    return validate_request(request, &problem) == 0;
}

/* Returns NULL if this manager does not know the operation, or the core does not execute it. */
static const struct operation *write_named(const char *name)
{
    const struct operation *operation = operation_named(name);

    if (strcmp(name, report_backup_operation.name) == 0)
        return &report_backup_operation;
    if (strcmp(name, report_impairment_operation.name) == 0)
        return &report_impairment_operation;
    if (strcmp(name, report_volumes_operation.name) == 0)
        return &report_volumes_operation;
    if (strcmp(name, report_settings_operation.name) == 0)
        return &report_settings_operation;
    return operation && operation_writes(operation) ? operation : NULL;
}

/* Returns false if this manager does not know the operation, or the bytes are not a valid request
 * for it. The other manager has validated it too, but apply must not depend on that. */
static bool unpack_forward(const Peer__Forward *body, struct remote_call *remote)
{
    const struct operation *operation = write_named(body->action);

    if (body->action[0] == '\0')
        return true; /* A read. */
    if (!operation)
        return false;
    remote->call.operation = operation;
    remote->request = protobuf_c_message_unpack(operation->request, &unpacking, body->request.len,
                                                body->request.data);
    remote->call.request = remote->request;
    remote->call.write = true;
    /* Apply itself validates operations that belong to no API. */
    return remote->request && (!operation->api || is_valid(remote->request));
}

static void receive_forward(struct core *core, uint64_t from, const Peer__Forward *body)
{
    struct remote_call *remote = mem_new(struct remote_call);

    remote->core = core;
    remote->from = from;
    remote->number = body->call;
    remote->call.done = remote_call_done;
    remote->call.share = (struct fair_item){.caller = from, .bytes = body->request.len};
    list_init(&remote->call.link);
    if (raft_node_leads(core->turn.raft) && unpack_forward(body, remote)) {
        calls_add(core, &remote->call);
        return;
    }
    core->calls.count++;
    if (raft_node_leads(core->turn.raft) && !write_named(body->action))
        call_refuse(
            core, &remote->call,
            problem_new(
                COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                "The leader runs an older version of cais, which does not support %s: upgrade it.",
                body->action));
    else
        call_finish(core, &remote->call, CALL_NO_LEADER);
}

bool forward_is_remote(const struct call *call)
{
    return call->done == remote_call_done;
}

void forward_notify_commit(struct core *core, const struct call *call, uint64_t index)
{
    if (forward_is_remote(call))
        raft_node_notify_commit(core->turn.raft, list_entry(call, struct remote_call, call)->from,
                                index);
}

/* The successor is told to campaign, and tells the other voters that the leader wants it to. */
static bool is_part_of_transfer(const Peer__PeerFrame *frame)
{
    return frame->body_case == PEER__PEER_FRAME__BODY_TIMEOUT_NOW ||
           (frame->body_case == PEER__PEER_FRAME__BODY_VOTE && frame->vote->disrupt_leader);
}

void forward_receive(struct core *core, const Peer__PeerFrame *frame)
{
    if (frame->body_case == PEER__PEER_FRAME__BODY_FORWARD)
        receive_forward(core, frame->from, frame->forward);
    else if (frame->body_case == PEER__PEER_FRAME__BODY_FORWARDED)
        receive_forwarded(core, frame->from, frame->forwarded);
    else if (is_part_of_transfer(frame))
        core->forwarding.transferring_leader = core->calls.known_leader;
}
