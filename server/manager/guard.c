#include "server/manager/guard.h"

#include <setjmp.h>
#include <stdatomic.h>
#include <stdio.h>

#include "server/base/err.h"
#include "server/base/must.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/quarantine.h"
#include "server/system/log.h"
#include "storage/files/file.h"

enum {
    LEAKS_MAX = 10000,
    LEAKED_PAGES_MAX = 512 << 8, /* Pages of 4 KiB. */
};

struct guarded {
    sigjmp_buf jump;
    struct txn *txn; /* From guard_read(). */
    bool holds_lock;
    const char *expr, *file; /* The failed must(). */
    int line;
};

/* For must(), whose handler gets no context. */
static _Thread_local struct guarded *guarded;

/* Process-wide, like the leaked memory. */
static atomic_ulong leak_count, pages_at_first_leak;
static atomic_bool needs_restart;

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

/* ---- leak accounting */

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
    bool is_too_much;

    atomic_compare_exchange_strong(&pages_at_first_leak, &none, now);
    is_too_much = atomic_fetch_add(&leak_count, 1) + 1 >= LEAKS_MAX ||
                  now > atomic_load(&pages_at_first_leak) + LEAKED_PAGES_MAX;
    if (is_too_much && !atomic_exchange(&needs_restart, true))
        quarantine_add_current();
}

bool guard_needs_restart(void)
{
    return atomic_load(&needs_restart);
}

/* ---- guarded work */

bool guard_run(const char *what, void (*work)(void *context), void *context)
{
    struct guarded state;
    must_handler *previous_handler;
    bool was_abandoned;

    must(!guarded);
    state.txn = NULL;
    state.holds_lock = false;
    previous_handler = must_set_handler(on_must_failed);
    was_abandoned = sigsetjmp(state.jump, 0) != 0;
    if (!was_abandoned) {
        guarded = &state;
        work(context);
    }
    guarded = NULL;
    must_set_handler(previous_handler);
    if (!was_abandoned)
        return true;
    txn_abort(state.txn);
    log_error("answer.failed action=%s cause=\"must(%s) does not hold at %s:%d\"", what, state.expr,
              state.file, state.line);
    count_leak();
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
