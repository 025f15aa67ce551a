#include "scheduler/service/traffic_shift.h"
#include <sys/param.h>

/* ---- revisions */

static bool is_complete(const struct shift_now *now, const struct shift_revision *revision)
{
    return revision->healthy >= now->desired_count;
}

/* Return whether the revision is better than no tasks at all. */
static bool can_serve(const struct shift_now *now, const struct shift_revision *revision)
{
    return revision->healthy > 0 || now->desired_count == 0;
}

bool shift_blue_runs(const struct shift_at *at)
{
    return at->back || at->stage != SHIFT_CLEAN_UP;
}

bool shift_green_runs(const struct shift_at *at)
{
    return at->stage >= SHIFT_SCALE_UP && !(at->back && at->stage == SHIFT_CLEAN_UP);
}

/* ---- waiting */

/* Return when the current stage's bake time ends. */
static uint64_t bake_end_ms(const struct shift_now *now)
{
    const struct shift_at *at = &now->at;

    if (now->first)
        return at->since_ms;
    if (at->stage == SHIFT_PRODUCTION_TRAFFIC_SHIFT && at->production < SHIFT_ALL)
        return at->since_ms + now->config.step_bake_ms;
    if (at->stage == SHIFT_BAKE_TIME)
        return at->since_ms + now->config.bake_ms;
    return at->since_ms;
}

static enum shift_hook_state hook_state(const struct shift_hook *hook, uint64_t now_ms)
{
    if (hook->state == SHIFT_HOOK_WAITS && now_ms >= hook->expires_ms)
        return hook->on_timeout;
    return hook->state;
}

static bool any_hook(const struct shift_now *now, enum shift_hook_state state)
{
    for (size_t i = 0; i < now->hook_count; i++)
        if (hook_state(&now->hooks[i], now->now_ms) == state)
            return true;
    return false;
}

/* Return when the first hook times out. */
static uint64_t next_expiry_ms(const struct shift_now *now)
{
    uint64_t next = SHIFT_NEVER;

    for (size_t i = 0; i < now->hook_count; i++)
        if (hook_state(&now->hooks[i], now->now_ms) == SHIFT_HOOK_WAITS &&
            now->hooks[i].expires_ms < next)
            next = now->hooks[i].expires_ms;
    return next;
}

/* Return when the stage times out. Its bake time does not count. */
static uint64_t overdue_ms(const struct shift_now *now)
{
    uint64_t due = bake_end_ms(now);

    for (size_t i = 0; i < now->hook_count; i++)
        due = MAX(due, now->hooks[i].expires_ms);
    return due + (now->config.timeout_ms ? now->config.timeout_ms : SHIFT_TIMEOUT_MS);
}

static bool tasks_are_ready(const struct shift_now *now)
{
    switch (now->at.stage) {
    case SHIFT_RECONCILE_SERVICE:
        return now->others_left == 0;
    case SHIFT_SCALE_UP:
        return is_complete(now, &now->green);
    case SHIFT_CLEAN_UP:
        return now->blue.left == 0;
    default:
        return true;
    }
}

/* ---- forward */

static void end(struct shift_next *out, enum shift_end how)
{
    out->end = how;
    out->wake_ms = SHIFT_NEVER;
}

static void enter(const struct shift_now *now, const struct shift_at *at, struct shift_next *out)
{
    out->moves = true;
    out->at = *at;
    out->at.since_ms = now->now_ms;
    out->wake_ms = now->now_ms;
}

/* Return green's production traffic after the next step. */
static uint32_t next_production_weight(const struct shift_now *now)
{
    uint32_t current = now->at.production;
    uint32_t step = current == 0 ? now->config.first_step : now->config.later_step;

    return now->first || step > SHIFT_ALL - current ? SHIFT_ALL : current + step;
}

static struct shift_at next_stage(const struct shift_now *now)
{
    struct shift_at at = now->at;

