#include "server/manager/features/logs/log_writers.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"

enum { WRITERS_MAX = 16384 }; /* Further writers are not waited for. */

/* A worker that writes to one group. */
struct writer {
    char *worker_id;
    uint64_t group;
    uint64_t complete_ms; /* UINT64_MAX if it has nothing more for now. */
    uint64_t seen_ms;     /* When it last sent lines of this group. */
};

struct log_writers {
    pthread_mutex_t lock;
    struct writer *items;
    size_t count;
};

struct log_writers *log_writers_new(void)
{
    struct log_writers *writers = mem_new(struct log_writers);

    must_succeed(pthread_mutex_init(&writers->lock, NULL));
    return writers;
}

void log_writers_free(struct log_writers *writers)
{
    if (!writers)
        return;
    for (size_t i = 0; i < writers->count; i++)
        free(writers->items[i].worker_id);
    free(writers->items);
    pthread_mutex_destroy(&writers->lock);
    free(writers);
}

/* A writer also expires if the clock was set back. */
static bool is_expired(const struct writer *writer, uint64_t now_ms)
{
    return writer->seen_ms + LOG_WAIT_MAX_MS < now_ms || now_ms + LOG_WAIT_MAX_MS < writer->seen_ms;
}

static void touch_writer(struct log_writers *writers, const char *worker_id, uint64_t group,
                         uint64_t now_ms)
{
    for (size_t i = 0; i < writers->count; i++) {
        struct writer *writer = &writers->items[i];

        if (writer->group == group && strcmp(writer->worker_id, worker_id) == 0) {
            writer->seen_ms = now_ms;
            return;
        }
    }
    if (writers->count == WRITERS_MAX)
        return;
    writers->items = mem_resize(writers->items, writers->count + 1, sizeof *writers->items);
    writers->items[writers->count++] =
        (struct writer){.worker_id = mem_string(worker_id), .group = group, .seen_ms = now_ms};
}

void log_writers_update(struct log_writers *writers, const struct log_progress *progress,
                        uint64_t now_ms)
{
    pthread_mutex_lock(&writers->lock);
    for (size_t i = 0; i < progress->group_count; i++)
        touch_writer(writers, progress->worker_id, progress->groups[i], now_ms);
    for (size_t i = writers->count; i-- > 0;) {
        struct writer *writer = &writers->items[i];

        if (is_expired(writer, now_ms)) {
            free(writer->worker_id);
            *writer = writers->items[--writers->count];
        } else if (strcmp(writer->worker_id, progress->worker_id) == 0) {
            writer->complete_ms = progress->complete_ms > 0 ? progress->complete_ms : UINT64_MAX;
        }
    }
    pthread_mutex_unlock(&writers->lock);
}

uint64_t log_writers_complete_ms(struct log_writers *writers, uint64_t group, uint64_t now_ms)
{
    uint64_t ms = UINT64_MAX;

    pthread_mutex_lock(&writers->lock);
    for (size_t i = 0; i < writers->count; i++) {
        const struct writer *writer = &writers->items[i];

        if (writer->group != group || is_expired(writer, now_ms))
            continue;
        ms = writer->complete_ms < ms ? writer->complete_ms : ms;
        ms = now_ms - LOG_LATENCY_MS < ms ? now_ms - LOG_LATENCY_MS : ms;
    }
    pthread_mutex_unlock(&writers->lock);
    return ms > now_ms - LOG_WAIT_MAX_MS ? ms : now_ms - LOG_WAIT_MAX_MS;
}
