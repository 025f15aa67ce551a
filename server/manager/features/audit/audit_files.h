/*
 * The files of an audit trail (audit_trail.h): their names, sizes, time spans, rotation and
 * encryption. Not thread-safe.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/encryption/file_keys.h"

struct audit_file {
    uint64_t number;
    uint64_t bytes;
    uint64_t plain_bytes; /* The limits apply to this, so that compression slows no lookup. */
    /* Time span of its records; 0 and UINT64_MAX if not known yet. */
    uint64_t oldest_ms, newest_ms;
};

struct audit_files {
    char *dir;
    uint64_t max_bytes, file_bytes;
    struct audit_file *items; /* Sorted by number. The last one is being written. */
    size_t count;
    int fd;             /* Descriptor of the last file; -1 if it is not open. */
    uint64_t allocated; /* Bytes of that file that have disk blocks, also beyond its end. */
    struct file_keys keys;
    bool were_converted; /* Offsets from before they were opened are invalid. */
};

/* Create the directory, scan the existing files, and encrypt or decrypt them as `keys` requires. */
int audit_files_open(const char *dir, uint64_t max_bytes, struct file_keys keys,
                     struct audit_files *out);
void audit_files_close(struct audit_files *files);

/* Append complete lines, whose records lie in this time span. They must fit in one file. */
int audit_files_append(struct audit_files *files, struct bytes lines, uint64_t oldest_ms,
                       uint64_t newest_ms);

/* The caller frees the result. */
char *audit_file_path(const struct audit_files *files, uint64_t number);
