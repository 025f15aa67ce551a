/*
 * `cais enter [--tty TERM] CONTAINER COMMAND …` executes a command in the context of a container of
 * the task in the working directory.
 *
 * The exec process starts it for an operator (exec_process.h) and must also stop it, because it is
 * not a child of the task's supervisor.
 */
#pragma once

/* With `--request` as the first argument, a packed Exec (ask.proto) in this descriptor replaces the
 * command. */
enum { ENTER_REQUEST_FD = 3 };

/* Returns only on failure, with an exit status and a message on standard error: 126 if there is no
 * such container, 127 if the command cannot be started. */
int enter_main(int argc, char **argv);
