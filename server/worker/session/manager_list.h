/*
 * The managers' addresses, and the order in which a worker tries them. Does no I/O.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/rng.h"

enum { MANAGER_LIST_MAX = 16 };

struct manager_list_entry {
    char *text;             /* As given: "host:port". */
    uint64_t skip_until_ms; /* Skip this manager until then, because it did not respond. */
    bool learnt;            /* Learnt from a manager rather than the operator. */
};

struct manager_list {
    struct manager_list_entry entries[MANAGER_LIST_MAX];
    size_t count;
    size_t current;     /* Index of the manager in use. */
    size_t round_index; /* Index of the last manager tried in round-robin order. */
    size_t tried;       /* Number of managers tried in this round. */
};

void manager_list_init(struct manager_list *manager_list);
void manager_list_fini(struct manager_list *manager_list);

/* Add a manager, unless it is known or the list is full. Copies `text`. */
void manager_list_add(struct manager_list *manager_list, const char *text);

/* Replace the learnt managers with this complete list, but keep the one in use. Copies the
 * strings. */
void manager_list_learn(struct manager_list *manager_list, char *const *texts, size_t count);

/* Start a round at a random manager. */
void manager_list_shuffle(struct manager_list *manager_list, struct rng *rng);

/* Move to the next manager that is not skipped, or simply to the next one if all are. Returns false
 * when the round is over; the next call starts a new one. */
bool manager_list_next(struct manager_list *manager_list, uint64_t now_ms);

/* Move to the manager that another one named as leader, adding it if necessary. Returns false if it
 * is skipped or already in use, or the list is full. */
bool manager_list_follow(struct manager_list *manager_list, const char *text, uint64_t now_ms);

/* Record that the current manager is the leader, so that the next round starts after it. */
void manager_list_confirm_leader(struct manager_list *manager_list);

/* Skip the current manager until `until_ms`, because it did not respond. */
void manager_list_skip(struct manager_list *manager_list, uint64_t until_ms);

static inline const struct manager_list_entry *
manager_list_current(const struct manager_list *manager_list)
{
    return &manager_list->entries[manager_list->current];
}
