/*
 * The operations that a user's load commands report, as lines of JSON in Jepsen's terms:
 *
 *     {"process": 1, "type": "invoke", "f": "write", "key": "x", "value": 5}
 *     {"process": 1, "type": "ok", "f": "write"}
 *
 * docs/guides/own-tools.md describes the format. The order of the lines decides which operation
 * precedes which; their times are only for people and for relating operations to faults. Pure.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum {
    OP_HISTORY_OPS_MAX = 1000 * 1000,
    OP_HISTORY_FUNCTIONS_MAX = 16,
};

enum op_outcome {
    OP_OPEN, /* It has not completed, and may take effect at any time. */
    OP_OK,
    OP_FAIL, /* It has not taken effect, and never will. */
    OP_INFO, /* The client gave up; it may take effect at any time. */
    OP_OUTCOMES,
};

/* The functions that the checks understand. */
enum op_kind { OP_ADD, OP_WRITE, OP_CAS, OP_READ, OP_TAKE, OP_OTHER };

/* `key`, `value` and `expected` are canonical JSON, so equal values have equal texts. */
struct op_record {
    const char *function; /* Points into the history's `functions`. */
    enum op_kind kind;
    enum op_outcome outcome;
    char *key;
    char *value;    /* What it stores or, for a read or take that is ok, what it returned. */
    char *expected; /* The old value of a cas; otherwise NULL. */
    char *error;    /* Safe to print; NULL if the client reported none. */
    uint64_t invoked_line, completed_line; /* The latter is UINT64_MAX unless it is ok or fail. */
    uint64_t invoked_us;                   /* Relative to the start of the rehearsal. */
    uint64_t latency_us;                   /* For an open operation, until its command ended. */
    bool is_blamed;                        /* A check has found it to be lost or wrong. */
};

/* All zeroes is an empty history. */
struct op_history {
    struct op_record *ops; /* In the order of invocation. */
    size_t count, capacity;
    char *functions[OP_HISTORY_FUNCTIONS_MAX]; /* Safe to print. */
    size_t function_count;
    uint64_t line_count;
    json_t *open;    /* For each process, the index and the `time` of its open operation. */
    char *problem;   /* Why the first operation that is missing was not recorded, or NULL. */
    uint64_t off_us; /* When the last command ended. */
};

void op_history_fini(struct op_history *history);

/* Record a line of output that arrived at `at_us`. Returns false if it is ordinary output, or an
 * operation that cannot be recorded. */
bool op_history_add_line(struct op_history *history, struct bytes line, uint64_t at_us);

/* Record that the command has ended, so that the next one may use the same processes. */
void op_history_end_command(struct op_history *history, uint64_t at_us);

/* Return the text of a value as a record has it. NULL is null. The caller frees the result. */
char *op_canonical_text(const json_t *value);

/* Return "ok", "fail" or, as Jepsen does for an open operation too, "info". */
const char *op_outcome_name(enum op_outcome outcome);

/* Append a value, cut short and safe to print. */
void op_append_value(struct buffer *out, const char *value);

/* Append a description such as `write 5 of "x" (ok, 4.102 s to 4.110 s)`. */
void op_describe(const struct op_record *op, struct buffer *out);
