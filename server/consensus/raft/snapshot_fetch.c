#include "server/consensus/raft/snapshot_fetch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/core_internal.h"
#include "server/consensus/raft/snapshot_serve.h"
#include "server/consensus/raft/snapshot_work.h"
#include "server/system/log.h"
#include "storage/log.h"
#include "storage/snapshot.h"

enum {
    RETRY_MS = 1000,
    ATTEMPTS_MAX = 10, /* Requests per chunk before the fetch starts over. */
    RESTART_MS = 1000, /* Delay after a failure. */
};

/* The snapshot that is being fetched. */
struct fetch {
    uint64_t from;        /* The sending peer; 0 if no fetch is in progress. */
    uint64_t snapshot_id; /* The sender's id for the snapshot; 0 until a chunk arrives. */
    struct snapshot_position position; /* Of the requested chunk. */
    uint64_t requested_ms;
    unsigned attempts; /* Requests sent for this chunk; 0 if none is outstanding. */
    uint64_t began_ms, bytes;
    bool last;         /* The chunk that is being written is the last. */
    bool is_discarded; /* Remove the snapshot once the running step has ended. */
    bool due;          /* The snapshot is complete and should be adopted. */
};

struct snapshot_fetch {
    struct fetch fetch;
    /* Runs one step at a time on another thread; do not access it during a step. The last step
     * removes everything. */
    struct snapshot_work work;
    bool is_stepping;     /* A step is running, or its result has not been handled yet. */
    struct view *view;    /* The view of the state that was just adopted. */
    uint64_t begin_at_ms; /* No fetch starts before this time. */
};

struct snapshot_fetch *snapshot_fetch_new(void)
{
    struct snapshot_fetch *snapshot_fetch = mem_new(struct snapshot_fetch);

    snapshot_work_init(&snapshot_fetch->work);
    return snapshot_fetch;
}

static void step_ended(struct core *core);

/* Run the next step on another thread; snapshot_fetch_turn() handles its result. If the core has no
 * `work` function, run it immediately. */
static void begin_step(struct core *core, enum snapshot_step step)
{
    struct snapshot_work *work = &core->snapshot_fetch->work;

    must(work->work.ended);
    work->step = step;
    work->work.ended = false;
    core->snapshot_fetch->is_stepping = true;
    if (core->config.work) {
        core->config.work(core->config.context, &work->work);
        return;
    }
    work->work.run(&work->work);
    work->work.ended = true;
    step_ended(core);
}

/* Remove what was fetched, once no step is running. */
static void discard(struct core *core)
{
    core->snapshot_fetch->fetch.is_discarded = true;
    if (!core->snapshot_fetch->is_stepping)
        begin_step(core, SNAPSHOT_STEP_REMOVE);
}

static void give_up(struct core *core, const char *reason)
{
    log_warning("image.given_up peer=%llu bytes=%llu reason=\"%s\"",
                (unsigned long long)core->snapshot_fetch->fetch.from,
                (unsigned long long)core->snapshot_fetch->fetch.bytes, reason);
    core->snapshot_fetch->fetch.due = false;
    core->snapshot_fetch->fetch.attempts = 0;
    core->snapshot_fetch->begin_at_ms = core->turn.now_ms + RESTART_MS;
    discard(core);
}

static void request_chunk(struct core *core)
{
    struct fetch *fetch = &core->snapshot_fetch->fetch;
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__ImageGet get = PEER__IMAGE_GET__INIT;

    get.image = fetch->snapshot_id;
    get.position = (ProtobufCBinaryData){fetch->position.len, fetch->position.at};
    frame.from = core->config.id;
    frame.body_case = PEER__PEER_FRAME__BODY_IMAGE_GET;
    frame.image_get = &get;
    fetch->requested_ms = core->turn.now_ms;
    fetch->attempts++;
    core_hold(core, fetch->from, &frame);
}

static void begin_fetch(struct core *core, uint64_t from, uint64_t index)
{
    struct fetch *fetch = &core->snapshot_fetch->fetch;
    struct snapshot_work *work = &core->snapshot_fetch->work;

    fetch->from = from;
    fetch->began_ms = core->turn.now_ms;
    work->dir = core->config.incoming;
    work->map_bytes = env_mapped(core->config.env);
    work->map_grows = core->config.map_grows;
    work->keys = env_keys(core->config.env);
    work->time = core_feed_time(core);
    log_info("image.fetching peer=%llu index=%llu", (unsigned long long)from,
             (unsigned long long)index);
    begin_step(core, SNAPSHOT_STEP_BEGIN);
}

static const char *failure_reason(const struct snapshot_work *work)
{
    if (work->map_full) /* Only a larger limit helps. */
        return "it is larger than --map-mb allows here";
    if (work->r < 0)
        return strerror(-work->r);
    if (work->r == SNAPSHOT_MISMATCH)
        return "the assembled snapshot differs from what the leader read";
    return work->step == SNAPSHOT_STEP_WRITE ? "a chunk is damaged" : "it is incomplete";
}

