/*
 * Runs a user's shell command with a time limit. Its parent is `cais lab tool`, a subreaper, so
 * nothing that it starts outlives it or the thread that started it.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>

#include "server/base/bytes.h"

struct tool_options {
    const char *command;
    const char *dir;   /* The working directory. */
    json_t *variables; /* An object of strings, which override this process's environment. */
    unsigned timeout_ms;
    int live_fd; /* If above 0, the command's output goes there at once, and is not stored. */
};

struct tool;

/* Start a command; tool_close() reports a failure to do so. Call after ready_block_signals().
 * Borrows the options. The caller closes the result. */
struct tool *tool_open(const struct tool_options *options);

bool tool_is_running(const struct tool *tool);

/* Send SIGTERM to the command's process group, and SIGKILL ten seconds later. Dying of that SIGTERM
 * is not a failure. */
void tool_stop(struct tool *tool);

/* Wait for the command, append its standard output and error to `output`, and free the tool.
 * Returns NULL on success, or a phrase such as "exited with status 3", which the caller frees. */
char *tool_close(struct tool *tool, struct buffer *output);

/* Return whether a result of tool_close() means that the command ran to its end and chose to fail,
 * so that no time limit or signal ended it. */
bool tool_has_finished(const char *problem);

/* Internal: `cais lab tool PARENT TIMEOUT_MS COMMAND [live]`. Writes the command's output to
 * standard output or, with `live`, to descriptor 3, and why it failed to standard error. */
int tool_main(int argc, char **argv);
