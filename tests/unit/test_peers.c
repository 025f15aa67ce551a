/* Tests links between managers over real loopback sockets. Strangers are raw streams that send
 * arbitrary bytes. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/limits/consensus.h"
#include "server/base/endian.h"
#include "server/consensus/members/peers.h"
#include "server/net/address.h"
#include "server/net/grpc/frame.h"
#include "server/net/stream.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"

enum { PEERS = 2, STRANGERS = 40, FRAMES = 200 };

/* One manager's side. */
struct side {
    struct peers *peers;
    uint64_t got[4 * FRAMES]; /* Ping numbers, in order of arrival. */
    size_t count;
    int lost;
    int closed;
    uint64_t removed_as_of;
    int goodbyes;
    uint32_t peer_level; /* From the peer's Hello; 0 once it has disconnected. */
};

/* A connection that is not one of ours. */
struct stranger {
    const struct sockaddr_storage *source; /* May be NULL. */
    struct stream *stream;
    int ended;
};

static struct sockaddr_storage addresses[PEERS], sources[PEERS];
static struct member members[PEERS];
static struct side sides[PEERS];
static struct stranger strangers[STRANGERS];
static uint32_t previous_level, stranger_level;

static void side_received(void *context, Peer__PeerFrame *frame)
{
    struct side *side = context;

    ck_assert_int_eq(frame->body_case, PEER__PEER_FRAME__BODY_PING);
    ck_assert_uint_lt(side->count, sizeof side->got / sizeof *side->got);
    side->got[side->count++] = frame->ping->seq;
    peer__peer_frame__free_unpacked(frame, NULL);
}

static void side_lost(void *context, uint64_t peer)
{
    ck_assert_uint_eq(peer, context == &sides[0] ? 2 : 1);
    ((struct side *)context)->lost++;
}

static void side_closed(void *context)
{
    ((struct side *)context)->closed++;
}

static uint64_t side_removed_as_of(void *context, uint64_t id)
{
    ck_assert_uint_ne(id, 1);
    return ((struct side *)context)->removed_as_of;
}

static void side_greeted(void *context, uint64_t peer, const Peer__Hello *hello)
{
    struct side *side = context;

    ck_assert_uint_eq(peer, side == &sides[0] ? 2 : 1);
    side->peer_level = hello ? hello->highest_level : 0;
}

static void side_goodbye(void *context, uint64_t from, const Peer__Goodbye *goodbye)
{
    ck_assert_uint_eq(from, 1);
    ck_assert_uint_gt(strlen(goodbye->reason), 0);
    ck_assert_uint_eq(goodbye->index, 7);
    ((struct side *)context)->goodbyes++;
}

/* Start listening, without a member list. */
static void side_listen(size_t i)
{
    struct peers_config config = {
        .self = members[i],
        .cluster = "ours",
        .listen = &addresses[i],
        .source = &sources[i],
        .received = side_received,
        .lost = side_lost,
        .on_hello = side_greeted,
        .highest_level = (uint32_t)(10 + i),
        .previous_level = previous_level,
        .removed_as_of = side_removed_as_of,
        .goodbye = side_goodbye,
        .context = &sides[i],
    };

    ck_assert_int_eq(peers_open(&loop, &config, &sides[i].peers), 0);
}

static void side_open(size_t i)
{
    side_listen(i);
    peers_set(sides[i].peers, members, PEERS);
}

static void side_close(size_t i)
{
    peers_close(sides[i].peers, side_closed, &sides[i]);
    sides[i].peers = NULL;
    sides[i].closed = 0;
    loop_until(sides[i].closed > 0);
}

static size_t pack_ping(uint64_t from, uint64_t seq, uint8_t out[64])
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Ping ping = PEER__PING__INIT;

    ping.seq = seq;
    frame.from = from;
    frame.body_case = PEER__PEER_FRAME__BODY_PING;
    frame.ping = &ping;
    return peer__peer_frame__pack(&frame, out);
}

static void send_ping(size_t from, uint64_t seq)
{
    uint8_t packed[64];
    size_t len = pack_ping(from + 1, seq, packed);

    peers_send(sides[from].peers, 2 - from, (struct bytes){packed, len});
}

/* Send a ping and return whether the other side has received any. Pings sent before the link is up
 * are lost. */
static bool ping_gets_through(size_t from)
{
    size_t to = 1 - from;

    send_ping(from, 0);
    return sides[to].count > 0;
}

