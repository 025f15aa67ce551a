/* Two managers and the relays between them: what one's operator says arrives at the other. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "server/manager/remote/relay.h"
#include "tests/unit/cases.h"

/* A frame on its way. */
struct letter {
    uint64_t to;
    Peer__PeerFrame *frame;
};

enum { LETTERS = 64 };

static struct relays *managers[3]; /* By id: 1 and 2. */
static struct letter letters[LETTERS];
static size_t letter_count;
static struct ask_wire *begun; /* At 2. */
static struct buffer heard[3];
static int sent[3], ended[3];

static void send_frame(void *context, uint64_t to, struct bytes frame)
{
    (void)context;
    ck_assert_uint_lt(letter_count, LETTERS);
    letters[letter_count++] =
        (struct letter){to, peer__peer_frame__unpack(NULL, frame.len, frame.base)};
}

/* Everything arrives, and what follows from it. */
static void deliver(void)
{
    for (size_t i = 0; i < letter_count; i++) {
        Peer__PeerFrame *frame = letters[i].frame;

        relays_receive(managers[letters[i].to], frame->from, frame->relay);
        peer__peer_frame__free_unpacked(frame, NULL);
    }
    letter_count = 0;
}

static void lose(void)
{
    while (letter_count > 0)
        peer__peer_frame__free_unpacked(letters[--letter_count].frame, NULL);
}

static void wire_received(void *context, struct bytes piece)
{
    buffer_append(&heard[*(int *)context], piece.base, piece.len);
}

static void wire_sent(void *context)
{
    sent[*(int *)context]++;
}

static void wire_ended(void *context)
{
    ended[*(int *)context]++;
}

static void own(struct ask_wire *wire, int who)
{
    static int ids[] = {0, 1, 2};

    wire->owner = (struct ask_wire_owner){wire_received, wire_sent, wire_ended, &ids[who]};
    wire->ops->more(wire);
}

static void relay_begun(void *context, struct ask_wire *wire)
{
    (void)context;
    begun = wire;
    own(wire, 2);
}

static struct ask_wire *wire;

static void set_up(void)
{
    for (unsigned id = 1; id <= 2; id++) {
        const struct relays_config config = {.self = id, .send = send_frame, .begun = relay_begun};

        managers[id] = relays_new(&config);
    }
    wire = relays_dial(managers[1], 2);
    own(wire, 1);
    deliver();
    ck_assert_ptr_nonnull(begun);
}

static void tear_down(void)
{
    relays_free(managers[1]);
    relays_free(managers[2]);
    lose();
    buffer_fini(&heard[1]);
    buffer_fini(&heard[2]);
}

TEST(pieces_go_both_ways_one_at_a_time)
{
    wire->ops->send(wire, (struct bytes){"down", 4});
    begun->ops->send(begun, (struct bytes){"up", 2});
    deliver();
    ck_assert_str_eq(buffer_text(&heard[2]), "down");
    ck_assert_str_eq(buffer_text(&heard[1]), "up");
    ck_assert_int_eq(sent[1] + sent[2], 0); /* Until it was dealt with. */
    begun->ops->more(begun);
    wire->ops->more(wire);
    deliver();
    ck_assert_int_eq(sent[1], 1);
    ck_assert_int_eq(sent[2], 1);
}

TEST(one_end_that_closes_ends_the_other)
{
    wire->ops->close(wire);
    deliver();
    ck_assert_int_eq(ended[2], 1);
}

TEST(an_end_that_was_not_heard_of_is_found_out)
{
    wire->ops->close(wire);
    lose();
    relays_tick(managers[2]); /* A sign of life, to nobody. */
    for (int i = 0; i < 2; i++)
        deliver();
    ck_assert_int_eq(ended[2], 1);
}

TEST(silence_ends_it)
{
    for (int i = 0; i < 4; i++) {
        ck_assert_int_eq(ended[1], 0);
        relays_tick(managers[1]);
        lose();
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
