/*
 * Two ends of a connection on one loop, for tests of streams with or without TLS. `near` dials, and
 * `far` is accepted at `here`. Each end records what happened to it.
 */
#pragma once

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "server/net/address.h"
#include "server/net/stream.h"
#include "tests/unit/loop.h"

struct end {
    struct stream *stream;
    struct buffer got;
    int opened;
    int writable;
    int reason;
    int closed;
    int inside; /* The owner is inside a call, so no callback may run. */
    bool echoes;
    bool closes_on_receive;
    bool closes_when_open;
    char error[TLS_REASON];
};

static struct listener *listener;
static struct sockaddr_storage here;
static struct end near, far;
static int accepted;
/* Assert that no data arrives before `opened` has identified the peer. */
static bool open_before_data;

static inline struct bytes text(const char *s)
{
    return (struct bytes){s, strlen(s)};
}

static void end_closed(void *context)
{
    struct end *end = context;

    ck_assert_int_eq(end->inside, 0);
    end->closed++;
}

static void end_close(struct end *end)
{
    end->inside++;
    stream_close(end->stream, end_closed, end);
    end->inside--;
    end->stream = NULL;
}

static void end_opened(void *context)
{
    struct end *end = context;

    ck_assert_int_eq(end->inside, 0);
    ck_assert_int_eq(end->opened++, 0);
    if (end->closes_when_open)
        end_close(end);
}

static void end_received(void *context, struct bytes bytes)
{
    struct end *end = context;

    ck_assert_int_eq(end->inside, 0);
    ck_assert(end->opened || !open_before_data);
    buffer_append(&end->got, bytes.base, bytes.len);
    if (end->echoes)
        ck_assert_int_eq(stream_write(end->stream, bytes), 0);
    if (end->closes_on_receive)
        end_close(end);
}

static void end_writable(void *context)
{
    struct end *end = context;

    ck_assert_int_eq(end->inside, 0);
    ck_assert_uint_eq(stream_queued(end->stream), 0);
    end->writable++;
}

static void end_ended(void *context, int reason)
{
    struct end *end = context;

    ck_assert_int_eq(end->inside, 0);
    ck_assert_int_eq(end->reason, 0);
    end->reason = reason;
    snprintf(end->error, sizeof end->error, "%s", stream_error(end->stream, reason));
}

static struct stream_owner owner_of(struct end *end)
{
    return (struct stream_owner){.opened = end_opened,
                                 .received = end_received,
                                 .writable = end_writable,
                                 .ended = end_ended,
                                 .context = end};
}

static void end_accepted(void *context, struct stream *stream)
{
    struct stream_owner owner = owner_of(&far);

    (void)context;
    accepted++;
    ck_assert_ptr_null(far.stream);
    far.stream = stream;
    stream_own(stream, &owner);
}

/* Start listening. This fills in the address and the accept callback of `config`. */
static inline void ends_listen(struct listener_config config)
{
    ck_assert_int_eq(address_parse("127.0.0.1:0", &here, NULL), 0);
    config.at = &here;
    config.accepted = end_accepted;
    ck_assert_int_eq(listener_open(&loop, &config, &listener), 0);
    address_set_port(&here, listener_port(listener));
}

static void ends_set_up(void)
{
    memset(&near, 0, sizeof near);
    memset(&far, 0, sizeof far);
    accepted = 0;
    loop_set_up_alone();
}

static void ends_tear_down(void)
{
    if (near.stream)
        end_close(&near);
    if (far.stream)
        end_close(&far);
    if (listener)
        listener_close(listener, NULL, NULL);
    listener = NULL;
    loop_tear_down();
    buffer_fini(&near.got);
    buffer_fini(&far.got);
}

/* Return a connected plain socket, to do things that a stream never would. */
static inline int raw_connect(void)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(connect(fd, (struct sockaddr *)&here, sizeof(struct sockaddr_in)), 0);
    return fd;
}
