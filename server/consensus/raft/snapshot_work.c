#include "server/consensus/raft/snapshot_work.h"

#include <errno.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/scope.h"
#include "server/consensus/core/core_internal.h"

static int begin(struct snapshot_work *work)
{
    int r = env_remove(work->dir);

    if (r < 0)
        return err_up(r);
    if (mkdir(work->dir, 0700) < 0)
        return err_new(-errno);
    return err_up(snapshot_writer_open(work->dir, work->map_bytes, work->map_grows, work->keys,
                                       &work->writer));
}

/* Commit immediately: the next chunk may be written by another thread, and a transaction belongs to
 * one thread. */
static int write_chunk(struct snapshot_work *work)
{
    int r =
        snapshot_write(work->writer, (struct bytes){work->chunk.base, work->chunk.len}, work->crc);

    if (r == 0)
        r = snapshot_flush(work->writer);
    return r < 0 ? err_up(r) : r;
}

static int feed_view(struct snapshot_work *work)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = env_read(work->complete, &txn);

    if (r < 0)
        return err_up(r);
    work->view = view_new();
    return err_up(view_feed_all(work->view, txn, &work->time));
}

static int finish(struct snapshot_work *work)
{
    int r = snapshot_finish(work->writer, &work->complete);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    snapshot_writer_free(steal(work->writer));
    return err_up(feed_view(work));
}

static void drop(struct snapshot_work *work)
{
    snapshot_writer_free(steal(work->writer));
    env_free(steal(work->complete));
    view_free(steal(work->view));
}

static int step(struct snapshot_work *work)
{
    switch (work->step) {
    case SNAPSHOT_STEP_BEGIN:
        return err_up(begin(work));
    case SNAPSHOT_STEP_WRITE:
        return write_chunk(work);
    case SNAPSHOT_STEP_FINISH:
        return finish(work);
    default:
        drop(work);
        return err_up(env_remove(work->dir));
    }
}

static void run(struct core_work *core_work)
{
    struct snapshot_work *work = (struct snapshot_work *)(void *)core_work;

    work->r = step(work);
    work->map_full =
        work->r == -ENOSPC && work->writer && snapshot_writer_map_is_full(work->writer);
}

void snapshot_work_init(struct snapshot_work *work)
{
    *work = (struct snapshot_work){.work = {.run = run, .ended = true}};
}

void snapshot_work_fini(struct snapshot_work *work)
{
    drop(work);
    buffer_fini(&work->chunk);
}
