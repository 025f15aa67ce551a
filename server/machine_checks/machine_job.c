#include "server/machine_checks/machine_job.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/machine_checks/pool_replica.h"
#include "server/system/log.h"
#include "server/system/procfs.h"
#include "server/system/program.h"
#include "server/system/systemd.h"

enum { COMMAND_MS = 60000 };

static bool can_reboot(const struct machine_state *state)
{
    return state->reboot_command && *state->reboot_command;
}

static void on_work_done(uv_work_t *work, int status)
{
    struct machine_job *job = work->data;

    (void)status;
    job->is_running = false;
    if (job->on_done)
        job->on_done(job->context);
    else
        machine_job_close(job);
}

static void start_work(struct machine_job *job, uv_loop_t *loop, uv_work_cb run)
{
    job->is_running = true;
    job->work.data = job;
    must_succeed(uv_queue_work(loop, &job->work, run, on_work_done));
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

static void measure_replica(uv_work_t *work)
{
    struct machine_job *job = work->data;

    job->machine->pool_replica = pool_replica_measure("");
}

static void describe(struct machine_job *job, uv_loop_t *loop, const struct machine_state *state,
                     const char *boot_id)
{
    job->machine = (Ask__Machine *)message_new(&ask__machine__descriptor);
    job->machine->boot_id = mem_string(boot_id);
    job->machine->can_reboot = can_reboot(state);
    job->machine->is_shutting_down = state->is_shutting_down;
    add_addresses(job->machine);
    job->problem = mem_string(state->problem);
    if (state->has_pool)
        start_work(job, loop, measure_replica);
    else
        job->machine->pool_replica = (void *)message_new(&ask__pool_replica__descriptor);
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

    /* systemd may kill the command as it stops this unit. */
    if (r != 0 && !(systemd_runs_this_process() && systemd_is_stopping()))
        job->problem =
            mem_format("its --reboot-command failed: %s", r < 0 ? strerror(-r) : problem);
}

static void start_command(struct machine_job *job, uv_loop_t *loop, const char *command)
{
    log_info("shutdown.reboot_requested");
    job->command = mem_string(command);
    start_work(job, loop, run_command);
}

/* ---- lifecycle */

struct machine_job *machine_job_open(uv_loop_t *loop, struct machine_state state,
                                     const Ask__Question *request, void (*on_done)(void *context),
                                     void *context)
{
    struct machine_job *job = mem_new(struct machine_job);
    char boot_id[PROCFS_BOOT_ID_SIZE];

    procfs_read_boot_id(boot_id);
    job->on_done = on_done;
    job->context = context;
    if (request->what_case == ASK__QUESTION__WHAT_DESCRIBE)
        describe(job, loop, &state, boot_id);
    else if (!can_reboot(&state))
        job->problem = mem_string("it has no --reboot-command");
    else if (strcmp(request->reboot->boot_id, boot_id) != 0)
        job->problem = mem_string("its machine has been rebooted meanwhile");
    else if (!state.is_shutting_down)
        start_command(job, loop, state.reboot_command);
    return job;
}

void machine_job_close(struct machine_job *job)
{
    if (!job)
        return;
    job->on_done = NULL;
    if (job->is_running)
        return;
    message_free((ProtobufCMessage *)job->machine);
    free(job->problem);
    free(job->command);
    free(job);
}
