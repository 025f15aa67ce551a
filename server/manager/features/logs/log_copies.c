/* The side of a manager that other managers' copiers query. */
#include "server/manager/features/logs/log_copies.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/log_copies.pb-c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/features/logs/log_service_internal.h"
#include "storage/logs/chunk.h"

/* ---- which lines this manager has */

struct lookup {
    struct log_line *sorted; /* Each one's `end` is its index in the request. */
    size_t count;
    uint8_t *is_held;
};

static int compare_lines(const void *a, const void *b)
{
    return log_line_compare(a, b);
}

static bool mark_line(void *context, const struct log_line *line, struct bytes text)
{
    const struct lookup *lookup = context;
    const struct log_line *found =
        bsearch(line, lookup->sorted, lookup->count, sizeof *line, compare_lines);

    (void)text;
    if (found)
        lookup->is_held[found->end] = true;
    return false;
}

/* Lines that are as old as those that were dropped count as held. Otherwise two full stores would
 * pass them back and forth. */
static void find_lines(struct log_store *store, uint64_t group, const struct log_batch *lines,
                       uint8_t *out)
{
    const uint64_t dropped_ms = log_store_dropped_until_ms(store, group);
    struct lookup lookup = {mem_copy(lines->items, lines->count * sizeof *lines->items),
                            lines->count, out};
    const struct log_search search = {.group = group,
                                      .from_ms = lines->oldest_ms,
                                      .until_ms = lines->newest_ms,
                                      .wants = mark_line,
                                      .context = &lookup};
    struct log_page page = {.max_lines = 1};

    for (size_t i = 0; i < lines->count; i++) {
        lookup.sorted[i].end = (uint32_t)i;
        out[i] = lines->items[i].time_ms <= dropped_ms;
    }
    qsort(lookup.sorted, lookup.count, sizeof *lookup.sorted, compare_lines);
    log_store_search(store, &search, &page);
    log_page_fini(&page);
    free(lookup.sorted);
}

/* ---- streams */

static bool has_stream_events(const struct log_batch *lines)
{
    for (size_t i = 0; i < lines->stream_count; i++)
        if (lines->streams[i].created_ms || lines->streams[i].deleted_ms)
            return true;
    return false;
}

/* Store the creations and deletions of streams that this manager has missed. */
static int add_stream_events(struct log_service *service, uint64_t group,
                             const struct log_batch *lines)
{
    scope(log_batch_fini) struct log_batch known = {0}, missed = {0};

    log_store_streams(service->store, group, false, &known);
    for (size_t i = 0; i < lines->stream_count; i++) {
        const struct log_stream_entry *from = &lines->streams[i];
        const struct log_stream_entry *own = log_batch_entry(&known, from->name);
        struct log_stream_entry *entry;

        if (from->created_ms <= own->created_ms && from->deleted_ms <= own->deleted_ms)
            continue;
        entry = log_batch_entry(&missed, from->name);
        entry->created_ms = from->created_ms;
        entry->deleted_ms = from->deleted_ms;
    }
    return missed.stream_count ? err_up(log_service_append(service, group, &missed)) : 0;
}

/* ---- requests */

static int unpack_chunk(const ProtobufCBinaryData *chunk, struct chunk_head *out_head,
                        struct chunk_lines *out)
{
    if (chunk->len < CHUNK_HEAD_BYTES || chunk_read_head(chunk->data, out_head) < 0 ||
        chunk_read_lines(
            out_head, (struct bytes){chunk->data + CHUNK_HEAD_BYTES, chunk->len - CHUNK_HEAD_BYTES},
            NULL, out) < 0)
        return err_new(-EPROTO);
    return 0;
}

/* Append the value of Holding.lines to `out`. */
static int handle_chunk(struct log_service *service, const Logcopy__CopyLogLines *request,
                        struct buffer *out)
{
    scope(chunk_lines_fini) struct chunk_lines chunk = {0};
    const struct log_batch *lines = &chunk.lines;
    struct chunk_head head = {0};
    uint64_t from_ms = 0;
    int r = unpack_chunk(&request->chunk, &head, &chunk);

    if (r == 0)
        r = log_service_retention(service, head.group, &from_ms);
    if (r < 0)
        return err_up(r);
    if (from_ms == UINT64_MAX)
        return err_new(-ENOENT);
    if (request->receiver)
        return err_up(log_service_append(service, head.group, lines));
    if (lines->count > 0)
        find_lines(service->store, head.group, lines, buffer_extend(out, lines->count));
    return has_stream_events(lines) ? err_up(add_stream_events(service, head.group, lines)) : 0;
}

int log_copies_answer(void *context, const struct peer_query *query, struct buffer *out)
{
    const ProtobufCMessageDescriptor *type = &logcopy__copy_log_lines__descriptor;
    scope(message_free) ProtobufCMessage *message = NULL;
    scope(buffer_fini) struct buffer held = {0};
    Logcopy__Holding holding = LOGCOPY__HOLDING__INIT;
    const Logcopy__CopyLogLines *request;
    struct log_service *service = context;
    int r;

    if (!text_equals(query->action, type->short_name))
        return -ENOSYS;
    message = protobuf_c_message_unpack(type, &unpacking, query->request.len, query->request.base);
    request = (const void *)message;
    if (!request)
        return err_new(-EPROTO);
    holding.store = service ? service->store_id : 0;
    if (!holding.store || request->sender == holding.store ||
        (request->receiver && request->receiver != holding.store))
        return err_new(-ENOENT);
    r = request->chunk.len > 0 ? handle_chunk(service, request, &held) : 0;
    if (r < 0)
        return err_up(r);
    holding.zone = service->zone;
    holding.lines = (ProtobufCBinaryData){held.len, held.base};
    peer_query_pack(&holding.base, out);
    return 0;
}
