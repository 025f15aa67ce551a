/*
 * The check of `cais doctor` that names what an upgrade changes.
 *
 * A migration that changes the behaviour of stored resources gets a row in `upgrade_changes`, with
 * a function that finds those resources. The row is reported until the cluster has its level.
 */
#pragma once

#include "server/api/render.h"
#include "server/migrations/state/levels.h"
#include "server/model/doctor/findings.h"

struct upgrade_search {
    const struct render *render;
    const struct upgrade_change *change;
    Operator__Inspection *inspection;
};

struct upgrade_change {
    enum level_change level;
    int (*find)(struct upgrade_search *search);
    const char *text; /* What changes for each resource that is found. */
    const char *fix;
};

/* The last row is empty (server/migrations/state/describe.c). */
extern const struct upgrade_change upgrade_changes[];

/* Name the stored resources that behave differently once the cluster has this program's level. */
int inspect_upgrade(const struct render *render, Operator__Inspection *inspection);

/* Report a resource. Takes ownership of `subject`. */
void upgrade_report(const struct upgrade_search *search, char *subject);
