/*
 * CloudWatch's alarms: while this manager leads, it looks at them every ten seconds of the clock
 * (alarms_look.h), on another thread than the loop's, and submits changes of their states to the
 * core. These are calls like any other, so one that rests on an old form of an alarm is refused.
 * The same look finds the deployments that alarms make fail (server/api/ecs/deployment/alarms.h).
 *
 * Belongs to the core's loop.
 */
#pragma once

#include <uv.h>

#include "storage/env/env.h"

struct alarms;
struct core;
struct metrics;

struct alarms_config {
    struct core *core; /* Borrowed until alarms_close(). */
    struct env *env;   /* Borrowed until the loop has ended, as is what follows. */
    struct metrics *metrics;
};

struct alarms *alarms_open(uv_loop_t *loop, const struct alarms_config *config);

/* Takes alarms, after core_stop(). The loop has to run until they are freed. NULL is fine. */
void alarms_close(struct alarms *alarms);
