/*
 * Input from other managers: frames in order of arrival, then broken connections.
 */
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_internal.h"
#include "server/consensus/core/forward.h"
#include "server/consensus/raft/snapshot_fetch.h"
#include "server/manager/dispatch/machine_probes.h"
#include "server/manager/dispatch/worker_timeouts.h"
#include "server/system/log.h"

/* A received frame that has not been handled yet. */
struct received {
    struct list link;
    Peer__PeerFrame *frame;
};

void core_receive(struct core *core, Peer__PeerFrame *frame)
{
    struct received *received = mem_new(struct received);

    received->frame = frame;
    list_append(&core->frames, &received->link);
}

void core_peer_lost(struct core *core, uint64_t peer)
{
    for (size_t i = 0; i < core->lost_count; i++)
        if (core->lost_peers[i] == peer)
            return;
    if (core->lost_count < LIMIT_MANAGERS) /* Any more must be former members. */
        core->lost_peers[core->lost_count++] = peer;
}

/* Logged once per peer and term, because a peer that sends such frames keeps sending them. */
static void log_refused(struct core *core, const Peer__PeerFrame *frame)
{
    uint64_t term = raft_node_term(core->turn.raft);

    if (core->refused_from == frame->from && core->refused_term == term)
        return;
    core->refused_from = frame->from;
    core->refused_term = term;
    log_warning("raft.refused peer=%llu kind=%d term=%llu", (unsigned long long)frame->from,
                (int)frame->body_case, (unsigned long long)term);
}

static int receive_frame(struct core *core, const Peer__PeerFrame *frame)
{
    int r = raft_node_receive(core->turn.raft, frame);

    if (r == 0 && frame->body_case == PEER__PEER_FRAME__BODY_APPEND_RESULT) {
        core_note_space(core, frame->from, frame->append_result->short_of_space);
        core_note_clock(core, frame->from, frame->append_result->wall_ms);
    }
    if (r == 0)
        core_note_progress(core, frame);
    if (r == 0 && frame->body_case == PEER__PEER_FRAME__BODY_APPEND &&
        frame->append->term == raft_node_term(core->turn.raft))
        return err_up(worker_timeouts_adopt(&core->dispatch, frame->append->return_ms));
    if (r == RAFT_NODE_REFUSED)
        log_refused(core, frame);
    else if (r == 0 && !snapshot_fetch_receive(core, frame) && !certify_receive(core, frame) &&
             !machine_probes_receive(&core->dispatch, frame))
        forward_receive(core, frame);
    return r < 0 ? err_up(r) : 0;
}

void core_drop_frames(struct core *core)
{
    list_each (link, &core->frames) {
        struct received *received = list_entry(link, struct received, link);

        list_remove(link);
        peer__peer_frame__free_unpacked(received->frame, NULL);
        free(received);
    }
}

int core_handle_frames(struct core *core)
{
    int r = 0;

    list_each (link, &core->frames) {
        struct received *received = list_entry(link, struct received, link);

        list_remove(link);
        if (r == 0)
            r = receive_frame(core, received->frame);
        peer__peer_frame__free_unpacked(received->frame, NULL);
        free(received);
    }
    return err_up(r);
}

void core_handle_lost_peers(struct core *core)
{
    for (size_t i = 0; i < core->lost_count; i++) {
        raft_node_peer_lost(core->turn.raft, core->lost_peers[i]);
        forward_peer_lost(core, core->lost_peers[i]);
    }
    core->lost_count = 0;
}
