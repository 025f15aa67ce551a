/*
 * A `cais` with bugs in apply: the entry that creates a cluster with one of these names crashes or
 * hangs every manager that applies it. The program is linked with --wrap=apply
 * (tests/e2e/test_fatal_entry.py).
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/must.h"
#include "server/api/state/apply.h"

int __real_apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
                 Command__CommandResult **out);
int __wrap_apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
                 Command__CommandResult **out);

#pragma GCC diagnostic ignored "-Winfinite-recursion"
static int overflow_stack(volatile int depth) /* NOLINT(misc-no-recursion): without end. */
{
    volatile char frame[4096];

    frame[depth % 4096] = 0;
    return overflow_stack(depth + 1) + frame[0];
}

static int misbehave(const char *how)
{
    volatile int *null_pointer = NULL;

    if (strcmp(how, "must") == 0)
        must(!"a mistake");
    if (strcmp(how, "abort") == 0)
        abort();
    if (strcmp(how, "null") == 0)
        return *null_pointer;
    if (strcmp(how, "recursion") == 0)
        return overflow_stack(0);
    if (strcmp(how, "error") == 0)
        return err_new(-EUCLEAN);
    for (volatile int round = 0; strcmp(how, "loop") == 0;)
        round = !round;
    return 0;
}

int __wrap_apply(struct txn *txn, uint64_t index, struct bytes command, struct changes *changes,
                 Command__CommandResult **out)
{
    static const char prefix[] = "ends-by-";
    Command__Command *body = command__command__unpack(NULL, command.len, command.base);
    const char *name = body && body->body_case == COMMAND__COMMAND__BODY_CREATE_CLUSTER
                           ? body->create_cluster->request->cluster_name
                           : "";
    int r = strncmp(name, prefix, sizeof prefix - 1) == 0 ? misbehave(name + sizeof prefix - 1) : 0;

    if (body)
        command__command__free_unpacked(body, NULL);
    return r < 0 ? err_up(r) : __real_apply(txn, index, command, changes, out);
}
