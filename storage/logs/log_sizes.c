/* The space that each group takes in a log store. */
#include <stdlib.h>

#include "server/base/mem.h"
#include "storage/logs/log_store_internal.h"

struct log_sizes {
    struct open_view open[2];
    size_t count;
    struct {
        uint64_t group, bytes;
    } chunks[];
};

struct log_sizes *log_store_sizes(struct log_store *store)
{
    struct log_sizes *sizes;

    pthread_mutex_lock(&store->lock);
    sizes = mem_zeroed(1, sizeof *sizes + store->files.chunk_count * sizeof *sizes->chunks);
    sizes->open[0] = open_file_view(store->full);
    sizes->open[1] = open_file_view(store->current);
    sizes->count = store->files.chunk_count;
    for (size_t i = 0; i < sizes->count; i++) {
        const struct chunk_head *head = &store->files.chunks[i].head;

        sizes->chunks[i].group = head->group;
        sizes->chunks[i].bytes = head->lines > 0 ? head->lines_len : 0;
    }
    pthread_mutex_unlock(&store->lock);
    return sizes;
}

static uint64_t open_bytes(const struct open_view *view, uint64_t group)
{
    uint64_t bytes = 0;

    for (const struct held_batch *batch = view->first; batch; batch = open_view_next(view, batch))
        if (batch->group == group)
            bytes += batch->lines.text.len;
    return bytes;
}

uint64_t log_sizes_of(const struct log_sizes *sizes, uint64_t group)
{
    uint64_t bytes = open_bytes(&sizes->open[0], group) + open_bytes(&sizes->open[1], group);

    for (size_t i = 0; i < sizes->count; i++)
        if (sizes->chunks[i].group == group)
            bytes += sizes->chunks[i].bytes;
    return bytes;
}

void log_sizes_free(struct log_sizes *sizes)
{
    if (!sizes)
        return;
    open_file_release(sizes->open[0].file);
    open_file_release(sizes->open[1].file);
    free(sizes);
}
