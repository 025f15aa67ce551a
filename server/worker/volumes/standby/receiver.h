/*
 * Feeds one stream from a link to `btrfs receive`, which can write only to an empty directory, and
 * read only the states of the same volume.
 */
#pragma once

#include "proto/volume_standby.pb-c.h"
#include "server/worker/volumes/standby/draft.h"

struct link;

/* Receive the draft's state of one volume. Call in a private mount namespace. It fails before less
 * than `headroom_bytes` are free. The flags of `answer` are set to the kind of a failure. */
char *receiver_run(struct link *link, const struct round_draft *draft, const char *name,
                   uint64_t headroom_bytes, Volume__RoundAnswer *answer);

/* Fail, and set answer->is_full, if less than `headroom_bytes` are free. */
char *receiver_check_space(const char *dir, uint64_t headroom_bytes, Volume__RoundAnswer *answer);
