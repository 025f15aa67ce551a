/*
 * A client for one queue, on its own connection. Each call blocks until it is done, and a failure
 * exits the program. A program links either sqs.c or amqp.c, so that load.c drives both the same
 * way.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

enum { BROKER_MESSAGE_BYTES = 1024, BROKER_BATCH_MAX = 10 };

struct broker;

/* Create the queue if it does not exist. `window` is the maximum number of messages that the client
 * receives before deleting them; 0 means it only sends. Borrows `queue`. The client is never
 * freed. */
struct broker *broker_open(const struct sockaddr_storage *server, const char *queue, size_t window);

/* Send `count` messages with this body, and wait until all are acknowledged. */
void broker_send(struct broker *broker, const char *body, size_t count);
/* Wait for at least one message. Return the number received. */
size_t broker_receive(struct broker *broker, size_t max_count);
/* Delete the messages of the last receive. */
void broker_delete(struct broker *broker);

/* Defined in load.c. */
_Noreturn void broker_fail(const char *what, const char *message);
