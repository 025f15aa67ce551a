/*
 * The faults that are active on a worker. Starts the faults that its orders request, and ends each
 * one when its order is withdrawn or its time is up. Faults inside tasks run as separate processes
 * (fault_process.h).
 *
 * Times are in milliseconds of the monotonic clock.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/impair.pb-c.h"

struct effects;

/* `dir` is the worker's directory, borrowed until effects_free(). The caller frees the result. */
struct effects *effects_new(uv_loop_t *loop, const char *dir);

/* End all faults and free `effects`. */
void effects_free(struct effects *effects);

/* Apply the complete list of orders, which are copied. */
void effects_apply_orders(struct effects *effects, Impair__Order *const *orders, size_t count,
                          uint64_t now_ms);

/* Call frequently while there are any faults. */
void effects_poll(struct effects *effects, uint64_t now_ms);

/* End all faults as failed. They are not restarted. */
void effects_fail_all(struct effects *effects, const char *reason);

/* There are orders, including finished ones. */
bool effects_have_orders(const struct effects *effects);
bool effects_are_running(const struct effects *effects); /* Some faults have not ended. */
bool effects_are_starting(const struct effects *effects);
bool effects_cut_power(const struct effects *effects);

/* Add the outcomes that the orders do not reflect yet to `request`, which must be on the heap. */
void effects_report(const struct effects *effects, Impair__ImpairRequest *request);
