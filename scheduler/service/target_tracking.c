#include "scheduler/service/target_tracking.h"

#define SCALE_IN_RATIO 0.9 /* Fraction of the target below which to scale in. */

void track_reset(struct track *track)
{
    *track = (struct track){0};
}

static void record_side(struct track_side *side, bool is_on_side, uint64_t now_ms, uint64_t span_ms,
                        double needed)
{
    if (!is_on_side || side->since_ms == 0)
        *side = (struct track_side){.since_ms = is_on_side ? now_ms : 0, .span_ms = now_ms};
    if (!is_on_side)
        return;
    if (now_ms >= side->span_ms + span_ms) {
        side->last = side->span;
        side->span = (struct track_span){0};
        side->span_ms = now_ms;
    }
    side->span.sum += needed;
    side->span.count++;
    side->span.max = needed > side->span.max ? needed : side->span.max;
}

void track_record(struct track *track, const struct track_rules *rules, uint64_t now_ms,
                  const struct track_load *load, double target)
{
    double needed = load->sum / target;

    record_side(&track->above, needed > load->tasks, now_ms, rules->out_after_ms, needed);
    record_side(&track->below, !load->is_partial && needed < load->tasks * SCALE_IN_RATIO, now_ms,
                rules->in_after_ms, needed);
}

static bool has_lasted(const struct track_side *side, uint64_t now_ms, uint64_t after_ms)
{
    return side->since_ms != 0 && now_ms >= side->since_ms + after_ms;
}

/* Round up, but ignore a millionth, which rounding errors may add. */
static uint32_t round_up(double tasks)
{
    uint32_t count = tasks < INT32_MAX ? (uint32_t)tasks : INT32_MAX;

    return count + (tasks > count + 1e-6 && count < INT32_MAX);
}

uint32_t track_wanted(const struct track *track, const struct track_rules *rules, uint64_t now_ms,
                      uint32_t desired)
{
    const struct track_side *above = &track->above, *below = &track->below;
    uint32_t wanted = desired;

    if (has_lasted(above, now_ms, rules->out_after_ms)) {
        wanted =
            round_up((above->span.sum + above->last.sum) / (above->span.count + above->last.count));
        return wanted > desired ? wanted : desired;
    }
    if (has_lasted(below, now_ms, rules->in_after_ms)) {
        wanted = round_up(below->span.max > below->last.max ? below->span.max : below->last.max);
        wanted = wanted > 0 ? wanted : 1;
    }
    return wanted < desired ? wanted : desired;
}
