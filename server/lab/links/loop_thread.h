/*
 * A loop on a thread of its own, which goes on whatever its owner waits for.
 *
 * The owner reaches it only by loop_thread_call(), and stands still meanwhile. So the function that
 * is called may use the data of both, and neither needs a lock.
 */
#pragma once

#include <uv.h>

struct loop_thread;

/* Borrows the name, which `top` shows, until loop_thread_close(). Gives *out. */
int loop_thread_open(const char *name, struct loop_thread **out);

/* Run a function on the thread, and wait until it has returned. For one caller at a time. */
void loop_thread_call(struct loop_thread *thread, void (*function)(void *context), void *context);

/* For use on the thread alone. Borrowed until loop_thread_close(). */
uv_loop_t *loop_thread_loop(struct loop_thread *thread);

/* Wait until all handles of the loop are closed, which a call must have begun. Takes the thread. */
void loop_thread_close(struct loop_thread *thread);
