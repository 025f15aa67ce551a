#include "server/worker/removal.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/encryption/encryption.h"
#include "server/system/directory_lock.h"
#include "server/system/log.h"
#include "server/worker/balancer/balancer.h"
#include "server/worker/network/network.h"
#include "server/worker/runtime/private_files.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/env/env.h"
#include "storage/files/file.h"

#define MARK "removed"

bool removal_is_marked(const char *dir)
{
    return directory_has(dir, MARK);
}

static void log_failure(const char *part, int r)
{
    if (r < 0)
        log_error("worker.erase_failed part=%s error=\"%s\"", part, strerror(-r));
}

static void retire_task(void *dir, const char *task_id)
{
    log_failure(task_id, task_dir_retire(dir, task_id));
}

void removal_erase(const char *dir)
{
    scope(text_free) char *mark = mem_format("%s/" MARK, dir);
    scope(text_free) char *database = mem_format("%s/db", dir);

    if (!removal_is_marked(dir))
        log_failure("mark", file_replace(mark, text_bytes(""), 0644, FILE_FSYNC));
    log_failure("tasks", task_dir_each(dir, retire_task, (char *)dir));
    balancer_remove_keys(dir);
    log_failure("memory", private_files_clear(dir));
    log_failure("network", network_leave(dir)); /* The overlay's device has a key. */
    /* Without the mark, only the worker's id keeps it out of the cluster. */
    if (!removal_is_marked(dir))
        return;
    log_failure("key", encryption_erase(dir));
    log_failure("database", env_remove(database));
}