static void stranger_received(void *context, struct bytes bytes)
{
    (void)context;
    (void)bytes;
}

static void stranger_ended(void *context, int reason)
{
    struct stranger *stranger = context;

    (void)reason;
    stranger->ended++;
    stream_close(stranger->stream, NULL, NULL);
    stranger->stream = NULL;
}

static void stranger_dial(struct stranger *stranger, struct bytes bytes)
{
    struct stream_connect_config config = {
        .to = &addresses[0],
        .source = stranger->source,
        .owner = {.received = stranger_received, .ended = stranger_ended, .context = stranger},
    };

    ck_assert_int_eq(stream_connect(&loop, &config, &stranger->stream), 0);
    if (bytes.len > 0)
        ck_assert_int_eq(stream_write(stranger->stream, bytes), 0);
}

static void add_hello(struct buffer *out, uint64_t from, const char *cluster, uint32_t version)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Hello hello = PEER__HELLO__INIT;

    hello.cluster = (char *)cluster;
    hello.version = version;
    hello.name = "m2";
    hello.highest_level = stranger_level;
    frame.from = from;
    frame.body_case = PEER__PEER_FRAME__BODY_HELLO;
    frame.hello = &hello;
    peer__peer_frame__pack(&frame, frame_open(out, peer__peer_frame__get_packed_size(&frame)));
}

static void add_ping(struct buffer *out, uint64_t from, uint64_t seq)
{
    uint8_t packed[64];
    size_t len = pack_ping(from, seq, packed);

    frame_append(out, (struct bytes){packed, len});
}

/* Use addresses unique to this process, so that the port can be fixed. */
static void set_up(void)
{
    unsigned pid = (unsigned)getpid();

    memset(sides, 0, sizeof sides);
    memset(strangers, 0, sizeof strangers);
    memset(members, 0, sizeof members);
    loop_set_up_alone();
    for (unsigned i = 0; i < PEERS; i++) {
        char text[64];

        snprintf(text, sizeof text, "127.%u.%u.%u:14512", 100 + pid % 100, pid / 100 % 250, i + 1);
        ck_assert_int_eq(address_parse(text, &addresses[i], NULL), 0);
        members[i] = (struct member){.id = i + 1,
                                     .role = MEMBER_VOTER,
                                     .zone = "z",
                                     .peer_port = 14512,
                                     .rpc_port = 1,
                                     .api_port = 1};
        snprintf(members[i].name, sizeof members[i].name, "m%u", i + 1);
        address_host(&addresses[i], members[i].host);
        sources[i] = addresses[i];
        address_set_port(&sources[i], 0);
    }
    side_open(0);
}

static void tear_down(void)
{
    for (size_t i = 0; i < STRANGERS; i++)
        if (strangers[i].stream)
            stream_close(strangers[i].stream, NULL, NULL);
    for (size_t i = 0; i < PEERS; i++)
        if (sides[i].peers)
            side_close(i);
    loop_tear_down();
}

TEST(frames_arrive_in_order_both_ways)
{
    side_open(1);
    loop_until(ping_gets_through(0));
    loop_until(ping_gets_through(1));
    for (uint64_t seq = 1; seq <= FRAMES; seq++) {
        send_ping(0, seq);
        send_ping(1, seq);
    }
    for (size_t i = 0; i < PEERS; i++) {
        loop_until(sides[i].got[sides[i].count - 1] == FRAMES);
        for (size_t at = 1; at < sides[i].count; at++)
            ck_assert(sides[i].got[at] == 0 || sides[i].got[at] == sides[i].got[at - 1] + 1);
    }
}

TEST(a_peer_with_an_invalid_hello_is_disconnected)
{
    static const struct {
        const char *why;
        uint64_t from;
        const char *cluster;
        uint32_t version;
    } cases[] = {
        {"another cluster", 2, "theirs", PEERS_VERSION},
        {"another version", 2, "ours", PEERS_VERSION + 1},
        {"nobody", 0, "ours", PEERS_VERSION},
        {"myself", 1, "ours", PEERS_VERSION},
        {"not a member", 3, "ours", PEERS_VERSION},
        {"no possible member", UINT64_MAX, "ours", PEERS_VERSION},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        scope(buffer_fini) struct buffer bytes = {0};

        add_hello(&bytes, cases[i].from, cases[i].cluster, cases[i].version);
        add_ping(&bytes, cases[i].from, 7);
        stranger_dial(&strangers[i], (struct bytes){bytes.base, bytes.len});
        loop_until(strangers[i].ended == 1);
        ck_assert_uint_eq(sides[0].count, 0);
    }
}

