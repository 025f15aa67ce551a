/*
 * What both ends of a round use: frames on a link (proto/volume_standby.proto), and a `btrfs`
 * process at the end of a pipe.
 */
#pragma once

#include <sys/types.h>

#include "proto/volume_standby.pb-c.h"
#include "server/base/bytes.h"
#include "server/worker/volumes/jobs/move/link.h"

enum {
    EXCHANGE_ANSWER_MS = 20000, /* For a message that needs little work. */
    EXCHANGE_STALL_MS = 600000, /* For the next bytes of a stream, and for its flush. */
    EXCHANGE_HELD_STATES = 64,  /* Of one volume in an answer. */
};

char *exchange_send(struct link *link, const ProtobufCMessage *message);

/* Replace `out` with the content of the next frame. */
char *exchange_receive_frame(struct link *link, uint64_t timeout_ms, struct buffer *out);

/* Receive a message into the pointer at `out`. The caller frees it. */
char *exchange_receive(struct link *link, uint64_t timeout_ms,
                       const ProtobufCMessageDescriptor *type, void *out);

struct btrfs_process {
    pid_t pid;
    int fd; /* The pipe. It does not block. */
    int errors_fd;
};

/* Start a program with a pipe as its STDIN_FILENO or STDOUT_FILENO. */
char *btrfs_process_start(const char *const *argv, int piped_fd, struct btrfs_process *out);

/* Wait until the pipe is ready for `events`. Fails after EXCHANGE_STALL_MS. */
char *btrfs_process_await(const struct btrfs_process *process, short events);

/* Close the pipe and wait for the process, which is killed first if there is a `problem`. Return
 * that or its own. *out_has_refused is whether it exited by itself with an error. */
char *btrfs_process_finish(struct btrfs_process *process, char *problem, bool *out_has_refused);
