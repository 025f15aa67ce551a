/* Test when the leader passes on another reboot. */
#include <check.h>

#include "server/manager/remote/reboot_lock.h"
#include "server/net/grpc/frame.h"
#include "tests/unit/cases.h"

static struct reboot_lock lock;

static Ask__Question request_for(const char *node, Ask__Question__WhatCase what)
{
    static Ask__Reboot reboot = ASK__REBOOT__INIT;
    Ask__Question request = ASK__QUESTION__INIT;

    reboot.boot_id = (char *)"old";
    request.worker = (char *)node;
    request.what_case = what;
    request.reboot = &reboot;
    return request;
}

static bool take(const char *node, uint64_t now_ms)
{
    const Ask__Question request = request_for(node, ASK__QUESTION__WHAT_REBOOT);

    return reboot_lock_take(&lock, &request, now_ms) == NULL;
}

TEST(it_expires)
{
    ck_assert(take("a", 0));
    ck_assert(!take("b", REBOOT_LOCK_MS - 1));
    ck_assert(take("b", REBOOT_LOCK_MS));
}

TEST(a_new_leader_waits)
{
    reboot_lock_follow(&lock, 0);
    ck_assert(!take("a", REBOOT_LOCK_NEW_LEADER_MS - 1));
    ck_assert(take("a", REBOOT_LOCK_NEW_LEADER_MS));
}

static const struct response {
    const char *reason, *node;
    const char *boot_id, *problem; /* Of a response to Describe, or else to Reboot. */
    bool again, releases;
} responses[] = {
    {"the command has run", "a", .problem = ""},
    {"the command has failed", "a", .problem = "failed", .releases = true},
    {"the outcome is unknown", "a", .problem = "lost", .again = true},
    {"the machine is still up", "a", .boot_id = "old"},
    {"the machine is back", "a", .boot_id = "new", .releases = true},
    {"another machine is up", "b", .boot_id = "new"},
};

static void observe(const struct response *response)
{
    const Ask__Question request =
        request_for(response->node,
                    response->boot_id ? ASK__QUESTION__WHAT_DESCRIBE : ASK__QUESTION__WHAT_REBOOT);
    scope(buffer_fini) struct buffer packed = {0};
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__Machine machine = ASK__MACHINE__INIT;
    Ask__End end = ASK__END__INIT;

    if (response->boot_id) {
        machine.boot_id = (char *)response->boot_id;
        frame.body_case = ASK__FRAME__BODY_MACHINE;
        frame.machine = &machine;
    } else {
        end.problem = (char *)response->problem;
        end.again = response->again;
        frame.body_case = ASK__FRAME__BODY_END;
        frame.end = &end;
    }
    ask__frame__pack(&frame, frame_open(&packed, ask__frame__get_packed_size(&frame)));
    reboot_lock_observe(&lock, &request, (struct bytes){packed.base, packed.len});
}

TEST(only_a_failure_or_a_new_boot_releases_it, .rows = sizeof responses / sizeof *responses)
{
    ck_assert(take("a", 0));
    observe(&responses[_i]);
    ck_assert_msg(take("b", 0) == responses[_i].releases, "%s", responses[_i].reason);
}
