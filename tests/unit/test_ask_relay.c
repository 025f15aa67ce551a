/* Test relays between two managers: what an operator sends to one arrives at the other. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/manager/remote/session_relay.h"
#include "tests/unit/cases.h"

/* A frame in flight. */
struct queued_frame {
    uint64_t to;
    Peer__PeerFrame *frame;
};

enum { QUEUE_MAX = 64 };

static struct relays *managers[3]; /* Indexed by manager ID, 1 and 2. */
static struct queued_frame frame_queue[QUEUE_MAX];
static size_t queue_count;
static struct byte_stream *accepted_wire; /* Manager 2's end of the relay. */
static struct buffer received[3];
static int sent[3], ended[3];

static void send_frame(void *context, uint64_t to, struct bytes frame)
{
    (void)context;
    ck_assert_uint_lt(queue_count, QUEUE_MAX);
    frame_queue[queue_count++] =
        (struct queued_frame){to, peer__peer_frame__unpack(NULL, frame.len, frame.base)};
}

/* Deliver all queued frames, including those sent in response. */
static void deliver(void)
{
    for (size_t i = 0; i < queue_count; i++) {
        Peer__PeerFrame *frame = frame_queue[i].frame;

        relays_receive(managers[frame_queue[i].to], frame->from, frame->relay);
        peer__peer_frame__free_unpacked(frame, NULL);
    }
    queue_count = 0;
}

static void drop_frames(void)
{
    while (queue_count > 0)
        peer__peer_frame__free_unpacked(frame_queue[--queue_count].frame, NULL);
}

static void wire_received(void *context, struct bytes chunk)
{
    buffer_append(&received[*(int *)context], chunk.base, chunk.len);
}

static void wire_sent(void *context)
{
    sent[*(int *)context]++;
}

static void wire_ended(void *context)
{
    ended[*(int *)context]++;
}

static void attach_owner(struct byte_stream *wire, int manager_id)
{
    static int ids[] = {0, 1, 2};

    wire->owner =
        (struct byte_stream_owner){wire_received, wire_sent, wire_ended, &ids[manager_id]};
    wire->ops->more(wire);
}

static void on_relay_accepted(void *context, struct byte_stream *wire)
{
    (void)context;
    accepted_wire = wire;
    attach_owner(wire, 2);
}

static struct byte_stream *wire;

static void set_up(void)
{
    for (unsigned id = 1; id <= 2; id++) {
        const struct relays_config config = {
            .self = id, .send = send_frame, .on_session = on_relay_accepted};

        managers[id] = relays_new(&config);
    }
    wire = relays_dial(managers[1], 2);
    attach_owner(wire, 1);
    deliver();
    ck_assert_ptr_nonnull(accepted_wire);
}

static void tear_down(void)
{
    relays_free(managers[1]);
    relays_free(managers[2]);
    drop_frames();
    buffer_fini(&received[1]);
    buffer_fini(&received[2]);
}

TEST(pieces_go_both_ways_one_at_a_time)
{
    wire->ops->send(wire, (struct bytes){"down", 4});
    accepted_wire->ops->send(accepted_wire, (struct bytes){"up", 2});
    deliver();
    ck_assert_str_eq(buffer_text(&received[2]), "down");
    ck_assert_str_eq(buffer_text(&received[1]), "up");
    /* A send completes only when the receiver has handled the data. */
    ck_assert_int_eq(sent[1] + sent[2], 0);
    accepted_wire->ops->more(accepted_wire);
    wire->ops->more(wire);
    deliver();
    ck_assert_int_eq(sent[1], 1);
    ck_assert_int_eq(sent[2], 1);
}

static void close_both(void *context)
{
    struct byte_stream *other = context;

    ended[1]++;
    wire->ops->close(wire);
    other->ops->close(other);
}

TEST(the_owner_of_a_lost_relay_may_close_the_next_one)
{
    wire->owner.context = relays_dial(managers[1], 2);
    wire->owner.ended = close_both;
    relays_lost(managers[1], 2);
    ck_assert_int_eq(ended[1], 1);
}

TEST(one_end_that_closes_ends_the_other)
{
    wire->ops->close(wire);
    deliver();
    ck_assert_int_eq(ended[2], 1);
}

TEST(a_keepalive_detects_a_close_whose_frame_was_lost)
{
    wire->ops->close(wire);
    drop_frames();
    relays_tick(managers[2]); /* Sends a keepalive to the closed end. */
    for (int i = 0; i < 2; i++)
        deliver();
    ck_assert_int_eq(ended[2], 1);
}

TEST(silence_ends_it)
{
    for (int i = 0; i < 4; i++) {
        ck_assert_int_eq(ended[1], 0);
        relays_tick(managers[1]);
        drop_frames();
    }
    ck_assert_int_eq(ended[1], 1);
}

TEST(a_link_that_breaks_ends_what_went_over_it)
{
    relays_lost(managers[1], 3);
    ck_assert_int_eq(ended[1], 0);
    relays_lost(managers[1], 2);
    ck_assert_int_eq(ended[1], 1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
