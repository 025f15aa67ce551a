#include "tests/sim/fiber.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#include "server/base/mem.h"
#include "server/base/must.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#else
#define __sanitizer_start_switch_fiber(...)  /* NOLINT(bugprone-reserved-identifier) */
#define __sanitizer_finish_switch_fiber(...) /* NOLINT(bugprone-reserved-identifier) */
#define ASAN_UNPOISON_MEMORY_REGION(...)
#endif

enum { STACK_BYTES = 1 << 20, GUARD_BYTES = 64 << 10 };

/* The fiber, or its caller. AddressSanitizer must be told the stack of each. */
struct side {
    ucontext_t context;
    const void *stack;
    size_t stack_bytes;
    void *fake_stack;
};

struct fiber {
    struct side own, caller;
    char *memory; /* A guard area, then the stack. */
    void (*function)(void *context);
    void *context;
    bool is_suspended;
};

static struct fiber *entered; /* makecontext() cannot pass a pointer. */

/* This is swapcontext(), whose use makes AddressSanitizer print a warning. */
static void switch_sides(struct side *from, struct side *to)
{
    volatile bool is_back = false;

    must_do(getcontext(&from->context) == 0);
    if (!is_back) {
        is_back = true;
        __sanitizer_start_switch_fiber(&from->fake_stack, to->stack, to->stack_bytes);
        setcontext(&to->context);
    }
    __sanitizer_finish_switch_fiber(from->fake_stack, &to->stack, &to->stack_bytes);
}

static void fiber_main(void)
{
    struct fiber *fiber = entered;

    __sanitizer_finish_switch_fiber(NULL, &fiber->caller.stack, &fiber->caller.stack_bytes);
    for (;;) {
        fiber->function(fiber->context);
        switch_sides(&fiber->own, &fiber->caller);
    }
}

void fiber_run(struct fiber *fiber)
{
    entered = fiber;
    fiber->is_suspended = false;
    switch_sides(&fiber->caller, &fiber->own);
}

void fiber_suspend(struct fiber *fiber)
{
    fiber->is_suspended = true;
    switch_sides(&fiber->own, &fiber->caller);
}

bool fiber_is_suspended(const struct fiber *fiber)
{
    return fiber->is_suspended;
}

static void prepare(ucontext_t *context, char *stack)
{
    must_do(getcontext(context) == 0);
    context->uc_stack = (stack_t){.ss_sp = stack, .ss_size = STACK_BYTES};
    makecontext(context, fiber_main, 0);
}

struct fiber *fiber_new(void (*function)(void *context), void *context)
{
    struct fiber *fiber = mem_new(struct fiber);

    fiber->function = function;
    fiber->context = context;
    fiber->memory = mmap(NULL, GUARD_BYTES + STACK_BYTES, PROT_READ | PROT_WRITE,
                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    must(fiber->memory != MAP_FAILED);
    must_succeed(mprotect(fiber->memory, GUARD_BYTES, PROT_NONE));
    fiber->own.stack = fiber->memory + GUARD_BYTES;
    fiber->own.stack_bytes = STACK_BYTES;
    prepare(&fiber->own.context, fiber->memory + GUARD_BYTES);
    return fiber;
}

void fiber_free(struct fiber *fiber)
{
    if (!fiber)
        return;
    must(!fiber->is_suspended);
    ASAN_UNPOISON_MEMORY_REGION(fiber->own.stack, STACK_BYTES); /* fiber_main() never returns. */
    must_succeed(munmap(fiber->memory, GUARD_BYTES + STACK_BYTES));
    free(fiber);
}
