/*
 * Runs the checkers on hand-written histories. A good history must pass. Each kind of violation
 * must be found by the right checker, with a message that says what and where.
 */
#pragma once

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "tests/sim/check.h"
#include "tests/unit/cases.h"

#define T1 "00000000000000000000000000000001"
#define T2 "00000000000000000000000000000002"
#define T3 "00000000000000000000000000000003"
#define W1 "000000000000000000000000000000a1"
#define W2 "000000000000000000000000000000a2"

/* The leader deadline is set only in tests about leaders. */
static const struct check_config config = {.desired_ms = 5000,
                                           .consumed_ms = 5000,
                                           .controlled_ms = 5000,
                                           .vanish_ms = 3000,
                                           .hindered_ms = 2000,
                                           .kept_ms = 10000};
static const struct check_config leader_config = {.leader_ms = 1000};

struct history {
    const char *description;
    const char *name;  /* The expected finding; NULL if the history is valid. */
    const char *text;  /* A substring of the expected message. */
    const char *lines; /* Each ends with a newline. */
};

static inline void feed_lines(struct check *check, const char *lines)
{
    while (*lines) {
        size_t len = strcspn(lines, "\n");
        char *line = mem_format("%.*s", (int)len, lines), *original = mem_string(line);
        struct fact fact;

        ck_assert_msg(fact_parse(line, &fact), "makes no sense: %s", original);
        check_feed(check, &fact);
        lines += len + 1;
        free(line);
        free(original);
    }
}

static inline void check_history_with(const struct check_config *bounds,
                                      const struct history *history)
{
    scope(check_free) struct check *check = check_new(bounds);
    const struct check_finding *found;

    feed_lines(check, history->lines);
    check_finish(check);
    found = check_found(check);
    ck_assert_msg(found || !history->name, "%s: nothing is found", history->description);
    if (!found)
        return;
    ck_assert_msg(history->name, "%s: %s: %s", history->description, found->name, found->text);
    ck_assert_msg(strcmp(found->name, history->name) == 0, "%s: %s: %s", history->description,
                  found->name, found->text);
    ck_assert_msg(strstr(found->text, history->text) != NULL, "%s: says %s", history->description,
                  found->text);
}

static inline void check_history(const struct history *history)
{
    check_history_with(&config, history);
}

#define SCAN(at)      at " SCAN 1 index=4\n"
#define SCAN_DONE(at) at " SCAN_DONE 1 index=4\n"
#define SERVICE(at, rest)                                                                          \
    at " SERVICE 1 seq=1 name=web deployment_seq=1 cpu=10 memory=10 " rest "\n"
#define WORKER(at, n, id, zone, rest)                                                              \
    at " WORKER 1 seq=" n " id=" id " zone=" zone " connected=1 cpu=100 memory=100 " rest "\n"
#define TASK(at, id, worker, rest)                                                                 \
    at " TASK 1 id=" id " worker_seq=" worker                                                      \
       " service_seq=1 deployment_seq=1 cpu=10 version=1 " rest "\n"
/* The same rows at two times, further apart than the bound. */
#define TWICE(ROWS)                                                                                \
    "1 QUIET 0\n" SCAN("1") ROWS("1") SCAN_DONE("1") SCAN("6000000") ROWS("6000000")               \
        SCAN_DONE("600000"                                                                         \
                  "0")
