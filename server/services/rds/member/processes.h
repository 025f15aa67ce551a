/*
 * Finds the processes of the container, and measures their work. The member is its first process,
 * and so the parent of all orphans.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { PROCESS_TITLE_SIZE = 4096 };

/* Reap all children that have ended, and return whether `pid` remains. A negative one is a group.
 */
bool process_remains(pid_t pid);

/* Send a signal, which may be 0, to each process whose command line contains `title`. Return one of
 * them, or 0 if there is none. */
pid_t process_signal_titled(const char *title, int signal);

/* Get a process's command line, with spaces between its arguments. It is "" if that has ended. */
void process_title(pid_t pid, char out[PROCESS_TITLE_SIZE]);

/* Return a number that changes whenever the process runs. */
uint64_t process_activity(pid_t pid);

/* Return how much the process has read from disks and written to them, or 0 if that is unknown. */
uint64_t process_disk_bytes(pid_t pid);

void process_sleep(unsigned duration_ms);
