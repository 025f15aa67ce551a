/*
 * Writes a file or a directory tree as a tar archive, and extracts one as `docker cp` does.
 *
 * Files, directories and symbolic links are kept with their owners, modes and times of
 * modification. Sockets, pipes and devices are omitted, and hard links become separate files.
 * Functions return NULL, or an error message that the caller frees.
 */
#pragma once

#include <stdbool.h>
#include <sys/stat.h>

#include "server/base/bytes.h"

enum tar_choice { TAR_ADD, TAR_ADD_WITHOUT_CHILDREN, TAR_OMIT, TAR_STOP };

struct tar_source {
    const char *path;
    const char *name;  /* Of the entry for `path`. */
    bool follows_link; /* If `path` itself is one. */
    bool omits_times;  /* Equal trees then give equal bytes. */
    bool compresses;   /* With gzip. */
    uid_t id_max;      /* Higher owners and groups become root. 0: no limit. */
    int own_fds;       /* /proc/self/fd, opened before a chroot(). 0: that path is used. */
    /* Called before each entry is read. NULL adds all. TAR_STOP is an error. */
    enum tar_choice (*choose)(void *context, const char *path, const struct stat *status);
    /* Receives the archive in blocks of a fixed size, except the last. Returns 0 or -errno. */
    int (*write)(void *context, struct bytes block);
    void *context;
};

char *tar_pack(const struct tar_source *source);

/* Return the name for the top entry of a copy of this path: its last component, or "." if only a
 * directory's contents are meant. The caller frees the result. */
char *tar_top_name(const char *path);

/* Extract the archive from `fd`, with or without gzip. If `destination` is a directory, the entries
 * go into it. Otherwise the top entry gets that name, unless `needs_directory`. A directory never
 * replaces anything else, nor the reverse, and devices, pipes and sockets are not replaced. A file
 * gets its name only when it is complete. No entry is written outside `destination`. Changes the
 * working directory. */
struct tar_target {
    int fd;
    const char *destination;
    const char *top_name; /* Entries and hard links must stay below this name. NULL: any name. */
    bool needs_directory;
    bool keeps_owners; /* Otherwise new entries belong to this process's user. */
    bool syncs;        /* Make the result durable. */
};

char *tar_unpack(const struct tar_target *target);
