/*
 * The checks of `cais doctor` that name what an upgrade changes.
 *
 * A change to the behaviour of stored resources gets a row, in upgrade.c or in its service's hooks,
 * with a function that finds those resources. The row is reported until the cluster has its level.
 */
#pragma once

#include "server/api/render.h"
#include "server/model/doctor/findings.h"

#define CHECK_UPGRADE "upgrade"

struct upgrade_search {
    struct txn *txn;
    const State__Settings *settings;
    const struct upgrade_change *change;
    Operator__Inspection *inspection;
};

struct upgrade_change {
    uint32_t level; /* Of the release that makes the change. */
    int (*find)(struct upgrade_search *search);
    const char *text; /* What changes for each resource that is found. */
    const char *fix;
};

/* Name the stored resources that behave differently once the cluster has this program's level. */
int inspect_upgrade(const struct render *render, Operator__Inspection *inspection);

/* Report a resource. Takes ownership of `subject`. */
void upgrade_report(const struct upgrade_search *search, char *subject);

/* Set *out to whether the change affects a definition. */
typedef int definition_test(const struct upgrade_search *search,
                            const Ecs__RegisterTaskDefinitionRequest *spec, bool *out);

/* Report each family once. Inactive revisions count, because services may still run them. */
int upgrade_find_families(const struct upgrade_search *search, definition_test *test);
