#include "server/worker/oci/oci_choice.h"

#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/log.h"
#include "server/worker/oci/oci.h"
#include "server/worker/oci/oci_probe.h"
#include "storage/files/file.h"

enum { RETRY_MS = 30000 };

struct oci_choice {
    struct oci_choice_config config;
    char *dir, *program;
    char *problem; /* For oci_choice_problem(). */
    uv_timer_t timer;
    uv_work_t work;
    const char *programs[1 + OCI_PROGRAMS]; /* Constant while the pool's thread runs. */
    size_t count;
    size_t working_index; /* Index of the runtime that works, or `count` if none does. */
    char *first_error;    /* Why the first runtime does not work. */
    int stop;             /* An eventfd that aborts a probe. */
    bool is_busy, is_closed, is_timer_open;
};

static void free_if_idle(struct oci_choice *choice)
{
    if (!choice->is_closed || choice->is_busy || choice->is_timer_open)
        return;
    file_close(choice->stop);
    free(choice->dir);
    free(choice->program);
    free(choice->problem);
    free(choice);
}

static void probe_runtimes(uv_work_t *work)
{
    struct oci_choice *choice = work->data;

    choice->working_index = oci_probe_first(choice->dir, choice->programs, choice->count,
                                            choice->stop, &choice->first_error);
}

static void switch_runtime(struct oci_choice *choice, const char *program)
{
    log_warning("worker.runtime_replaced from=%s to=%s reason=\"%s\"", choice->program, program,
                choice->first_error);
    free(choice->program);
    choice->program = mem_string(program);
    choice->config.changed(choice->config.context, choice->program);
}

static void start_probe(uv_timer_t *timer);

static void handle_result(struct oci_choice *choice)
{
    free(steal(choice->problem));
    if (choice->working_index == choice->count) {
        choice->problem = mem_format("%s cannot start containers on this machine: %s",
                                     choice->program, choice->first_error);
        uv_timer_start(&choice->timer, start_probe, RETRY_MS, 0);
        return;
    }
    if (choice->working_index > 0)
        switch_runtime(choice, choice->programs[choice->working_index]);
    log_info("worker.runtime_works program=%s", choice->program);
}

static void on_probe_done(uv_work_t *work, int status)
{
    struct oci_choice *choice = work->data;

    (void)status; /* The work is never cancelled. */
    choice->is_busy = false;
    if (!choice->is_closed)
        handle_result(choice);
    free(steal(choice->first_error));
    free_if_idle(choice);
}

static void start_probe(uv_timer_t *timer)
{
    struct oci_choice *choice = timer->data;
    const char *installed[OCI_PROGRAMS];
    size_t count = choice->config.is_fixed ? 0 : oci_find(installed);

    choice->programs[0] = choice->program;
    choice->count = 1;
    for (size_t i = 0; i < count; i++)
        if (strcmp(installed[i], choice->program) != 0)
            choice->programs[choice->count++] = installed[i];
    choice->is_busy = true;
    must_succeed(uv_queue_work(timer->loop, &choice->work, probe_runtimes, on_probe_done));
}

struct oci_choice *oci_choice_new(uv_loop_t *loop, const struct oci_choice_config *config)
{
    struct oci_choice *choice = mem_new(struct oci_choice);

    choice->config = *config;
    choice->dir = mem_string(config->dir);
    choice->program = mem_string(config->first);
    choice->stop = eventfd(0, EFD_CLOEXEC);
    uv_timer_init(loop, &choice->timer);
    choice->is_timer_open = true;
    choice->timer.data = choice->work.data = choice;
    start_probe(&choice->timer);
    return choice;
}

const char *oci_choice_program(const struct oci_choice *choice)
{
    return choice->program;
}

const char *oci_choice_fixed(const struct oci_choice *choice)
{
    return choice && choice->config.is_fixed ? choice->program : NULL;
}

const char *oci_choice_problem(const struct oci_choice *choice)
{
    return choice->problem;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct oci_choice *choice = handle->data;

    choice->is_timer_open = false;
    free_if_idle(choice);
}

void oci_choice_close(struct oci_choice *choice)
{
    if (!choice)
        return;
    choice->is_closed = true;
    eventfd_write(choice->stop, 1);
    uv_close((uv_handle_t *)&choice->timer, on_timer_closed);
}
