/*
 * Unix domain sockets by directory and name, for reaching processes on this machine.
 *
 * A socket address has at most 107 bytes. Longer paths go through /proc/self/fd with an open
 * descriptor of the directory, so any directory works.
 */
#pragma once

#include <sys/types.h>

#include "server/base/bytes.h"

#define OPERATOR_SOCKET "operator.sock" /* In a manager's directory: HTTP. */
#define ASK_SOCKET      "ask.sock"      /* In a manager's directory: proto/ask.proto. */
#define ASK_PROTOCOL    "cais-ask/1"    /* ask.proto on an upgraded connection to the API. */

/* Listen on DIR/NAME, for the owner only (mode 0600). Replaces an existing socket, so call this
 * only if no other process can be serving there. *out is non-blocking. */
int local_listen(const char *dir, const char *name, int backlog, int *out);

/* Connect to DIR/NAME. *out is non-blocking. -ENOENT or -ECONNREFUSED means that no process is
 * serving there. */
int local_dial(const char *dir, const char *name, int *out);

/* Remove the socket, if it exists. */
void local_remove(const char *dir, const char *name);

enum { LOCAL_FILES_MAX = 4 };

/* Send one message with 1 to LOCAL_FILES_MAX descriptors on a connected socket. */
int local_send_files(int socket, struct bytes message, const int *files, size_t count);

/* Receive one message, and return its length or -errno. The caller closes the descriptors in
 * `out_files`, which are close-on-exec; its other items are -1, also after a failure. */
ssize_t local_receive_files(int socket, void *message, size_t size, int out_files[LOCAL_FILES_MAX]);
