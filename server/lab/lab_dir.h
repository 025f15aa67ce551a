/*
 * Checks, locks and removes the lab's directory.
 *
 * DIR/lab.lock is locked by the daemon while a lab runs in DIR, and also while the lab is being
 * started or cleaned up. The lock is released when its holder exits.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/lab/rehearsal/record.h"

enum lab_dir_outcome {
    LAB_DIR_HELD = 1,    /* A lab is running there. */
    LAB_DIR_FOREIGN = 2, /* The directory has other files and no lab. */
};

/* Return the absolute path of `requested` or of the default directory, or NULL after printing an
 * error. The caller frees the result. */
char *lab_dir_path(const char *program, const char *requested);
/* The same, and the commands that messages advise then act on this lab (server/cli/advice.h). */
char *lab_dir_select(const char *program, const char *requested);

/* Return 0 if the directory is missing, empty or a lab's. Otherwise return LAB_DIR_FOREIGN or
 * -errno. */
int lab_dir_check(const char *dir);

/* Create the directory and its parents. *out_created is the number created, for
 * lab_dir_undo_create(). Closes an existing directory to other users; -EPERM means that it is
 * another user's. On failure nothing is left behind. */
int lab_dir_create(const char *dir, size_t *out_created);
void lab_dir_undo_create(const char *dir, size_t created);

/* Lock the directory. The caller closes *out_fd, which is close-on-exec. May return LAB_DIR_HELD or
 * -errno. */
int lab_dir_lock(const char *dir, int *out_fd);

/* Read the options of the lab that runs in the directory. Returns false if none does. */
bool lab_dir_read_running(const char *dir, struct layout_options *out);

/* Wait until the lock is free. Return -ETIMEDOUT after `timeout_ms`. */
int lab_dir_wait_unlocked(const char *dir, unsigned timeout_ms);

/* Remove the directory's contents. lab_dir_purge() also removes the directory, after it has copied
 * the lab's logs to a new directory in $CAIS_LAB_KEEP_LOGS, if that is set. */
int lab_dir_clear(const char *dir);
int lab_dir_purge(const char *dir);

/* Return whether the directory of a running lab was removed. */
bool lab_dir_is_lost(const char *dir);

/* Return whether any process in the record, or any task of its workers, is still alive. */
bool lab_dir_has_leftovers(const char *dir, const struct record *record);
