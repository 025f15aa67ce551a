/*
 * The states of volumes in the worker's store (store/snapshot_store.h), and what is noted on them.
 *
 *   DIR/store/states/NAME/TIME       a state, unless a draft hides it (draft.h)
 *   DIR/store/marks/NAME             the volume's lock, for rounds and for deleting states
 *   DIR/store/marks/NAME/kept-TIME   when that state was set aside for a week
 *   DIR/store/marks/NAME/MARK        one of the marks below
 *
 * A mark is a symbolic link whose text is a time. `dir` is the worker's directory. In this folder,
 * functions block, and those that return `char *` and say nothing else return NULL, or an error
 * message for the operator, which the caller frees.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/scope.h"
#include "server/worker/volumes/standby/retention.h"

#define MARK_SHARED     "shared"     /* The newest state that the peer is known to have. */
#define MARK_SENT       "sent"       /* A newer one, which it may have. */
#define MARK_UNORDERED  "unordered"  /* Since when no order names the volume. */
#define MARK_SUPERSEDED "superseded" /* Since when it is a target that has a copy too. */
#define MARK_LAST       "last"       /* The time that its group has chosen (last_state.h). */

enum { STATE_ID_BYTES = 16 };

/* ---- one state; the caller frees the paths */

char *state_path(const char *dir, const char *name, uint64_t ms);
char *state_live_path(const char *dir, const char *name); /* DIR/volumes/NAME */

struct state_info {
    uint8_t id[STATE_ID_BYTES]; /* The UUID that it had where it was taken. */
    bool is_received;
    uint64_t lineage; /* Equal for subvolumes that stem from the same one by snapshots. */
    uint8_t uuid[STATE_ID_BYTES], origin_uuid[STATE_ID_BYTES];
    uint64_t created, changed; /* Transactions of the file system. */
    uint64_t created_ms;
};

/* Read about a state or a live volume. Return false if there is none at `path`. */
bool state_read_info(const char *path, struct state_info *out);

/* Return whether the state exists, and another worker has sent it. */
bool state_is_received(const char *dir, const char *name, uint64_t ms);

/* Return whether the volume still is as in this state. Changes count once they are flushed. */
bool state_is_current(const char *dir, const char *name, uint64_t ms, const char *live_path);

/* Take a state of the volume. */
char *state_take(const char *dir, const char *name, uint64_t ms, const char *live_path);

/* Set the state aside for a week from now, or from another time. */
char *state_keep(const char *dir, const char *name, uint64_t ms);
char *state_keep_since(const char *dir, const char *name, uint64_t ms, uint64_t since_ms);

/* Delete a state and its mark. Call with the volume's lock. Returns whether it is gone. */
bool state_delete(const char *dir, const char *name, uint64_t ms);

/* ---- a volume's states */

struct states {
    struct retained_state *items; /* Ascending. */
    size_t count;
};

/* List the states; only their times are set. */
char *states_list(const char *dir, const char *name, struct states *out);

/* Read the marks, and set the rest of each state as retention_judge() does. */
void states_judge(const char *dir, const char *name, struct states *states);

void states_fini(struct states *states);

static inline void states_fini_scoped(struct states *states)
{
    states_fini(states);
}

/* Return the time of the newest state, or 0. */
uint64_t states_newest(const char *dir, const char *name);

/* Delete the states that are not retained. Call with the volume's lock. */
void states_prune(const char *dir, const char *name);

/* Read or set a mark. 0 stands for none. */
uint64_t states_mark(const char *dir, const char *name, const char *mark);
int states_set_mark(const char *dir, const char *name, const char *mark, uint64_t ms);

/* ---- locks */

struct state_locks {
    int *fds;
    size_t count;
};

/* Lock volumes, whose names are in ascending order, and undo their unfinished drafts. Fails after
 * waiting for `wait_ms`. Release *out in any case. */
char *states_lock(const char *dir, char *const *names, size_t count, uint64_t wait_ms,
                  struct state_locks *out);
void states_unlock(struct state_locks *locks);

static inline void states_unlock_scoped(struct state_locks *locks)
{
    states_unlock(locks);
}

/* Remove the directories of a volume that has no states. Call with its lock. */
void states_forget(const char *dir, const char *name);

/* ---- the store */

/* Write all changes to disk, including those made through mappings. */
char *states_flush(const char *dir);

/* The same for the file system of any directory. */
char *states_flush_path(const char *path);

/* Return the free space that states must leave to the volumes. */
uint64_t states_headroom_bytes(const char *dir);
