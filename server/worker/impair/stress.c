#include "server/worker/impair/stress.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/rng.h"
#include "server/system/clock.h"
#include "server/system/procfs.h"
#include "server/worker/impair/process_table.h"
#include "server/worker/runtime/cgroup.h"
#include "storage/files/file.h"

enum {
    PERIOD_US = 100000, /* The same as the period of cgroup CPU quotas. */
    US_PER_S = 1000000,
    NS_PER_US = 1000,
    BLOCK_BYTES = 128 << 10,
    BLOCKS_PER_SYNC = 8,
};

/* This function and the next return NULL, or an error message that the caller frees. */

static char *join_cgroups(const struct victim *victim)
{
    const Supervise__Spec *spec = victim->spec;
    char name[PROCFS_NAME_SIZE];

    for (size_t i = 0; i < spec->n_cgroups; i++) {
        scope(text_free) char *dir = cgroup_of_container(
            spec->cgroups[i], *spec->cgroup_path ? victim->containers[0]->name : "");
        int r = cgroup_join(dir);

        if (r < 0)
            return mem_format("its control group cannot be joined: %s", strerror(-r));
    }
    cgroup_prefer_for_oom_kill();
    snprintf(name, sizeof name, STRESS_NAME, (int)victim_pid(victim, 0));
    prctl(PR_SET_NAME, name);
    return NULL;
}

static char *start_threads(unsigned count, void *(*work)(void *), void *context)
{
    for (unsigned i = 0; i < count; i++) {
        pthread_t thread;
        int error = pthread_create(&thread, NULL, work, context);

        if (error)
            return mem_format("a thread cannot be started: %s", strerror(error));
        pthread_detach(thread);
    }
    return NULL;
}

/* ---- CPU */

static void *burn(void *context)
{
    const uint64_t *busy_us = context;

    for (;;) {
        uint64_t next_us = clock_read_us(CLOCK_MONOTONIC) + PERIOD_US;
        uint64_t enough_us = clock_read_us(CLOCK_THREAD_CPUTIME_ID) + *busy_us;
        const struct timespec next = {(time_t)(next_us / US_PER_S),
                                      (long)(next_us % US_PER_S * NS_PER_US)};

        while (clock_read_us(CLOCK_THREAD_CPUTIME_ID) < enough_us)
            continue;
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &next, NULL);
    }
    return NULL;
}

/* Return the CPU time that the task may use per period. Without a control group nothing would
 * protect other tasks, so it counts as having one core. */
static uint64_t budget_us(const Supervise__Spec *spec)
{
    scope(text_free) char *path = NULL;
    uint64_t all_us = (uint64_t)uv_available_parallelism() * PERIOD_US;
    char text[64];
    long quota_us;

    if (spec->n_cgroups == 0)
        return PERIOD_US;
    path = mem_format("%s/cpu.%s", spec->cgroups[0], spec->n_cgroups == 1 ? "max" : "cfs_quota_us");
    if (file_read_text(path, text, sizeof text) < 0)
        return PERIOD_US;
    quota_us = strtol(text, NULL, 10); /* 0 for "max". */
    return quota_us > 0 && (uint64_t)quota_us < all_us ? (uint64_t)quota_us : all_us;
}

char *stress_cpu(const struct victim *victim, const Impair__CpuStress *fault)
{
    uint64_t budget = budget_us(victim->spec), *busy_us;
    unsigned threads = fault->workers ?: (unsigned)((budget + PERIOD_US - 1) / PERIOD_US);
    char *problem = join_cgroups(victim);

    if (problem)
        return problem;
    busy_us = mem_new(uint64_t); /* The threads use this until the process exits. */
    *busy_us = (budget / threads < PERIOD_US ? budget / threads : PERIOD_US) * fault->percent / 100;
    return start_threads(threads, burn, busy_us);
}

/* ---- the disk */

struct scratch {
    int fd;
    uint64_t blocks;
};

/* If the disk fills up, wait and retry instead of stopping. */
static void *churn(void *context)
{
    const struct scratch *scratch = context;
    uint8_t *block = mem_new_array(uint8_t, BLOCK_BYTES);
    struct rng rng;

    rng_seed(&rng, (uint64_t)gettid());
    for (size_t i = 0; i < BLOCK_BYTES; i++) /* A file system may compress zeroes. */
        block[i] = (uint8_t)rng_next(&rng);
    for (;;) {
        off_t at = 0;
        bool works = true;

        for (int i = 0; i < BLOCKS_PER_SYNC && works; i++) {
            at = (off_t)(rng_next(&rng) % scratch->blocks) * BLOCK_BYTES;
            works = pwrite(scratch->fd, block, BLOCK_BYTES, at) == BLOCK_BYTES;
        }
        works = works && fdatasync(scratch->fd) == 0 &&
                posix_fadvise(scratch->fd, 0, 0, POSIX_FADV_DONTNEED) == 0 &&
                pread(scratch->fd, block, BLOCK_BYTES, at) == BLOCK_BYTES;
        if (!works)
            usleep(PERIOD_US);
    }
    return NULL;
}

char *stress_io(const struct victim *victim, const Impair__IoStress *fault)
{
    char *problem = join_cgroups(victim);
    struct statvfs disk;
    uint64_t bytes;
    int fd;

    if (problem)
        return problem;
    if (statvfs(victim->dir, &disk) < 0)
        return mem_format("its disk cannot be measured: %s", strerror(errno));
    bytes = (uint64_t)disk.f_bavail * disk.f_frsize / 100 * fault->percent;
    if (bytes < BLOCK_BYTES)
        return mem_string("its disk has no space for a file");
    if (bytes > STRESS_FILE_BYTES_MAX)
        bytes = STRESS_FILE_BYTES_MAX;
    fd = open(victim->dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0)
        return mem_format("cannot create a file on its disk: %s", strerror(errno));
    return start_threads(
        fault->workers, churn,
        mem_copy(&(struct scratch){fd, bytes / BLOCK_BYTES}, sizeof(struct scratch)));
}
