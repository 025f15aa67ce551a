/*
 * The transcript of a script: its actions and the trace lines whose topic it shows, each
 * with its time. Ids are replaced by short names: managers m1, workers w1, and tasks t1, t2, ... in
 * order of first appearance.
 *
 * A topic is a node's name, the first word after it, or a prefix of that word up to a dot: "worker"
 * shows worker.registered and worker.lost. An applied command is a topic too, and is shown once,
 * when the first manager applies it.
 */
#pragma once

#include <stdbool.h>
#include <stdio.h>

#include "server/base/bytes.h"
#include "tests/sim/fact.h"
#include "tests/sim/sim.h"
#include "tests/sim/sim_plan.h"

enum {
    TOPICS_MAX = 24,
    TOPIC_CHARS = 32,
    NAMED_MAX = 256, /* Limit for workers, and for tasks. */
};

struct transcript {
    const struct sim *sim; /* NULL until the clock starts. */
    char topics[TOPICS_MAX][TOPIC_CHARS];
    size_t topic_count;
    char tasks[NAMED_MAX][33], workers[NAMED_MAX][33];
    size_t task_count;
    uint64_t managers[PLAN_MANAGERS]; /* Their member ids. */
    uint64_t applied;    /* The highest applied index seen; each index is shown only once. */
    struct buffer line;  /* The incomplete trace line. */
    struct buffer lines; /* The transcript. */
    FILE *trace;         /* Text written here is processed line by line. */
};

void transcript_init(struct transcript *transcript);
void transcript_fini(struct transcript *transcript);

/* Add a topic to show. Return false if there are too many or it is too long. */
bool transcript_show(struct transcript *transcript, const char *topic);

/* Learn a short name from a fact. */
void transcript_learn(struct transcript *transcript, const struct fact *fact);

/* Add a line from the script itself. */
void transcript_add_line(struct transcript *transcript, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Return the short name for a task id, such as "t3", assigning one if needed. */
const char *transcript_name(struct transcript *transcript, const char *task_id, char out[8]);

/* Return the task id for a short name, or NULL. */
const char *transcript_task(const struct transcript *transcript, const char *name);
