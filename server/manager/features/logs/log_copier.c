/* The controller that checks a manager's own lines, and sends those that lack a copy. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/log_copies.pb-c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/features/logs/log_copies.h"
#include "server/manager/features/logs/log_service_internal.h"
#include "server/system/log.h"
#include "server/system/random_bytes.h"
#include "storage/files/file.h"
#include "storage/logs/chunk.h"

enum {
    POLL_MS = 5000,
    LOST_AFTER_MS = 600000, /* A manager that is silent for this long counts as lost. */
    SLICE_LINES = 16384,
    SLICE_BYTES = 512 << 10,
    PAUSE_FACTOR = 3, /* A step is followed by a pause of this many times its duration. */
    PROGRESS_BYTES = 4096,
};

/* Another manager's store, which may hold the only other copy of lines that were checked. */
struct copy_peer {
    uint64_t manager, store;
    uint64_t seen_ms; /* 0: not since this manager started. */
    bool responds;
};

struct log_copier {
    struct controller controller;
    struct log_service *service;
    char *path;
    struct copy_peer peers[LIMIT_MANAGERS];
    size_t peer_count;
    uint64_t started_ms, step_ms; /* When the first and the current step started. */
    bool is_busy;                 /* A request is under way. */

    struct log_position position; /* Of the current chunk, or where to search for the next. */
    bool has_chunk;
    uint64_t group;
    struct chunk_lines chunk;
    size_t next_line, slice_end; /* The chunk's lines before next_line are done. */
    struct log_batch slice;
    size_t sending_count, sent_count;
};

static struct log_copier *copier_of(struct controller *controller)
{
    return list_entry(controller, struct log_copier, controller);
}

/* ---- progress */

static int save_progress(const struct log_copier *copier)
{
    Logcopy__Progress progress = LOGCOPY__PROGRESS__INIT;
    Logcopy__Peer peers[LIMIT_MANAGERS], *pointers[LIMIT_MANAGERS];
    scope(buffer_fini) struct buffer packed = {0};
    int r;

    progress.store = copier->service->store_id;
    progress.next_file = copier->position.file;
    progress.peers = pointers;
    progress.n_peers = copier->peer_count;
    for (size_t i = 0; i < copier->peer_count; i++) {
        logcopy__peer__init(pointers[i] = &peers[i]);
        peers[i].manager = copier->peers[i].manager;
        peers[i].store = copier->peers[i].store;
    }
    peer_query_pack(&progress.base, &packed);
    r = file_replace(copier->path, buffer_bytes(&packed), 0600, FILE_FDATASYNC);
    if (r < 0)
        log_warning("logs.progress_unsaved error=\"%s\"", strerror(-r));
    return err_up(r);
}

/* Without its file, the store gets a new id, which makes all managers check their lines again. */
static void load_progress(struct log_copier *copier)
{
    scope(buffer_fini) struct buffer packed = {0};
    scope(message_free) ProtobufCMessage *message =
        file_read(copier->path, PROGRESS_BYTES, &packed) == 0
            ? protobuf_c_message_unpack(&logcopy__progress__descriptor, &unpacking, packed.len,
                                        packed.base)
            : NULL;
    const Logcopy__Progress *progress = (const void *)message;
    uint64_t id;

    if (progress && progress->store && progress->n_peers <= LIMIT_MANAGERS) {
        copier->service->store_id = progress->store;
        copier->position.file = progress->next_file;
        for (; copier->peer_count < progress->n_peers; copier->peer_count++)
            copier->peers[copier->peer_count] =
                (struct copy_peer){.manager = progress->peers[copier->peer_count]->manager,
                                   .store = progress->peers[copier->peer_count]->store};
    } else if (random_bytes(&id, sizeof id) == 0) {
        copier->service->store_id = id | 1;
        (void)save_progress(copier);
    }
}

/* ---- the other managers */

