/*
 * Makes a round's states appear for all of its volumes or for none, whatever fails.
 *
 * While DIR/store/drafts/TIME.PID/NAME exists, the state TIME of that volume does not count. One
 * rename of DIR/store/drafts/TIME.PID commits them all. The next holder of a volume's lock undoes
 * what is left of a draft.
 */
#pragma once

#include "server/worker/volumes/standby/states.h"

/* Everything is borrowed. The caller holds the volumes' locks, and none has a state of this time.
 */
struct round_draft {
    const char *dir;
    char *const *names;
    size_t count;
    uint64_t ms;
};

char *draft_begin(const struct round_draft *draft);

/* Return a directory for temporary files and subvolumes of one volume. The caller frees it. */
char *draft_path(const struct round_draft *draft, const char *name);

/* Commit the draft durably, or undo it if there is a `problem`, which is passed on. */
char *draft_end(const struct round_draft *draft, char *problem);

/* Remove the states that drafts hide from a list. Returns 0 or -errno. */
int draft_hide(const char *dir, const char *name, struct states *states);

/* Delete the volume's part in all drafts, with its states. Call with its lock. */
void draft_undo(const char *dir, const char *name);
