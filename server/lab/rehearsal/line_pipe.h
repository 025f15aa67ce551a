/*
 * A pipe whose lines are stored with the time of their arrival. A thread reads it, so the writer
 * never waits for the rehearsal.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum { LINE_PIPE_MIB_MAX = 256 }; /* The pipe breaks after this much. */

struct line_pipe;

/* Create a pipe. The caller closes *out, and its writing end *out_fd. Returns 0 or -errno. */
int line_pipe_open(struct line_pipe **out, int *out_fd);
void line_pipe_close(struct line_pipe *pipe);

/* Call `each` for every complete line that was written since the last call. `line` excludes the
 * newline, and `at_us` is on the monotonic clock. */
void line_pipe_drain(struct line_pipe *pipe,
                     void (*each)(void *context, struct bytes line, uint64_t at_us), void *context);

/* Return what followed the last newline when the pipe was last drained. It is valid until the next
 * call. */
struct bytes line_pipe_rest(const struct line_pipe *pipe);

/* Return whether the limit was reached. */
bool line_pipe_is_full(struct line_pipe *pipe);