static void on_removed(struct core *core)
{
    struct snapshot_fetch *snapshot_fetch = core->snapshot_fetch;

    if (snapshot_fetch->work.r < 0)
        log_warning("image.left dir=\"%s\" error=\"%s\"", core->config.incoming,
                    strerror(-snapshot_fetch->work.r));
    snapshot_fetch->fetch = (struct fetch){0};
}

/* Handle a finished step, and start the next if there is one. */
static void step_ended(struct core *core)
{
    struct fetch *fetch = &core->snapshot_fetch->fetch;
    struct snapshot_work *work = &core->snapshot_fetch->work;

    core->snapshot_fetch->is_stepping = false;
    if (work->step == SNAPSHOT_STEP_REMOVE)
        on_removed(core);
    else if (fetch->is_discarded)
        begin_step(core, SNAPSHOT_STEP_REMOVE);
    else if (work->r != 0)
        give_up(core, failure_reason(work));
    else if (work->step == SNAPSHOT_STEP_WRITE && fetch->last)
        begin_step(core, SNAPSHOT_STEP_FINISH);
    else if (work->step != SNAPSHOT_STEP_FINISH)
        request_chunk(core);
}

static bool is_position(const ProtobufCBinaryData *received,
                        const struct snapshot_position *position)
{
    return received->len == position->len &&
           (received->len == 0 || memcmp(received->data, position->at, received->len) == 0);
}

static void write_chunk(struct core *core, const Peer__ImageChunk *chunk)
{
    struct fetch *fetch = &core->snapshot_fetch->fetch;
    struct snapshot_work *work = &core->snapshot_fetch->work;

    fetch->bytes += chunk->chunk.len;
    fetch->attempts = 0;
    fetch->last = chunk->last;
    fetch->position.len = chunk->next.len;
    if (chunk->next.len > 0)
        memcpy(fetch->position.at, chunk->next.data, chunk->next.len);
    buffer_clear(&work->chunk);
    buffer_append(&work->chunk, chunk->chunk.data, chunk->chunk.len);
    work->crc = chunk->crc;
    begin_step(core, SNAPSHOT_STEP_WRITE);
}

static void handle_chunk(struct core *core, uint64_t from, const Peer__ImageChunk *chunk)
{
    struct fetch *fetch = &core->snapshot_fetch->fetch;

    if (fetch->from != from || fetch->attempts == 0)
        return;
    if (chunk->image == 0) {
        bool began = fetch->snapshot_id != 0;

        give_up(core, "the leader no longer has it");
        if (began) /* A leader that refused the first chunk would refuse it again. */
            core->snapshot_fetch->begin_at_ms = core->turn.now_ms;
        return;
    }
    if (fetch->snapshot_id == 0)
        fetch->snapshot_id = chunk->image;
    if (chunk->image != fetch->snapshot_id || !is_position(&chunk->position, &fetch->position))
        return; /* A response to an earlier request. */
    if (chunk->next.len > sizeof fetch->position.at)
        give_up(core, "a chunk is damaged");
    else
        write_chunk(core, chunk);
}

bool snapshot_fetch_receive(struct core *core, const Peer__PeerFrame *frame)
{
    switch (frame->body_case) {
    case PEER__PEER_FRAME__BODY_IMAGE_GET:
        snapshot_serve_answer(core, frame->from, frame->image_get);
        return true;
    case PEER__PEER_FRAME__BODY_IMAGE_CHUNK:
        handle_chunk(core, frame->from, frame->image_chunk);
        return true;
    default:
        return false;
    }
}

/* Return whether a snapshot is needed, with the leader to fetch it from and the minimum index. */
static bool is_wanted(const struct core *core, uint64_t *out_leader, uint64_t *out_index)
{
    return core_fatal_wants_state(core, out_leader, out_index) ||
           raft_node_snapshot_wanted(core->turn.raft, out_leader, out_index);
}

/* Decide whether to adopt the complete snapshot. Do not if the local log has its entry or more is
 * known to be committed (Raft 5.1), unless it replaces corrupt tables (core_fatal.c). */
static int evaluate(struct core *core)
{
    struct fetch *fetch = &core->snapshot_fetch->fetch;
    scope(txn_abort) struct txn *txn = NULL;
    struct log_applied applied;
    uint64_t leader, index;
    bool installs = false;
    uint32_t level;
    int r = env_read(core->snapshot_fetch->work.complete, &txn);

    if (r == 0)
        r = core_find_level(core, txn, &level);
    if (r >= 0)
        r = log_applied_get(txn, &applied);
    if (r == 0)
        r = raft_node_may_install(core->turn.raft, applied.index, applied.term, &installs);
    if (r < 0)
        return err_up(r);
    txn_abort(steal(txn));
    if (installs || (core_fatal_wants_state(core, &leader, &index) && applied.index >= index))
        fetch->due = true;
    else
        give_up(core, "it is no longer needed");
    return 0;
}

