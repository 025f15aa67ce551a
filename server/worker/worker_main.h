/*
 * The `cais worker` program.
 */
#pragma once

/* Run a worker until SIGTERM or SIGINT; its tasks keep running. Return the exit status: 0, 1 if it
 * could not start, or 2 for invalid flags. */
int worker_main(int argc, char **argv);
