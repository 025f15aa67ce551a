/*
 * The files of a member's channel (docs/dev/channel.md), on the task's tmpfs (secret_mounts.h):
 *
 *   tasks/ID/volumes/@files/channel/   CHANNEL_DIR in its containers
 *     order                              the managers' line
 *     wake                               a FIFO that gets a line after each new order
 *     report                             the member's line
 *   tasks/ID/volumes/@files/cais-member  CHANNEL_PROGRAM, which they can only read
 *
 * The containers can put anything under these names. So no link there is followed, nothing is
 * opened before its type is known, and no call blocks. Kernels before 6.3 cannot id-map a tmpfs, so
 * the directory is open to all users; its parents keep the machine's out.
 */
#pragma once

#include "server/model/task/channel.h"

/* The members' program (deploy/cmake/member.cmake). */
extern const struct bytes channel_program;

/* Return the path of the directory. The caller frees the result. */
char *channel_files_path(const char *task_path);

/* Create the directory and its files. Those that exist stay as they are. */
int channel_files_create(const char *path, const char *order);

/* Write the program, unless the file exists. */
int channel_files_create_program(const char *file);

/* Replace the order atomically, and wake whoever waits for it. */
int channel_files_write_order(const char *path, const char *order);

/* Read the report, without its newline. It is "" unless the file holds one valid line. */
void channel_files_read_report(const char *path, char out[CHANNEL_LINE_BYTES + 1]);
