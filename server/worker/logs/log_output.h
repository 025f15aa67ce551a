/*
 * One output of a container that is shipped to the managers (log_gather.h). Its text is split into
 * events, which stay in a call until the call is committed or the output is rewound.
 */
#pragma once

#include "proto/codec/pattern.h"
#include "proto/supervise.pb-c.h"
#include "proto/worker.pb-c.h"
#include "server/worker/logs/log_reader.h"

struct log_output {
    Supervise__ShippedOutput *sent; /* Borrowed. */
    struct log_reader *reader; /* NULL if not open. Holds the text that is not in a call yet. */
    struct pattern *begins;    /* Matches lines that start an event; NULL if every line does. */
    uint64_t grown_ms;         /* When the reader last found more text. */
    uint64_t bytes, events;    /* Totals of the current call. */
    uint64_t dropped;          /* Lines missing in the gaps of the current call. */
    struct log_cursor end;     /* Position after the events of the current call. */
    struct buffer refused;     /* Packed events to resend. `dropped` and `end` still apply. */
    uint64_t complete_ms;      /* No text that is still to be sent is older than this. */
    bool is_at_end;            /* The last read reached the end of the files. */

    /* This and `index` belong to the gatherer. 0 unless the last lines were refused. */
    uint64_t held_until_ms;
    size_t index; /* Position in the call. */
};

void log_output_init(struct log_output *output, Supervise__ShippedOutput *sent);
void log_output_fini(struct log_output *output);

struct log_output_files {
    const char *path; /* The directory that contains the files. */
    bool has_ended;   /* Nothing more will be written. */
    size_t share;     /* Bytes to read for one call. */
};

/* Add the next events to a call, and record them in `sent` as in flight. Return false if the call
 * need not include this output. An output with an unfinished event is included, so that readers
 * wait for it. */
bool log_output_gather(struct log_output *output, const struct log_output_files *files,
                       uint64_t now_ms, Worker__ContainerLines *container);

bool log_output_is_in_call(const struct log_output *output);

/* Mark the events in the call as sent. */
void log_output_commit(struct log_output *output);

/* Discard what was read, and start again after what was sent. */
void log_output_rewind(struct log_output *output);

/* Keep the events of the current call for log_output_resend(). Another manager may have stored
 * them, so they must not count as dropped if their files are rotated away. */
void log_output_keep_refused(struct log_output *output, const Worker__ContainerLines *container);

/* Put the kept events into a call and return them, or return NULL if there are none. Call it before
 * log_output_gather(). The caller frees the result. */
Worker__ContainerLines *log_output_resend(struct log_output *output);

/* Return whether everything that the files had at the last read has been sent. */
bool log_output_is_sent(const struct log_output *output);
