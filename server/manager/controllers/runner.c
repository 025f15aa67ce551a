#include "server/manager/controllers/runner.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/core_loop.h"

struct controller_thread {
    struct list link;
    struct runner *runner;
    struct controller *_Atomic controller;
    int wake_fd; /* An eventfd; -1 if the thread was not started. */
    pthread_t thread;
};

struct runner {
    struct controller_host host;
    pthread_mutex_t lock; /* Guards the fields below. */
    struct list threads;
    struct controller **controllers; /* All that were ever added. */
    size_t controller_count;
    atomic_bool is_stopped; /* `threads` does not change from then on. */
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

static void wait_until(struct controller_thread *thread, struct controller *controller,
                       uint64_t deadline_ms)
{
    struct pollfd woken = {.fd = thread->wake_fd, .events = POLLIN};
    eventfd_t count;

    if (controller && controller->type->wait &&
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

    prctl(PR_SET_NAME, thread->controller->type->name);
    while (!thread->runner->is_stopped) {
        struct controller *controller = thread->controller;

        while (!controller->is_stopping)
            wait_until(thread, controller, step(controller));
        step(controller); /* This last step stops the controller. */
        while (thread->controller == controller && !thread->runner->is_stopped)
            wait_until(thread, NULL, CONTROLLER_NEVER);
    }
    return NULL;
}

/* ---- all threads */

struct runner *runner_new(struct core_handle handle, struct env *env, struct inquiries *inquiries)
{
    struct runner *runner = mem_new(struct runner);

    runner->host = (struct controller_host){handle, env, inquiries, .wake = wake};
    must_succeed(pthread_mutex_init(&runner->lock, NULL));
    list_init(&runner->threads);
    return runner;
}

static struct controller_thread *thread_of(struct list *link)
{
    return list_entry(link, struct controller_thread, link);
}

/* Return the thread of a removed controller of this type, or a new one. */
static struct controller_thread *thread_for(struct runner *runner,
                                            const struct controller_type *type)
{
    struct controller_thread *thread;

    list_each (link, &runner->threads) {
        thread = thread_of(link);
        if (thread->controller->type == type && thread->controller->is_stopping)
            return thread;
    }
    thread = mem_new(struct controller_thread);
    thread->runner = runner;
    thread->wake_fd = -1;
    list_append(&runner->threads, &thread->link);
    return thread;
}

void runner_add(struct runner *runner, struct controller *controller)
{
    struct controller_host host = runner->host;
    struct controller_thread *thread;

    if (!controller)
        return;
    pthread_mutex_lock(&runner->lock);
    runner->controllers =
        mem_resize(runner->controllers, runner->controller_count + 1, sizeof(struct controller *));
    runner->controllers[runner->controller_count++] = controller;
    host.context = thread = runner->is_stopped ? NULL : thread_for(runner, controller->type);
    controller_attach(controller, &host);
    if (thread) {
        thread->controller = controller;
        wake(thread);
    }
    pthread_mutex_unlock(&runner->lock);
}

void runner_remove(struct runner *runner, const char *name)
{
    pthread_mutex_lock(&runner->lock);
    list_each (link, &runner->threads)
        if (strcmp(thread_of(link)->controller->type->name, name) == 0)
            controller_interrupt(thread_of(link)->controller);
    pthread_mutex_unlock(&runner->lock);
}

void runner_replace(struct runner *runner, struct controller *controller)
{
    runner_remove(runner, controller->type->name);
    runner_add(runner, controller);
}

static int start_thread(struct controller_thread *thread)
{
    thread->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (thread->wake_fd < 0)
        return err_new(-errno);
    must_succeed(pthread_create(&thread->thread, NULL, thread_main, thread));
    return 0;
}

int runner_start(struct runner *runner)
{
    int r = 0;

    pthread_mutex_lock(&runner->lock);
    list_each (link, &runner->threads)
        if (r == 0 && !runner->is_stopped && thread_of(link)->wake_fd < 0)
            r = start_thread(thread_of(link));
    pthread_mutex_unlock(&runner->lock);
    return err_up(r);
}

void runner_notify(struct runner *runner, const struct core_status *status)
{
    pthread_mutex_lock(&runner->lock);
    list_each (link, &runner->threads)
        controller_notify(thread_of(link)->controller, status);
    pthread_mutex_unlock(&runner->lock);
}

void runner_stop(struct runner *runner)
{
    if (!runner)
        return;
    pthread_mutex_lock(&runner->lock);
    runner->is_stopped = true;
    list_each (link, &runner->threads)
        controller_interrupt(thread_of(link)->controller);
    pthread_mutex_unlock(&runner->lock);
    list_each (link, &runner->threads)
        if (thread_of(link)->wake_fd >= 0)
            pthread_join(thread_of(link)->thread, NULL);
}

void runner_free(struct runner *runner)
{
    if (!runner)
        return;
    for (size_t i = 0; i < runner->controller_count; i++)
        controller_free(runner->controllers[i]);
    list_each (link, &runner->threads) {
        struct controller_thread *thread = thread_of(link);

        if (thread->wake_fd >= 0)
            close(thread->wake_fd);
        free(thread);
    }
    pthread_mutex_destroy(&runner->lock);
    free(runner->controllers);
    free(runner);
}
