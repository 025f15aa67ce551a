/*
 * Retries failed requests to registries, which may be restarting or briefly unreachable.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/images/image_internal.h"

enum { PAUSE_MS = 500, MAX_PAUSE_MS = 4000 };

/* Substrings of skopeo's messages that indicate a transient error. */
static const char *const transient_errors[] = {
    "connection refused",
    "connection reset",
    "broken pipe",
    "EOF",
    "timeout",
    "deadline exceeded",
    "no route to host",
    "network is unreachable",
    "server misbehaving", /* A DNS server failed. */
    "failure in name resolution",
    "HTTP status: 5",
    "from registry 5",
    "StatusCode: 5",
    "StatusCode: 429",
    "toomanyrequests",
};

static bool is_transient(const char *problem)
{
    for (size_t i = 0; i < sizeof transient_errors / sizeof *transient_errors; i++)
        if (strstr(problem, transient_errors[i]))
            return true;
    return false;
}

static void pause_for(const struct image_request *request, uint32_t pause_ms)
{
    uint64_t until_ms = clock_steady_ms() + pause_ms;

    while (clock_steady_ms() < until_ms)
        image_lock_pause(request);
}

bool image_source_should_retry(const struct image_source *source, struct image_retry *retry,
                               char **problem)
{
    uint64_t now_ms = clock_steady_ms();

    if (!retry->until_ms)
        *retry = (struct image_retry){.until_ms = now_ms + source->store->settings->persistence_ms,
                                      .pause_ms = PAUSE_MS};
    if (!source->reference->host || !is_transient(*problem) ||
        now_ms + retry->pause_ms > retry->until_ms)
        return false;
    free(steal(*problem));
    pause_for(source->request, retry->pause_ms);
    if (retry->pause_ms < MAX_PAUSE_MS)
        retry->pause_ms *= 2;
    return true;
}