int snapshot_fetch_turn(struct core *core)
{
    struct snapshot_fetch *snapshot_fetch = core->snapshot_fetch;
    struct fetch *fetch = &snapshot_fetch->fetch;
    uint64_t leader = 0, index = 0;
    bool wanted;

    snapshot_serve_end_idle(core);
    if (!core->config.incoming)
        return 0;
    if (snapshot_fetch->is_stepping && snapshot_fetch->work.work.ended)
        step_ended(core);
    wanted = is_wanted(core, &leader, &index);
    if (!snapshot_fetch->is_stepping && snapshot_fetch->work.complete)
        return core->turn.now_ms < snapshot_fetch->begin_at_ms ? 0 : err_up(evaluate(core));
    if (fetch->from != 0 && !fetch->is_discarded && (!wanted || leader != fetch->from))
        give_up(core, "the leader has changed, or sends entries again");
    if (fetch->attempts > 0 && core->turn.now_ms >= fetch->requested_ms + RETRY_MS) {
        if (fetch->attempts == ATTEMPTS_MAX)
            give_up(core, "no answer");
        else
            request_chunk(core);
    }
    if (wanted && fetch->from == 0 && core->turn.now_ms >= snapshot_fetch->begin_at_ms)
        begin_fetch(core, leader, index);
    return 0;
}

/* ---- adopting */

bool snapshot_fetch_is_due(const struct core *core)
{
    return core->snapshot_fetch->fetch.due;
}

static int copy_entry(void *to, uint64_t index, const struct log_entry *entry)
{
    return err_up(log_append(to, index, entry));
}

/* Copy the entries after the snapshot's last one, if the local log continues from it. Other
 * managers may rely on them. */
static int copy_entries(struct txn *from, struct txn *to)
{
    struct log_applied snapshot;
    struct log_entry last = {0};
    int r = log_applied_get(to, &snapshot);

    if (r == 0)
        r = log_get(from, snapshot.index, &last);
    if (r < 0)
        return err_up(r);
    if (r == LOG_ABSENT || last.term != snapshot.term)
        return 0;
    return err_up(log_walk(from, snapshot.index + 1, copy_entry, to));
}

/* Add this manager's own data to the snapshot: its identity, its vote, and its entries after the
 * snapshot's last. */
static int add_local_state(struct core *core, struct env *snapshot)
{
    scope(txn_abort) struct txn *from = NULL;
    scope(txn_abort) struct txn *to = NULL;
    struct log_vote vote;
    struct log_self self;
    int r = env_read(core->config.env, &from);

    if (r == 0)
        r = env_write(snapshot, &to);
    if (r == 0)
        r = log_vote_get(from, &vote);
    if (r == 0)
        r = log_vote_put(to, &vote);
    if (r == 0)
        r = log_owner(to, core->config.id);
    if (r == 0)
        r = copy_entries(from, to);
    if (r == 0)
        r = log_self_get(from, &self);
    if (r == 0)
        r = log_self_put(to, &self);
    if (r < 0)
        return err_up(r);
    return err_up(txn_commit(steal(to)));
}

int snapshot_fetch_adopt(struct core *core)
{
    struct fetch *fetch = &core->snapshot_fetch->fetch;
    uint64_t took_ms = core->turn.now_ms - fetch->began_ms;
    struct snapshot_work *work = &core->snapshot_fetch->work;
    int r = add_local_state(core, work->complete);

    fetch->due = false; /* evaluate() decides again if it cannot be adopted now. */
    if (r == 0)
        r = env_swap(core->config.env, work->complete);
    if (r == -EBUSY) {
        core->snapshot_fetch->begin_at_ms =
            core->turn.now_ms + RESTART_MS; /* Waiting would block the core. */
        return 0;
    }
    if (r < 0)
        return err_up(r);
    log_info("image.adopted peer=%llu bytes=%llu ms=%llu", (unsigned long long)fetch->from,
             (unsigned long long)fetch->bytes, (unsigned long long)took_ms);
    core->snapshot_fetch->view = steal(work->view);
    discard(core); /* The directory now holds the old state. */
    return err_up(core_reopen(core));
}

struct view *snapshot_fetch_take_view(struct core *core)
{
    return steal(core->snapshot_fetch->view);
}

uint64_t snapshot_fetch_deadline(const struct core *core)
{
    const struct snapshot_fetch *snapshot_fetch = core->snapshot_fetch;
    bool waits = !snapshot_fetch->is_stepping && snapshot_fetch->work.complete;
    uint64_t at = waits ? snapshot_fetch->begin_at_ms : UINT64_MAX;
    uint64_t idle_ms = snapshot_serve_deadline(core);

    if (snapshot_fetch->fetch.attempts > 0)
        at = snapshot_fetch->fetch.requested_ms + RETRY_MS;
    return at < idle_ms ? at : idle_ms;
}

void snapshot_fetch_free(struct snapshot_fetch *snapshot_fetch)
{
    if (!snapshot_fetch)
        return;
    snapshot_work_fini(&snapshot_fetch->work);
    view_free(snapshot_fetch->view);
    free(snapshot_fetch);
}
