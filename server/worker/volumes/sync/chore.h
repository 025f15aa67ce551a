/*
 * A child process that walks a volume's files at the lowest CPU and disk priority. Nothing here
 * blocks, so a slow or hung disk cannot delay the agent or its exit.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Initialize it with zeroes. */
struct chore {
    pid_t pid; /* 0 unless it is running. */
    int output_fd;
};

/* `path` and `argv` are as in struct spawn. Standard error is discarded. */
int chore_start(struct chore *chore, const char *path, const char *const *argv);

/* Return false while it runs. Otherwise store the first line of its output. */
bool chore_poll(struct chore *chore, char *out_line, size_t size);

/* Kill it. chore_poll() then reports its end. */
void chore_kill(const struct chore *chore);

/* Kill it if it is running, without waiting. */
void chore_fini(struct chore *chore);
