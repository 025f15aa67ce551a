#include "server/worker/volumes/standby/source.h"

#include <string.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/leader_clock.h"
#include "server/worker/volumes/standby/capture.h"
#include "server/worker/volumes/standby/framed.h"
#include "server/worker/volumes/standby/last_state.h"
#include "server/worker/volumes/standby/sender.h"
#include "server/worker/volumes/store/snapshot_store.h"

struct round {
    struct sender sender; /* First, for report_progress(). */
    enum round_cause cause;
    struct capture capture;
    Volume__StandbyNews *news;
    uint64_t state_ms;
    Volume__RoundAnswer *answer; /* The first one: what the target has. */
    bool has_parent;
    bool is_first; /* A volume has no state yet. Both workers keep this round's for a week. */

    int progress_fd;
    uint64_t sent_bytes, progress_ms; /* When the next report is due. */
};

static void round_fini(struct round *round)
{
    capture_fini(&round->capture);
    sender_close(&round->sender);
    message_free((ProtobufCMessage *)steal(round->answer));
    message_free((ProtobufCMessage *)steal(round->news));
}

static inline void round_fini_scoped(struct round *round)
{
    round_fini(round);
}

/* Start with another group. The connection stays. Fails if the group can have no round. */
static char *round_begin(struct round *round, const Volume__StandbyOrder *order)
{
    Volume__RoundResult result = VOLUME__ROUND_RESULT__INIT;
    Volume__StandbyNews news = VOLUME__STANDBY_NEWS__INIT;
    char *problem;

    capture_fini(&round->capture);
    problem = capture_init(&round->capture, round->sender.plan->dir, order);
    result.volumes = problem ? order->volumes : round->capture.names;
    result.n_volumes = problem ? order->n_volumes : round->capture.count;
    result.target_seq = order->target_seq;
    result.is_outside_store = round->capture.is_outside_store;
    news.group = order->group;
    news.round = &result;
    news.is_early = round->capture.count == 0;
    message_free((ProtobufCMessage *)round->news);
    round->news = (Volume__StandbyNews *)message_copy(&news.base);
    round->sender.order = order;
    return problem;
}

/* ---- talking to the target */

static char *connect_target(struct round *round)
{
    round->news->is_early |= round->sender.order->port == 0;
    return sender_connect(&round->sender);
}

/* Learn which states the target has. */
static char *offer(struct round *round, bool is_check)
{
    Volume__RoundOffer message = VOLUME__ROUND_OFFER__INIT;

    message.volumes = round->capture.names;
    message.n_volumes = round->capture.count;
    message.is_check = is_check;
    message.keeps = round->cause == ROUND_FINISH || round->is_first;
    message_free((ProtobufCMessage *)steal(round->answer));
    return sender_offer(&round->sender, &message, &round->answer);
}

static bool target_is_current(const struct round *round)
{
    for (size_t i = 0; round->answer && i < round->capture.count; i++) {
        const Volume__HeldStates *held = round->answer->held[i];
        struct state_info info;

        if (held->n_states == 0 || held->states[0]->ms != round->state_ms ||
            !sender_has_too(&round->sender, round->capture.names[i], held->states[0], &info))
            return false;
    }
    return round->answer != NULL;
}

static uint64_t target_newest_ms(const struct round *round)
{
    uint64_t ms = 0;

    for (size_t i = 0; round->answer && i < round->answer->n_held; i++)
        if (round->answer->held[i]->n_states > 0)
            ms = MAX(ms, round->answer->held[i]->states[0]->ms);
    return ms;
}

/* ---- sending */

static void report_progress(struct sender *sender, size_t len)
{
    struct round *round = (struct round *)sender;
    Volume__RoundResult *result = round->news->round;

    round->sent_bytes += len;
    if (clock_steady_ms() < round->progress_ms)
        return;
    round->progress_ms = clock_steady_ms() + LIMIT_STANDBY_ROUND_MS;
    result->sent_bytes = round->sent_bytes;
    (void)framed_write(round->progress_fd, &round->news->base);
    result->sent_bytes = 0;
}

