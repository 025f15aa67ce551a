/* What queues may never do, and what must come of their messages (check_world.h): S14, L8. */
#include "tests/unit/check_world.h"

#define A "0000000000000000000000000000000a"
#define B "0000000000000000000000000000000b"

/* Queue 0 is the standard one, 1 has its dead letters, and 2 is the FIFO queue. */
#define SENT(ms, id, more) "1 SENT 1 time_ms=" #ms " id=" id " " more "\n"
#define GIVEN(ms, id, receipt, more)                                                               \
    "1 RECEIVED 1 time_ms=" #ms " id=" id " receipt=" #receipt " for_ms=10 " more "\n"
#define DELETED(ms, receipt) "1 DELETED 1 time_ms=" #ms " receipt=" #receipt "\n"
#define HELD(ms, count)      "1 HELD 1 time_ms=" #ms " held=" #count "\n"

#define ONCE  SENT(1, A, "") GIVEN(1, A, 5, "")
#define SPENT ONCE GIVEN(11, A, 6, "")
#define TOKEN SENT(1, A, "queue=2 token=1")
#define GROUP SENT(1, A, "queue=2 group=1") SENT(1, B, "queue=2 group=1")
#define BOTH  GROUP GIVEN(1, A, 5, "queue=2 seq=1") GIVEN(1, B, 5, "queue=2 seq=2")

static const struct history messages[] = {
    {"sent, received and deleted", NULL, "", ONCE HELD(1, 1) DELETED(2, 5) HELD(2, 0)},
    {"lost", "S14", "hold 0 messages, and 1 were sent", SENT(1, A, "") HELD(1, 0)},
    {"an old handle deletes", "S14", "hold 0 messages", SPENT DELETED(12, 5) HELD(12, 0)},
    {"invented", "S14", "nobody has sent it", GIVEN(1, A, 5, "")},
    {"with another body", "S14", "nobody has sent it", SENT(1, A, "body=1") GIVEN(1, A, 5, "")},
    {"after its delete", "S14", "after it was deleted", ONCE DELETED(2, 5) GIVEN(20, A, 6, "")},
    {"delayed", "S14", "while it is delayed", SENT(1, A, "for_ms=5") GIVEN(5, A, 5, "")},
    {"hidden", "S14", "while it is hidden", ONCE GIVEN(10, A, 6, "")},
    {"hidden for longer", "S14", "while it is hidden",
     ONCE "1 HIDDEN 1 time_ms=2 receipt=5 for_ms=10\n" GIVEN(11, A, 6, "")},
    {"hidden by an old handle", "S14", "the old handle", SPENT "1 HIDDEN 1 receipt=5\n"},
    {"the time has gone back", NULL, "", ONCE HELD(11, 1) GIVEN(3, A, 6, "")},
    {"repeated", NULL, "", TOKEN SENT(300000, A, "queue=2 token=1")},
    {"added twice", "S14", "a second time", TOKEN SENT(300000, B, "queue=2 token=1")},
    {"repeated too late", "S14", "for a repetition", TOKEN SENT(300001, A, "queue=2 token=1")},
    {"swallowed", "S14", "for a repetition", TOKEN SENT(2, A, "queue=2 token=2")},
    {"a group in one receive", NULL, "", BOTH},
    {"out of order", "S14", B " overtakes", GROUP GIVEN(1, B, 5, "queue=2")},
    {"two of a group in flight", "S14", B " of its group is in flight",
     BOTH "1 HIDDEN 1 time_ms=2 seq=1 receipt=5\n" GIVEN(3, A, 6, "queue=2")},
    {"a dead letter", NULL, "", SPENT GIVEN(21, A, 7, "queue=1")},
    {"a dead letter is out of an old handle's reach", NULL, "", SPENT DELETED(21, 6) HELD(21, 1)},
    {"it was no dead letter yet", NULL, "", SPENT DELETED(21, 6) HELD(21, 0)},
    {"a dead letter too early", "S14", "too early", ONCE GIVEN(11, A, 6, "queue=1")},
    {"no dead letter", "S14", "more often than", SPENT GIVEN(21, A, 7, "")},
    {"it reaches nobody", "L8", "1 standard and 0 FIFO",
     SENT(1, A, "") HELD(1, 1) "3 QUIET 0\n6000000 FREE 1\n"},
    {"its time is not up", NULL, "", SENT(1, A, "") HELD(1, 1) "3 QUIET 0\n"},
};

TEST(messages_are_judged, .rows = ROWS(messages))
{
    judge(&messages[_i]);
}

TEST(one_receive_answers_one_client)
{
    scope(check_free) struct check *check = check_new(&(struct check_config){0});
    const struct fact answer = {.kind = FACT_ACKNOWLEDGED,
                                .message = {.kind = FACT_RECEIVED, .receipt = 5}};

    check_tell(check, &(struct fact){.kind = FACT_SENT});
    check_tell(check, &(struct fact){.kind = FACT_RECEIVED, .message = {.receipt = 5}});
    check_tell(check, &answer);
    ck_assert_ptr_null(check_found(check));
    check_tell(check, &answer);
    ck_assert_ptr_nonnull(check_found(check));
}
