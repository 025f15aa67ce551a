/*
 * The data channel of AWS Systems Manager, as session-manager-plugin speaks it in the messages of a
 * WebSocket. There is no I/O.
 *
 * Both sides number and acknowledge their data. Over one connection, only the first output can be
 * lost: the plugin drops it if its terminal is not ready, and holds back all that follows.
 */
#pragma once

#include "server/base/bytes.h"

enum { DATA_CHANNEL_RECENT = 64, DATA_CHANNEL_ID_BYTES = 16 };

/* Zero it, and set the first two members. */
struct data_channel {
    struct buffer *out; /* Gets the WebSocket's frames. Borrowed. */
    uint64_t wall_ms;
    uint64_t sent, received;      /* Counts of data messages. */
    struct buffer unacknowledged; /* The first output's frame, which the caller resends. */
    uint8_t recent[DATA_CHANNEL_RECENT][DATA_CHANNEL_ID_BYTES]; /* Ids of received messages. */
};

/* What a message contains; zeroes for what it does not. */
struct data_channel_input {
    struct bytes keys; /* Points into the message. */
    uint32_t columns, rows;
};

/* Return the token in the client's first message, or "". The caller frees the result. */
char *data_channel_token(struct bytes message);

void data_channel_open(struct data_channel *channel);

/* Handle any later message. Malformed and repeated ones contain nothing. */
struct data_channel_input data_channel_receive(struct data_channel *channel, struct bytes message);

void data_channel_send(struct data_channel *channel, struct bytes output);

/* Make the client print `reason`, which may be "", and exit. */
void data_channel_close(struct data_channel *channel, const char *reason);
void data_channel_fini(struct data_channel *channel);
