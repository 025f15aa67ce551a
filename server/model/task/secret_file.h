/*
 * Entries of a container's `secrets` that are mounted as files (docs/reference/secrets.md). Their
 * name is file:/PATH[?OPTION,...]. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"

#define SECRET_FILE_PREFIX        "file:"
#define SECRET_FILES_ATTRIBUTE    "cais.files" /* Of workers that can mount them. */
/* Of workers that know the formats `archive` and `image`, and the options `seed` and `label`. */
#define SECRET_ARCHIVES_ATTRIBUTE "cais.files.archives"
#define SECRET_FILE_ENTRY         "data" /* The file or directory in those two formats. */

enum {
    SECRET_FILES_MAX = 256,    /* Such entries in one container. */
    SECRET_FILES_MAX_MIB = 64, /* All files of a task, unpacked, and what it writes there. */
    SECRET_FILES_MAX_INODES = 20000,
};

enum secret_file_format {
    SECRET_FILE_PLAIN,
    SECRET_FILE_GZIP,
    SECRET_FILE_TAR,
    SECRET_FILE_ARCHIVE, /* A tar file whose SECRET_FILE_ENTRY keeps its owners, modes and times. */
    SECRET_FILE_IMAGE,   /* The same in an image, which valueFrom names in place of a secret. */
};

struct secret_file {
    char *path;
    enum secret_file_format format;
    uint32_t mode, uid, gid;
    bool has_mode, writable;
    bool seeds; /* It is not mounted, but fills the volume at its path when that is created. */
    const char **parts; /* The valueFrom of each part, in order. Borrowed from the definition. */
    size_t part_count;
};

struct secret_files {
    struct secret_file *items;
    size_t count;
};

/* Only a name of the form file:/PATH is a file. Any other sets a variable, as in ECS. */
bool secret_is_file(const Ecs__Secret *secret);
bool secret_files_are_used(const Ecs__RegisterTaskDefinitionRequest *definition);
bool secret_archives_are_used(const Ecs__RegisterTaskDefinitionRequest *definition);
/* Return the image that the entry names in place of a secret, or NULL. */
const char *secret_file_image(const Ecs__Secret *secret);
/* Return whether the name of any container's secret starts with `prefix`. */
bool secret_prefix_is_used(const Ecs__RegisterTaskDefinitionRequest *definition,
                           const char *prefix);

/* List a container's files, always in the same order. Return NULL, or an error message that the
 * caller frees. Call secret_files_fini() on *out, which must be zeroed, in both cases. */
char *secret_files_parse(const Ecs__ContainerDefinition *container, struct secret_files *out);
void secret_files_fini(struct secret_files *files);

static inline void secret_files_fini_scoped(struct secret_files *files)
{
    secret_files_fini(files);
}
