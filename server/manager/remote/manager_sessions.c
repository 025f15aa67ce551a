/*
 * Sessions about a manager's machine: Describe and Reboot, with the manager's id in place of a
 * worker's. The leader relays the request to that manager, which responds in one piece.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/manager/features/dns/live_managers.h"
#include "server/manager/remote/remote_internal.h"

bool remote_session_find_manager(const struct remote_session *remote, struct member *out)
{
    struct member members[LIMIT_MANAGERS];
    size_t count = live_managers_members(remote->sessions->config.managers, members);
    char id[sizeof "0123456789abcdef"];

    for (size_t i = 0; i < count; i++) {
        snprintf(id, sizeof id, "%016" PRIx64, members[i].id);
        if (strcmp(id, remote->question->worker) == 0) {
            *out = members[i];
            return true;
        }
    }
    return false;
}

/* ---- this manager */

static void send_result(void *context)
{
    struct remote_session *remote = context;
    scope(buffer_fini) struct buffer packed = {0};
    Ask__Frame frame = ASK__FRAME__INIT;

    frame.body_case = ASK__FRAME__BODY_MACHINE;
    frame.machine = remote->job->machine;
    if (frame.machine)
        ask__frame__pack(&frame, frame_open(&packed, ask__frame__get_packed_size(&frame)));
    remote_pack_end(remote->job->problem ? remote->job->problem : "", false, &packed);
    remote_session_notify(remote, (struct bytes){packed.base, packed.len}, true);
}

static void start_job(struct remote_session *remote)
{
    const struct remote_sessions_config *config = &remote->sessions->config;
    const struct machine_state state = {.reboot_command = config->reboot_command};

    remote->job = machine_job_open(config->loop, state, remote->question, send_result, remote);
    if (!remote->job->is_running)
        send_result(remote);
}

/* ---- another manager */

static void on_response(void *context, struct bytes piece)
{
    struct remote_session *remote = context;

    remote->relay->ops->close(remote->relay);
    remote->relay = NULL;
    remote_session_notify(remote, piece, true);
}

static void on_request_sent(void *context)
{
    (void)context;
}

/* The outcome is unknown, so the operator's connection ends without a response too. */
static void on_relay_ended(void *context)
{
    remote_session_free(context);
}

static void relay_request(struct remote_session *remote, uint64_t manager_id)
{
    scope(buffer_fini) struct buffer packed = {0};
    Ask__Frame frame = ASK__FRAME__INIT;

    frame.body_case = ASK__FRAME__BODY_QUESTION;
    frame.question = remote->question;
    ask__frame__pack(&frame, frame_open(&packed, ask__frame__get_packed_size(&frame)));
    if (packed.len > ASK_PIECE_BYTES) {
        remote_session_give_up(remote, mem_string("the request is too long"));
        return;
    }
    remote->relay = relays_dial(remote->sessions->config.relays, manager_id);
    if (!remote->relay) {
        remote_session_give_up(remote, mem_string("the leader has too many sessions"));
        return;
    }
    remote->relay->owner =
        (struct byte_stream_owner){on_response, on_request_sent, on_relay_ended, remote};
    remote->relay->ops->send(remote->relay, (struct bytes){packed.base, packed.len});
}

void remote_session_route_to_manager(struct remote_session *remote, uint64_t manager_id)
{
    if (manager_id == remote->sessions->config.self)
        start_job(remote);
    else
        relay_request(remote, manager_id);
}
