#include "server/manager/services/runner.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/manager/core_loop.h"

struct controller_thread {
    struct list link;
    struct controller *controller;
    int wake_fd; /* An eventfd; -1 if the thread was not started. */
    pthread_t thread;
};

struct runner {
    struct controller_host host;
    struct list threads;
};

/* ---- one thread */

static void wake(void *context)
{
    const struct controller_thread *thread = context;

    /* If this fails, the thread is already awake or does not exist. */
    (void)eventfd_write(thread->wake_fd, 1);
}

static int timeout_ms(uint64_t deadline_ms)
{
    uint64_t now_ms = core_loop_now_ms();

    if (deadline_ms <= now_ms)
        return 0;
    return deadline_ms - now_ms < INT_MAX ? (int)(deadline_ms - now_ms) : INT_MAX;
}

static void wait_until(struct controller_thread *thread, uint64_t deadline_ms)
{
    struct controller *controller = thread->controller;
    struct pollfd woken = {.fd = thread->wake_fd, .events = POLLIN};
    eventfd_t count;

    if (controller->type->wait &&
        controller->type->wait(controller, thread->wake_fd, timeout_ms(deadline_ms)))
        controller->due_ms = 0;
    else
        (void)poll(&woken, 1, timeout_ms(deadline_ms));
    (void)eventfd_read(thread->wake_fd, &count);
}

static uint64_t step(struct controller *controller)
{
    return controller_step(controller, core_loop_now_ms(), core_loop_wall_ms());
}

static void *thread_main(void *context)
{
    struct controller_thread *thread = context;
    struct controller *controller = thread->controller;

    prctl(PR_SET_NAME, controller->type->name);
    while (!controller->is_stopping)
        wait_until(thread, step(controller));
    step(controller); /* This last step stops the controller. */
    return NULL;
}

/* ---- all threads */

struct runner *runner_new(struct core_handle handle, struct env *env, struct inquiries *inquiries)
{
    struct runner *runner = mem_new(struct runner);

    runner->host = (struct controller_host){handle, env, inquiries, .wake = wake};
    list_init(&runner->threads);
    return runner;
}

void runner_add(struct runner *runner, struct controller *controller)
{
    struct controller_host host = runner->host;
    struct controller_thread *thread;

    if (!controller)
        return;
    host.context = thread = mem_new(struct controller_thread);
    thread->controller = controller;
    thread->wake_fd = -1;
    controller_attach(controller, &host);
    list_append(&runner->threads, &thread->link);
}

static struct controller_thread *thread_of(struct list *link)
{
    return list_entry(link, struct controller_thread, link);
}

int runner_start(struct runner *runner)
{
    list_each (link, &runner->threads) {
        struct controller_thread *thread = thread_of(link);

        thread->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
        if (thread->wake_fd < 0)
            return err_new(-errno);
        must_succeed(pthread_create(&thread->thread, NULL, thread_main, thread));
    }
    return 0;
}

void runner_notify(struct runner *runner, const struct core_status *status)
{
    list_each (link, &runner->threads)
        controller_notify(thread_of(link)->controller, status);
}

void runner_stop(struct runner *runner)
{
    if (!runner)
        return;
    list_each (link, &runner->threads)
        controller_interrupt(thread_of(link)->controller);
    list_each (link, &runner->threads)
        if (thread_of(link)->wake_fd >= 0)
            pthread_join(thread_of(link)->thread, NULL);
}

void runner_free(struct runner *runner)
{
    if (!runner)
        return;
    list_each (link, &runner->threads) {
        struct controller_thread *thread = thread_of(link);

        controller_free(thread->controller);
        if (thread->wake_fd >= 0)
            close(thread->wake_fd);
        free(thread);
    }
    free(runner);
}
