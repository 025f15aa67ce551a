/*
 * The shared volumes on a simulated worker's disk. They survive a loss of power.
 *
 * A directory's contents are a version number, which each write increments. Every change is
 * reported as FACT_DIRECTORY.
 */
#pragma once

#include "tests/sim/fact.h"
#include "tests/sim/idmap.h"

struct sim_directory {
    char name[40];
    uint64_t version; /* 0: it does not exist. */
    unsigned users;   /* Tasks that have it in their definition, and have not ended. */
    /* The temporary directory of the job that last copied to this worker. */
    uint64_t incoming_job, incoming_version;
    /* For sim_standby.h. */
    uint64_t state_version, installed_job;
    uint64_t round_version, round_end_ms; /* Of its latest standing round. */
    const void *standby_source;           /* The worker whose states it accepts, or NULL. */
};

struct sim_volumes {
    struct idmap directories; /* struct sim_directory, by name. Set its size. */
    void (*report)(void *context, struct fact fact);
    void *context;
    bool is_unmounted; /* The worker sees no directory, although they are on the disk. */
};

/* Return the entry for this name, which is added if it is new. It is valid until idmap_fini(). */
struct sim_directory *sim_volumes_entry(struct sim_volumes *volumes, const char *name);

static inline bool sim_volumes_has(const struct sim_volumes *volumes,
                                   const struct sim_directory *directory)
{
    return directory->version != 0 && !volumes->is_unmounted;
}

/* Write to a directory as a task, which creates it if it does not exist. */
void sim_volumes_write(struct sim_volumes *volumes, struct sim_directory *directory,
                       struct fact_id task_id);

/* Replace a directory with another version, or delete it with version 0. */
void sim_volumes_replace(struct sim_volumes *volumes, struct sim_directory *directory,
                         uint64_t version);

/* The same for a failover, which gives up the newest writes. */
void sim_volumes_fail_over(struct sim_volumes *volumes, struct sim_directory *directory,
                           uint64_t version);

/* Give a directory a name that none has had yet. Only the new name is reported. */
void sim_volumes_rename(struct sim_volumes *volumes, struct sim_directory *directory,
                        const char *name);
