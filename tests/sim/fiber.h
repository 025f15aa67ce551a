/*
 * A function call that runs on its own stack and can be suspended. This lets code that blocks run
 * in the simulator's single thread, in an order that only the seed determines.
 */
#pragma once

#include <stdbool.h>

struct fiber;

/* Borrows `context`. The caller frees the result. */
struct fiber *fiber_new(void (*function)(void *context), void *context);
void fiber_free(struct fiber *fiber); /* It must not be suspended. Accepts NULL. */

/* Resume the function if it is suspended, and otherwise call it. Returns when the function returns
 * or suspends itself. */
void fiber_run(struct fiber *fiber);

void fiber_suspend(struct fiber *fiber); /* Called by the function. */
bool fiber_is_suspended(const struct fiber *fiber);
