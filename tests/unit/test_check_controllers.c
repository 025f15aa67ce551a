/* Test the safety and liveness checks for controllers (check_world.h): S15 to S18, L9. */
#include "tests/unit/check_world.h"

/* Sources are 0 events, 1 the schedule, 2 the alarm and 3 the scheduled action. */
#define EMITTED(source, value)   "1 EMITTED 0 source=" #source " value=" #value "\n"
#define PUBLISHED(source, value) "1 PUBLISHED 0 source=" #source " value=" #value " seq=7\n"
#define RUN(us, at_s, time_s)    #us " EMITTED 0 source=3 value=" #at_s "000 time_ms=" #time_s "000\n"
#define METRIC(value)            "1 METRIC 0 value=" #value "\n"
#define SCALED(time_s, is_out)   "1 SCALED 0 time_ms=" #time_s "000 value=" #is_out "\n"
#define POSTED(us, to, more)     #us " POSTED 1 receiver=" #to " id=7 " more "\n"
#define LEADS(us, term)          #us " LEADS 1 term=" #term "\n"

#define REMOVED   "1 REMOVED 0 seq=7\n"
#define QUIET     "3 QUIET 0\n"
#define TOO_LATE  QUIET "6000000 FREE 1\n"
#define ALARM     METRIC(1) EMITTED(2, 1)
#define MESSAGE   LEADS(1, 1) EMITTED(0, 7) PUBLISHED(0, 7)
#define DELIVERED MESSAGE POSTED(1, 0, "taken=1") POSTED(1, 1, "taken=1") REMOVED

static const struct history histories[] = {
    {"published in order", NULL, "", EMITTED(0, 1) EMITTED(0, 2) PUBLISHED(0, 1) PUBLISHED(0, 2)},
    {"published twice", "S15", "published again", EMITTED(0, 1) PUBLISHED(0, 1) PUBLISHED(0, 1)},
    {"one is lost", "S15", "but 1 is next", EMITTED(0, 1) EMITTED(0, 2) PUBLISHED(0, 2)},
    {"of another source", "S15", "alarm 1 is published", EMITTED(0, 1) PUBLISHED(2, 1)},

    {"a time is missed in noise", NULL, "", RUN(1, 60, 60) RUN(2, 180, 200)},
    {"off its times", "S16", "none of its times", RUN(1, 61, 61)},
    {"early", "S16", "not come yet", RUN(1, 60, 59)},
    {"twice", "S16", "not after its last", RUN(1, 60, 60) RUN(2, 60, 61)},
    {"all missed times are run", "S16", "a later time", RUN(1, 60, 200) RUN(2, 120, 200)},
    {"missed in quiet", "S16", "has missed", QUIET RUN(4, 60, 60) RUN(5, 180, 180)},
    {"missed between leaders", NULL, "", QUIET RUN(4, 60, 60) LEADS(5, 2) RUN(6, 180, 180)},

    {"the metric has gone back meanwhile", NULL, "", METRIC(1) METRIC(0) EMITTED(2, 1)},
    {"an alarm without cause", "S17", "to ALARM against", EMITTED(2, 1)},
    {"an old cause", "S17", "to OK against", ALARM EMITTED(2, 0)},
    {"scaled after the cooldown", NULL, "", ALARM SCALED(1, 1) SCALED(91, 1)},
    {"scaled within it", "S17", "out within the cooldown", ALARM SCALED(1, 1) SCALED(90, 1)},
    {"scaled after it, by a clock that was set back", NULL, "",
     ALARM SCALED(600, 1) "91000000 SCALED 0 time_ms=5 value=1\n"},
    {"scaled within it, by such a clock", "S17", "within the cooldown",
     ALARM SCALED(600, 1) "80000000 SCALED 0 time_ms=5 value=1\n"},
    {"scaled in within it", "S17", "in within the cooldown",
     EMITTED(2, 0) SCALED(1, 0) SCALED(90, 0)},
    {"scaled out right after in", NULL, "", EMITTED(2, 0) SCALED(1, 0) ALARM SCALED(2, 1)},
    {"scaled out right after in, by a clock that is behind", NULL, "",
     ALARM SCALED(1, 1) METRIC(0) EMITTED(2, 0) SCALED(100, 0) ALARM SCALED(80, 1)},
    {"scaled the wrong way", "S17", "no alarm has asked", ALARM SCALED(1, 0)},

    {"a deposed leader repeats", NULL, "", DELIVERED POSTED(2, 0, "term=1")},
    {"a later leader repeats", "S18", "after its removal", DELIVERED POSTED(2, 0, "term=2")},
    {"removed after a failure", "S18", "receiver 1 lacks it",
     MESSAGE POSTED(1, 0, "taken=1") POSTED(1, 1, "") REMOVED},
    {"retried in quiet", NULL, "", QUIET POSTED(4, 2, "") POSTED(5, 2, "taken=1")},
    {"repeated in quiet", "S18", "is sent 7 again", QUIET POSTED(4, 2, "taken=1") POSTED(5, 2, "")},

    {"all is done", NULL, "", DELIVERED POSTED(1, 2, "taken=1") TOO_LATE},
    {"its time is not up", NULL, "", EMITTED(0, 1) QUIET},
    {"never published", "L9", "an event is not published", EMITTED(0, 1) TOO_LATE},
    {"never invoked", "L9", "API destination", DELIVERED POSTED(1, 2, "") TOO_LATE},
    {"never delivered", "L9", "stays in its topic", MESSAGE POSTED(1, 2, "taken=1") TOO_LATE},
    {"never run", "L9", "the schedule does not run", METRIC(0) TOO_LATE},
    {"never scaled", "L9", "not scaled",
     METRIC(0) QUIET "5000000 EMITTED 0 source=1 value=60000 time_ms=60000\n" RUN(6000000, 60, 60)},
    {"the alarm stays", "L9", "does not follow",
     EMITTED(2, 0) PUBLISHED(2, 0) POSTED(1, 0, "taken=1") POSTED(1, 1, "taken=1") REMOVED METRIC(1)
         QUIET "5000000 EMITTED 0 source=1 value=60000 time_ms=60000\n"
               "5000000 SCALED 0\n" RUN(6000000, 60, 60)},
};

TEST(controllers_are_judged, .rows = ROWS(histories))
{
    check_history(&histories[_i]);
}
