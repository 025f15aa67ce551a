/*
 * Feeds one stream from a link to `btrfs receive`, which can write only to an empty directory, and
 * read only the states of the same volume.
 */
#pragma once

#include "server/worker/volumes/standby/states.h"

struct link;

/* Everything is borrowed. */
struct receipt {
    const char *dir, *name;
    uint64_t ms;
    const char *jail;        /* An empty directory in the store. The caller removes what is left. */
    uint64_t headroom_bytes; /* It fails before less is free. */
};

/* Receive one state. Call in a private mount namespace. *out_has_refused is as in
 * btrfs_process_finish(). */
char *receiver_run(struct link *link, const struct receipt *receipt, bool *out_has_refused);
