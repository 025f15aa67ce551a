/*
 * Faults and fault kinds.
 *
 *     KIND TARGET [ARGUMENT...] [for TIME]
 *
 * This syntax is used for a scenario statement, the arguments of `cais lab inject`, and a request
 * to the lab daemon. Parsing it does no I/O. A kind consists of a file in kinds/ and a row in
 * fault.c; docs/reference/faults.md describes each.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/scope.h"
#include "server/lab/faults/target.h"
#include "server/lab/faults/tokenizer.h"
#include "server/lab/faults/touched.h"

struct daemon;
struct fault;

enum { FAULT_TARGETS_MAX = 2 };

/* Whether a kind works by filtering container packets (server/lab/network/containers/filters.h). */
enum fault_filters { FAULT_FILTERS_NOT, FAULT_FILTERS_TOO, FAULT_FILTERS_ONLY };

struct fault_kind {
    const char *name;    /* The statement's first word. */
    const char *usage;   /* The syntax after that word. */
    const char *summary; /* A one-line description. */
    size_t own_size;     /* Size of fault.own. */
    bool preloads;       /* The kind affects tasks only with layout_options.preload_tasks. */
    enum fault_filters filters;

    /* For a name that is also a plain order (orders.h): returns whether the statement is this
     * fault. words->next is just after the name. If NULL, it always is. */
    bool (*claims)(const struct words *words);

    /* Returns an allocated message that says what this machine lacks for the kind and how to fix
     * it. A NULL result or function means that nothing is missing. */
    char *(*lacks)(const struct layout_options *options);

    /* Only for `cais lab faults`, because begin() has better information. Both return like `lacks`.
     * The first says why the fault is impossible in a lab with this directory; the second, what it
     * does not affect in this lab even though it is possible. */
    char *(*check_dir)(const char *dir);
    char *(*limitations)(const struct layout_options *options);

    /* Parses the targets and arguments. */
    void (*read)(struct fault *fault, struct words *words, const struct layout *layout);

    /* The remaining callbacks run on the daemon's loop, with a fresh task inventory and resolved
     * targets. */

    /* Starts the fault. Returns NULL, or an allocated error message, in which case it has left
     * nothing behind. */
    char *(*begin)(struct fault *fault, struct daemon *daemon);

    /* Called ten times a second, to apply the fault to new tasks and nodes. Returns false if the
     * fault is over. May be NULL. */
    bool (*maintain)(struct fault *fault, struct daemon *daemon);

    /* Adds the totals of running counters to `tally`. Called just before `end` with fault.touched,
     * and with a copy of that whenever the fault log is read. May be NULL. */
    void (*count)(const struct fault *fault, struct daemon *daemon, json_t *tally);

    /* Undoes the fault. NULL for a one-shot fault, which is over as soon as it has started. */
    void (*end)(struct fault *fault, struct daemon *daemon);
};

struct fault {
    const struct fault_kind *kind;
    char *text; /* As written, with single spaces. */
    struct target targets[FAULT_TARGETS_MAX];
    size_t target_count;
    unsigned for_ms; /* The fault ends by itself after this time; 0 means only on `heal`. */
    void *own;       /* The kind's arguments and state, initially zeroed. */
    /* Set by read() if the fault affects processes only with layout_options.relay. */
    bool needs_relay;
    bool is_only_for_tasks; /* Set by read() if that is so although its targets are nodes. */
    bool spares_tasks; /* Set by read() for a traffic fault that affects only the links of nodes. */

    /* The remaining fields are set by active_faults.h. */
    unsigned number;
    unsigned parent;   /* Number of the fault that this one is part of, or 0. */
    uint64_t began_ms; /* Loop time. */
    struct rng rng;
    json_t *touched; /* A reference to the tally (touched.h) that the kind adds to. */
    json_t *output;  /* Lines for the user, while an order is waiting for them. */
};

/* All kinds, NULL-terminated. */
extern const struct fault_kind *const fault_kinds[];

/* Return an array of {"kind", "usage", "summary", "lasts", "possible", "why_not", "misses"}. Blocks
 * while it probes the kernel. The caller frees the result. */
json_t *fault_describe_kinds(const struct layout_options *options, const char *dir);

/* Return the kind with this name, or NULL. */
const struct fault_kind *fault_kind_named(const char *name);

/* Return the kind of the statement that starts at words->next, or NULL if it is not a fault. */
const struct fault_kind *fault_kind_of(const struct words *words);

/* Parse a fault from the remaining words. Return NULL with the error in words->problem if it is
 * invalid. The caller frees the result. */
struct fault *fault_read(struct words *words, const struct layout *layout);
void fault_free(struct fault *fault);

/* For kinds: parse the next target. */
struct target *fault_read_target(struct fault *fault, struct words *words,
                                 const struct layout *layout);

/* `read` callbacks for kinds that take only a target, or only a target of tasks. */
void fault_read_any(struct fault *fault, struct words *words, const struct layout *layout);
void fault_read_tasks(struct fault *fault, struct words *words, const struct layout *layout);

/* A `claims` callback that returns whether a target of tasks follows. */
bool fault_claims_tasks(const struct words *words);

/* For kinds: parse "[every TIME]". */
unsigned fault_read_period(struct words *words, unsigned default_ms);

/* For kinds: add a line of output for the user. */
void fault_report(struct fault *fault, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

SCOPED(struct fault *, fault_free);
