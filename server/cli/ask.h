/*
 * Asks a manager about running tasks (proto/ask.proto): by the socket in its directory, or by an
 * upgraded connection to its API. Blocks; for the command line only.
 */
#pragma once

#include <stdbool.h>

#include "proto/ask.pb-c.h"
#include "server/cli/contact/contact.h"
#include "server/net/grpc/frame.h"

enum ask_outcome {
    ASK_WAIT = 1, /* No complete frame yet: poll ask.channel.fd. */
};

struct ask {
    const char *program;
    struct channel channel;
    struct frame_reader reader;
};

/* Connect and send the question. Returns false after printing why; a manager's refusal is no
 * failure here, but the answer's End. Borrows program and question. program NULL: print nothing,
 * also later. Frames may have come already: call ask_take() before polling. */
bool ask_open(const char *program, struct contact *contact, Ask__Question *question,
              struct ask *out);
void ask_close(struct ask *ask);

/* If this fails, ask_take() does too, but only behind the frames that have come: a manager closes
 * the connection after its last frame, whatever is still on the way to it. */
void ask_send(struct ask *ask, const Ask__Frame *frame);

/* Read the next frame, without waiting. Gives *out. ASK_WAIT; -errno, after printing why. */
int ask_take(struct ask *ask, Ask__Frame **out);

/* ask_take() that waits. */
int ask_next(struct ask *ask, Ask__Frame **out);
