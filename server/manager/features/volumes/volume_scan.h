/*
 * Finds what the leader must do for volumes: fail the jobs that cannot finish, and start the
 * backups that are due. It only reads the tables, and has no clock.
 */
#pragma once

#include "server/api/volumes/tables.h"

enum {
    /* A step other than COPY fails after this time, plus the time that the job took to reach it.
     * STOP also allows for the leases of the volume's tasks. */
    JOB_STEP_TIMEOUT_MS = 10 * 60 * 1000,
    /* A backup fails after this many hours, plus one for each GiB of the volume. */
    BACKUP_TIMEOUT_HOURS = 12,
    /* No scheduled backup starts while this many backups run in all, or on its worker. */
    BACKUPS_AT_ONCE = 16,
    BACKUPS_AT_ONCE_ON_WORKER = 2,
    VOLUME_SCAN_COMMANDS = 64, /* The maximum for one scan. The next one finds the rest. */
};

struct volume_commands {
    ProtobufCMessage *items[VOLUME_SCAN_COMMANDS];
    size_t count;
};

/* Takes ownership of `request`, which is dropped if the list is full. */
void volume_commands_add(struct volume_commands *commands, ProtobufCMessage *request);
/* Add an Advance. `problem` is copied, and may be NULL. */
void volume_commands_advance(struct volume_commands *commands, const Volume__Volume *volume,
                             const char *problem);

/* Backups that have waited longest come first. The caller frees the items, also after a failure. */
int volume_scan(struct txn *txn, uint64_t wall_ms, struct volume_commands *out);
