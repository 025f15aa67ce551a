/*
 * Moves a volume's files to another worker with rsync.
 *
 *   source:  cais volume-step ──> rsync ──> cais volume-link
 *                                                  │ TCP, with TLS (link.h)
 *   target:              rsync --daemon <── cais volume-step
 *
 * The target runs one rsync for each connection, in a chroot of the incoming copy (incoming.h).
 */
#pragma once

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "server/worker/volumes/jobs/step.h"

#define MOVE_LINK_COMMAND "volume-link"

/* rsync's module, with the job's id: another job may have taken over the target's port. */
#define MOVE_MODULE "job-%" PRIu64

#define MOVE_DISK_FULL "its disk is full: free some space, or choose another worker"

/* Return whether rsync's errors are those of a full disk. */
static inline bool move_is_out_of_space(const char *errors)
{
    return strstr(errors, strerror(ENOSPC)) || strstr(errors, strerror(EDQUOT));
}

/* COPY and FINISH on the source. */
char *move_send(const struct step *step);

/* COPY and FINISH of a move to or from the pool, in which rsync writes the incoming copy itself. */
char *move_locally(const struct step *step);

/* LISTEN on the target: report the port, and serve. Returns only on failure. */
char *move_receive(const struct step *step);

/* The main function of `cais volume-link FILE …`, which is rsync's remote shell: it connects its
 * standard input and output to the target. FILE contains the volume.StepStart. */
int move_link_main(int argc, char **argv);
