/*
 * The flags of `cais manager` about scheduled backups.
 */
#pragma once

#include <stdint.h>

enum { BACKUP_KEEP_MAX = 200 };

struct backup_plan; /* server/api/operator/backups.h */

struct backup_options {
    const char *schedule;
    const char *dir; /* NULL means "backups" in the manager's directory. */
    /* File with the backup key. If NULL, backup_key_choose() decides. */
    const char *key;
    const char *copy;
    const char *rclone_config;
    unsigned keep;
    int64_t copy_timeout_s;
};

/* Return NULL, or an error message that starts with the invalid flag and that the caller frees.
 * *out borrows the options' strings; `out` may be NULL. */
char *backup_options_plan(const struct backup_options *options, struct backup_plan *out);

/* Refuse a place for copies that is in the manager's directory or among its backups, also by way of
 * symbolic links. May block for seconds. The result is as above. */
char *backup_options_check_copy(const struct backup_options *options, const char *manager_dir);
