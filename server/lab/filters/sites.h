/*
 * The network namespaces in which a lab has rules of packets. Calls block; one thread at a time.
 */
#pragma once

#include "server/lab/filters/rulebook.h"

/* All zeroes at first. */
struct sites {
    struct site *list;
    size_t count;
};

/* Give each namespace of the scene its rules, and leave those of tasks that are gone. Returns NULL,
 * or gives the first failure. */
char *sites_follow(struct sites *sites, const struct scene *scene);

/* Leave all namespaces. */
void sites_clear(struct sites *sites);

/* Reset the connections that the scene's conditions would touch. Returns how many. */
size_t sites_reset(const struct scene *scene);

/* Try whether rules can be made here, without touching those in force. Returns NULL, or gives why
 * not. */
char *sites_try(void);