/* If the answer is lost, the target has either the parent or the new state, so both are marked. */
static char *send_states(struct round *round, bool is_incremental)
{
    const struct capture *capture = &round->capture;
    Volume__RoundStart start = VOLUME__ROUND_START__INIT;
    char *problem;

    start.state_ms = round->state_ms;
    start.parents_ms = mem_new_array(uint64_t, capture->count);
    start.n_parents_ms = capture->count;
    round->sent_bytes = 0;
    round->progress_ms = clock_steady_ms() + LIMIT_STANDBY_ROUND_MS;
    for (size_t i = 0; i < capture->count; i++) {
        start.parents_ms[i] = is_incremental
                                  ? sender_find_parent(&round->sender, capture->names[i],
                                                       round->state_ms, round->answer->held[i])
                                  : 0;
        round->has_parent |= start.parents_ms[i] != 0;
        if (start.parents_ms[i] == 0 && round->progress_fd >= 0)
            round->sender.on_sent = report_progress;
        (void)states_set_mark(capture->dir, capture->names[i], MARK_SHARED, start.parents_ms[i]);
        (void)states_set_mark(capture->dir, capture->names[i], MARK_SENT, round->state_ms);
    }
    problem = sender_deliver(&round->sender, &start, capture->names);
    free(start.parents_ms);
    return problem;
}

/* A difference that btrfs cannot express or apply must not stop the copying for ever. */
static char *deliver(struct round *round)
{
    char *problem = send_states(round, true);

    if (!problem || !round->sender.is_stream_refused || !round->has_parent)
        return problem;
    log_warning("volume.sent_in_full volume=%s error=\"%s\"", round->capture.names[0], problem);
    free(problem);
    problem = connect_target(round);
    if (!problem)
        problem = offer(round, false);
    return problem ? problem : send_states(round, false);
}

static char *keep_on_target(struct round *round)
{
    Volume__RoundStart start = VOLUME__ROUND_START__INIT;

    start.state_ms = round->state_ms;
    return sender_deliver(&round->sender, &start, NULL);
}

/* ---- a round */

/* Set state_ms to a state with all present data, which the target has or can accept. */
static char *provide_state(struct round *round)
{
    const char *dir = round->sender.plan->dir;
    char *problem = states_flush(dir);

    if (problem)
        return problem;
    if (round->cause == ROUND_STANDING)
        last_state_follow_group(dir, round->capture.names, round->capture.count);
    round->state_ms = capture_current_ms(&round->capture);
    if (round->state_ms > target_newest_ms(round) || (round->state_ms && target_is_current(round)))
        return NULL;
    if (round->cause == ROUND_STANDING &&
        snapshot_store_free_bytes(dir) < states_headroom_bytes(dir))
        return mem_string("the disk of the volume's worker is almost full: free some space");
    return capture_take(&round->capture, target_newest_ms(round), &round->state_ms);
}

static bool has_new_volume(const struct capture *capture)
{
    for (size_t i = 0; i < capture->count; i++)
        if (states_newest(capture->dir, capture->names[i]) == 0)
            return true;
    return false;
}

/* The state is taken even if the target cannot be reached. */
static char *run_locked(struct round *round)
{
    const struct capture *capture = &round->capture;
    bool has_peer = *round->sender.order->peer_address;
    scope(text_free) char *unreachable = has_peer ? connect_target(round) : NULL;
    uint64_t started_ms;
    char *problem;

    round->is_first = has_new_volume(capture);
    if (has_peer && !unreachable)
        unreachable = offer(round, false);
    started_ms = leader_clock_ms(capture->dir);
    problem = provide_state(round);
    for (size_t i = 0; !problem && round->is_first && i < capture->count; i++)
        problem = state_keep(capture->dir, capture->names[i], round->state_ms);
    if (problem || unreachable || !has_peer)
        return problem ? problem : steal(unreachable);
    if (!target_is_current(round))
        problem = deliver(round);
    else if (round->cause == ROUND_FINISH)
        problem = keep_on_target(round);
    if (problem)
        return problem;
    for (size_t i = 0; i < capture->count; i++)
        (void)states_set_mark(capture->dir, capture->names[i], MARK_SHARED, round->state_ms);
    round->news->round->current_ms = started_ms;
    round->news->state_ms = round->state_ms;
    return NULL;
}

