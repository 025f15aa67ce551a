#include "server/manager/guard.h"

#include <dlfcn.h>
#include <execinfo.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/base/text.h"
#include "server/base/log.h"
#include "server/manager/consensus/core/visibility.h"
#include "server/manager/crash_handler.h"
#include "storage/files/file.h"

enum {
    STACK_BYTES = 64 << 10,     /* For the signal handler, which walks the stack. */
    FRAMES = 24,                /* Depth of the backtrace. */
    FRAMES_LOGGED = 6,          /* Number of those frames that are logged. */
    CAUSE_CHARS = 400,          /* Maximum length of the logged cause. */
    NULL_BYTES = 64 << 10,      /* No lower address is ever mapped. */
    STACK_MAX_BYTES = 64 << 20, /* No stack is larger. */
    LEAKS_MAX = 10000,
    LEAKED_PAGES_MAX = 512 << 8, /* Pages of 4 KiB. */
};

struct guarded {
    sigjmp_buf jump;
    enum guard_place place;
    crash_hook *previous_hook; /* The thread's crash hook outside guard_run(). */
    struct txn *txn;           /* From guard_read(). */
    bool holds_lock;
    const char *expr, *file; /* The failed must(), unless `signal` is set. */
    int line;
    int signal;
    int frame_count; /* Counted outwards from the frame that got the signal. */
    void *frames[FRAMES];
};

/* For must() and signal handlers, which get no context. */
static _Thread_local struct guarded *guarded;

/* Process-wide, like the leaked memory. */
static atomic_ulong leak_count, pages_at_first_leak;
static atomic_bool needs_restart;

/* ---- alternate signal stacks, one per thread, created on its first guarded call */

static pthread_key_t stack_key;
static pthread_once_t stack_once = PTHREAD_ONCE_INIT;

static void drop_stack(void *stack)
{
    const stack_t none = {.ss_flags = SS_DISABLE};

    sigaltstack(&none, NULL);
    free(stack);
}

static void prepare_process(void)
{
    void *frame;

    must_succeed(pthread_key_create(&stack_key, drop_stack));
    backtrace(&frame, 1); /* The first call loads a library, which a signal handler must not do. */
}

static void prepare_thread(void)
{
    static _Thread_local bool is_prepared;
    stack_t stack;

    if (is_prepared)
        return;
    is_prepared = true;
    must_succeed(pthread_once(&stack_once, prepare_process));
    must_succeed(sigaltstack(NULL, &stack));
    if (!(stack.ss_flags & SS_DISABLE))
        return; /* A sanitizer has installed one. */
    stack = (stack_t){.ss_sp = mem_zeroed(1, STACK_BYTES), .ss_size = STACK_BYTES};
    must_succeed(sigaltstack(&stack, NULL));
    must_succeed(pthread_setspecific(stack_key, stack.ss_sp));
}

/* ---- abandoning work */

static void on_must_failed(const char *expr, const char *file, int line)
{
    struct guarded *state = guarded;

    if (state->holds_lock)
        return;
    state->expr = expr;
    state->file = file;
    state->line = line;
    siglongjmp(state->jump, 1);
}

static const void *module_of(const void *code)
{
    Dl_info info;

    return dladdr(code, &info) ? info.dli_fbase : NULL;
}

/* A return address may already be in the next function, so use the byte before it. */
static const void *caller(void *frame)
{
    return (const char *)frame - 1;
}

/* Save the frames from the signal's origin outwards, skipping the handler's frames and libc's
 * signal trampoline. */
static void capture_frames(struct guarded *state)
{
    void *frames[FRAMES];
    const void *own = module_of((const void *)capture_frames);
    int count = backtrace(frames, FRAMES);
    int at = 0;

    while (at < count && module_of(caller(frames[at])) != own)
        at++; /* Skip a sanitizer's backtrace(). */
    while (at < count && module_of(caller(frames[at])) == own)
        at++;
    at++;
    state->frame_count = at < count ? count - at : 0;
    memcpy(state->frames, frames + at, (size_t)state->frame_count * sizeof *frames);
}

/* Return whether the signal came from the allocator, or libc aborted other than through abort() or
 * assert(). */
static bool memory_is_corrupt(const struct guarded *state)
{
    const void *own = module_of((const void *)capture_frames);
    const void *libc = module_of((const void *)abort);
/* The sanitizer detects that itself, and its strlen() is in the same module as its free(). */
#ifdef __SANITIZE_ADDRESS__
    const void *allocator = libc;
#else
    const void *allocator = module_of((const void *)free);
#endif
    const char *called = NULL;
    bool in_libc = true;

    for (int i = 0; i < state->frame_count; i++) {
        Dl_info info;

        if (!dladdr(caller(state->frames[i]), &info) || info.dli_fbase == own)
            break;
        if (allocator != libc && info.dli_fbase == allocator)
            return true;
        in_libc = in_libc && info.dli_fbase == libc;
        if (in_libc)
            called = info.dli_sname;
    }
    return state->signal == SIGABRT &&
           (!called || (strcmp(called, "abort") != 0 && !text_starts_with(called, "__assert")));
}

