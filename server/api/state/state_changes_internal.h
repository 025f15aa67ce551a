/*
 * The record format of the state change log, shared by its writer and readers (storage/format.md).
 */
#pragma once

#include "server/api/state/state_changes.h"

enum {
    CHANGES_HEAD_BYTES = 12, /* Timestamp and entry count. */
    /* A command with more entries writes several records. */
    CHANGES_PER_RECORD = STATE_CHANGES_EXTRA / 2,
};

/* Get the keys of the oldest and newest records. A key is the number of the record's last entry.
 * Both are 0 if the log is empty. */
int state_changes_bounds(struct txn *txn, uint64_t *out_oldest, uint64_t *out_newest);

/* Append a record as JSON. Return false, and append nothing, if it cannot be parsed. */
bool state_changes_dump(struct bytes key, struct bytes value, struct buffer *out);
