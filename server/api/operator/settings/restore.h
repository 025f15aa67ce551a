/*
 * The settings of a restored backup. The saved cluster may still be running, so not all are kept.
 */
#pragma once

#include <stdbool.h>

struct txn;

struct restore_options {
    /* Keep backup-copy. Both clusters have one id, so each would delete the other's copies. */
    bool resumes_copies;
    bool is_isolated; /* Drop every setting that names another server. */
};

/* Drop what `options` excludes, and describe the result in lines. The caller frees *out_notes. */
int settings_restore(struct txn *txn, const struct restore_options *options, char **out_notes);
