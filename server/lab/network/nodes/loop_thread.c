#include "server/lab/network/nodes/loop_thread.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/files/file.h"

struct loop_thread {
    const char *name;
    uv_thread_t thread;
    uv_loop_t loop;

    /* An eventfd. With uv_async_t, the loop spins until the sender has finished signalling, and a
     * real-time thread would keep the sender from ever finishing. */
    int wakeup_fd;
    uv_poll_t poll;

    uv_sem_t requested, done; /* The call belongs to the thread from `requested` until `done`. */
    void (*function)(void *context);
    void *context;
};

static void on_wakeup(uv_poll_t *poll, int status, int events)
{
    struct loop_thread *thread = poll->data;
    eventfd_t count;

    (void)status, (void)events;
    if (eventfd_read(thread->wakeup_fd, &count) < 0)
        return;
    uv_sem_wait(&thread->requested);
    thread->function(thread->context);
    uv_sem_post(&thread->done);
}

static void run(void *context)
{
    struct loop_thread *thread = context;

    prctl(PR_SET_NAME, thread->name);
    must_succeed(uv_poll_init(&thread->loop, &thread->poll, thread->wakeup_fd));
    thread->poll.data = thread;
    must_succeed(uv_poll_start(&thread->poll, UV_READABLE, on_wakeup));
    uv_run(&thread->loop, UV_RUN_DEFAULT);
}

/* Block all signals, which the process's other threads handle. */
static int start(struct loop_thread *thread)
{
    sigset_t all, before;
    int r;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    r = uv_thread_create(&thread->thread, run, thread);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return err_new(r);
}

static void thread_free(struct loop_thread *thread)
{
    must_succeed(uv_loop_close(&thread->loop));
    file_close(thread->wakeup_fd);
    uv_sem_destroy(&thread->requested);
    uv_sem_destroy(&thread->done);
    free(thread);
}

int loop_thread_open(const char *name, struct loop_thread **out)
{
    struct loop_thread *thread = mem_new(struct loop_thread);
    int r = uv_loop_init(&thread->loop);

    if (r < 0) {
        free(thread);
        return err_new(r);
    }
    thread->name = name;
    must_succeed(uv_sem_init(&thread->requested, 0));
    must_succeed(uv_sem_init(&thread->done, 0));
    thread->wakeup_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    r = thread->wakeup_fd < 0 ? err_new(-errno) : start(thread);
    if (r < 0) {
        thread_free(thread);
        return err_up(r);
    }
    *out = thread;
    return 0;
}

void loop_thread_call(struct loop_thread *thread, void (*function)(void *context), void *context)
{
    thread->function = function;
    thread->context = context;
    uv_sem_post(&thread->requested);
    must_do(eventfd_write(thread->wakeup_fd, 1) == 0);
    uv_sem_wait(&thread->done);
}

uv_loop_t *loop_thread_loop(struct loop_thread *thread)
{
    return &thread->loop;
}

static void stop_listening(void *context)
{
    struct loop_thread *thread = context;

    uv_close((uv_handle_t *)&thread->poll, NULL);
}

void loop_thread_close(struct loop_thread *thread)
{
    loop_thread_call(thread, stop_listening, thread);
    must_succeed(uv_thread_join(&thread->thread));
    thread_free(thread);
}
