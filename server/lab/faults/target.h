/*
 * What a fault is aimed at: nodes or tasks.
 *
 *     m1   w3   zone:a   *                       nodes; for a task fault, all tasks on them
 *     leader   zone of leader   old
 *     zone of db   zone of member 0 of db
 *     random worker   random manager   random zone
 *     web   web in b   web on w3   task:01a2      tasks; for a machine fault, their workers
 *     one of web   2 of web in b   30% of web   member 0 of db
 *
 * A target is parsed before anything runs, and resolved when its fault starts: `leader` and
 * `random` then become a node or zone, and `one of` becomes specific tasks. A whole service
 * includes tasks that start later.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/rng.h"
#include "server/lab/faults/lab_inventory.h"
#include "server/lab/faults/tokenizer.h"

enum { TARGET_PLACE_SIZE = 64, TARGET_ID_SIZE = 33 };

enum target_choice {
    TARGET_NAMED,
    TARGET_LEADER,
    TARGET_ZONE_OF_LEADER,
    TARGET_ZONE_OF_SERVICE,
    TARGET_OLD, /* Whatever the last `leader` or `random` resolved to. */
    TARGET_RANDOM_WORKER,
    TARGET_RANDOM_MANAGER,
    TARGET_RANDOM_ZONE,
};

/* A service or one of its members, which target_resolve() turns into a zone or a task. */
struct target_member {
    char service[LIMIT_NAME_CHARS + 1]; /* "" if unused. */
    int number;                         /* -1 for all tasks. */
};

struct target {
    enum target_choice choice;
    char place[TARGET_PLACE_SIZE];      /* An argument for layout_select(). */
    char service[LIMIT_NAME_CHARS + 1]; /* "" for any. */
    char task[TARGET_ID_SIZE];          /* A task ID prefix; "" for any. */
    unsigned count;                     /* Number of tasks to choose; 0 for all. */
    bool is_percentage;                 /* `count` is a percentage, rounded up. */
    struct target_member member;
    bool is_loose; /* Set by a kind: no task has to be running, and none is chosen. */

    /* The remaining fields are set by target_resolve(). */
    bool *nodes;                    /* Marks the nodes of `place`. */
    char (*chosen)[TARGET_ID_SIZE]; /* Task IDs, if `count` or `task` is set. */
    size_t chosen_count;
};

/* The current state of the lab, against which a target is resolved. */
struct target_context {
    const struct lab_inventory *inventory;
    const bool *runs; /* Indexed by node. */
    int leader;       /* A node, or -1. */
    const char *old;  /* A node or zone, or "". */
    struct rng *rng;
};

void target_read(struct words *words, const struct layout *layout, struct target *out);

/* Parse a zone, with or without "zone:", or a choice of one. */
void target_read_zone(struct words *words, const struct layout *layout, struct target *out);

/* Parse what follows "zone of". */
void target_read_zone_of(struct words *words, struct target *out);

/* Return whether the target that starts at the next word is a node target. */
bool target_is_at_place(const struct words *words);

/* Return whether a word names a node or zone, or starts a choice of one, even if this lab has no
 * such node or zone. */
bool target_is_place(const char *word);

/* Return NULL, or a message that says why the target matches nothing now, which the caller
 * frees. */
char *target_resolve(struct target *target, const struct target_context *context);
void target_fini(struct target *target);

/* Return whether the target names tasks rather than nodes. */
bool target_is_of_tasks(const struct target *target);

/* Return how many of `matching` tasks the target's count selects. */
size_t target_wanted(const struct target *target, size_t matching);

/* ---- for resolved targets */

bool target_has_task(const struct target *target, const struct lab_task *task);
bool target_has_node(const struct target *target, const struct lab_inventory *inventory,
                     size_t node);

/* Return an array that marks the nodes for which target_has_node() is true. The caller frees it. */
bool *target_machines(const struct target *target, const struct lab_inventory *inventory);

/* Return the resolved target in statement syntax, without its count. The caller frees the
 * result. */
char *target_words(const struct target *target);

/* Limit the target to the tasks that `other` has chosen, if it has chosen any. */
void target_narrow(struct target *target, const struct target *other);

/* Limit the target to its current tasks. Afterwards target_drop() removes one, and returns false if
 * the target did not have it. */
void target_pin(struct target *target, const struct lab_inventory *inventory);
bool target_drop(struct target *target, const struct lab_task *task);

/* If the target has a count, choose again among the current tasks, as many as are available. */
void target_choose_again(struct target *target, const struct lab_inventory *inventory,
                         struct rng *rng);
