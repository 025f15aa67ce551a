/*
 * Waits for a text in the output of a service's tasks.
 */
#include <string.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/play/play.h"
#include "server/lab/rehearsal/task_logs.h"
#include "server/system/clock.h"

/* Short, because the next statement is often a fault that must hit the task at that point. */
enum { OUTPUT_POLL_MS = 5 };

static uint64_t wall_ms_of(const struct timeline *timeline, unsigned at_ms)
{
    return clock_wall_ms() - (uint64_t)(timeline_now_ms() - timeline->start_ms) + at_ms;
}

/* Output is new if it came after the last `wait` or `expect`, so a fault's immediate effect is not
 * missed. If that statement found output itself, what followed that output is new. */
static uint64_t new_since_ms(const struct rehearsal *rehearsal, const char *text)
{
    const struct timeline *timeline = rehearsal->timeline;
    unsigned end_ms = 0;

    for (size_t i = timeline->line_count; i-- > 0;) {
        const struct timeline_line *line = &timeline->lines[i];
        const struct scenario_step *step = &rehearsal->scenario->steps[line->step];
        bool waits = step->kind == SCENARIO_PAUSE || scenario_is_check(step);

        if (line->mark != TIMELINE_STEP)
            continue;
        if (line->step == rehearsal->step_index || !waits) {
            end_ms = line->at_ms;
            continue;
        }
        if (step->condition == SCENARIO_PRINTS && rehearsal->output_found_ms > 0)
            return rehearsal->output_found_ms + (strcmp(step->output, text) == 0);
        return wall_ms_of(timeline, end_ms);
    }
    return wall_ms_of(timeline, 0);
}

void play_check_output(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    int64_t until_ms = timeline_now_ms() + step->ms;
    uint64_t start_ms = wall_ms_of(rehearsal->timeline, 0);
    scope(text_free) char *service =
        play_full_name(rehearsal, rehearsal->scenario->services[step->service]);
    struct task_logs_search search = {.layout = rehearsal->scenario->layout,
                                      .lab_dir = rehearsal->options.dir,
                                      .service = service,
                                      .member = step->member,
                                      .text = step->output,
                                      .since_ms = step->condition == SCENARIO_PRINTS
                                                      ? new_since_ms(rehearsal, step->output)
                                                      : start_ms};

    if (!service)
        return;
    while (!task_logs_search(&search) && timeline_now_ms() < until_ms && !rehearsal->interrupted) {
        uv_sleep(OUTPUT_POLL_MS);
        rehearsal->interrupted = ready_is_interrupted();
    }
    rehearsal->output_found_ms = search.found_ms;
    if (search.found_task)
        timeline_log(rehearsal->timeline, TIMELINE_PASSED, rehearsal->step_index,
                     "task %s printed it at %.2f s", search.found_task,
                     ((double)search.found_ms - (double)start_ms) / 1000);
    else
        play_fail(rehearsal, "%s printed it since %.2f s",
                  step->member < 0 ? "no task has" : "that member has not",
                  ((double)search.since_ms - (double)start_ms) / 1000);
    task_logs_search_fini(&search);
}
