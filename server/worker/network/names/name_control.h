/*
 * The protocol of the DNS server's (name_server.h) control socket in the worker's directory.
 *
 * Messages have a length prefix, as in dns_socket.h, and start with a letter for their kind. An
 * agent may talk to a server of another version, so unknown kinds are ignored.
 */
#pragma once

#include "server/worker/network/names/dns_socket.h"

#define NAME_SOCKET "names.sock"

enum name_control_kind {
    /* The agent sends a greeting, and the server replies with one once it serves all tasks. Each
     * carries the string from name_control_program_id(). */
    NAME_CONTROL_GREETING = 'G',
    NAME_CONTROL_DNS = 'D', /* A query to the agent, or the managers' answer from the agent. */
    NAME_CONTROL_EVENT =
        'E', /* A log event for the agent: one byte for the level, then the event. */
    /* The id of a task whose record has changed. The server updates itself and closes the
     * connection. */
    NAME_CONTROL_TASK = 'T',
};

/* Like dns_socket_send(). */
bool name_control_send(struct dns_socket *socket, enum name_control_kind kind, struct bytes body);

/* Return the kind of a message, or 0 if it is empty. *out_body points into `message`. */
int name_control_read(struct bytes message, struct bytes *out_body);

/* Return a string that distinguishes this program's file from that of another version. The caller
 * frees the result. */
char *name_control_program_id(void);

/* Connect to the server, which does not exit while any client is connected. Return a descriptor, or
 * -1 if no server is running. */
int name_control_hold(const char *dir);

/* Notify the server, if one is running, that a task's network was created or removed. With `waits`,
 * return only once the server has handled it, or after a few seconds. */
void name_control_notify(const char *dir, const char *task_id, bool waits);
