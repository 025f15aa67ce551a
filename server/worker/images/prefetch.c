#include "server/worker/images/prefetch.h"

#include <string.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/sorted.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/images/prefetch_job.h"
#include "server/worker/session/watch_client.h"

enum {
    POLL_MS = 5000,
    JOB_POLL_MS = 100,
    FIRST_RETRY_MS = 10 * 1000,  /* After a failed job. It doubles up to REFRESH_MS. */
    REFRESH_MS = 10 * 60 * 1000, /* Well below the hour after which a full disk drops an image. */
};

/* A deployment that has had a job. */
struct entry {
    uint64_t deployment;
    Prefetch__Result *result;
    uint64_t due_ms, retry_ms;
};

struct prefetch {
    struct prefetch_config config;
    struct watch_client *watch;
    struct entry *entries;
    size_t entry_count;
    size_t wanted_count; /* The deployments in the last response, with or without an entry. */
    struct prefetch_job job;
    uint64_t job_deployment;
    char *job_service;
};

static bool is_ready(const struct entry *entry)
{
    return entry->result && !*entry->result->problem;
}

static struct entry *find_or_add(struct prefetch *prefetch, uint64_t deployment)
{
    for (size_t i = 0; i < prefetch->entry_count; i++)
        if (prefetch->entries[i].deployment == deployment)
            return &prefetch->entries[i];
    prefetch->entries =
        mem_grow(prefetch->entries, prefetch->entry_count, sizeof *prefetch->entries);
    prefetch->entries[prefetch->entry_count] = (struct entry){.deployment = deployment};
    return &prefetch->entries[prefetch->entry_count++];
}

/* Sorts `wanted`. */
static void keep_only(struct prefetch *prefetch, uint64_t *wanted, size_t count)
{
    size_t kept = 0;

    if (count > 1)
        qsort(wanted, count, sizeof *wanted, numbers_compare);
    for (size_t i = 0; i < prefetch->entry_count; i++) {
        const struct entry *entry = &prefetch->entries[i];

        if (count && bsearch(&entry->deployment, wanted, count, sizeof *wanted, numbers_compare))
            prefetch->entries[kept++] = *entry;
        else
            message_free((ProtobufCMessage *)entry->result);
    }
    prefetch->entry_count = kept;
    prefetch->wanted_count = count;
}

/* ---- the budget */

static int compare_digests(const void *left, const void *right)
{
    const Prefetch__Stored *const *a = left, *const *b = right;

    return strcmp((*a)->digest, (*b)->digest);
}

/* Fill in the other deployments' images, and the space that they leave. The caller frees the array
 * job->kept, which borrows the digests. */
static void set_space_limits(const struct prefetch *prefetch, const struct entry *own,
                             Prefetch__Job *job)
{
    const Prefetch__Stored **images = NULL;
    size_t count = 0;

    for (size_t i = 0; i < prefetch->entry_count; i++) {
        const Prefetch__Result *result = prefetch->entries[i].result;

        for (size_t j = 0; result && result != own->result && j < result->n_images; j++) {
            images = mem_grow(images, count, sizeof(Prefetch__Stored *));
            images[count++] = result->images[j];
        }
    }
    if (count > 1)
        qsort(images, count, sizeof(Prefetch__Stored *), compare_digests);
    job->room_bytes = prefetch->config.budget_bytes;
    job->kept = mem_new_array(char *, count);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && compare_digests(&images[i - 1], &images[i]) == 0)
            continue;
        job->kept[job->n_kept++] = images[i]->digest;
        job->room_bytes -= MIN(images[i]->size_bytes, job->room_bytes);
    }
    free(images);
}

/* ---- jobs */

static void start_job(struct prefetch *prefetch, Prefetch__Order *order)
{
    const struct prefetch_config *config = &prefetch->config;
    const struct entry *entry = find_or_add(prefetch, order->deployment);
    Prefetch__Job job = PREFETCH__JOB__INIT;

    job.order = order;
    job.dir = (char *)config->dir;
    job.secrets_dir = (char *)(config->secrets_dir ? config->secrets_dir : "");
    job.api = (char *)(config->api ? config->api : "");
    set_space_limits(prefetch, entry, &job);
    job.refused_bytes = entry->result ? entry->result->refused_bytes : 0;
    prefetch->job_deployment = order->deployment;
    prefetch->job_service = mem_string(order->service);
    prefetch_job_start(&prefetch->job, &job);
    free(job.kept);
    watch_client_wake(prefetch->watch, JOB_POLL_MS);
}