/* The responses to a request, in the order of the inquiry's parts. NULL: there was none. */
struct holdings {
    const struct inquiry *inquiry;
    Logcopy__Holding *items[LIMIT_MANAGERS];
};

static void holdings_init(struct holdings *out, const struct inquiry *inquiry)
{
    *out = (struct holdings){.inquiry = inquiry};
    for (size_t i = 0; i < inquiry->part_count; i++)
        if (inquiry->parts[i].has_answered)
            out->items[i] = logcopy__holding__unpack(&unpacking, inquiry->parts[i].response.len,
                                                     inquiry->parts[i].response.base);
}

static void holdings_fini(struct holdings *holdings)
{
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        message_free((ProtobufCMessage *)holdings->items[i]);
}

/* Return whether the peer's store is gone: its manager was removed, has another store, or has long
 * been silent. */
static bool is_lost(const struct log_copier *copier, const struct copy_peer *peer,
                    const struct holdings *holdings)
{
    const uint64_t seen_ms = peer->seen_ms ?: copier->started_ms;

    for (size_t i = 0; i < holdings->inquiry->part_count; i++)
        if (holdings->inquiry->parts[i].manager == peer->manager)
            return holdings->items[i] ? holdings->items[i]->store != peer->store
                                      : copier->controller.now_ms - seen_ms > LOST_AFTER_MS;
    return true;
}

static bool forget_lost_peers(struct log_copier *copier, const struct holdings *holdings)
{
    const size_t before = copier->peer_count;

    for (size_t i = before; i-- > 0;)
        if (is_lost(copier, &copier->peers[i], holdings))
            copier->peers[i] = copier->peers[--copier->peer_count];
    return copier->peer_count < before;
}

static struct copy_peer *find_peer(struct log_copier *copier, uint64_t manager)
{
    for (size_t i = 0; i < copier->peer_count; i++)
        if (copier->peers[i].manager == manager)
            return &copier->peers[i];
    return NULL;
}

/* Return whether a store was lost, so that the check starts again. The newest lines are only
 * checked once their file is finished, so that is hastened when a manager is lost or returns. */
static bool update_peers(struct log_copier *copier, const struct holdings *holdings)
{
    const bool has_lost = forget_lost_peers(copier, holdings);
    const size_t known_count = copier->peer_count;
    bool has_returned = false;

    for (size_t i = 0; i < holdings->inquiry->part_count; i++) {
        const uint64_t manager = holdings->inquiry->parts[i].manager;
        const Logcopy__Holding *holding = holdings->items[i];
        struct copy_peer *peer = find_peer(copier, manager);

        if (!peer && holding && copier->peer_count < LIMIT_MANAGERS) {
            peer = &copier->peers[copier->peer_count++];
            *peer = (struct copy_peer){.manager = manager, .store = holding->store};
        }
        if (!peer)
            continue;
        has_returned |= holding && !peer->responds;
        peer->responds = holding != NULL;
        if (holding)
            peer->seen_ms = copier->controller.now_ms;
    }
    if (has_lost) {
        copier->position = (struct log_position){0};
        copier->has_chunk = false;
    }
    if (has_lost || copier->peer_count > known_count)
        (void)save_progress(copier);
    if (has_lost || has_returned)
        log_service_finish_soon(copier->service);
    return has_lost;
}

static bool is_in_other_zone(const struct log_copier *copier, const Logcopy__Holding *holding)
{
    return holding && !text_equals(holding->zone, copier->service->zone);
}

/* Drop the responses whose copies do not count. A copy in this manager's zone counts only if no
 * other zone has responded. */
static void keep_best_holdings(const struct log_copier *copier, struct holdings *holdings)
{
    bool has_other_zone = false;

    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        has_other_zone |= is_in_other_zone(copier, holdings->items[i]);
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        if (holdings->items[i] &&
            (holdings->items[i]->lines.len != copier->slice.count ||
             (has_other_zone && !is_in_other_zone(copier, holdings->items[i]))))
            message_free((ProtobufCMessage *)steal(holdings->items[i]));
}

