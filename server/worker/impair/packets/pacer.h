/*
 * A thread that serves lanes: it receives their packets as they arrive, and releases them on time.
 *
 * It runs at the lowest real-time priority if the process is allowed to, so that delays are
 * accurate on a busy machine. It sleeps while no packets arrive.
 */
#pragma once

#include "server/worker/impair/packets/lane.h"

struct pacer;

/* Start a pacer without lanes. Close *out with pacer_close(). */
int pacer_open(struct pacer **out);
void pacer_close(struct pacer *pacer); /* Accepts NULL. */

/* Pause the thread, so that the caller may use the lanes. */
void pacer_pause(struct pacer *pacer);

/* Resume with these lanes, which belong to the thread until the next pause. Copies the list. */
void pacer_resume(struct pacer *pacer, struct lane *const *lanes, size_t count);
