/*
 * The settings of a restored backup. The saved cluster may still be running, so not all are kept.
 */
#pragma once

#include <stdbool.h>

struct txn;

struct restore_options {
    /* Keep the settings that name other servers. If the saved cluster still ran, both would call
     * them, and each would delete the other's backup copies. */
    bool resumes_copies;
};

/* Drop what `options` excludes, and describe the result in lines. The caller frees *out_notes. */
int settings_restore(struct txn *txn, const struct restore_options *options, char **out_notes);
