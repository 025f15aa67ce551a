/*
 * Finds the user that a container runs as, using its image's passwd and group files.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"

struct oci_user {
    uint32_t uid, gid;
    uint32_t *groups; /* Supplementary groups. */
    size_t group_count;
    char *home; /* "/" if the image does not list the user. */
};

/* Look up "user", "uid", "user:group" and so on, as Docker does; "" means root. `root` is the
 * image's root directory. Returns NULL and fills *out, to be released with oci_user_fini(); or an
 * error message that the caller frees. */
char *oci_user_find(const char *root, const char *text, struct oci_user *out);

/* Add supplementary groups: names or numbers, separated by commas. Returns NULL, or an error
 * message that the caller frees. */
char *oci_user_add_groups(const char *root, const char *list, struct oci_user *user);

/* Find the user of a container whose image is known: the definition's, or else the image's, with
 * the groups of GROUP_ADD_LABEL. *out must be zeroed. Returns the same as oci_user_find(). Call in
 * a single-threaded process. */
char *oci_user_of(const Supervise__Container *container, struct oci_user *out);
void oci_user_fini(struct oci_user *user);
