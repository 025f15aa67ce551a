/*
 * Shared by the operator commands that call one action on a manager.
 */
#pragma once

#include <argp.h>
#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "server/base/bytes.h"
#include "server/cli/arguments.h"
#include "server/cli/connection/contact.h"

/* The parsed command line. */
struct operate {
    struct contact *contact; /* Owned. */
    bool json;               /* --json */
    bool force;              /* --force */
    bool stale;              /* --stale */
    const char *ttl;         /* --ttl */
    const char *deadline;    /* --deadline */
    const char *notice;      /* --notice */
    bool no_wait;            /* --no-wait */
    bool read_only;          /* --read-only */
    const char *disk_key;    /* --disk-key */
    const char *names[16];   /* What the command acts on. */
    size_t name_count;
    /* Flags specific to this command, set before operate_parse(). Borrowed. */
    const struct flag *own;
    size_t own_count;
};

enum operate_flag {
    OPERATE_JSON = 1 << 0,
    OPERATE_FORCE = 1 << 1,
    OPERATE_TTL = 1 << 2,
    OPERATE_STALE = 1 << 3,
    OPERATE_DEADLINE = 1 << 4,
    OPERATE_NOTICE = 1 << 5,
    OPERATE_NO_WAIT = 1 << 6,
    OPERATE_READ_ONLY = 1 << 7,
    OPERATE_DISK_KEY = 1 << 8,
};

/* Parse a command's arguments, exiting with status 2 on error. `flags` is the set of enum
 * operate_flag that the command accepts in addition to CONTACT_FLAGS. `args` and `doc` are as for
 * argp; `args` is "NAME", "[NAME]", "NAME [OTHER]" or "NAME...". */
void operate_parse(int argc, char **argv, unsigned flags, const char *args, const char *doc,
                   struct operate *out);
void operate_fini(struct operate *operate);

/* Call an action. Takes ownership of `request`. Return the response, which the caller frees, or
 * NULL after printing an error. */
json_t *operate_request(const char *program, const struct operate *operate, const char *action,
                        json_t *request);

/* Finish a command that has a simple response: print the response for --json, otherwise `subject`
 * and `done_text`. Takes ownership of `response`, which may be NULL, and calls operate_fini().
 * Return the exit code. */
int operate_finish(struct operate *operate, json_t *response, const char *subject,
                   const char *done_text);

/* Like operate_call(), but print nothing. Return NULL on failure, which may be temporary. */
json_t *operate_try(const struct operate *operate, const char *action, json_t *request);

/* Call an action whose response is not JSON. The body is passed to on_data() as it arrives, which
 * may return -errno. If the response is missing or truncated, print an error and return false. */
bool operate_stream(const char *program, const struct operate *operate, const char *action,
                    int (*on_data)(void *context, struct bytes bytes), void *context);
