/*
 * Feeds one stream from a link to `btrfs receive`, which can write only to an empty directory, and
 * read only the states of the same volume.
 */
#pragma once

#include "server/worker/volumes/standby/draft.h"

struct link;

/* Receive the draft's state of one volume. Call in a private mount namespace. It fails before less
 * than `headroom_bytes` are free. *out_has_refused is as in btrfs_process_finish(). */
char *receiver_run(struct link *link, const struct round_draft *draft, const char *name,
                   uint64_t headroom_bytes, bool *out_has_refused);

/* Fail with the text of ENOSPC if less than `headroom_bytes` are free. */
char *receiver_check_space(const char *dir, uint64_t headroom_bytes);
