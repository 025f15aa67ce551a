/*
 * The lab's control socket, DIR/control.sock. A request and its response are each one line of JSON.
 *
 * Anyone who can enter the directory controls the lab, and the socket's mode is set accordingly.
 * The daemon's side runs on the event loop; the commands' side blocks.
 */
#pragma once

#include <jansson.h>
#include <uv.h>

struct control;
struct control_call;

enum {
    CONTROL_LINE_MAX = 1 << 20, /* The status of a thousand workers needs a quarter of this. */
    CONTROL_CALLS_MAX = 64,
};

struct control_options {
    const char *dir; /* Copied. */
    /* Called with each request, a borrowed JSON object. The owner responds to the call now or
     * later. */
    void (*on_request)(void *owner, struct control_call *call, const json_t *request);
    void *owner;
};

/* Start listening. The caller closes *out. Return -ENAMETOOLONG if the directory's path is too long
 * for a socket. */
int control_open(uv_loop_t *loop, const struct control_options *options, struct control **out);

/* Remove the socket and close all calls, after sending pending responses. A later loop iteration
 * frees `control`. Accepts NULL. */
void control_close(struct control *control);

/* Respond to a call. Takes ownership of both arguments. */
void control_respond(struct control_call *call, json_t *response);

/* ---- client side */

enum control_outcome {
    CONTROL_ABSENT = 1, /* No lab runs in this directory. */
};

/* Send a request to the lab in `dir`. Borrows `request`; the caller frees *out. May return
 * -ETIMEDOUT, or -ECONNRESET if the lab exited in the meantime. */
int control_request(const char *dir, const json_t *request, unsigned timeout_ms, json_t **out);
