/*
 * The list of scenarios for one `cais lab run`. They are collected from file and directory
 * arguments, and all are parsed before any of them runs.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "server/lab/rehearsal/scenario.h"

enum { PLAYLIST_MAX = 256 };

struct playlist_entry {
    char *file;
    char *text;
    char *description; /* The comment at the top of the file, or NULL. */
    struct scenario *scenario;
    /* With `inode`, identifies the file, so that a file given twice runs only once. */
    dev_t device;
    ino_t inode;
};

/* Set the first three fields and zero the rest. */
struct playlist {
    const char *program;
    /* This and the next field are passed to scenario_read(). */
    const struct layout_options *options;
    bool lab_is_running;

    struct playlist_entry entries[PLAYLIST_MAX];
    size_t count;
    bool has_directory;
};

/* Add a file, or a directory's *.lab files in name order. On failure, prints an error for each bad
 * file and returns false. */
bool playlist_add(struct playlist *playlist, const char *path);
void playlist_fini(struct playlist *playlist);

/* Return whether `name` ends with .lab. */
bool playlist_is_scenario(const char *name);
