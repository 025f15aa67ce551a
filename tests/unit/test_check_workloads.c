/* Test the checkers of the simulator's workloads (check_world.h): S19 and L10 onwards. */
#include "tests/unit/check_world.h"

#define QUIET    "3 QUIET 0\n"
#define TOO_LATE QUIET "20000000 FREE 1\n"

#define AGENT               "1 AGENT 1 id=" W1 "\n"
#define MAP(version, hash)  "1 MAP 1 version=" #version " hash=" #hash "\n"
#define COPY(version, hash) "2 MAP_COPY 1 version=" #version " hash=" #hash "\n"

#define POOL(kind, count) "1 " #kind " 0 machine=4 count=" #count "\n"
#define DRAINED           POOL(POWERED_ON, 1) POOL(SCALED_IN, 0)

#define STORED(first, time) "1 LOG_STORED 0 first=" #first " count=2 time_ms=" #time "\n"
#define TRIMMED(count)      "1 LOG_TRIMMED 0 count=" #count "\n"

#define FILE_OF(kind, node, id) "1 " #kind " " #node " id=" id "\n"
#define BACKUP_AT(us, id, due_s, time_s)                                                           \
#us " WRITTEN 1 id=" id "\n" #us " BACKUP 0 id=" id " due_ms=" #due_s "000 time_ms=" #time_s   \
        "000\n"
#define BACKUP(us, id, due_s) BACKUP_AT(us, id, due_s, due_s)

#define MEASURED(us, at_s) #us " MEASURED 1 at_s=" #at_s "\n"
#define EXPORTED(us, at_s) #us " EXPORTED 1 has_samples=1 at_s=" #at_s "\n"

#define WORK(kind, value) "1 WORK_" #kind " 0 name=a value=" #value "\n"
#define WORK_DUE          "1 WORK_DUE 0 name=a\n"

static const struct history histories[] = {
    {"a copy follows", NULL, "", AGENT MAP(1, 5) COPY(1, 5) MAP(2, 6) COPY(2, 6) TOO_LATE},
    {"a copy differs", "S19", "version 1 of the map on w1", MAP(1, 5) COPY(1, 6)},
    {"a change without a version", "S19", "version 1 of the map on m1", MAP(1, 5) MAP(1, 6)},
    {"a copy stays behind", "L10", "w1 has version 1", AGENT COPY(1, 5) MAP(2, 6) TOO_LATE},
    {"its worker is down", NULL, "", AGENT MAP(2, 6) "2 GONE 1\n" TOO_LATE},
    {"the version is new", NULL, "", AGENT QUIET "20000000 MAP 1 version=2\n"},

    {"a machine is removed", NULL, "", DRAINED POOL(POWERED_OFF, 0) POOL(DEREGISTERED, 0) TOO_LATE},
    {"a drain is undone", NULL, "", DRAINED "1 DEMAND 0 count=1\n" POOL(IN_SERVICE, 0) TOO_LATE},
    {"a busy machine is drained", "S20", "it has tasks", POOL(SCALED_IN, 1)},
    {"a machine is just stopped", "S20", "without being drained", POOL(POWERED_OFF, 0)},
    {"a machine is leaked", "S20", "still runs", DRAINED POOL(DEREGISTERED, 0)},
    {"a removal is forgotten", "L11", "never deregistered", DRAINED POOL(POWERED_OFF, 0) TOO_LATE},
    {"a pool does not grow", "L11", "has 0 machines and needs 2", "1 DEMAND 0 count=2\n" TOO_LATE},

    {"a log is delivered", NULL, "", STORED(0, 5) STORED(0, 5) TRIMMED(2) STORED(2, 6)},
    {"a gap in a log", "S21", "2 is stored before line 0", STORED(2, 6)},
    {"lines are duplicated", "S21", "with another time", STORED(0, 5) STORED(0, 6)},
    {"lines are lost", "S21", "line 2 is dropped", STORED(0, 5) TRIMMED(3)},
    {"an experiment hangs", "L12", "1 experiments do not end",
     "1 EXPERIMENTS 0 count=1\n" TOO_LATE},

    {"backups rotate", NULL, "", BACKUP(1, T1, 60) BACKUP(1, T2, 180) FILE_OF(UNLINKED, 1, T1)},
    {"a wrong clock is corrected", NULL, "", BACKUP(1, T1, 6000) BACKUP(2, T2, 60)},
    {"two backups for one time", "S22", "not after the last", BACKUP(1, T1, 60) BACKUP(2, T2, 60)},
    {"a backup without a file", "S22", "has no file", "1 BACKUP 0 due_ms=1\n"},
    {"a backup is missed in quiet", "S22", "follows a missed one",
     QUIET BACKUP(4, T1, 60) BACKUP(5, T2, 180)},
    {"a leader's clock is behind the due time", NULL, "",
     QUIET BACKUP_AT(4, T1, 60, 59) BACKUP(5, T2, 120)},
    {"the newest backup is removed", "S22", "m1 removes the newest",
     BACKUP(1, T1, 60) FILE_OF(UNLINKED, 1, T1)},
    {"the last copy is removed", "S22", "the last copy",
     FILE_OF(COPIED, 0, T1) FILE_OF(UNLINKED, 0, T1)},
    {"backups stop", "L13", "no backup is recorded", BACKUP(1, T1, 60) TOO_LATE},
    {"copies stop", "L13", "no backup is copied", QUIET BACKUP(6000000, T1, 60)},

    {"a minute is sent again in noise", NULL, "", MEASURED(1, 60) EXPORTED(1, 60) EXPORTED(2, 60)},
    {"a minute is skipped", "S23", "the one before is missing",
     EXPORTED(1, 60) MEASURED(1, 120) EXPORTED(2, 180)},
    {"a minute is measured twice", "S23", "minute 60 after minute 60",
     QUIET MEASURED(4, 60) MEASURED(5, 60)},
    {"a minute is sent twice", "S23", "minute 60 again", QUIET EXPORTED(4, 60) EXPORTED(5, 60)},
    {"samples are lost", "S23", "without its samples",
     QUIET MEASURED(4, 60) "5 EXPORTED 1 at_s=60\n"},
    {"measuring stops", "L14", "nothing is measured", MEASURED(1, 60) TOO_LATE},
    {"sending stops", "L14", "nothing is sent", QUIET MEASURED(6000000, 60)},

    {"two leaders do one piece of work", NULL, "",
     WORK_DUE WORK(STEP, 2) WORK(STEP, 3) WORK(DONE, 1) TOO_LATE},
    {"a step that may be repeated", NULL, "", WORK_DUE WORK(STEP, 0) WORK(STEP, 0) WORK(DONE, 2)},
    {"a step that may not", "S30", "a: 2 repeats its step", WORK_DUE WORK(STEP, 2) WORK(STEP, 2)},
    {"a step is not due", "S30", "a is not due", WORK(STEP, 0)},
    {"a result is not due", "S30", "a is not due", WORK(DONE, 0)},
    {"a step is skipped", "S30", "after 1 of 2 steps", WORK_DUE WORK(STEP, 0) WORK(DONE, 2)},
    {"work is done twice", "S30", "a is done twice", WORK_DUE WORK(DONE, 0) WORK(DONE, 0)},
    {"work is forgotten", "L17", "a is never done", WORK_DUE WORK(STEP, 0) TOO_LATE},
};

TEST(workloads_are_judged, .rows = ROWS(histories))
{
    check_history(&histories[_i]);
}
