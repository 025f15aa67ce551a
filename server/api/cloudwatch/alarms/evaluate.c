#include "server/api/cloudwatch/alarms/evaluate.h"

bool alarm_breaches(const struct alarm_terms *terms, double value)
{
    switch (terms->comparison) {
    case ALARM_ABOVE:
        return value > terms->threshold;
    case ALARM_AT_LEAST:
        return value >= terms->threshold;
    case ALARM_BELOW:
        return value < terms->threshold;
    default:
        return value <= terms->threshold;
    }
}

/* Counts over the points, taken newest first. */
struct point_counts {
    unsigned present, breaching;
    unsigned oldest_breach; /* Position within the evaluated periods, from 1; 0 if there is none. */
    const struct alarm_point *newest;
};

static struct point_counts count_points(const struct alarm_terms *terms,
                                        const struct alarm_point *points, size_t count)
{
    struct point_counts counts = {0};

    for (size_t i = 0; i < count && counts.present < terms->periods; i++) {
        if (!points[i].is_present)
            continue;
        if (!counts.newest)
            counts.newest = &points[i];
        counts.present++;
        if (!alarm_breaches(terms, points[i].value))
            continue;
        counts.breaching++;
        if (i < terms->periods)
            counts.oldest_breach = (unsigned)i + 1;
    }
    return counts;
}

static State__AlarmState alarm_if(bool breached)
{
    return breached ? STATE__ALARM_STATE__ALARM_ALARM : STATE__ALARM_STATE__ALARM_OK;
}

/* Decide from the existing points when there are fewer than the periods and missing ones are not
 * filled in. If all points breach but are too few, the alarm fires once the oldest is M periods
 * old. */
static void decide_with_missing_points(const struct alarm_terms *terms,
                                       const struct point_counts *counts, struct alarm_verdict *out)
{
    if (counts->present == 0) {
        out->state = STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA;
        out->keeps_state = terms->missing == MISSING_IS_IGNORED;
        out->filled = terms->periods;
    } else if (counts->breaching >= terms->needed || counts->breaching < counts->present) {
        out->state = alarm_if(counts->breaching >= terms->needed);
    } else {
        out->state = STATE__ALARM_STATE__ALARM_ALARM;
        out->keeps_state =
            terms->missing == MISSING_IS_IGNORED || counts->oldest_breach < terms->needed;
    }
}

void alarm_evaluate(const struct alarm_terms *terms, const struct alarm_point *points, size_t count,
                    struct alarm_verdict *out)
{
    struct point_counts counts = count_points(terms, points, count);
    unsigned missing = terms->periods - counts.present;

    *out = (struct alarm_verdict){.evaluated = counts.present, .breaching = counts.breaching};
    if (counts.newest && counts.newest->samples < terms->min_samples) {
        out->keeps_state = true;
        return;
    }
    if (missing > 0 && terms->missing <= MISSING_IS_IGNORED) {
        decide_with_missing_points(terms, &counts, out);
        return;
    }
    out->filled = missing;
    out->state = alarm_if(counts.breaching + (terms->missing == MISSING_BREACHES ? missing : 0) >=
                          terms->needed);
}

double alarm_low_samples(double percentile)
{
    double share = percentile / 100;

    if (share <= 0 || share >= 1)
        return 0;
    return 10 / (share < 0.5 ? share : 1 - share);
}
