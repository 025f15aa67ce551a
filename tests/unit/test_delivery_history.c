/* Tests that the queue history checker detects each kind of violation and accepts valid
 * histories. */
#include "tests/history/delivery.h"
#include "tests/unit/cases.h"

#define NEVER DELIVERY_UNKNOWN

/* A receive makes its message invisible for 100 time units. */
#define SEND(message, group, from, to)                                                             \
    {                                                                                              \
        DELIVERY_SEND, message, group, 0, 0, from, to                                              \
    }
#define RECEIVE(message, attempt, from, to)                                                        \
    {                                                                                              \
        DELIVERY_RECEIVE, message, 0, attempt, 100, from, to                                       \
    }
#define DELETE(message, attempt, from, to)                                                         \
    {                                                                                              \
        DELIVERY_DELETE, message, 0, attempt, 0, from, to                                          \
    }

#define SENT     SEND(1, 0, 1, 2)
#define IN_GROUP SEND(1, 7, 1, 2), SEND(2, 7, 3, 4)

static const struct {
    const char *what;
    enum delivery_verdict verdict;
    size_t index;
    struct delivery_op ops[10];
} histories[] = {
    {"the usual", DELIVERY_OK, 0, {SENT, RECEIVE(1, 1, 10, 11), DELETE(1, 1, 12, 13)}},
    {"a send without an answer may do nothing", DELIVERY_OK, 0, {SEND(1, 0, 1, NEVER)}},
    {"a long poll began before the send",
     DELIVERY_OK,
     0,
     {SEND(1, 0, 5, 9), RECEIVE(1, 1, 1, 6), DELETE(1, 1, 7, NEVER)}},
    {"a delete without an answer may do nothing",
     DELIVERY_OK,
     0,
     {SENT, RECEIVE(1, 1, 10, 11), DELETE(1, 1, 12, NEVER), RECEIVE(1, 2, 50, 110),
      DELETE(1, 2, 111, 112)}},
    {"a late delete may come after the next receive",
     DELIVERY_OK,
     0,
     {SENT, RECEIVE(1, 1, 10, 11), DELETE(1, 1, 12, 120), RECEIVE(1, 2, 115, 130),
      DELETE(1, 2, 131, 132)}},
    {"or after one whose answer was lost",
     DELIVERY_OK,
     0,
     {SENT, RECEIVE(1, 1, 10, 11), DELETE(1, 1, 119, 120), RECEIVE(1, 3, 300, 301),
      DELETE(1, 3, 302, 303)}},
    {"one receive has two of a group, twice",
     DELIVERY_OK,
     0,
     {IN_GROUP, RECEIVE(1, 1, 10, 11), RECEIVE(2, 1, 10, 11), RECEIVE(1, 2, 110, 111),
      RECEIVE(2, 2, 110, 111), DELETE(1, 2, 112, 113), DELETE(2, 2, 112, 113)}},
    {"the next of a group comes while the delete is under way",
     DELIVERY_OK,
     0,
     {IN_GROUP, RECEIVE(1, 1, 10, 11), DELETE(1, 1, 12, 20), RECEIVE(2, 1, 5, 13),
      DELETE(2, 1, 14, 15)}},
    {"groups do not wait for each other",
     DELIVERY_OK,
     0,
     {SEND(1, 7, 1, 2), SEND(2, 8, 3, 4), RECEIVE(2, 1, 5, 6), DELETE(2, 1, 7, 8),
      RECEIVE(1, 1, 10, 11), DELETE(1, 1, 12, 13)}},

    {"never received", DELIVERY_LOST, 0, {SENT}},
    {"never deleted", DELIVERY_LOST, 1, {SEND(1, 0, 1, NEVER), RECEIVE(1, 1, 10, 11)}},
    {"deleted by an old handle",
     DELIVERY_LOST,
     2,
     {SENT, RECEIVE(1, 1, 10, 11), RECEIVE(1, 2, 110, 111), DELETE(1, 1, 112, 113)}},

    {"never sent", DELIVERY_INVENTED, 0, {RECEIVE(1, 1, 10, 11), DELETE(1, 1, 12, 13)}},
    {"sent only later",
     DELIVERY_INVENTED,
     1,
     {SEND(1, 0, 20, 21), RECEIVE(1, 1, 10, 11), DELETE(1, 1, 12, 13)}},

    {"again too soon",
     DELIVERY_WHILE_HIDDEN,
     2,
     {SENT, RECEIVE(1, 1, 10, 11), RECEIVE(1, 2, 100, 109), DELETE(1, 2, 112, 113)}},
    {"a receive was forgotten",
     DELIVERY_WHILE_HIDDEN,
     2,
     {SENT, RECEIVE(1, 1, 10, 11), RECEIVE(1, 1, 200, 201), DELETE(1, 1, 202, 203)}},

    {"deleted in time",
     DELIVERY_AFTER_DELETE,
     3,
     {SENT, RECEIVE(1, 1, 10, 11), DELETE(1, 1, 12, 13), RECEIVE(1, 3, 5, 300),
      DELETE(1, 3, 301, 302)}},
    {"deleted late, but before the next receive",
     DELIVERY_AFTER_DELETE,
     3,
     {SENT, RECEIVE(1, 1, 10, 11), DELETE(1, 1, 150, 151), RECEIVE(1, 2, 152, 153),
      DELETE(1, 2, 154, 155)}},

    {"the second first",
     DELIVERY_OUT_OF_ORDER,
     2,
     {IN_GROUP, RECEIVE(2, 1, 5, 6), DELETE(2, 1, 7, 8), RECEIVE(1, 1, 10, 11),
      DELETE(1, 1, 12, 13)}},
    {"the second first in one answer",
     DELIVERY_OUT_OF_ORDER,
     2,
     {IN_GROUP, RECEIVE(2, 1, 5, 6), RECEIVE(1, 1, 5, 6), DELETE(1, 1, 7, 8), DELETE(2, 1, 7, 8)}},
    {"the second while the first is in flight",
     DELIVERY_OUT_OF_ORDER,
     3,
     {IN_GROUP, RECEIVE(1, 1, 5, 6), RECEIVE(2, 1, 7, 8), DELETE(1, 1, 9, 10),
      DELETE(2, 1, 11, 12)}},
    {"across a send that did nothing",
     DELIVERY_OUT_OF_ORDER,
     3,
     {SEND(1, 7, 1, 2), SEND(2, 7, 3, NEVER), SEND(3, 7, 4, 5), RECEIVE(3, 1, 6, 7),
      DELETE(3, 1, 8, 9), RECEIVE(1, 1, 10, 11), DELETE(1, 1, 12, 13)}},
};

TEST(a_history_gets_its_verdict, .rows = ROWS(histories))
{
    enum delivery_verdict verdict;
    size_t count = 0, index = 0;

    while (histories[_i].ops[count].message != 0)
        count++;
    verdict = delivery_check(histories[_i].ops, count, &index);
    ck_assert_msg(verdict == histories[_i].verdict && index == histories[_i].index, "%s: %s at %zu",
                  histories[_i].what, delivery_verdict_name(verdict), index);
}
