/*
 * Work of faults that the daemon's loop must not wait for. That loop serves the lab's endpoint, so
 * it cannot call the API, and it cannot stand still while containers are removed.
 *
 * An errand runs in a thread. Errands of one lane run in the order in which they were added, so a
 * fault is undone after it was done. The order that has caused an errand is answered after it.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "server/lab/faults/fault.h"

struct errands;
struct errand;

enum errand_lane { ERRAND_CLUSTER, ERRAND_MACHINES, ERRAND_LANES };

struct errand_plan {
    enum errand_lane lane;

    /* In the thread. Returns NULL, or gives a sentence that says what failed: then the fault is
     * ended, if it is still in force. May be NULL. */
    char *(*run)(struct errand *errand, void *own);

    /* In the loop, afterwards, whatever came of it. May be NULL. */
    void (*done)(struct errand *errand, struct daemon *daemon, void *own);
    void *own;
};

/* Borrows the daemon until errands_free(), which needs all errands to be over. Gives. */
struct errands *errands_new(struct daemon *daemon);
void errands_free(struct errands *errands);

/* Add an errand of a fault. The fault may end before it does. */
void errands_add(struct errands *errands, const struct fault *fault, struct errand_plan plan);

/* Call `over` when the errands are over that were added while this array was their fault's `said`:
 * at once, if there are none. `problem` is borrowed, and NULL if all went well. */
void errands_await(struct errands *errands, const json_t *said,
                   void (*over)(void *context, const char *problem), void *context);

/* Whether an errand of this fault is not over yet. */
bool errands_has(const struct errands *errands, const struct fault *fault);
bool errands_are_over(const struct errands *errands);

/* From now on calls that fail are not repeated. */
void errands_hurry(struct errands *errands);

/* ---- for `run` and `done` */

/* As fault_say(). */
void errand_say(struct errand *errand, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- for `run` */

/* Call an action of ECS, or of proto/operator.proto, and repeat that for some seconds while there
 * is no leader. Takes the request. Gives the answer; NULL, and *out_problem is given. */
json_t *errand_ask_ecs(struct errand *errand, const char *action, json_t *request,
                       char **out_problem);
json_t *errand_ask_operator(struct errand *errand, const char *action, json_t *request,
                            char **out_problem);
