#include "server/manager/start_problem.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "proto/level/level.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "storage/log.h"

static int find_damage(struct env *env, uint64_t *out_index)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    return r < 0 ? err_up(r) : err_up(log_verify(txn, out_index));
}

static char *describe_corruption(struct env *env)
{
    uint64_t index = 0;

    if (env && find_damage(env, &index) == -EUCLEAN && index > 0)
        return mem_format(
            "log entry %" PRIu64
            " is damaged: its checksum does not match, or it is missing; " START_PROBLEM_ADVICE,
            index);
    return mem_string("its content is damaged; " START_PROBLEM_ADVICE);
}

static int read_format(struct env *env, uint64_t *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct log_identity identity = {0};
    int r = env ? read_stale(env, &txn) : 0;

    if (r == 0 && txn)
        r = log_identity_get(txn, &identity);
    *out = identity.format;
    return err_up(r);
}

static char *describe_wrong_format(struct env *env, const char *written_by)
{
    uint64_t format = 0;

    if (read_format(env, &format) < 0)
        format = 0;
    return mem_format("the state has format %" PRIu64
                      ", written by %s; this version reads format %d",
                      format, written_by, LOG_FORMAT);
}

char *start_problem(struct env *env, int r)
{
    switch (r) {
    case -EUSERS:
        return mem_string("another process is using it");
    case -EADDRNOTAVAIL:
        return mem_string("this machine has no such address: --bind is where this manager listens, "
                          "--advertise where others reach it");
    case -EPROTONOSUPPORT:
        return describe_wrong_format(env, "a newer version: start that one");
    case -EPROTOTYPE:
        return describe_wrong_format(env, "an older version, before managers could join and leave");
    case -ENOPKG:
        return mem_format("the cluster has risen to a level that this manager does not support: "
                          "remove its --max-level if it has one, or else start the newer version "
                          "of cais again (this version supports levels up to %u)",
                          levels_known.highest);
    case -ENOTUNIQ:
        return mem_string("it is the state of another manager");
    case -ENOKEY:
        return mem_string("the state is encrypted with a different key than the one in its "
                          "disk.key: restore the original disk.key");
    case -EUCLEAN:
        return describe_corruption(env);
    case -EBADMSG:
        return mem_string("its journal is damaged, or belongs to a newer state than the stored "
                          "one; " START_PROBLEM_ADVICE);
    case -EIO:
        return mem_format(
            "%s: the disk failed; restart this manager once the disk works or an intact copy of "
            "the directory is on another disk, or join again with an empty directory",
            strerror(EIO));
    default:
        return mem_string(strerror(-r));
    }
}
