/*
 * A bounded, non-blocking queue of messages for the listener on a Unix socket.
 *
 * The queue connects when it has something to send, and reconnects whenever the connection breaks.
 * It keeps a message until the kernel reports that the listener has read it. So each connection
 * starts with a whole message, and no message is lost in the socket's buffer; but a listener that
 * exits with unread messages may receive some of them twice.
 */
#pragma once

#include <poll.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"

struct send_queue_limits {
    size_t unsent_count; /* Maximum messages not yet written to the socket. At least 1. */
    size_t bytes;        /* Maximum total size of all messages. */
};

struct send_queue;

/* Copies `path`. Its last component is not followed if it is a symlink, because the listener can
 * create anything there. The caller closes the result. */
struct send_queue *send_queue_open(const char *path, struct send_queue_limits limits);
void send_queue_close(struct send_queue *queue);

/* Add a copy of a non-empty message. If the queue is full, the message is dropped and counted. */
void send_queue_add(struct send_queue *queue, struct bytes message);

/* Connect and send as much as possible without blocking. Call after adding messages, when the
 * descriptor is ready, and at the time given by send_queue_due_ms(). */
void send_queue_run(struct send_queue *queue);
struct pollfd send_queue_poll(const struct send_queue *queue);
/* In clock_steady_ms() time; 0 means never. */
uint64_t send_queue_due_ms(const struct send_queue *queue);

/* Return how many messages the listener has not read yet, and how many have been dropped so far. */
size_t send_queue_count(const struct send_queue *queue);
uint64_t send_queue_dropped(const struct send_queue *queue);
