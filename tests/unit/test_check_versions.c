/* Test the safety and liveness checks for managers of mixed versions (check_world.h): S11, L7. */
#include "tests/unit/check_world.h"

#define OLD_AND_NEW "1 UP 1\n1 KNOWS 1 level=1\n1 UP 2\n1 KNOWS 2 level=2\n"
#define BOTH_NEW    OLD_AND_NEW "2 DOWN 1\n2 UP 1\n2 KNOWS 1 level=2\n"

static const struct history levels[] = {
    {"what is new waits for all", NULL, "",
     BOTH_NEW "3 RAISED 1 level=2 index=8\n3 RAISED 2 level=2 index=8\n"
              "4 NEEDED 2 level=2 index=9\n4 NEEDED 1 level=2 index=9\n"},
    {"an older program meets a newer command", "S11",
     "m1 applies a command of level 2 at index 9, and its program knows 1",
     OLD_AND_NEW "2 NEEDED 1 level=2 index=9\n"},
    {"it is told to rise with the others", "S11", "m1 applies a command of level 2 at index 8",
     OLD_AND_NEW "2 RAISED 1 level=2 index=8\n"},
    {"too early", "S11", "a command of level 2 at index 7, before the cluster has risen to it",
     BOTH_NEW "3 RAISED 1 level=2 index=8\n4 NEEDED 1 level=2 index=7\n"},
    {"twice", "S11", "the cluster rises to level 2 at index 9, and did so at 8",
     BOTH_NEW "3 RAISED 1 level=2 index=8\n4 RAISED 1 level=2 index=9\n"},
    {"it stays as it is", "L7", "all managers know level 2, and the cluster is of 1 since 3 us",
     BOTH_NEW "3 QUIET 0\n3 SCAN_DONE 1 index=4\n6000000 SCAN_DONE 1 index=4\n"},
    {"it stays for a manager that is older", NULL, "",
     OLD_AND_NEW "3 QUIET 0\n3 SCAN_DONE 1 index=4\n6000000 SCAN_DONE 1 index=4\n"},
};

TEST(managers_of_two_versions_are_judged, .rows = ROWS(levels))
{
    check_history(&levels[_i]);
}
