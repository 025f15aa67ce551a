/*
 * Runs restic on the repository of a job.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"
#include "server/worker/volumes/jobs/backup/environment.h"
#include "server/worker/volumes/jobs/step.h"

#define RESTIC_HOST_PREFIX "cais:"

enum restic_outcome {
    RESTIC_FAILED = 1,
    RESTIC_NO_REPOSITORY,
    RESTIC_LOCKED,     /* Another restic had the repository for longer than `lock_wait_ms`. */
    RESTIC_INCOMPLETE, /* A backup has saved a snapshot, but could not read some files. */
};

struct restic {
    const struct step *step;
    struct environment environment;
    char *host_option; /* --host=…, which selects the volume's snapshots. */
    char *cache_option;
    uint64_t lock_wait_ms;
    uint64_t stall_ms; /* A run that neither computes nor moves data for this long is killed. */
    struct buffer output, errors; /* Of the last run. */
    char *problem;                /* Why the last run failed, without secrets; or NULL. */
};

/* Call restic_fini() also after a failure. */
char *restic_init(struct restic *restic, const struct step *step);
/* The same for another repository than the plan's. */
char *restic_init_at(struct restic *restic, const struct step *step, const char *repository);
void restic_fini(struct restic *restic);

/* Run restic with arguments that end with NULL. It is killed if the step is cancelled.
 * Returns 0 or an outcome. */
int restic_run(struct restic *restic, const char *const *arguments);

#define RESTIC_RUN(restic, ...) restic_run((restic), (const char *const[]){__VA_ARGS__, NULL})

static inline void restic_fini_scoped(struct restic *restic)
{
    restic_fini(restic);
}
