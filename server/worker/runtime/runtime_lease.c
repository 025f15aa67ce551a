/* The process runtime's part in leases: it writes the grants to the tasks' lease files. */
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/base/log.h"
#include "server/worker/lease/lease_file.h"
#include "server/worker/lease/watchdog.h"
#include "server/worker/runtime/runtime_process.h"
#include "server/worker/runtime/task_dir.h"

static int open_lease(const struct process_runtime *process, const char *task_id,
                      struct lease_file **out)
{
    scope(text_free) char *path = task_dir_path(process->dir, task_id);

    return lease_file_open(path, out);
}

uint64_t process_lease_clock_ms(struct runtime *runtime)
{
    (void)runtime;
    return lease_clock_ms();
}

bool process_holds_lease(struct runtime *runtime, const char *task_id)
{
    scope(lease_file_close) struct lease_file *file = NULL;

    return open_lease((struct process_runtime *)runtime, task_id, &file) == 0 &&
           lease_file_end_ms(file) != 0;
}

void process_extend_lease(struct runtime *runtime, const char *task_id, uint64_t end_ms)
{
    struct process_runtime *process = (struct process_runtime *)runtime;
    scope(lease_file_close) struct lease_file *file = NULL;
    int r = open_lease(process, task_id, &file);

    if (r == 0)
        r = lease_file_extend(file, end_ms);
    if (r == 0 && process->watchdog && !lease_file_is_released(file))
        r = watchdog_ensure(process->owner.loop, process->dir, process->watchdog);
    if (r < 0)
        log_error("lease.extend_failed task=%s error=\"%s\" trace=\"%s\"", task_id, strerror(-r),
                  err_trace());
}
