/*
 * A mock of the worker's link to the managers. It records operations as "dial m1, register, report
 * 2, pull 0, hang up, ", and the test controls their results and the clock. The worker health
 * reported in a Pull is recorded after it: "pull 9, (the disk is full), ".
 */
#pragma once

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/worker/session/manager_link.h"

static struct buffer link_log;
static uint64_t link_timeout_ms;                   /* Timeout of the last call. */
static uint64_t link_extra_ms;                     /* Last extension of the keepalive. */
static bool link_in_flight[LINK_AWAIT_LEADER + 1]; /* A call of this kind is in flight. */
static bool link_is_up;                            /* Dialled, and not hung up. */
static bool link_fails;                            /* Makes dialling fail locally. */
static const char *link_known_prefix = "m"; /* Prefix of the addresses that the link accepts. */

static bool test_link_knows(struct manager_link *link, const char *manager)
{
    (void)link;
    return strncmp(manager, link_known_prefix, strlen(link_known_prefix)) == 0;
}

static int test_link_dial(struct manager_link *link, const char *manager)
{
    (void)link;
    ck_assert(!link_is_up);
    buffer_append_format(&link_log, "dial %s, ", manager);
    if (link_fails)
        return -EADDRNOTAVAIL;
    link_is_up = true;
    return 0;
}

static void test_link_pull(const Worker__PullRequest *request)
{
    buffer_append_format(&link_log, "pull %lu, ", request->version);
    if (request->examined)
        buffer_append_format(&link_log, "(%s), ", request->impairment);
}

static void test_link_report(const Worker__ReportRequest *request)
{
    buffer_append_format(&link_log, "report %zu, ", request->n_reports);
    for (size_t i = 0; i < request->n_reports; i++)
        if (*request->reports[i]->member_report)
            buffer_append_format(&link_log, "(%s), ", request->reports[i]->member_report);
}

static void test_link_call(struct manager_link *link, enum manager_call call,
                           const ProtobufCMessage *request, uint64_t timeout_ms)
{
    (void)link;
    ck_assert(link_is_up);
    ck_assert(!link_in_flight[call]);
    link_in_flight[call] = true;
    link_timeout_ms = timeout_ms;
    if (call == LINK_REGISTER)
        buffer_append_text(&link_log, "register, ");
    else if (call == LINK_REPORT)
        test_link_report((const Worker__ReportRequest *)request);
    else if (call == LINK_AWAIT_LEADER)
        buffer_append_format(&link_log, "await %lu, ",
                             ((const Worker__AwaitLeaderRequest *)request)->term);
    else
        test_link_pull((const Worker__PullRequest *)request);
}

static void test_link_extend_keepalive(struct manager_link *link, uint64_t extra_ms)
{
    (void)link;
    ck_assert(link_is_up);
    link_extra_ms = extra_ms;
}

static void test_link_hang_up(struct manager_link *link)
{
    (void)link;
    if (link_is_up)
        buffer_append_text(&link_log, "hang up, ");
    link_is_up = false;
    memset(link_in_flight, 0, sizeof link_in_flight);
}

static const struct manager_link_ops test_link_ops = {
    .can_dial = test_link_knows,
    .dial = test_link_dial,
    .call = test_link_call,
    .extend_keepalive = test_link_extend_keepalive,
    .hang_up = test_link_hang_up,
};

static struct manager_link test_link = {&test_link_ops};

/* Complete an in-flight call. Each call can be answered only once. */
static struct manager_reply test_link_answer(enum manager_call call, enum grpc_status status,
                                             const ProtobufCMessage *response)
{
    ck_assert(link_in_flight[call]);
    link_in_flight[call] = false;
    return (struct manager_reply){.call = call, .status = status, .text = "", .response = response};
}

/* Check the operations recorded since the last check. */
#define expect_link_log(text)                                                                      \
    do {                                                                                           \
        ck_assert_str_eq(buffer_text(&link_log), text);                                            \
        buffer_clear(&link_log);                                                                   \
    } while (0)
