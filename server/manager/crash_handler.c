#include "server/manager/crash_handler.h"

#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/must.h"

#include "server/base/log.h"

enum { MESSAGE_BYTES = 2048 };

struct crash_message {
    int signal;
    struct sigaction before; /* The default action, or a sanitizer's. */
    bool prepared;
    size_t len;
    char text[MESSAGE_BYTES];
};

/* Static, because a signal handler gets no context. */
static struct crash_message messages[] = {{.signal = SIGBUS},
                                          {.signal = SIGSEGV},
                                          {.signal = SIGABRT},
                                          {.signal = SIGFPE},
                                          {.signal = SIGILL}};
static _Thread_local crash_hook *thread_hook;

crash_hook *crash_handler_set_hook(crash_hook *hook)
{
    crash_hook *before = thread_hook;

    thread_hook = hook;
    return before;
}

/* Restores the previous action, so the fault recurs on return and terminates the process. */
static void on_fatal_signal(int signal, siginfo_t *info, void *context)
{
    (void)context;
    if (thread_hook)
        thread_hook(signal, info);
    for (size_t i = 0; i < sizeof messages / sizeof *messages; i++) {
        if (messages[i].signal != signal)
            continue;
        sigaction(signal, &messages[i].before, NULL);
        if (messages[i].len > 0 && write(STDERR_FILENO, messages[i].text, messages[i].len) < 0)
            return;
    }
}

#define SEE "run cais storage check %s to verify the state"

static void format_message(struct crash_message *message, const char *dir)
{
    if (message->signal == SIGBUS)
        message->len =
            log_preformat(message->text, sizeof message->text,
                          "storage.unreadable dir=\"%s\" help=\"the disk cannot read the stored "
                          "data, or data.mdb was truncated; once the disk works, " SEE "\"",
                          dir, dir);
    else
        message->len = log_preformat(message->text, sizeof message->text,
                                     "manager.crashed signal=SIG%s dir=\"%s\" help=\"a bug in "
                                     "Cais, or corrupt state on disk: " SEE "\"",
                                     sigabbrev_np(message->signal), dir, dir);
}

/* The handler may be left with siglongjmp(), so it blocks no signal and stays installed. */
static void install_handler(struct crash_message *message)
{
    struct sigaction action = {.sa_sigaction = on_fatal_signal,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};

    sigemptyset(&action.sa_mask);
    if (!message->prepared)
        must_succeed(sigaction(message->signal, &action, &message->before));
    message->prepared = true;
}

void crash_handler_prepare(const char *dir)
{
    for (size_t i = 0; i < sizeof messages / sizeof *messages; i++) {
#ifndef __SANITIZE_ADDRESS__ /* The sanitizer's report is more detailed. */
        format_message(&messages[i], dir);
#else
        (void)format_message;
        (void)dir;
#endif
        install_handler(&messages[i]);
    }
}
