/*
 * How a command reaches a cluster: through the socket of a local manager, or through endpoints with
 * an access key. The first of these that applies wins (docs/guides/remote.md):
 *
 *   1. The flag --endpoint or --dir.
 *   2. The setting `endpoint`, if it is in the settings file and neither CAIS_DIR nor
 *      CAIS_LAB_DIR is set.
 *   3. A manager running on this machine (find_manager.h). With CAIS_DIR the search ends here.
 *   4. The variable CAIS_ENDPOINT, or else the setting in the file.
 *
 * For `cais status`, the variable comes right after the flags, and the default local endpoint comes
 * before step 3.
 *
 * All calls block.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "server/base/scope.h"
#include "server/cli/client.h"
#include "server/cli/find_manager.h"

enum { CONTACT_ENDPOINTS = 16, CONTACT_FLAG_COUNT = 4 };

/* The options from the command line. */
struct contact_options {
    const char *dir;
    const char *endpoints[CONTACT_ENDPOINTS]; /* Each may be a comma-separated list. */
    size_t endpoint_count;
    const char *profile;
    const char *authority;
    bool is_status; /* Set by `cais status`, which also accepts directories as endpoints. */
    bool is_local;  /* Set by commands that are about this machine, and so ignore endpoints. */
};

/* The flags that set these options, as elements of a struct flag array. --dir is
 * first. */
#define CONTACT_FLAGS(options)                                                                     \
    find_manager_flag(&(options)->dir), contact_endpoint_flag(options),                            \
        contact_profile_flag(options), contact_authority_flag(options)

struct flag contact_endpoint_flag(struct contact_options *options);
struct flag contact_profile_flag(struct contact_options *options);
struct flag contact_authority_flag(struct contact_options *options);

struct contact;

/* Decide where calls go, and with them the commands that messages advise (advice.h). Invalid
 * options exit the process with EXIT_USAGE. The caller frees the result. */
struct contact *contact_find(const char *program, const struct contact_options *options);
void contact_free(struct contact *contact);

bool contact_is_local(const struct contact *contact);
/* Return whether the contact is a manager of a lab on this machine. */
bool contact_is_lab(const struct contact *contact);

/* Return the flags with which another command reaches the same cluster, each preceded by a space,
 * or "". */
const char *contact_flags_text(struct contact *contact);

/* Return the endpoint (or the single directory) at `index`, or NULL past the last one. */
const char *contact_target(const struct contact *contact, size_t index);

/* ---- calls (contact_call.c)
 *
 * Endpoints are tried in turn, starting with the one that responded last. A mutating call moves on
 * to the next endpoint only if it cannot have been executed. */

/* Return a message for the user about why the last call failed or was refused. It is valid until
 * the next call. */
const char *contact_problem(struct contact *contact);

/* Call an operation by its X-Amz-Target. Return 0 even if it is refused. Borrows `request`. */
int contact_call(struct contact *contact, const char *target, const json_t *request,
                 unsigned timeout_ms, struct client_response *out);

/* Like contact_call(), but return the response body, which the caller frees. On failure return
 * NULL, after printing an error unless `program` is NULL. Takes ownership of `request`. */
json_t *contact_request(const char *program, struct contact *contact, const char *target,
                        json_t *request, unsigned timeout_ms);

/* A streamed response. */
struct contact_stream {
    struct channel channel;
    struct buffer first; /* The bytes that arrived together with the response head. */
};

enum contact_outcome {
    CONTACT_REFUSED = 1, /* A manager refused the call, so retrying will not help. */
};

/* Call an operation whose response is not JSON and ends when the connection closes. `headers` are
 * extra headers, each ending in CRLF. The caller owns *out. May return an enum contact_outcome. */
int contact_download(struct contact *contact, const char *target, const char *headers,
                     unsigned timeout_ms, struct contact_stream *out);

/* Open a session (proto/ask.proto) with an operation that upgrades the connection. Not for a local
 * contact. Borrows `request`. The caller owns *out. May return an enum contact_outcome. */
int contact_upgrade(struct contact *contact, const char *target, const json_t *request,
                    unsigned timeout_ms, struct contact_stream *out);

/* Connect to one of the sockets of a local contact's manager. */
int contact_dial_local(struct contact *contact, const char *socket, struct channel *out);

/* Return the index of the target that responded last. */
size_t contact_current(const struct contact *contact);

/* GET a path from the target at `index`. Over HTTPS the request is signed, if there is a key. */
int contact_get(struct contact *contact, size_t index, const char *path, unsigned timeout_ms,
                struct client_response *out);

SCOPED(struct contact *, contact_free);
