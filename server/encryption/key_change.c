#include "server/encryption/key_change.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/encryption/encryption.h"
#include "server/system/log.h"

struct key_change {
    struct encryption *encryption;
    void (*changed)(void *context);
    void *context;
    uv_signal_t signal;
    uv_work_t work;
    bool is_busy, is_closed;
    bool
        is_pending; /* Another signal arrived in the meantime, so the key may have changed again. */
    int stop;       /* An eventfd that becomes readable when the thread must give up. */
    enum encryption_change outcome;
    char *problem;
};

static void release(struct key_change *change)
{
    close(change->stop);
    free(change->problem);
    free(change);
}

static void reread_key(uv_work_t *work)
{
    struct key_change *change = work->data;

    change->outcome = encryption_change(change->encryption, change->stop, &change->problem);
}

static void log_outcome(const struct key_change *change)
{
    const char *dir = change->encryption->dir;

    if (change->outcome == ENCRYPTION_CHANGED)
        log_info("disk.key_changed dir=\"%s\"", dir);
    else if (change->outcome == ENCRYPTION_SAME)
        log_info("disk.key_same dir=\"%s\"", dir);
    else
        log_error("disk.key_unchanged dir=\"%s\" reason=\"%s\"", dir, change->problem);
}

static void start_reread(struct key_change *change);

static void on_reread_done(uv_work_t *work, int status)
{
    struct key_change *change = work->data;

    (void)status; /* The work is never cancelled. */
    change->is_busy = false;
    if (change->is_closed) {
        release(change);
        return;
    }
    if (change->outcome == ENCRYPTION_CHANGED && change->changed)
        change->changed(change->context);
    log_outcome(change);
    free(steal(change->problem));
    if (change->is_pending)
        start_reread(change);
}

static void start_reread(struct key_change *change)
{
    change->is_pending = change->is_busy;
    if (change->is_busy)
        return;
    change->is_busy = true;
    must_succeed(uv_queue_work(change->signal.loop, &change->work, reread_key, on_reread_done));
}

static void on_sighup(uv_signal_t *signal, int number)
{
    (void)number;
    start_reread(signal->data);
}

int key_change_open(uv_loop_t *loop, struct encryption *encryption, void (*changed)(void *context),
                    void *context, struct key_change **out)
{
    struct key_change *change = mem_new(struct key_change);

    change->stop = eventfd(0, EFD_CLOEXEC);
    if (change->stop < 0) {
        free(change);
        return err_new(-errno);
    }
    change->encryption = encryption;
    change->changed = changed;
    change->context = context;
    change->work.data = change;
    must_succeed(uv_signal_init(loop, &change->signal));
    change->signal.data = change;
    must_succeed(uv_signal_start(&change->signal, on_sighup, SIGHUP));
    *out = change;
    return 0;
}

static void signal_closed(uv_handle_t *handle)
{
    struct key_change *change = handle->data;

    change->is_closed = true;
    if (!change->is_busy)
        release(change);
}

void key_change_close(struct key_change *change)
{
    if (!change)
        return;
    must_do(eventfd_write(change->stop, 1) == 0);
    uv_close((uv_handle_t *)&change->signal, signal_closed);
}