/* Takes ownership of `result`. Only changes are logged. */
static void end_job(struct prefetch *prefetch, Prefetch__Result *result)
{
    scope(text_free) char *service = steal(prefetch->job_service);
    struct entry *entry = find_or_add(prefetch, prefetch->job_deployment);

    if (*result->problem && (!entry->result || is_ready(entry)))
        log_warning("images.prefetch_failed service=%s error=\"%s\"", service, result->problem);
    if (!*result->problem && !is_ready(entry) && result->n_images > 0)
        log_info("images.prefetched service=%s", service);
    message_free((ProtobufCMessage *)entry->result);
    entry->result = result;
    entry->retry_ms =
        is_ready(entry) ? 0 : MIN(MAX(2 * entry->retry_ms, FIRST_RETRY_MS), REFRESH_MS);
    entry->due_ms = clock_steady_ms() + (is_ready(entry) ? REFRESH_MS : entry->retry_ms);
}

static void poll_job(void *context)
{
    struct prefetch *prefetch = context;
    Prefetch__Result *result;

    if (!prefetch->job_service)
        return;
    result = prefetch_job_poll(&prefetch->job);
    if (result)
        end_job(prefetch, result);
    else
        watch_client_wake(prefetch->watch, JOB_POLL_MS);
}

/* ---- polling the leader */

static bool on_result(void *context, struct watch_result *result)
{
    struct prefetch *prefetch = context;
    Prefetch__PrefetchResponse *response = (Prefetch__PrefetchResponse *)result->response;

    if (!response || response->outcome != WORKER__OUTCOME__OK)
        return false;
    keep_only(prefetch, response->deployments, response->n_deployments);
    if (response->order && !prefetch->job_service)
        start_job(prefetch, response->order);
    else
        watch_client_pause(prefetch->watch, POLL_MS);
    return true;
}

static void call(struct prefetch *prefetch)
{
    Prefetch__PrefetchRequest request = PREFETCH__PREFETCH_REQUEST__INIT;
    uint64_t now_ms = clock_steady_ms();

    request.worker_id = prefetch->config.identity->worker_id;
    request.session = prefetch->config.identity->session;
    request.handled = mem_new_array(uint64_t, prefetch->entry_count);
    for (size_t i = 0; i < prefetch->entry_count; i++)
        if (now_ms < prefetch->entries[i].due_ms)
            request.handled[request.n_handled++] = prefetch->entries[i].deployment;
    watch_client_call(prefetch->watch, &request.base, POLL_MS);
    free(request.handled);
}

void prefetch_turn(struct prefetch *prefetch, bool is_registered)
{
    watch_client_set_registered(prefetch->watch, is_registered);
    if (!prefetch->job_service && watch_client_state(prefetch->watch) == WATCH_DUE)
        call(prefetch);
}

uint32_t prefetch_missing_count(const struct prefetch *prefetch)
{
    size_t ready_count = 0;

    if (!prefetch)
        return 0;
    for (size_t i = 0; i < prefetch->entry_count; i++)
        ready_count += is_ready(&prefetch->entries[i]);
    return (uint32_t)(prefetch->wanted_count - MIN(ready_count, prefetch->wanted_count));
}

struct prefetch *prefetch_open(uv_loop_t *loop, const struct prefetch_config *config)
{
    struct prefetch *prefetch = mem_new(struct prefetch);
    const struct watch_client_config watch = {.link = config->link,
                                              .path = "/worker.Dispatcher/Prefetch",
                                              .response = &prefetch__prefetch_response__descriptor,
                                              .first_retry_ms = POLL_MS,
                                              .max_retry_ms = POLL_MS,
                                              .resume = WATCH_KEEP_BACKOFF,
                                              .on_result = on_result,
                                              .on_wake = poll_job,
                                              .context = prefetch};

    prefetch->config = *config;
    prefetch->watch = watch_client_open(loop, &watch);
    return prefetch;
}

void prefetch_close(struct prefetch *prefetch)
{
    if (!prefetch)
        return;
    watch_client_close(prefetch->watch);
    if (prefetch->job_service)
        prefetch_job_kill(&prefetch->job);
    keep_only(prefetch, NULL, 0);
    free(prefetch->entries);
    free(prefetch->job_service);
    free(prefetch);
}
