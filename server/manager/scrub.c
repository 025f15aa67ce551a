#include "server/manager/scrub.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/log.h"
#include "storage/verify_records.h"

enum {
    FIRST_DELAY_MS = 10000,
    INTERVAL_MS = 6 * 3600 * 1000,
    RETRY_MS = 60000,     /* After a failure, or if the read snapshot (env.h) became stale. */
    BATCH_RECORDS = 1000, /* Records checked between pauses that leave the CPU to others. */
    PAUSE_MS = 1,
};

struct scrub {
    uv_timer_t timer;
    uv_work_t work;
    struct env *env;
    void (*on_corruption)(void *context, const char *problem);
    void *context;
    atomic_bool closing;
    bool is_running;
    int r;
    char *problem;
};

/* ---- on the thread pool */

static int scan_batch(struct long_read *picture, struct verify_records *at, char **out_problem)
{
    struct txn *txn;
    int r = long_read_enter(picture, &txn);

    if (r < 0)
        return err_up(r);
    r = verify_records(at, txn, BATCH_RECORDS, out_problem);
    long_read_leave(picture);
    return err_up(r);
}

/* Each table gets its own read transaction, because the file grows while one is open. */
static int scan_table(struct scrub *scrub, struct verify_records *at)
{
    scope(long_read_free) struct long_read *picture = NULL;
    unsigned table = at->table;
    int r = env_long_read(scrub->env, &picture);

    while (r == 0 && !scrub->problem && at->table == table && !atomic_load(&scrub->closing)) {
        r = scan_batch(picture, at, &scrub->problem);
        poll(NULL, 0, PAUSE_MS);
    }
    return err_up(r);
}

static void scan_all_tables(uv_work_t *work)
{
    struct scrub *scrub = work->data;
    struct verify_records at = {0};
    int r = 0;

    while (r == 0 && !scrub->problem && at.table < TABLE_COUNT && !atomic_load(&scrub->closing))
        r = scan_table(scrub, &at);
    scrub->r = r;
}

/* ---- on the loop's thread */

static void on_timer(uv_timer_t *timer);

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_scan_done(uv_work_t *work, int status)
{
    struct scrub *scrub = work->data;
    char *problem = steal(scrub->problem);

    must(status == 0);
    scrub->is_running = false;
    if (atomic_load(&scrub->closing)) {
        free(problem);
        uv_close((uv_handle_t *)&scrub->timer, on_closed);
        return;
    }
    if (scrub->r < 0 && scrub->r != -ESTALE)
        log_warning("storage.scrub_failed error=\"%s\"", strerror(-scrub->r));
    uv_timer_start(&scrub->timer, on_timer, scrub->r < 0 ? RETRY_MS : INTERVAL_MS, 0);
    if (problem)
        scrub->on_corruption(scrub->context, problem);
    free(problem);
}

static void on_timer(uv_timer_t *timer)
{
    struct scrub *scrub = timer->data;

    scrub->is_running = true;
    must_succeed(uv_queue_work(timer->loop, &scrub->work, scan_all_tables, on_scan_done));
}

void scrub_open(uv_loop_t *loop, struct env *env,
                void (*on_corruption)(void *context, const char *problem), void *context,
                struct scrub **out)
{
    struct scrub *scrub = mem_new(struct scrub);

    scrub->env = env;
    scrub->on_corruption = on_corruption;
    scrub->context = context;
    scrub->timer.data = scrub->work.data = scrub;
    must_succeed(uv_timer_init(loop, &scrub->timer));
    must_succeed(uv_timer_start(&scrub->timer, on_timer, FIRST_DELAY_MS, 0));
    *out = scrub;
}

void scrub_close(struct scrub *scrub)
{
    if (!scrub)
        return;
    atomic_store(&scrub->closing, true);
    if (!scrub->is_running)
        uv_close((uv_handle_t *)&scrub->timer, on_closed);
}