static char *lock_and_run(struct round *round)
{
    const struct capture *capture = &round->capture;
    scope(states_unlock) struct state_locks locks = {0};
    char *problem = snapshot_store_open(capture->dir);

    if (!problem)
        problem = states_lock(capture->dir, capture->names, capture->count, UINT64_MAX, &locks);
    if (problem)
        return problem;
    problem = run_locked(round);
    sender_close(&round->sender);
    for (size_t i = 0; i < capture->count; i++)
        states_prune(capture->dir, capture->names[i]);
    return problem;
}

Volume__StandbyNews *source_round(const Volume__StandbyPlan *plan,
                                  const Volume__StandbyOrder *order, enum round_cause cause,
                                  int progress_fd)
{
    scope(round_fini) struct round round = {
        .sender.plan = plan, .cause = cause, .progress_fd = progress_fd};
    char *problem = round_begin(&round, order);

    if (!problem) {
        problem = lock_and_run(&round);
        round.news->wants_round = problem != NULL;
        round.news->round->is_target_full = round.sender.is_target_full;
    }
    if (problem)
        message_set_text(&round.news->round->problem, problem);
    return steal(round.news);
}

/* ---- many groups */

void source_scan(const Volume__StandbyPlan *plan, int fd)
{
    scope(text_free) char *problem = states_flush(plan->dir);

    for (size_t i = 0; i < plan->n_orders; i++) {
        Volume__StandbyNews news = VOLUME__STANDBY_NEWS__INIT;
        scope(capture_fini) struct capture capture = {0};
        scope(text_free) char *obstacle = NULL;

        if (!plan->orders[i]->is_source)
            continue;
        obstacle = capture_init(&capture, plan->dir, plan->orders[i]);
        news.group = plan->orders[i]->group;
        news.wants_round = !obstacle && (problem || capture_current_ms(&capture) == 0);
        if (news.wants_round)
            (void)framed_write(fd, &news.base);
    }
}

/* Return whether the group is idle, and the target has its newest state. */
static bool confirm(struct round *round, char **failure)
{
    round->state_ms = *failure ? 0 : capture_current_ms(&round->capture);
    if (round->state_ms == 0)
        return false;
    if (!round->sender.link)
        *failure = connect_target(round);
    if (!*failure)
        *failure = offer(round, true);
    return !*failure && target_is_current(round);
}

/* A group that is not confirmed gets a round, which finds out what is wrong. */
void source_check(const Volume__StandbyPlan *plan, const char *peer_address, int fd)
{
    scope(round_fini) struct round round = {.sender.plan = plan};
    uint64_t started_ms = leader_clock_ms(plan->dir);
    scope(text_free) char *failure = states_flush(plan->dir);

    for (size_t i = 0; i < plan->n_orders; i++) {
        const Volume__StandbyOrder *order = plan->orders[i];
        char *obstacle;

        if (!order->is_source || strcmp(order->peer_address, peer_address) != 0)
            continue;
        obstacle = round_begin(&round, order);
        if (obstacle) {
            message_set_text(&round.news->round->problem, obstacle);
        } else if (confirm(&round, &failure)) {
            round.news->round->current_ms = started_ms;
        } else {
            message_free((ProtobufCMessage *)steal(round.news->round));
            round.news->wants_round = true;
        }
        (void)framed_write(fd, &round.news->base);
    }
}
