#include "server/manager/crash_handler.h"

#include <execinfo.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/restart.h"
#include "server/system/clock.h"
#include "server/system/log.h"

enum {
    LINE_BYTES = 2048,
    STACK_BYTES = 64 << 10,
    FRAMES = 32,     /* Maximum depth of the backtrace. */
    TRACE_S = 2,     /* Timeout for printing the backtrace. */
    YOUNG_MS = 10000 /* A younger process may be in a crash loop. */
};

struct log_line {
    size_t len;
    char text[LINE_BYTES];
};

struct fatal_signal {
    int number;
    struct sigaction before; /* The default action, or a sanitizer's. */
    struct log_line crashed;
};

/* Static, because a signal handler gets no context. */
static struct fatal_signal fatal_signals[] = {{.number = SIGBUS},
                                              {.number = SIGSEGV},
                                              {.number = SIGABRT},
                                              {.number = SIGFPE},
                                              {.number = SIGILL}};
static struct log_line unreadable;
static uint64_t started_ms;
static atomic_bool has_crashed;
static _Thread_local bool is_in_handler;
static _Thread_local crash_hook *thread_hook;

crash_hook *crash_handler_set_hook(crash_hook *hook)
{
    crash_hook *before = thread_hook;

    thread_hook = hook;
    return before;
}

void crash_handler_stop_if_crashed(void)
{
    while (atomic_load_explicit(&has_crashed, memory_order_relaxed))
        pause();
}

/* ---- the signal handler */

/* Symbol lookup may hang in a corrupt process, so an alarm limits it. */
static void print_backtrace(void)
{
    void *frames[FRAMES];

    signal(SIGALRM, SIG_DFL);
    alarm(TRACE_S);
    backtrace_symbols_fd(frames, backtrace(frames, FRAMES), STDERR_FILENO);
    alarm(0);
}

static bool was_sent(const siginfo_t *info)
{
    return info->si_code == SI_USER || info->si_code == SI_QUEUE;
}

static bool is_unreadable_page(const siginfo_t *info)
{
    return info->si_signo == SIGBUS && (info->si_code == BUS_ADRERR || info->si_code == BUS_OBJERR);
}

static bool should_restart(const siginfo_t *info)
{
    if (mem_is_out())
        return false;
    if (was_sent(info) || (thread_hook && thread_hook()))
        return true;
#ifdef __SANITIZE_ADDRESS__ /* The sanitizer's report is more useful than a restart. */
    return false;
#else
    return clock_steady_ms() >= started_ms + YOUNG_MS;
#endif
}

/* Returns if the process has to terminate. */
static void handle_crash(const struct fatal_signal *fatal, const siginfo_t *info)
{
    const struct log_line *line = is_unreadable_page(info) ? &unreadable : &fatal->crashed;

    if (atomic_exchange(&has_crashed, true))
        crash_handler_stop_if_crashed();
    log_write_preformatted(line->text, line->len);
    if (line == &unreadable || !should_restart(info))
        return;
    print_backtrace();
    restart_now();
}

/* A second signal in the handler terminates the process. */
static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
    const struct fatal_signal *fatal = fatal_signals;

    (void)context;
    while (fatal->number != number)
        fatal++;
    if (!is_in_handler) {
        is_in_handler = true;
        handle_crash(fatal, info);
    }
    sigaction(number, &fatal->before, NULL);
    if (info->si_code <= 0) /* Only a fault recurs when the handler returns. */
        raise(number);
}

/* ---- preparation */

static pthread_key_t stack_key;
static pthread_once_t stack_key_once = PTHREAD_ONCE_INIT;

static void free_stack(void *stack)
{
    const stack_t none = {.ss_flags = SS_DISABLE};

    sigaltstack(&none, NULL);
    free(stack);
}

static void create_stack_key(void)
{
    must_succeed(pthread_key_create(&stack_key, free_stack));
}

void crash_handler_prepare_thread(void)
{
    static _Thread_local bool is_prepared;
    stack_t stack;

    if (is_prepared)
        return;
    is_prepared = true;
    must_succeed(sigaltstack(NULL, &stack));
    if (!(stack.ss_flags & SS_DISABLE))
        return; /* A sanitizer has installed one. */
    stack = (stack_t){.ss_sp = mem_zeroed(1, STACK_BYTES), .ss_size = STACK_BYTES};
    must_succeed(sigaltstack(&stack, NULL));
    must_succeed(pthread_once(&stack_key_once, create_stack_key));
    must_succeed(pthread_setspecific(stack_key, stack.ss_sp));
}

#define SEE "run `cais storage check %s` to verify the state"

static void format_lines(const char *dir)
{
    unreadable.len =
        log_preformat(unreadable.text, sizeof unreadable.text,
                      "storage.unreadable dir=\"%s\" help=\"the disk cannot read the "
                      "stored data, or data.mdb was truncated; once the disk works, " SEE "\"",
                      dir, dir);
    for (size_t i = 0; i < sizeof fatal_signals / sizeof *fatal_signals; i++) {
        struct log_line *line = &fatal_signals[i].crashed;

        line->len = log_preformat(line->text, sizeof line->text,
                                  "manager.crashed signal=SIG%s dir=\"%s\" help=\"a bug in Cais, "
                                  "or corrupt state on disk: " SEE "\"",
                                  sigabbrev_np(fatal_signals[i].number), dir, dir);
    }
}

static void install_handlers(void)
{
    struct sigaction action = {.sa_sigaction = on_fatal_signal,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
    void *frame;

    started_ms = clock_steady_ms();
    backtrace(&frame, 1); /* The first call loads a library, which a signal handler must not do. */
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < sizeof fatal_signals / sizeof *fatal_signals; i++)
        must_succeed(sigaction(fatal_signals[i].number, &action, &fatal_signals[i].before));
}

void crash_handler_prepare(const char *dir)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    format_lines(dir);
    crash_handler_prepare_thread();
    must_succeed(pthread_once(&once, install_handlers));
}
