#include "server/lab/rehearsal/timeline.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/clock.h"

int64_t timeline_now_ms(void)
{
    return (int64_t)clock_steady_ms();
}

void timeline_log(struct timeline *timeline, enum timeline_mark mark, size_t step,
                  const char *format, ...)
{
    static const char *const prefixes[] = {[TIMELINE_STEP] = "",
                                           [TIMELINE_INFO] = "  ",
                                           [TIMELINE_PASSED] = "  yes: ",
                                           [TIMELINE_FAILED] = "  NO: "};
    unsigned at_ms = (unsigned)(timeline_now_ms() - timeline->start_ms);
    va_list args;
    char *text;

    va_start(args, format);
    text = mem_vformat(format, args);
    va_end(args);
    if (!timeline->is_quiet)
        printf("[%7.2f] %s%s\n", at_ms / 1000.0, prefixes[mark], text);
    fflush(stdout);
    timeline->lines =
        mem_resize(timeline->lines, timeline->line_count + 1, sizeof *timeline->lines);
    timeline->lines[timeline->line_count++] = (struct timeline_line){at_ms, mark, step, text, {0}};
}

void timeline_attach(struct timeline *timeline, struct timeline_evidence evidence)
{
    timeline->lines[timeline->line_count - 1].evidence = evidence;
}

size_t timeline_count(const struct timeline *timeline, enum timeline_mark mark)
{
    size_t count = 0;

    for (size_t i = 0; i < timeline->line_count; i++)
        count += timeline->lines[i].mark == mark;
    return count;
}

void timeline_fini(struct timeline *timeline)
{
    for (size_t i = 0; i < timeline->line_count; i++)
        free(timeline->lines[i].text);
    free(timeline->lines);
    for (size_t i = 0; i < SCENARIO_SERVICES_MAX; i++) {
        load_stats_fini(&timeline->stats[i]);
        op_history_fini(&timeline->operations[i]);
    }
    *timeline = (struct timeline){0};
}