TEST(a_peer_must_support_the_level_of_the_previous_release, .rows = 2)
{
    scope(buffer_fini) struct buffer bytes = {0};
    const bool is_too_old = _i;

    side_close(0);
    previous_level = 9;
    side_open(0);
    stranger_level = previous_level - is_too_old;
    add_hello(&bytes, 2, "ours", PEERS_VERSION);
    add_ping(&bytes, 2, 7);
    stranger_dial(&strangers[0], (struct bytes){bytes.base, bytes.len});
    loop_until(strangers[0].ended > 0 || sides[0].count > 0);
    ck_assert_uint_eq(sides[0].count, !is_too_old);
    ck_assert_uint_eq(sides[0].peer_level, is_too_old ? 0 : previous_level);
}

TEST(a_frame_before_the_greeting_or_in_anothers_name_ends_the_connection)
{
    scope(buffer_fini) struct buffer early = {0};
    scope(buffer_fini) struct buffer other = {0};

    add_ping(&early, 2, 7);
    stranger_dial(&strangers[0], (struct bytes){early.base, early.len});
    loop_until(strangers[0].ended == 1);
    add_hello(&other, 2, "ours", PEERS_VERSION);
    add_ping(&other, 1, 7);
    stranger_dial(&strangers[1], (struct bytes){other.base, other.len});
    loop_until(strangers[1].ended == 1);
    ck_assert_uint_eq(sides[0].count, 0);
}

TEST(garbage_and_oversized_frames_end_the_connection)
{
    static const uint8_t garbage[] = {0, 0, 0, 4, 0xff, 0xff, 0xff, 0xff};
    uint8_t oversized[4];

    be32_put(oversized, LIMIT_FRAME_BYTES + 1);
    stranger_dial(&strangers[0], (struct bytes){garbage, sizeof garbage});
    loop_until(strangers[0].ended == 1);
    stranger_dial(&strangers[1], (struct bytes){oversized, sizeof oversized});
    loop_until(strangers[1].ended == 1);
}

TEST(a_newer_connection_replaces_the_older)
{
    scope(buffer_fini) struct buffer first = {0};
    scope(buffer_fini) struct buffer second = {0};

    add_hello(&first, 2, "ours", PEERS_VERSION);
    add_ping(&first, 2, 1);
    stranger_dial(&strangers[0], (struct bytes){first.base, first.len});
    loop_until(sides[0].count == 1);
    add_hello(&second, 2, "ours", PEERS_VERSION);
    add_ping(&second, 2, 2);
    stranger_dial(&strangers[1], (struct bytes){second.base, second.len});
    loop_until(sides[0].count == 2 && strangers[0].ended == 1);
    ck_assert_int_eq(strangers[1].ended, 0);
}

TEST(a_lost_peer_is_reported_and_reconnected_when_it_returns)
{
    side_open(1);
    loop_until(ping_gets_through(0));
    sides[0].lost = 0;
    side_close(1);
    loop_until(sides[0].lost > 0);
    sides[1].count = 0;
    side_open(1);
    loop_until(ping_gets_through(0));
}

/* The backoff for a peer that is down ends at two attempts per second. */
TEST(a_peer_that_speaks_up_again_is_dialled_at_once)
{
    scope(buffer_fini) struct buffer hello = {0};
    int lost;

    loop_until(sides[0].lost > 7);
    lost = sides[0].lost;
    add_hello(&hello, 2, "ours", PEERS_VERSION);
    stranger_dial(&strangers[0], (struct bytes){hello.base, hello.len});
    loop_until(sides[0].lost > lost);
    ck_assert_uint_lt(loop_waited_ms(), 200);
}

TEST(silent_connections_keep_no_peer_out)
{
    for (size_t i = 0; i < STRANGERS; i++)
        stranger_dial(&strangers[i], (struct bytes){0});
    loop_until(strangers[0].ended == 1); /* The oldest was evicted. */
    side_open(1);
    loop_until(ping_gets_through(1));
}

