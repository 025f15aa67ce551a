/*
 * Converts one output stream of a container into messages of Fluentd's forward protocol, with the
 * same fields as Docker's fluentd driver. Each line becomes one MessagePack message:
 *
 *   [TAG, TIME, {"container_id": ..., "container_name": ..., "source": "stdout", "log": LINE}]
 *
 * A line longer than 16 KiB becomes several messages with the same time. These also have
 * partial_message, partial_id, partial_ordinal (from 1) and partial_last, so that the router can
 * reassemble them.
 */
#pragma once

#include "server/worker/firelens/send_queue.h"
#include "server/worker/logs/log_stream.h"

enum { FORWARDER_LINE_BYTES = 16 << 10 };

struct forwarder_source {
    const char *tag;
    const char *container_id;
    const char *container_name;
    const char *stream; /* "stdout" or "stderr". */
};

/* Open a sink that adds the messages to `queue`. Copies `source`, and borrows `queue` until the
 * caller closes the sink. */
struct log_sink *forwarder_open(struct send_queue *queue, const struct forwarder_source *source);

/* Add the last line of a container that has exited, if it has no newline. `sink` must come from
 * forwarder_open(). */
void forwarder_flush(struct log_sink *sink);
