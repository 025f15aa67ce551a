#include "server/consensus/raft/snapshot_serve.h"

#include <string.h>

#include "server/base/crc32c.h"
#include "server/consensus/core/core_internal.h"
#include "server/system/log.h"
#include "storage/snapshot.h"

enum {
    CHUNK_BYTES = 128 << 10,
    IDLE_MS = 10000,
};

void snapshot_serve_hold_log(struct core *core)
{
    uint64_t oldest = UINT64_MAX;

    for (size_t i = 0; i < LIMIT_MANAGERS; i++) {
        const struct served_snapshot *other = &core->serving.to[i];

        if (other->peer != 0 && snapshot_reader_index(other->reader) < oldest)
            oldest = snapshot_reader_index(other->reader);
    }
    raft_node_retain_after(core->turn.raft, oldest);
}

static void stop_serving(struct core *core, struct served_snapshot *served)
{
    snapshot_reader_free(served->reader);
    *served = (struct served_snapshot){0};
    snapshot_serve_hold_log(core);
}

static struct served_snapshot *served_to(struct core *core, uint64_t peer)
{
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        if (core->serving.to[i].peer == peer)
            return &core->serving.to[i];
    return NULL;
}

/* Return a free slot. There is one for each possible manager, once former members have lost
 * theirs. */
static struct served_snapshot *find_free_slot(struct core *core)
{
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);

    for (size_t i = 0; i < LIMIT_MANAGERS; i++) {
        struct served_snapshot *served = &core->serving.to[i];

        if (served->peer != 0 && member_find(members, count, served->peer))
            continue;
        if (served->peer != 0)
            stop_serving(core, served);
        return served;
    }
    return NULL;
}

/* Start serving this peer a snapshot as of now. Return NULL on failure. */
static struct served_snapshot *serve(struct core *core, uint64_t peer)
{
    struct served_snapshot *served = served_to(core, peer);
    struct snapshot_reader *reader;
    int r;

    if (served)
        stop_serving(core, served);
    served = find_free_slot(core);
    if (!served)
        return NULL;
    r = snapshot_reader_open(core->config.env, &reader);
    if (r < 0) {
        log_warning("image.refused peer=%llu error=\"%s\"", (unsigned long long)peer, strerror(-r));
        return NULL;
    }
    *served = (struct served_snapshot){peer, rng_next(&core->rng) | 1, reader, core->turn.now_ms};
    log_info("image.sending peer=%llu index=%llu", (unsigned long long)peer,
             (unsigned long long)snapshot_reader_index(reader));
    snapshot_serve_hold_log(core);
    return served;
}

static void send_chunk(struct core *core, uint64_t to, Peer__ImageChunk *chunk)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;

    frame.from = core->config.id;
    frame.body_case = PEER__PEER_FRAME__BODY_IMAGE_CHUNK;
    frame.image_chunk = chunk;
    core_hold(core, to, &frame);
}

/* Send id 0, which tells the peer that its snapshot is gone or never existed. */
static void send_gone(struct core *core, uint64_t to)
{
    Peer__ImageChunk chunk = PEER__IMAGE_CHUNK__INIT;

    send_chunk(core, to, &chunk);
}

void snapshot_serve_answer(struct core *core, uint64_t from, const Peer__ImageGet *get)
{
    scope(buffer_fini) struct buffer bytes = {0};
    struct snapshot_position position = {0}, next = {0};
    Peer__ImageChunk chunk = PEER__IMAGE_CHUNK__INIT;
    struct served_snapshot *served = get->image == 0 ? serve(core, from) : served_to(core, from);
    bool last = false;
    int r;

    if (get->position.len > sizeof position.at)
        return;
    if (!served || (get->image != 0 && served->snapshot_id != get->image)) {
        send_gone(core, from);
        return;
    }
    position.len = get->position.len;
    if (position.len > 0)
        memcpy(position.at, get->position.data, position.len);
    r = snapshot_read(served->reader, &position, CHUNK_BYTES, &bytes, &next, &last);
    if (r != 0) {
        log_warning("image.ended peer=%llu error=\"%s\"", (unsigned long long)from,
                    r < 0 ? strerror(-r) : "no such position");
        stop_serving(core, served);
        send_gone(core, from);
        return;
    }
    served->used_ms = core->turn.now_ms;
    chunk.image = served->snapshot_id;
    chunk.position = get->position;
    chunk.next = (ProtobufCBinaryData){next.len, next.at};
    chunk.chunk = (ProtobufCBinaryData){bytes.len, bytes.base};
    chunk.crc = crc32c(0, bytes.base, bytes.len);
    chunk.last = last;
    send_chunk(core, from, &chunk);
}

void snapshot_serve_end_idle(struct core *core)
{
    for (size_t i = 0; i < LIMIT_MANAGERS; i++) {
        struct served_snapshot *served = &core->serving.to[i];

        if (served->peer != 0 && core->turn.now_ms >= served->used_ms + IDLE_MS)
            stop_serving(core, served);
    }
}

uint64_t snapshot_serve_deadline(const struct core *core)
{
    uint64_t at = UINT64_MAX;

    for (size_t i = 0; i < LIMIT_MANAGERS; i++) {
        const struct served_snapshot *served = &core->serving.to[i];

        if (served->peer != 0 && served->used_ms + IDLE_MS < at)
            at = served->used_ms + IDLE_MS;
    }
    return at;
}

void snapshot_serve_fini(struct snapshot_serve *serve)
{
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        snapshot_reader_free(serve->to[i].reader);
}