    if (at.stage == SHIFT_PRODUCTION_TRAFFIC_SHIFT && at.production < SHIFT_ALL)
        at.stage = SHIFT_PRE_PRODUCTION_TRAFFIC_SHIFT;
    else
        at.stage++;
    if (at.stage == SHIFT_TEST_TRAFFIC_SHIFT)
        at.test = SHIFT_ALL;
    if (at.stage == SHIFT_PRODUCTION_TRAFFIC_SHIFT)
        at.production = next_production_weight(now);
    return at;
}

/* Whether the change gives green more traffic, or stops blue. */
static bool relies_on_green(const struct shift_at *from, const struct shift_at *to)
{
    return to->production > from->production || to->test > from->test ||
           to->stage == SHIFT_CLEAN_UP;
}

/* The stage has finished: go to the next one, or wait for green to be complete again. */
static void advance_stage(const struct shift_now *now, struct shift_next *out)
{
    struct shift_at at;

    if (now->at.stage == SHIFT_CLEAN_UP) {
        end(out, SHIFT_SUCCEEDED);
        return;
    }
    at = next_stage(now);
    if (relies_on_green(&now->at, &at) && !is_complete(now, &now->green))
        out->wake_ms = overdue_ms(now);
    else
        enter(now, &at, out);
}

static void go_forward(const struct shift_now *now, struct shift_next *out)
{
    if (any_hook(now, SHIFT_HOOK_WAITS))
        out->wake_ms = next_expiry_ms(now);
    else if (now->now_ms < bake_end_ms(now))
        out->wake_ms = bake_end_ms(now);
    else if (!tasks_are_ready(now) && now->now_ms < overdue_ms(now))
        out->wake_ms = overdue_ms(now);
    else
        advance_stage(now, out);
}

/* ---- rolling back */

/* Whether green has traffic but no healthy task, and blue has one. */
static bool green_is_dead(const struct shift_now *now)
{
    return now->at.production > 0 && shift_blue_runs(&now->at) && !can_serve(now, &now->green) &&
           can_serve(now, &now->blue);
}

/* CLEAN_UP never fails. */
static bool took_too_long(const struct shift_now *now)
{
    return now->at.stage != SHIFT_CLEAN_UP && now->now_ms >= overdue_ms(now);
}

static bool must_roll_back(const struct shift_now *now)
{
    return now->give_up || any_hook(now, SHIFT_HOOK_ROLLS_BACK) || took_too_long(now) ||
           (!now->first && green_is_dead(now));
}

static void return_traffic(const struct shift_now *now, struct shift_next *out)
{
    enter(now, &(struct shift_at){.stage = SHIFT_CLEAN_UP, .back = true}, out);
}

static void start_rollback(const struct shift_now *now, struct shift_next *out)
{
    struct shift_at at = now->at;

    if (now->first) {
        end(out, SHIFT_STOPPED);
    } else if (at.production == 0 || (shift_blue_runs(&at) && can_serve(now, &now->blue))) {
        return_traffic(now, out);
    } else {
        at.stage = SHIFT_SCALE_UP;
        at.back = true;
        enter(now, &at, out);
    }
}

static void continue_rollback(const struct shift_now *now, struct shift_next *out)
{
    bool late = now->now_ms >= now->at.since_ms + SHIFT_TIMEOUT_MS;

    if (now->at.stage == SHIFT_CLEAN_UP) {
        if (now->green.left == 0 || late)
            end(out, SHIFT_ROLLED_BACK);
    } else if (is_complete(now, &now->blue) || green_is_dead(now)) {
        return_traffic(now, out);
    } else if (late) {
        end(out, SHIFT_ROLLBACK_FAILED);
    }
}

/* ---- the next state */

void shift_decide(const struct shift_now *now, struct shift_next *out)
{
    *out = (struct shift_next){.at = now->at, .wake_ms = now->at.since_ms + SHIFT_TIMEOUT_MS};
    if (now->now_ms < now->held_until_ms)
        out->wake_ms = now->held_until_ms;
    else if (now->at.back)
        continue_rollback(now, out);
    else if (must_roll_back(now))
        start_rollback(now, out);
    else
        go_forward(now, out);
}
