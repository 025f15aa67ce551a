/*
 * The file names of scheduled backups, which tell a manager which files it may remove:
 *
 *     cais-CLUSTER-20261226T120000Z-MANAGER.backup
 *
 * CLUSTER is the cluster's id, and the time is the backup's start in UTC. A file has the suffix
 * ".part" until it is verified. An interim copy (interim_copy.h) lacks "-MANAGER", and so sorts
 * after the others of its second. Files with any other name belong to someone else.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BACKUP_DRAFT   ".part"
#define BACKUP_INTERIM "" /* In place of a manager's name. */

/* The caller frees the result. */
char *backup_name(const char *cluster, const char *manager, uint64_t made_ms);

/* Return the time in the name of one of this cluster's backups. */
uint64_t backup_name_time_ms(const char *cluster, const char *name);

struct name_list {
    char **names;
    size_t count;
};

/* Remove one name; the last one takes its place. */
void name_list_drop(struct name_list *list, size_t index);

/* This cluster's backup files in a directory. Set the first two fields and zero the rest. */
struct backup_names {
    const char *cluster;
    const char *manager; /* NULL matches all managers, but not BACKUP_INTERIM. */
    struct name_list complete, drafts;
};

/* Add a copy of `name` if it matches. */
void backup_names_add(struct backup_names *names, const char *name);
void backup_names_fini(struct backup_names *names);

/* Sort the complete backups so that those to keep come first: `newest`, regardless of other
 * managers' clocks, and then newer before older. Returns false if `newest` is not among them. */
bool backup_names_rank(struct backup_names *names, const char *newest);

static inline void backup_names_fini_scoped(struct backup_names *names)
{
    backup_names_fini(names);
}
