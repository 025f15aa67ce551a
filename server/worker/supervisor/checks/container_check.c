#include "server/worker/supervisor/checks/container_check.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/system/clock.h"

enum { CHECK_END_MS = 500 }; /* From killing a check's children until the check itself is killed. */

static bool record_result(struct container *container, bool success)
{
    bool changed = health_checked(&container->health, success, clock_steady_ms());

    container->report->health = container->health.state;
    return changed;
}

/* Takes ownership of `reason`. */
static bool check_failed(struct container *container, char *reason)
{
    scope(text_free) char *line = mem_format("%s\n", reason);

    free(reason);
    log_file_write(&container->logs[CONTAINER_HEALTH].file, line, strlen(line));
    return record_result(container, false);
}

static bool start_check(struct container *container)
{
    int output_fd = container->logs[CONTAINER_HEALTH].ends[1];
    char *failed;

    if (container->check.pid) /* The previous check was killed, but is stuck in the kernel. */
        return check_failed(container, mem_string("the previous check has not exited yet"));
    container->kill_check_ms = 0;
    failed = launch_check(container->task, container->spec, (const int[]){output_fd, output_fd},
                          &container->check);
    return failed && check_failed(container, failed);
}

/* The check counts as failed now, even if it takes a while to exit. */
static bool check_timed_out(struct container *container, uint64_t now_ms)
{
    uint32_t timeout_ms = container->spec->health_check->timeout_ms;

    launch_abort_check(&container->check);
    container->kill_check_ms = now_ms + CHECK_END_MS;
    return check_failed(container, mem_format("the check took longer than its timeout of %g s",
                                              timeout_ms / 1000.0));
}

static bool run_due_action(struct container *container, uint64_t now_ms)
{
    switch (health_tick(&container->health, now_ms)) {
    case HEALTH_CHECK:
        return start_check(container);
    case HEALTH_KILL:
        return check_timed_out(container, now_ms);
    default:
        return false;
    }
}

bool container_check_tick(struct container *container, uint64_t now_ms)
{
    if (container->kill_check_ms && container->kill_check_ms <= now_ms) {
        launch_kill(&container->check);
        container->kill_check_ms = UINT64_MAX;
    }
    return run_due_action(container, now_ms);
}

static bool check_launched(struct container *container, int code)
{
    char *failed = launch_finish(&container->check, container->task, container->spec, code);

    if (failed)
        return check_failed(container, failed);
    if (container->kill_check_ms || container->health.due_ms == HEALTH_NEVER)
        launch_kill(&container->check);
    return false;
}

static bool check_exited(struct container *container, int code)
{
    launch_kill(&container->check); /* Kill what the check left running. */
    launch_end(&container->check);
    container->kill_check_ms = 0;
    return record_result(container, code == 0);
}

bool container_check_exited(struct container *container, int code)
{
    return launch_is_in_progress(&container->check) ? check_launched(container, code)
                                                    : check_exited(container, code);
}
