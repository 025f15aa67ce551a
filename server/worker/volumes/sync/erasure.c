#include "server/worker/volumes/sync/erasure.h"

#include <errno.h>
#include <stdio.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/system/spawn.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/file_systems.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define DONE "erased"

enum { RETRY_MS = 60000, MOUNT_TIMEOUT_S = 60, PROBLEM_BYTES = 256 };
enum { ARG_ID = 1, ARG_SOURCE, ARG_MOUNT_POINT, ARG_OPTIONS, ARG_DIR, ARG_COUNT };

static bool is_offered(const struct erasure *erasure)
{
    const struct file_system_settings *settings = erasure->settings;

    return settings && (settings->pool.file_system || settings->lab) &&
           clock_steady_ms() >= erasure->retry_at_ms;
}

static void fail(struct erasure *erasure, const char *problem)
{
    log_warning("volume.erase_failed file_system=%s error=\"%s\"", erasure->id, problem);
    erasure->retry_at_ms = clock_steady_ms() + RETRY_MS;
}

static void start(struct erasure *erasure, bool is_encrypted)
{
    Supervise__FileSystem *pool = file_system_settings_pool(erasure->settings, is_encrypted);
    const char *const argv[] = {
        "cais",        ERASURE_COMMAND, erasure->id, pool->source, pool->mount_point,
        pool->options, erasure->dir,    NULL};
    int r = chore_start(&erasure->chore, SPAWN_SELF, argv);

    if (r < 0)
        fail(erasure, strerror(-r));
    message_free(&pool->base);
}

void erasure_execute(struct erasure *erasure, const Volume__SyncResponse *response)
{
    erasure->is_done &= text_equals(response->erasure, erasure->id);
    if (erasure->is_done || erasure->chore.pid || !efs_id_is_pooled(response->erasure) ||
        !is_offered(erasure))
        return;
    snprintf(erasure->id, sizeof erasure->id, "%s", response->erasure);
    start(erasure, response->is_erasure_encrypted);
}

bool erasure_poll(struct erasure *erasure)
{
    char line[PROBLEM_BYTES];

    if (!erasure->chore.pid || !chore_poll(&erasure->chore, line, sizeof line))
        return false;
    erasure->is_done = text_equals(line, DONE);
    if (!erasure->is_done)
        fail(erasure, *line ? line : "it was interrupted");
    return true;
}

void erasure_report(const struct erasure *erasure, Volume__SyncRequest *request)
{
    request->can_erase = is_offered(erasure);
    if (erasure->is_done)
        request->erased_file_system = mem_string(erasure->id);
}

/* An export is mounted over the worker's directory, in this process's own mount namespace. */
static char *erase(char **argv)
{
    Supervise__FileSystem pool = SUPERVISE__FILE_SYSTEM__INIT;
    scope(file_close) int top = -1;
    char *problem;
    int r;

    pool.id = EFS_POOL;
    pool.source = argv[ARG_SOURCE];
    pool.mount_point = argv[ARG_MOUNT_POINT];
    pool.options = argv[ARG_OPTIONS];
    pool.timeout_s = MOUNT_TIMEOUT_S;
    problem = file_systems_open(&pool, "", argv[ARG_DIR], &top);
    if (problem)
        return problem;
    r = fchdir(top) < 0 ? -errno : tree_remove(argv[ARG_ID]);
    if (r == 0)
        r = directory_sync(".");
    return r < 0 ? mem_string(strerror(-r)) : NULL;
}

int erasure_main(int argc, char **argv)
{
    scope(text_free) char *problem = NULL;

    if (argc != ARG_COUNT || !efs_id_is_pooled(argv[ARG_ID]) ||
        !text_starts_with(argv[ARG_SOURCE], argv[ARG_MOUNT_POINT])) {
        fputs("cais " ERASURE_COMMAND ": this command is for a worker's internal use\n", stderr);
        return EXIT_FAILURE;
    }
    problem = erase(argv);
    puts(problem ? problem : DONE);
    return problem ? EXIT_FAILURE : EXIT_SUCCESS;
}