/* Return whether this is a fault that memory corruption does not cause: a division by zero, a null
 * pointer or a stack overflow. */
static bool is_benign_fault(const struct guarded *state, const siginfo_t *info)
{
    uintptr_t at = (uintptr_t)info->si_addr;
    uintptr_t stack = (uintptr_t)state;

    if (state->signal != SIGSEGV || info->si_code == SI_KERNEL)
        return state->signal == SIGFPE;
    return at < NULL_BYTES || (at < stack && stack - at < STACK_MAX_BYTES);
}

static bool can_recover(struct guarded *state, const siginfo_t *info)
{
    bool was_sent = state->signal == SIGABRT ? info->si_code != SI_TKILL : info->si_code <= 0;

    if (state->holds_lock || was_sent ||
        (state->signal == SIGBUS && info->si_code != SI_KERNEL && info->si_code != BUS_ADRALN))
        return false;
    if (state->place == GUARD_CORE && !is_benign_fault(state, info))
        return false;
    capture_frames(state);
    return !memory_is_corrupt(state);
}

/* Clears `guarded` first, so that a second signal during this function is fatal. */
static void on_signal(int signal, const siginfo_t *info)
{
    struct guarded *state = guarded;

    if (!state)
        return;
    guarded = NULL;
    state->signal = signal;
    if (can_recover(state, info))
        siglongjmp(state->jump, 1);
    if (state->previous_hook)
        state->previous_hook(signal, info);
}

/* ---- leak accounting and logging */

static unsigned long pages_now(void)
{
    char text[128];
    unsigned long resident;

    file_read_text("/proc/self/statm", text, sizeof text);
    return sscanf(text, "%*u %lu", &resident) == 1 ? resident : 0;
}

static void count_leak(void)
{
    unsigned long now = pages_now(), none = 0;

    atomic_compare_exchange_strong(&pages_at_first_leak, &none, now);
    if (atomic_fetch_add(&leak_count, 1) + 1 >= LEAKS_MAX ||
        now > atomic_load(&pages_at_first_leak) + LEAKED_PAGES_MAX)
        atomic_store(&needs_restart, true);
}

bool guard_needs_restart(void)
{
    return atomic_load(&needs_restart);
}

static void format_frames(const struct guarded *state, char *out, size_t size)
{
    size_t len = (size_t)snprintf(out, size, "SIG%s at", sigabbrev_np(state->signal));

    for (int i = 0; i < state->frame_count && i < FRAMES_LOGGED && len < size; i++) {
        const char *frame = state->frames[i];
        Dl_info info = {0};
        const char *name = dladdr(frame, &info) ? strrchr(info.dli_fname, '/') : NULL;

        len += (size_t)snprintf(out + len, size - len, " %s+0x%zx", name ? name + 1 : "?",
                                (size_t)(frame - (const char *)info.dli_fbase));
    }
}

static void log_failure(const struct guarded *state, const char *what)
{
    char cause[CAUSE_CHARS];

    if (state->signal)
        format_frames(state, cause, sizeof cause);
    else
        snprintf(cause, sizeof cause, "must(%s) does not hold at %s:%d", state->expr, state->file,
                 state->line);
    log_error("answer.failed action=%s cause=\"%s\"", what, cause);
}

/* ---- guarded work */

bool guard_run(enum guard_place place, const char *what, void (*work)(void *context), void *context)
{
    struct guarded state;
    must_handler *previous_handler;
    bool was_abandoned;

    must(!guarded);
    prepare_thread();
    state.place = place;
    state.txn = NULL;
    state.holds_lock = false;
    state.signal = 0;
    state.frame_count = 0;
    state.previous_hook = crash_handler_set_hook(on_signal);
    previous_handler = must_set_handler(on_must_failed);
    was_abandoned = sigsetjmp(state.jump, 0) != 0;
    if (!was_abandoned) {
        guarded = &state;
        work(context);
    }
    guarded = NULL;
    must_set_handler(previous_handler);
    crash_handler_set_hook(state.previous_hook);
    if (!was_abandoned)
        return true;
    txn_abort(state.txn);
    count_leak();
    log_failure(&state, what);
    return false;
}

int guard_read(struct env *env, struct txn **out)
{
    struct guarded *state = guarded;
    int r;

    if (state)
        state->holds_lock = true;
    r = read_stale(env, out);
    if (state) {
        state->txn = r == 0 ? *out : NULL;
        state->holds_lock = false;
    }
    return err_up(r);
}

void guard_read_end(struct txn *txn)
{
    struct guarded *state = guarded;

    if (state)
        state->holds_lock = true;
    txn_abort(txn);
    if (state) {
        state->txn = NULL;
        state->holds_lock = false;
    }
}
