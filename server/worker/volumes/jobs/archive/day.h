/*
 * The restic repository with one day of an archive's uploads. It is a subdirectory of the backups'
 * repository, and has the same password. Its name is used again after ARCHIVE_DAYS.
 */
#pragma once

#include <jansson.h>

#include "server/worker/volumes/jobs/archive/archiver.h"

/* The prefixes of the tags of backups, and of uploads. */
#define ARCHIVE_TAG       "archive="
#define ARCHIVE_LABEL_TAG "label="
#define ARCHIVE_MARK_TAG  "mark="

#define ARCHIVE_CACHE "cache" /* restic's, in the job's directory. */

enum {
    ARCHIVE_DAYS = 40,
    /* A backup's data may be this much older than its snapshot, whose restic waited for a lock. */
    ARCHIVE_OVERLAP_MS = 15 * 60 * 1000,
};

/* Days are counted from 1970, in UTC. */
static inline uint64_t archive_day_of(uint64_t time_ms)
{
    return time_ms / (UINT64_C(24) * 60 * 60 * 1000);
}

/* Return the time of the first upload that a snapshot of this time may need. */
static inline uint64_t archive_needed_from_ms(uint64_t snapshot_ms)
{
    return snapshot_ms > ARCHIVE_OVERLAP_MS ? snapshot_ms - ARCHIVE_OVERLAP_MS : 0;
}

/* Like restic_init(), for this day of the archive. */
char *archive_day_init(struct restic *restic, const struct step *step, const char *archive,
                       uint64_t day);

/* List a repository's snapshots, the oldest first. The caller frees *out. */
char *snapshots_list(struct restic *restic, json_t **out);
/* The same for a day, which has none if its repository was never created. */
char *archive_day_list(struct restic *restic, json_t **out);

/* These read an item of such a list. They return "" or 0 for what it lacks. */
const char *snapshot_id(const json_t *snapshot);
uint64_t snapshot_time_ms(const json_t *snapshot);
/* Return what follows the prefix in the tag that has it. */
const char *snapshot_tag(const json_t *snapshot, const char *prefix);
