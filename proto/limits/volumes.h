/*
 * Limits on shared volumes.
 */
#pragma once

#define LIMIT_WORKER_VOLUMES       1000u  /* Directories in one worker's inventory. */
#define LIMIT_VOLUME_PROBLEM_BYTES 256u   /* Why a directory could not be removed. */
#define LIMIT_VOLUME_POLL_MS       20000u /* How long a manager holds a SyncVolumes call. */

#define LIMIT_JOB_COPIES              32u /* Copies of a volume that is moved, backed up or restored. */
#define LIMIT_BACKUP_REPOSITORY_CHARS 1024u
#define LIMIT_BACKUP_SECRET_CHARS     2048u     /* Its name or ARN. */
#define LIMIT_BACKUP_COMMAND_CHARS    4096u     /* Each of `before` and `after`. */
#define LIMIT_BACKUP_EVERY_S          31622400u /* 366 days. */
#define LIMIT_BACKUP_FORGET           5u        /* Snapshots that one backup deletes by id. */
#define LIMIT_BACKUP_KEEP             100000u
#define LIMIT_SNAPSHOT_CHARS          64u /* restic's id, in hex. */

#define LIMIT_STANDBY_ROUND_MS  5000u  /* From the start of one round to that of the next. */
#define LIMIT_STANDBY_REPORT_MS 30000u /* Between reports of rounds that sent nothing. */
#define LIMIT_HISTORY_STATES    64u /* In one volume.History, whose own_states has a bit for each. */
#define LIMIT_VOLUME_SWITCHES   16u /* In one volume.Volume. */

#define LIMIT_ARCHIVE_ROUND_MS    30000u /* Between uploads. */
#define LIMIT_ARCHIVE_NAME_CHARS  64u
#define LIMIT_ARCHIVE_MARK_CHARS  160u
#define LIMIT_ARCHIVE_LABEL_CHARS 255u
