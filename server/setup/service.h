/*
 * Controls a node's process: a systemd unit or, without systemd, a plain background process that
 * logs to DIR/log and is not restarted automatically.
 *
 * Functions that return a string return NULL on success, or an error message that the caller frees.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

#include "server/base/bytes.h"
#include "server/lab/proc.h"
#include "server/setup/request.h"

struct node_service {
    const struct setup_request *request;
    char *unit; /* NULL for a plain process. */
    char *pid_file;
    bool is_active;   /* The node is running, or systemd is about to restart it. */
    struct proc proc; /* The pid is 0 if the node is not running. */

    /* Position in the log where the most recent start begins. */
    struct timespec since;
    char *log_file;
    off_t log_offset;
};

/* Find out how the node is run on this machine, and whether it is running. Fails if its unit is
 * missing, or is a custom unit that does not read the node's settings file. Borrows `request` until
 * node_service_fini(), which must be called even on failure. */
char *node_service_init(struct node_service *service, const struct setup_request *request);
void node_service_fini(struct node_service *service);

char *node_service_start(struct node_service *service, const char *dir);
char *node_service_stop(struct node_service *service); /* Returns once the process has exited. */
/* Enable or disable starting at boot. */
char *node_service_enable(const struct node_service *service, bool on);

/* Append everything that the node has logged since node_service_start(). */
char *node_service_log(const struct node_service *service, struct buffer *out);

/* Append the tail of the log of a node that was already running. The first line may be
 * truncated. */
char *node_service_recent_log(const struct node_service *service, const char *dir,
                              struct buffer *out);

/* Return a sentence that describes how the node runs and where its log is. The caller frees the
 * result. */
char *node_service_describe(const struct node_service *service, const char *dir);
