/*
 * The named pipe that is HAProxy's standard output, to which it logs a line per request
 * (proxy_log.h).
 *
 * HAProxy never blocks on the pipe: it drops and counts a line that does not fit. HAProxy also
 * holds the pipe open for reading, so lines stay buffered while no agent is running.
 */
#pragma once

#include <stddef.h>
#include <uv.h>

struct log_pipe;

/* Receives whole lines, each with its newline. They are borrowed, and may be modified. */
typedef void log_pipe_lines(void *context, char *lines, size_t len);

/* Open the pipe in `dir`, creating it if necessary. Close *out with log_pipe_close(). */
int log_pipe_open(uv_loop_t *loop, const char *dir, log_pipe_lines *on_lines, void *context,
                  struct log_pipe **out);

/* Close and free `pipe`. The callback is not called again. */
void log_pipe_close(struct log_pipe *pipe);

/* Open another descriptor for the pipe, for a process that will write to it. The caller closes
 * *out_fd. */
int log_pipe_open_fd(const char *dir, int *out_fd);
