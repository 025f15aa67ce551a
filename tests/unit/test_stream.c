#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/limits/rpc.h"
#include "tests/unit/cases.h"
#include "tests/unit/ends.h"

static int try_listen(struct sockaddr_storage at, unsigned max, struct listener **out)
{
    struct listener_config config = {.at = &at, .connections_max = max, .accepted = end_accepted};

    return listener_open(&loop, &config, out);
}

static int try_connect(struct sockaddr_storage to, const struct sockaddr_storage *source,
                       uint64_t timeout_ms, struct end *end)
{
    struct stream_connect_config config = {
        .to = &to, .source = source, .timeout_ms = timeout_ms, .owner = owner_of(end)};
    int r;

    end->inside++;
    r = stream_connect(&loop, &config, &end->stream);
    end->inside--;
    return r;
}

static void connect_here(void)
{
    ck_assert_int_eq(try_connect(here, NULL, HANG_MS, &near), 0);
    loop_until(near.opened && far.stream);
}

static void set_up(void)
{
    ends_set_up();
    ends_listen((struct listener_config){.connections_max = 1});
}

TEST(bytes_arrive_in_the_order_they_were_written)
{
    scope(buffer_fini) struct buffer all = {0};

    far.echoes = true;
    ck_assert_int_eq(try_connect(here, NULL, HANG_MS, &near), 0);
    /* Odd sizes, written before the connection is established. */
    for (unsigned i = 0; i < 200; i++) {
        struct buffer piece = {0};

        memset(buffer_extend(&piece, i * 331 % 40000 + 1), (int)i, i * 331 % 40000 + 1);
        buffer_append(&all, piece.base, piece.len);
        near.inside++;
        if (i % 2)
            ck_assert_int_eq(stream_write_buffer(near.stream, &piece), 0);
        else
            ck_assert_int_eq(stream_write(near.stream, (struct bytes){piece.base, piece.len}), 0);
        near.inside--;
        ck_assert_uint_eq(stream_queued(near.stream), all.len);
        buffer_fini(&piece);
    }
    loop_until(near.got.len == all.len);
    ck_assert_mem_eq(near.got.base, all.base, all.len);
    ck_assert_uint_eq(stream_queued(near.stream), 0);
}

static void write_once(uv_prepare_t *prepare)
{
    uv_prepare_stop(prepare);
    ck_assert_int_eq(stream_write(near.stream, text("at the end ")), 0);
    ck_assert_int_eq(stream_write(near.stream, text("of a turn")), 0);
}

TEST(a_write_just_before_the_loop_blocks_leaves_at_once)
{
    static uv_prepare_t prepare; /* Outlives the test: it closes in tear_down. */

    connect_here();
    uv_prepare_init(&loop, &prepare);
    uv_prepare_start(&prepare, write_once);
    loop_until(far.got.len == 20);
    ck_assert_str_eq(buffer_text(&far.got), "at the end of a turn");
    ck_assert_uint_lt(loop_waited_ms(), 5000); /* The write did not wait for an unrelated timer. */
    uv_close((uv_handle_t *)&prepare, NULL);
}

TEST(a_peer_that_closes_is_an_end_of_file)
{
    connect_here();
    end_close(&far);
    loop_until(near.reason);
    ck_assert_int_eq(near.reason, STREAM_EOF);
    loop_until(far.closed);
}

TEST(closing_offers_what_is_queued_to_the_kernel)
{
    connect_here();
    ck_assert_int_eq(stream_write(far.stream, text("goodbye")), 0);
    end_close(&far);
    loop_until(near.reason);
    ck_assert_str_eq(buffer_text(&near.got), "goodbye");
}

TEST(a_connection_reset_is_reported)
{
    struct linger hard = {.l_onoff = 1, .l_linger = 0};
    int fd = raw_connect();

    loop_until(far.stream);
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &hard, sizeof hard);
    close(fd);
    loop_until(far.reason);
    ck_assert_int_eq(far.reason, -ECONNRESET);
    ck_assert_int_eq(stream_write(far.stream, text("to nobody")), 0);
    ck_assert_uint_eq(stream_queued(far.stream), 0);
}

TEST(nobody_there_is_a_refusal, .in = "connections")
{
    listener_close(listener, NULL, NULL);
    listener = NULL;
    uv_run(&loop, UV_RUN_NOWAIT);
    ck_assert_int_eq(try_connect(here, NULL, HANG_MS, &near), 0);
    loop_until(near.reason);
    ck_assert_int_eq(near.reason, -ECONNREFUSED);
    ck_assert_int_eq(near.opened, 0);
}

TEST(connecting_times_out, .in = "connections")
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), fds[3];
    struct sockaddr_storage silent = here;
    socklen_t len = sizeof silent;

    address_set_port(&silent, 0); /* A listener with a full backlog does not respond. */
    ck_assert_int_eq(bind(fd, (struct sockaddr *)&silent, sizeof(struct sockaddr_in)), 0);
    ck_assert_int_eq(listen(fd, 0), 0);
    ck_assert_int_eq(getsockname(fd, (struct sockaddr *)&silent, &len), 0);
    for (int i = 0; i < 3; i++) {
        fds[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        connect(fds[i], (struct sockaddr *)&silent, sizeof(struct sockaddr_in));
    }
    ck_assert_int_eq(try_connect(silent, NULL, 50, &near), 0);
    loop_until(near.reason);
    ck_assert_int_eq(near.reason, -ETIMEDOUT);
    for (int i = 0; i < 3; i++)
        close(fds[i]);
    close(fd);
}