/* Return the store that gets the missing lines, or 0. It changes with the chunk. */
static uint64_t choose_receiver(const struct log_copier *copier, const struct holdings *holdings)
{
    const size_t count = holdings->inquiry->part_count;

    for (size_t i = 0; i < count; i++) {
        const Logcopy__Holding *holding =
            holdings->items[(copier->position.file + copier->position.at + i) % count];

        if (holding)
            return holding->store;
    }
    return 0;
}

/* ---- slices of chunks */

static void copy_line(struct log_batch *to, const struct log_batch *from, size_t index,
                      bool has_text)
{
    struct log_line line = from->items[index];

    line.stream = log_batch_stream(to, from->streams[line.stream].name);
    log_batch_add(to, &line, has_text ? log_batch_text(from, index) : (struct bytes){0});
}

static void move_to_next_chunk(struct log_copier *copier)
{
    copier->has_chunk = false;
    copier->position.at++;
}

/* Return false if all finished files are done. */
static bool read_chunk(struct log_copier *copier)
{
    const struct log_position before = copier->position;

    copier->next_line = 0;
    copier->has_chunk = log_store_read_next(copier->service->store, &copier->position,
                                            &copier->group, &copier->chunk);
    if (copier->position.file != before.file)
        (void)save_progress(copier);
    return copier->has_chunk;
}

/* Collect the chunk's next lines, except those that have expired or were deleted. */
static void fill_slice(struct log_copier *copier, uint64_t from_ms)
{
    const struct log_batch *lines = &copier->chunk.lines;
    scope(log_batch_fini) struct log_batch deleted = {0};
    struct log_batch *slice = &copier->slice;
    size_t i = copier->next_line;

    log_store_streams(copier->service->store, copier->group, true, &deleted);
    for (; i < lines->count && slice->count < SLICE_LINES && slice->text.len < SLICE_BYTES; i++) {
        const struct log_line *line = &lines->items[i];
        const char *stream = lines->streams[line->stream].name;

        if (line->time_ms >= from_ms &&
            line->ingested_ms > log_batch_entry(&deleted, stream)->deleted_ms)
            copy_line(slice, lines, i, true);
    }
    copier->slice_end = i;
}

/* ---- steps */

static void end_step(struct log_copier *copier, bool has_more)
{
    const uint64_t now_ms = copier->controller.now_ms;

    copier->is_busy = false;
    copier->controller.due_ms =
        now_ms + (has_more ? PAUSE_FACTOR * (now_ms - copier->step_ms) + 1 : POLL_MS);
}

static void end_slice(struct log_copier *copier)
{
    copier->next_line = copier->slice_end;
    if (copier->next_line == copier->chunk.lines.count)
        move_to_next_chunk(copier);
    end_step(copier, true);
}

/* `lines` is NULL to find out only which managers respond. */
static void send_request(struct log_copier *copier, uint64_t receiver,
                         const struct log_batch *lines, submission_done *done)
{
    Logcopy__CopyLogLines *request = (void *)message_new(&logcopy__copy_log_lines__descriptor);
    struct buffer chunk = {0};

    if (lines)
        chunk_append(copier->group, lines, false, NULL, &chunk);
    request->sender = copier->service->store_id;
    request->receiver = receiver;
    request->chunk = (ProtobufCBinaryData){chunk.len, chunk.base};
    copier->is_busy = true;
    controller_inquire(&copier->controller, &request->base, done);
}

static void on_stored(struct controller *controller, struct submission *submission)
{
    struct log_copier *copier = copier_of(controller);

    if (!submission->succeeded) {
        end_step(copier, false);
        return;
    }
    copier->sent_count += copier->sending_count;
    end_slice(copier);
}

