/* Handles the requests of `cais machines`: Describe and Reboot. */
#include <stdlib.h>

#include "proto/base/mem.h"
#include "server/worker/remote/remote.h"

struct machine_session {
    struct remote_session *remote;
    struct machine_job *job;
    bool is_sent;
};

static void send_result(void *context)
{
    struct machine_session *session = context;
    const struct machine_job *job = session->job;
    Ask__Frame frame = ASK__FRAME__INIT;

    if (job->is_running || session->is_sent)
        return;
    session->is_sent = true;
    frame.body_case = ASK__FRAME__BODY_MACHINE;
    frame.machine = job->machine;
    if (job->machine)
        remote_session_send(session->remote, &frame);
    remote_session_end(session->remote, job->problem ? job->problem : "", job->problem != NULL);
}

static void on_closed(void *context)
{
    struct machine_session *session = context;

    machine_job_close(session->job);
    free(session);
}

void remote_handle_machine(uv_loop_t *loop, struct machine_state state,
                           const Ask__Question *request, struct remote_session *remote)
{
    struct machine_session *session = mem_new(struct machine_session);
    const struct remote_session_callbacks callbacks = {
        .on_ready = send_result, .on_closed = on_closed, .context = session};

    session->remote = remote;
    session->job = machine_job_open(loop, state, request, send_result, session);
    remote_session_start(remote, &callbacks);
}
