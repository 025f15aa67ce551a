/*
 * Shared by the parts of the script interpreter: script.c parses statements and advances time,
 * script_setup.c configures the cluster, script_orders.c runs faults and operator actions,
 * script_client.c sends client requests, and script_conditions.c evaluates conditions.
 */
#pragma once

#include "tests/sim/script.h"
#include "tests/sim/transcript.h"
#include "tests/sim/world.h"

enum {
    WORDS_MAX = 24,
    STATEMENT_CHARS = 240,
    CREATED_MAX = 16,
};

/* One statement, split into words. */
struct statement {
    char text[STATEMENT_CHARS]; /* Each word is NUL-terminated. */
    char shown[STATEMENT_CHARS];
    const char *words[WORDS_MAX + 1]; /* NULL-terminated. */
    size_t count;
};

struct script {
    struct sim_plan plan;
    struct world *world; /* NULL until the clock starts. */
    const char *dir;
    struct transcript transcript;
    char failure[SCRIPT_FAILURE_CHARS]; /* Empty if there is no failure. */
    unsigned line;                      /* Line of the current statement. */

    /* State of the client that the script controls. */
    struct sim_client_order order;
    char order_text[STATEMENT_CHARS];
    bool is_waiting;
    uint64_t marks;
    struct fact_id created[CREATED_MAX]; /* Tasks created by its last call. */
    size_t created_count;

    uint64_t lost;   /* Calls that got no response confirming their outcome. */
    uint64_t starts; /* Number of task starts. */
    uint64_t term;   /* The highest term at the time of the last action. */
    size_t old;      /* The manager that `leader` last referred to. */
    bool is_hindered;
    bool has_seen[FACT_KINDS]; /* Facts reported since the current `run until` began. */
};

/* Record a failure. Only the first is kept. */
void script_fail(struct script *script, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Create the world and start the clock, unless already done. */
void script_begin(struct script *script);

/* Advance time to until_us, or until a checker finds a violation. */
void script_advance(struct script *script, uint64_t until_us);

/* Parse a word, or fail the script. */
uint64_t script_number(struct script *script, const char *word);
uint64_t script_duration_us(struct script *script, const char *word); /* "300ms", "20s". */

/* Resolve a manager name: m1, leader (which also sets `old`), old or follower. If there is no such
 * manager, fail the script and return SIZE_MAX. */
size_t script_manager(struct script *script, const char *word);
bool script_is_manager(const char *word);
/* NULL if there is no such worker. */
struct sim_worker *script_worker(struct script *script, const char *word);

/* Each runs the statement if it recognizes it, and returns false otherwise. */
bool script_setup(struct script *script, const struct statement *statement);
bool script_order(struct script *script, const struct statement *statement);
bool script_client(struct script *script, const struct statement *statement);

/* Evaluate the condition that starts at words[at]. *out_end is the index after its last word. */
bool script_holds(struct script *script, const struct statement *statement, size_t at,
                  size_t *out_end);

/* Record the highest current term; `new leader` needs a later one. Called at each action. */
void script_note_term(struct script *script);

/* If the client has received its response, add it to the transcript. */
void script_poll_response(struct script *script);
