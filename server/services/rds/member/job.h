/*
 * Runs the slow work of a member's phase in a child process, so that work that hangs does not delay
 * a vote. A fence or a power cut may end a job at any point.
 */
#pragma once

#include <sys/types.h>

#include "server/services/rds/member/setup.h"
#include "server/services/rds/member/step.h"

/* The caller sets the pointers, and zeroes the rest. In the child, `member` stays as it was. */
struct job {
    const struct setup *setup;
    const struct member *member;
    pid_t pid; /* Also its process group, or 0. */
    int fd;    /* The pipe for its events, while there is a job. */
};

/* Start the job of the member's phase. No other may run. */
void job_start(struct job *job);

/* Kill the job, if there is one. None of its processes and events remains. */
void job_stop(struct job *job);

/* Get its next event, without a time, if one has arrived. The last is MEMBER_JOB_ENDED. */
bool job_receive(struct job *job, struct member_event *out);

/* Return the history that the last inspection has read. The caller frees the result. */
char *job_inspected_history(const struct setup *setup);

/* Empty the trash in a process that no fence stops. */
void job_empty_trash(const struct setup *setup);

/* ---- in the child */

void job_send(const struct job *job, struct member_event event);

/* Sleep between two polls of PostgreSQL. The first rounds are quick, because a failover waits. */
void job_pause(unsigned round);

/* The jobs of the phases: lead.c, follow.c and repair.c. */
enum member_outcome job_promote(const struct job *job);
enum member_outcome job_lead(const struct job *job);
enum member_outcome job_inspect(const struct job *job);
enum member_outcome job_watch_standby(const struct job *job);
enum member_outcome job_create(const struct job *job);
enum member_outcome job_unlock(const struct job *job);
enum member_outcome job_copy(const struct job *job);
enum member_outcome job_rewind(const struct job *job);
