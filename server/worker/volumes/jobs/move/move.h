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

#include <inttypes.h>

#include "server/worker/volumes/jobs/step.h"

#define MOVE_LINK_COMMAND "volume-link"

/* rsync's module, with the job's id: another job may have taken over the target's port. */
#define MOVE_MODULE "job-%" PRIu64

/* COPY and FINISH on the source. */
char *move_send(const struct step *step);

/* LISTEN on the target: report the port, and serve. Returns only on failure. */
char *move_receive(const struct step *step);

/* The main function of `cais volume-link FILE …`, which is rsync's remote shell: it connects its
 * standard input and output to the target. FILE contains the volume.StepStart. */
int move_link_main(int argc, char **argv);
