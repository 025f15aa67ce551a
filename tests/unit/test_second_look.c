/* A task's call that comes before the tables show its task, at a leader of three (core_world.h). */
#include "proto/limits/api.h"
#include "server/manager/remote/second_look.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc_client.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_world.h"
#include "tests/unit/loop.h"

static struct server *manager;
static struct second_looks *looks;
static struct grpc_server *listening;
static struct grpc_client *client;
static struct grpc_call *kept;
static unsigned looked;
static int status;

/* The cluster that the message names stands for the task. */
static bool answer(void *context, struct grpc_call *call, struct bytes message, bool is_last)
{
    scope(text_free) char *name = mem_format("%.*s", (int)message.len, (const char *)message.base);
    bool is_there = has_cluster(context, name);

    looked++;
    ck_assert_ptr_null(grpc_call_peer(call));
    if (is_there)
        grpc_reply(call, message);
    else if (is_last)
        grpc_fail(call, GRPC_PERMISSION_DENIED, "there is none");
    return is_there || is_last;
}

static void called(void *context, struct grpc_call *call, const char *path, struct bytes message)
{
    (void)context, (void)path;
    kept = call;
    second_looks_answer(looks, answer, manager, call, message);
}

static void told(void *context, enum grpc_status how, const char *text, struct bytes reply)
{
    (void)context, (void)text, (void)reply;
    status = (int)how;
}

static void looks_closed(void *context)
{
    (void)context;
    looks = NULL;
}

static void open_all(void)
{
    struct grpc_client_config dial = {0};
    scope(text_free) char *address = NULL;

    set_up();
    loop_set_up();
    manager = leader();
    looks = second_looks_new(&loop, manager->core);
    ck_assert_int_eq(address_parse("127.0.0.1:0", &dial.to, NULL), 0);
    ck_assert_int_eq(
        grpc_server_open(&loop, &(struct grpc_server_config){.listen = &dial.to, .called = called},
                         &listening),
        0);
    address = mem_format("127.0.0.1:%u", grpc_server_port(listening));
    ck_assert_int_eq(address_parse(address, &dial.to, NULL), 0);
    ck_assert_int_eq(grpc_client_open(&loop, &dial, &client), 0);
    create_cluster(manager, "new");
    ck_assert(!has_cluster(manager, "new"));
}

static void close_all(void)
{
    second_looks_close(looks, looks_closed, NULL);
    if (client)
        grpc_client_close(client);
    grpc_server_close(listening, NULL, NULL);
    loop_tear_down();
    ck_assert_ptr_null(looks);
    tear_down();
}

/* Until the first look has been taken. */
static void call(const char *name)
{
    status = -1;
    looked = 0;
    grpc_client_call(client, "/a.B/C", (struct bytes){name, strlen(name)}, 0, told, NULL);
    loop_until(looked > 0);
}

TEST(what_was_decided_is_found_at_the_second_look)
{
    call("new");
    run(10);
    loop_until(status >= 0);
    ck_assert_int_eq(status, GRPC_OK);
    ck_assert_uint_eq(looked, 2);
    call("new"); /* Now without the core. */
    loop_until(status >= 0);
    ck_assert_int_eq(status, GRPC_OK);
}

TEST(what_is_not_there_is_refused_at_the_second_look)
{
    call("none");
    run(10);
    loop_until(status >= 0);
    ck_assert_int_eq(status, GRPC_PERMISSION_DENIED);
}

TEST(without_a_majority_nothing_is_refused_for_good)
{
    manager->cut = true;
    call("none");
    run(LIMIT_API_TIMEOUT_MS + 200);
    loop_until(status >= 0);
    ck_assert_int_eq(status, GRPC_UNAVAILABLE);
    manager->cut = false;
}

TEST(a_caller_that_has_gone_gets_no_second_look)
{
    call("new");
    grpc_client_close(steal(client));
    loop_until(grpc_call_is_gone(kept));
    run(10);
    uv_run(&loop, UV_RUN_NOWAIT);
    ck_assert_uint_eq(looked, 1);
}

SUITE(.set_up = open_all, .tear_down = close_all);