TEST(silent_connections_displace_none_of_another_address)
{
    struct sockaddr_storage source;

    ck_assert_int_eq(address_parse("127.1.2.3:0", &source, NULL), 0);
    strangers[0].source = &source;
    for (size_t i = 0; i <= LIMIT_MANAGERS + 1; i++)
        stranger_dial(&strangers[i], (struct bytes){0});
    loop_until(strangers[1].ended == 1 && strangers[2].ended == 1);
    ck_assert(!strangers[0].ended);
}

TEST(members_are_dialled_and_frames_from_others_are_dropped)
{
    side_open(1);
    loop_until(ping_gets_through(0));
    loop_until(ping_gets_through(1));
    peers_set(sides[0].peers, members, 1);
    sides[1].lost = 0;
    loop_until(sides[1].lost > 3); /* It keeps dialling and is rejected. */
    sides[0].count = sides[1].count = 0;
    send_ping(0, 1);
    send_ping(1, 1);
    peers_set(sides[0].peers, members, PEERS);
    loop_until(ping_gets_through(1));
    ck_assert_uint_eq(sides[0].got[0], 0);
    loop_until(ping_gets_through(0));
    ck_assert_uint_eq(sides[1].got[0], 0);
    ck_assert_int_eq(sides[1].goodbyes, 0); /* The removal was not certain. */
}

TEST(a_peer_that_was_certainly_removed_gets_a_goodbye)
{
    side_open(1);
    loop_until(ping_gets_through(1));
    sides[0].removed_as_of = 7;
    peers_set(sides[0].peers, members, 1);
    loop_until(sides[1].goodbyes > 0);
}

TEST(a_member_that_moved_is_dialled_where_it_is_now)
{
    struct member moved[PEERS];

    side_open(1);
    memcpy(moved, members, sizeof moved);
    moved[1].peer_port = 1;
    peers_set(sides[0].peers, moved, PEERS);
    loop_until(sides[0].lost > 0);
    ck_assert_uint_eq(sides[1].count, 0);
    peers_set(sides[0].peers, members, PEERS);
    loop_until(ping_gets_through(0));
}

TEST(a_member_may_have_a_name_for_an_address)
{
    strcpy(members[1].host, "localhost");
    members[1].peer_port = 1;
    peers_set(sides[0].peers, members, PEERS);
    loop_until(sides[0].lost > 0);
    strcpy(members[1].host, "no-such-host.invalid");
    peers_set(sides[0].peers, members, PEERS);
    peers_set(sides[0].peers, members, 1); /* Possibly during the DNS lookup. */
}

TEST(a_node_without_members_accepts_a_valid_hello_and_dials_back)
{
    side_close(0);
    side_listen(0);
    side_open(1);
    loop_until(ping_gets_through(1));
    loop_until(ping_gets_through(0)); /* At the address from the Hello. */
    peers_set(sides[0].peers, members, PEERS);
    loop_until(ping_gets_through(0));
}

static bool levels_received(void)
{
    return sides[0].peer_level == 11 && sides[1].peer_level == 10;
}

TEST(a_peer_s_levels_are_known_until_it_disconnects)
{
    side_open(1);
    loop_until(levels_received());
    peers_set(sides[1].peers, members, PEERS); /* Nothing new. */
    side_close(1);
    loop_until(sides[0].peer_level == 0);
    side_open(1);
    loop_until(levels_received());
}

TEST(versions_overlap_or_they_do_not_speak)
{
    ck_assert(peers_version_supported(PEERS_OLDEST, PEERS_VERSION));
    ck_assert(peers_version_supported(PEERS_VERSION, PEERS_VERSION + 3));
    ck_assert(!peers_version_supported(PEERS_VERSION + 1, PEERS_VERSION + 3));
    ck_assert(!peers_version_supported(0, PEERS_VERSION + 1)); /* It supports only that version. */
    ck_assert(!peers_version_supported(1, PEERS_OLDEST - 1));
}

TEST(a_record_that_is_none_is_not_dialled)
{
    scope(buffer_fini) struct buffer bytes = {0};

    side_close(0);
    side_listen(0);
    add_hello(&bytes, 2, "ours", PEERS_VERSION); /* Without a record. */
    add_ping(&bytes, 2, 7);
    stranger_dial(&strangers[0], (struct bytes){bytes.base, bytes.len});
    loop_until(sides[0].count == 1);
    ck_assert_int_eq(sides[0].lost, 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
