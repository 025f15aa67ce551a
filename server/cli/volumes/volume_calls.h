/*
 * The calls that `cais volumes`, `cais workers` and `cais zone` share (operator_volumes.proto).
 */
#pragma once

#include <jansson.h>

#include "server/cli/operate.h"

/* A volume as the operator named it. Everything is borrowed. */
struct volume_ref {
    const char *program;
    const struct operate *operate;
    const char *name;
    const char *cluster; /* NULL: the only one that has the volume. */
};

/* Copy `text` into a member, unless it is NULL. */
void request_set_text(json_t *object, const char *key, const char *text);

/* Create a request that names the volume, and a worker unless that is NULL. */
json_t *volume_request(const struct volume_ref *volume, const char *worker);

/* Return the command line "cais volumes COMMAND NAME ..." for this volume and these managers. The
 * caller frees it. */
char *volume_command(const struct volume_ref *volume, const char *command);

/* Return the volumes of all pages, sorted by cluster and name, which the caller frees. The filters
 * may be NULL. On failure return NULL, after printing an error unless `program` is NULL. */
json_t *volumes_fetch(const char *program, const struct operate *operate, const char *cluster,
                      const char *worker);

enum watch_end {
    WATCH_DONE,
    WATCH_INTERRUPTED, /* By SIGINT or SIGTERM. */
    WATCH_FAILED,      /* The volume cannot be read. An error has been printed. */
};

/* Poll a volume until is_done() accepts its description, which is NULL if the volume no longer
 * exists. Managers may be unreachable for up to five minutes. With WATCH_DONE, *out is the last
 * description, which the caller frees. */
enum watch_end volume_watch(const struct volume_ref *volume,
                            bool (*is_done)(void *context, const json_t *described), void *context,
                            json_t **out);

/* Make SIGINT and SIGTERM end volume_watch() instead of the program. Call it before the request
 * whose result is watched. */
void volume_watch_catch_signals(void);