static void send_missing(struct log_copier *copier, const struct holdings *holdings)
{
    const uint64_t receiver = choose_receiver(copier, holdings);
    scope(log_batch_fini) struct log_batch missing = {0};

    for (size_t line = 0; line < copier->slice.count; line++) {
        bool is_held = false;

        for (size_t i = 0; i < LIMIT_MANAGERS; i++)
            is_held |= holdings->items[i] && holdings->items[i]->lines.data[line];
        if (!is_held)
            copy_line(&missing, &copier->slice, line, true);
    }
    copier->sending_count = missing.count;
    if (!receiver)
        end_step(copier, false);
    else if (missing.count == 0)
        end_slice(copier);
    else
        send_request(copier, receiver, &missing, on_stored);
}

static void on_holdings(struct controller *controller, struct submission *submission)
{
    struct log_copier *copier = copier_of(controller);
    struct holdings holdings;

    holdings_init(&holdings, &submission->inquiry);
    if (submission->inquiry.part_count == 0 || update_peers(copier, &holdings) ||
        !copier->has_chunk) {
        end_step(copier, false);
    } else {
        keep_best_holdings(copier, &holdings);
        send_missing(copier, &holdings);
    }
    holdings_fini(&holdings);
}

/* A chunk's first slice also reports which streams were created and deleted. */
static void offer_slice(struct log_copier *copier, uint64_t from_ms)
{
    scope(log_batch_fini) struct log_batch ids = {0};

    log_batch_fini(&copier->slice);
    fill_slice(copier, from_ms);
    if (copier->next_line == 0)
        log_batch_merge_streams(&ids, &copier->chunk.lines);
    for (size_t i = 0; i < copier->slice.count; i++)
        copy_line(&ids, &copier->slice, i, false);
    send_request(copier, 0, &ids, on_holdings);
}

static void poll_peers(struct log_copier *copier)
{
    if (copier->sent_count > 0)
        log_info("logs.copied lines=%zu", copier->sent_count);
    copier->sent_count = 0;
    log_batch_fini(&copier->slice);
    chunk_lines_fini(&copier->chunk);
    send_request(copier, 0, NULL, on_holdings);
}

static uint64_t log_copier_run(struct controller *controller)
{
    struct log_copier *copier = copier_of(controller);
    uint64_t from_ms;

    if (copier->is_busy || !copier->service->has_peers)
        return controller->now_ms + POLL_MS;
    copier->step_ms = controller->now_ms;
    copier->started_ms = copier->started_ms ?: controller->now_ms;
    if (!copier->has_chunk && !read_chunk(copier)) {
        poll_peers(copier);
    } else if (log_service_retention(copier->service, copier->group, &from_ms) < 0) {
        return controller->now_ms + POLL_MS;
    } else if (from_ms == UINT64_MAX) {
        move_to_next_chunk(copier);
        return 0;
    } else {
        offer_slice(copier, from_ms);
    }
    return controller->now_ms + POLL_MS;
}

/* ---- lifecycle */

void log_copies_enable(struct log_service *service, bool has_peers)
{
    if (service)
        service->has_peers = has_peers;
}

/* The response to a request that is under way is dropped. */
static void log_copier_stop(struct controller *controller)
{
    copier_of(controller)->is_busy = false;
}

static void log_copier_free(struct controller *controller)
{
    struct log_copier *copier = copier_of(controller);

    log_batch_fini(&copier->slice);
    chunk_lines_fini(&copier->chunk);
    free(copier->path);
    free(copier);
}

struct controller *log_copier_new(struct log_service *service)
{
    static const struct controller_type type = {
        .name = "log-copier",
        .runs_on_followers = true,
        .run = log_copier_run,
        .stop = log_copier_stop,
        .free = log_copier_free,
    };
    struct log_copier *copier = mem_new(struct log_copier);

    copier->controller.type = &type;
    copier->service = service;
    copier->path = mem_format("%s/copied", service->dir);
    load_progress(copier);
    return &copier->controller;
}
