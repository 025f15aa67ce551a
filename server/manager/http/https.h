/*
 * The API's HTTPS certificate: either the operator's own, or one for this manager's names that is
 * issued here by the cluster's authority.
 *
 * The operator's files are checked for each client, so renewal tools need not notify the manager. A
 * pair that cannot be read or does not match is ignored. A self-issued certificate is created when
 * the first client connects, because a joining manager has no authority until it has the state. It
 * is reissued at half of its lifetime, or when the cluster's authority or the names change.
 *
 * Not thread-safe, except for https_set_names().
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"
#include "storage/env/env.h"

struct https;

struct https_config {
    struct env *env;   /* Holds the authority. All pointers here are borrowed until https_free(). */
    const char *host;  /* This manager's address, besides localhost. */
    const char *names; /* Additional names (see authority_names_are_valid()), or NULL. */
    int64_t lifetime_s;      /* Lifetime of a self-issued certificate. */
    const char *certificate; /* The operator's PEM chain file, server certificate first. */
    const char *key;         /* The operator's PEM key file. Set both or neither. */
};

enum https_outcome {
    HTTPS_UNCHANGED = 1, /* The certificate in use is still good. */
    HTTPS_NONE = 2,      /* No certificate is available yet. */
};

/* Check that the operator's files are usable. Return 0 if they are or none are configured, -EINVAL
 * if they are not a certificate and its key, or the read error. */
int https_check(const struct https_config *config);

/* Read the lifetime of the operator's certificate, and how much of it is left, which is negative if
 * it has expired. Fails as https_check() does. */
int https_read_validity(const struct https_config *config, int64_t *out_life_s,
                        int64_t *out_left_s);

struct https *https_new(const struct https_config *config);
void https_free(struct https *https); /* Accepts NULL. */

/* Replace https_config.names. */
void https_set_names(struct https *https, const char *names);

/* Append the certificate and key (PEM) to use from now on, or return an outcome. Every call returns
 * them until https_mark_active() reports that they are in use. `now_s` is Unix time. */
int https_refresh(struct https *https, int64_t now_s, struct buffer *out_certificate,
                  struct buffer *out_key);
void https_mark_active(struct https *https);

SCOPED(struct https *, https_free);
