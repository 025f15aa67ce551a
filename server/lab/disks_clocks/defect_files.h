/*
 * The files in DIR/hardware: the preloaded library, and a defect table (defect_table.h) for each
 * node.
 */
#pragma once

#include <stddef.h>

#include "server/base/bytes.h"
#include "server/lab/disks_clocks/defect_table.h"
#include "server/lab/layout.h"

/* The library's contents, which deploy/cmake/preload.cmake links into the program. */
extern const struct bytes defect_library;

struct defect_files {
    const struct layout *layout;
    const char *dir;
    const char *binary;
    char *problem; /* Why the library cannot be used in this lab, or NULL if it can. */
    struct defect_table **mapped; /* Indexed by node; NULL if not created yet. */
};

/* Return NULL if the library can be used in a lab in `dir`, or a message that says why not, which
 * the caller frees. */
char *defect_files_check_dir(const char *dir);

/* Write the library file. Borrows `layout`, `dir` and `binary` until defect_files_fini(). */
void defect_files_init(struct defect_files *files, const struct layout *layout, const char *dir,
                       const char *binary);
void defect_files_fini(struct defect_files *files);

/* Return a node's table, creating it on the first call. Return NULL on failure, with the reason in
 * `problem`. */
struct defect_table *defect_files_table(struct defect_files *files, size_t node);

/* Return a counter of struct defect_hits, which is never reset. */
uint64_t defect_files_hits(const struct defect_files *files, unsigned slot, enum defect_hit kind);

/* Return a key of defect_hits.failed_syncs, or 0 after the last one. */
uint64_t defect_files_failed_sync(const struct defect_files *files, unsigned slot, size_t index);
void defect_files_clear_failed_syncs(const struct defect_files *files, unsigned slot);

/* Return the environment for a node's process: this process's, plus the library if it can be used.
 * The caller frees the array and its strings. */
char **defect_files_environment(struct defect_files *files, size_t node);