TEST(a_connection_leaves_from_the_address_it_was_given, .in = "connections")
{
    struct sockaddr_storage source;
    char host[ADDRESS_TEXT];

    ck_assert_int_eq(address_parse("127.1.2.3:0", &source, NULL), 0);
    ck_assert_int_eq(try_connect(here, &source, HANG_MS, &near), 0);
    loop_until(far.stream);
    ck_assert_str_eq(address_host(stream_peer(far.stream), host), "127.1.2.3");
    ck_assert(address_equals(stream_peer(near.stream), &here));
}

TEST(a_source_that_is_not_ours_is_refused, .in = "connections")
{
    struct sockaddr_storage source;

    ck_assert_int_eq(address_parse("192.0.2.1:0", &source, NULL), 0);
    ck_assert_int_eq(try_connect(here, &source, HANG_MS, &near), -EADDRNOTAVAIL);
    ck_assert_ptr_null(near.stream);
}

TEST(a_busy_port_is_refused, .in = "connections")
{
    struct listener *other = NULL;

    ck_assert_int_eq(try_listen(here, 1, &other), -EADDRINUSE);
    ck_assert_ptr_null(other);
}

TEST(connections_beyond_the_limit_are_closed_until_one_ends, .in = "connections")
{
    struct end second = {0}, third = {0};

    connect_here();
    ck_assert_int_eq(try_connect(here, NULL, HANG_MS, &second), 0);
    loop_until(second.reason);
    ck_assert_int_eq(accepted, 1);
    end_close(&far);
    loop_until(far.closed);
    ck_assert_int_eq(try_connect(here, NULL, HANG_MS, &third), 0);
    loop_until(accepted == 2);
    end_close(&second);
    end_close(&third);
    loop_until(second.closed && third.closed);
}

static struct end crowd[3];

static void accept_into_crowd(void *context, struct stream *stream)
{
    struct end *end = &crowd[accepted++];
    struct stream_owner owner = owner_of(end);

    (void)context;
    end->stream = stream;
    stream_own(stream, &owner);
}

TEST(a_client_that_holds_all_connections_loses_one_to_another, .in = "connections")
{
    struct listener_config config = {
        .at = &here, .connections_max = 2, .accepted = accept_into_crowd};
    struct sockaddr_storage source;
    struct listener *full;
    int held[2];

    address_set_port(&here, 0);
    ck_assert_int_eq(listener_open(&loop, &config, &full), 0);
    address_set_port(&here, listener_port(full));
    for (int i = 0; i < 2; i++)
        held[i] = raw_connect();
    ck_assert_int_eq(address_parse("127.1.2.3:0", &source, NULL), 0);
    ck_assert_int_eq(try_connect(here, &source, HANG_MS, &near), 0);
    loop_until(accepted == 3 && crowd[0].reason);
    ck_assert_int_eq(crowd[0].reason, -EBUSY);
    ck_assert(!crowd[1].reason && !crowd[2].reason);
    listener_close(full, NULL, NULL);
    for (int i = 0; i < 3; i++)
        end_close(&crowd[i]);
    loop_until(crowd[0].closed && crowd[1].closed && crowd[2].closed);
    for (int i = 0; i < 2; i++)
        close(held[i]);
}

TEST(a_peer_that_does_not_read_meets_the_bound_of_the_queue)
{
    static uint8_t block[1 << 20];
    struct bytes bytes = {block, sizeof block};
    int fd = raw_connect(), r = 0;

    loop_until(far.stream);
    for (size_t sent = 0; r == 0 && sent < 4 * LIMIT_STREAM_QUEUED_BYTES; sent += sizeof block) {
        r = stream_write(far.stream, bytes);
        uv_run(&loop, UV_RUN_NOWAIT);
    }
    ck_assert_int_eq(r, -ENOBUFS);
    ck_assert_uint_le(stream_queued(far.stream), LIMIT_STREAM_QUEUED_BYTES);
    ck_assert_uint_gt(stream_queued(far.stream), LIMIT_STREAM_QUEUED_BYTES - sizeof block);
    close(fd);
}

TEST(the_writable_callback_is_called_once_per_request)
{
    ck_assert_int_eq(try_connect(here, NULL, HANG_MS, &near), 0);
    near.inside++;
    stream_request_writable(near.stream);
    near.inside--;
    ck_assert_int_eq(near.writable, 0);
    loop_until(near.writable);
    ck_assert_int_eq(near.opened, 1);
    ck_assert_int_eq(stream_write(near.stream, text("x")), 0);
    loop_until(far.got.len == 1);
    ck_assert_int_eq(near.writable, 1);
}

TEST(a_stream_may_be_closed_from_its_own_callback)
{
    far.closes_on_receive = true;
    connect_here();
    ck_assert_int_eq(stream_write(near.stream, text("hello")), 0);
    loop_until(far.closed);
    loop_until(near.reason);
    ck_assert_int_eq(far.reason, 0);
}

TEST(closing_while_connecting_calls_nothing_but_closed, .in = "connections")
{
    ck_assert_int_eq(try_connect(here, NULL, HANG_MS, &near), 0);
    end_close(&near);
    loop_until(near.closed);
    ck_assert_int_eq(near.opened + near.reason, 0);
}

SUITE(.set_up = set_up, .tear_down = ends_tear_down);
CASE("connections", .set_up = set_up, .tear_down = ends_tear_down);
