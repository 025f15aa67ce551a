/* Handles the requests of `cais machines`: Describe and Reboot. */
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/codec/message.h"
#include "server/base/log.h"
#include "server/base/procfs.h"
#include "server/base/program.h"
#include "server/worker/remote/remote.h"

enum { COMMAND_MS = 60000 };

struct machine_job {
    uv_work_t work;
    struct remote_session *remote; /* NULL: the operator has disconnected. */
    char *command;                 /* Set while it runs in the thread pool. */
    Ask__Machine *machine;         /* This and `problem` are the response. Both may be NULL. */
    char *problem;
    bool is_sent;
};

static void free_if_idle(struct machine_job *job)
{
    if (job->remote || job->command)
        return;
    message_free((ProtobufCMessage *)job->machine);
    free(job->problem);
    free(job);
}

static void send_result(void *context)
{
    struct machine_job *job = context;
    Ask__Frame frame = ASK__FRAME__INIT;

    if (job->command || job->is_sent)
        return;
    job->is_sent = true;
    frame.body_case = ASK__FRAME__BODY_MACHINE;
    frame.machine = job->machine;
    if (job->machine)
        remote_session_send(job->remote, &frame);
    remote_session_end(job->remote, job->problem ? job->problem : "", job->problem != NULL);
}

static void on_closed(void *context)
{
    struct machine_job *job = context;

    job->remote = NULL;
    free_if_idle(job);
}

/* ---- Describe */

static void add_addresses(Ask__Machine *machine)
{
    uv_interface_address_t *all;
    char text[INET6_ADDRSTRLEN];
    int count;

    if (uv_interface_addresses(&all, &count) < 0)
        return;
    machine->addresses = mem_new_array(char *, (size_t)count);
    for (int i = 0; i < count; i++)
        if (uv_ip_name((const struct sockaddr *)&all[i].address, text, sizeof text) == 0)
            machine->addresses[machine->n_addresses++] = mem_string(text);
    uv_free_interface_addresses(all, count);
}

static void describe(struct machine_job *job, const struct machine_state *state,
                     const char *boot_id)
{
    job->machine = (Ask__Machine *)message_new(&ask__machine__descriptor);
    job->machine->boot_id = mem_string(boot_id);
    job->machine->can_reboot = state->reboot_command != NULL;
    job->machine->is_shutting_down = state->is_shutting_down;
    add_addresses(job->machine);
    job->problem = mem_string(state->problem);
}

/* ---- Reboot */

static void run_command(uv_work_t *work)
{
    struct machine_job *job = work->data;
    const struct program program = {
        .argv = (const char *const[]){"/bin/sh", "-c", job->command, NULL},
        .timeout_ms = COMMAND_MS,
        .is_foreign = true,
    };
    scope(text_free) char *problem = NULL;
    int r = program_run(&program, NULL, &problem);

    if (r != 0)
        job->problem =
            mem_format("its --reboot-command failed: %s", r < 0 ? strerror(-r) : problem);
}

static void on_command_done(uv_work_t *work, int status)
{
    struct machine_job *job = work->data;

    (void)status;
    free(steal(job->command));
    if (job->remote)
        send_result(job);
    else
        free_if_idle(job);
}

static void start_command(struct machine_job *job, uv_loop_t *loop, const char *command)
{
    log_info("shutdown.reboot_requested");
    job->command = mem_string(command);
    job->work.data = job;
    must_succeed(uv_queue_work(loop, &job->work, run_command, on_command_done));
}

void remote_handle_machine(uv_loop_t *loop, struct machine_state state,
                           const Ask__Question *request, struct remote_session *remote)
{
    struct machine_job *job = mem_new(struct machine_job);
    const struct remote_session_callbacks callbacks = {
        .on_ready = send_result, .on_closed = on_closed, .context = job};
    char boot_id[PROCFS_BOOT_ID_SIZE];

    procfs_read_boot_id(boot_id);
    job->remote = remote;
    if (request->what_case == ASK__QUESTION__WHAT_DESCRIBE)
        describe(job, &state, boot_id);
    else if (!state.reboot_command)
        job->problem = mem_string("it has no --reboot-command");
    else if (strcmp(request->reboot->boot_id, boot_id) != 0)
        job->problem = mem_string("its machine has been rebooted meanwhile");
    else if (!state.is_shutting_down)
        start_command(job, loop, state.reboot_command);
    remote_session_start(remote, &callbacks);
}
