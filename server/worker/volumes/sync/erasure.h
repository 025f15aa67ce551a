/*
 * Removes the files of a deleted EFS file system from the pool, in a `cais file-system-erase`
 * process. After a failure the worker stops offering that for a while, so that another one tries.
 */
#pragma once

#include "proto/volume.pb-c.h"
#include "server/model/efs/efs_volume.h"
#include "server/worker/volumes/file_system_settings.h"
#include "server/worker/volumes/sync/chore.h"

#define ERASURE_COMMAND "file-system-erase"

/* Set the first two members, which are borrowed, and zero the rest. End it with chore_fini(). */
struct erasure {
    const struct file_system_settings *settings; /* May be NULL. */
    const char *dir;
    char id[EFS_POOLED_CHARS + 1];
    bool is_done;
    uint64_t retry_at_ms;
    struct chore chore;
};

void erasure_execute(struct erasure *erasure, const Volume__SyncResponse *response);

/* Return whether the process has just ended. */
bool erasure_poll(struct erasure *erasure);

void erasure_report(const struct erasure *erasure, Volume__SyncRequest *request);

int erasure_main(int argc, char **argv);
