/*
 * `cais prefetch`: the process that pulls the images of one deployment for prefetch.h. Its standard
 * input is a file in memory, which has the prefetch.Job when it starts and the prefetch.Result when
 * it has ended. It ends with its agent.
 */
#pragma once

#include <sys/types.h>

#include "proto/prefetch.pb-c.h"

#define PREFETCH_COMMAND "prefetch"

struct prefetch_job {
    pid_t pid;
    int fd;
    int error; /* -errno if it could not be started. */
};

/* A failure is reported by prefetch_job_poll(). */
void prefetch_job_start(struct prefetch_job *job, const Prefetch__Job *message);

/* Return NULL while it runs. Otherwise the job is over, and the caller frees the result. */
Prefetch__Result *prefetch_job_poll(struct prefetch_job *job);

/* End a job without a result. */
void prefetch_job_kill(struct prefetch_job *job);

int prefetch_job_main(int argc, char **argv);
