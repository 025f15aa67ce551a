#include "server/worker/volumes/standby/source.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/volumes/standby/capture.h"
#include "server/worker/volumes/standby/exchange.h"
#include "server/worker/volumes/standby/framed.h"
#include "server/worker/volumes/standby/last_state.h"
#include "server/worker/volumes/standby/states.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "storage/files/file.h"

enum { FRAME_BYTES = 256 << 10 };

struct round {
    const Volume__StandbyPlan *plan;
    const Volume__StandbyOrder *order;
    enum round_cause cause;
    struct capture capture;
    Volume__StandbyNews *news;
    uint64_t state_ms;

    Volume__StepStart start; /* The link borrows these two. */
    Volume__Order peer;
    struct link *link;
    Volume__RoundAnswer *answer; /* The first one: what the target has. */
    bool has_parent, is_stream_refused;
};

static void round_fini(struct round *round)
{
    capture_fini(&round->capture);
    link_free(steal(round->link));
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
    problem = capture_init(&round->capture, round->plan->dir, order);
    result.volumes = problem ? order->volumes : round->capture.names;
    result.n_volumes = problem ? order->n_volumes : round->capture.count;
    result.target_seq = order->target_seq;
    news.group = order->group;
    news.round = &result;
    news.is_early = round->capture.count == 0;
    message_free((ProtobufCMessage *)round->news);
    round->news = (Volume__StandbyNews *)message_copy(&news.base);
    round->order = order;
    return problem;
}

/* ---- talking to the target */

/* Takes ownership of `reason`, which may be NULL. */
static char *link_problem(const struct round *round, char *reason)
{
    scope(text_free) char *owned = reason;

    return owned ? mem_format("no connection to the standby copy's worker, %s port %u: %s",
                              round->order->peer_address, round->order->port, owned)
                 : NULL;
}

static char *connect_target(struct round *round)
{
    char *problem;

    if (round->order->port == 0) {
        round->news->is_early = true;
        return mem_string("the standby copy's worker does not listen yet");
    }
    link_free(steal(round->link));
    volume__order__init(&round->peer);
    round->peer.peer_address = round->order->peer_address;
    round->peer.peer_key = round->order->peer_key;
    round->peer.port = round->order->port;
    volume__step_start__init(&round->start);
    round->start.order = &round->peer;
    round->start.address = round->plan->address;
    round->start.credentials = round->plan->credentials;
    problem = link_new(&round->start, &round->link);
    return link_problem(round, problem ? problem : link_connect(round->link));
}

/* *out is set only on success. */
static char *await_answer(struct round *round, uint64_t timeout_ms, Volume__RoundAnswer **out)
{
    Volume__RoundAnswer *answer = NULL;
    char *problem =
        exchange_receive(round->link, timeout_ms, &volume__round_answer__descriptor, &answer);

    if (problem)
        return link_problem(round, problem);
    round->news->round->is_target_full = answer->is_full;
    round->is_stream_refused = answer->is_stream_refused;
    if (*answer->problem)
        problem = mem_format("the standby copy's worker: %s", answer->problem);
    else if (out)
        *out = steal(answer);
    message_free((ProtobufCMessage *)answer);
    return problem;
}

/* Learn which states the target has. */
static char *offer(struct round *round, bool is_check)
{
    Volume__RoundOffer message = VOLUME__ROUND_OFFER__INIT;
    char *problem;

    message.volumes = round->capture.names;
    message.n_volumes = round->capture.count;
    message.is_check = is_check;
    message.keeps = round->cause == ROUND_FINISH;
    message_free((ProtobufCMessage *)steal(round->answer));
    problem = link_problem(round, exchange_send(round->link, &message.base));
    if (!problem)
        problem = await_answer(round, EXCHANGE_ANSWER_MS, &round->answer);
    if (problem || (round->answer && round->answer->n_held == round->capture.count))
        return problem;
    message_free((ProtobufCMessage *)steal(round->answer));
    return mem_string("the standby copy's worker answered for other volumes");
}

/* ---- comparing states */

/* Return whether this worker has the same state of a volume. */
static bool has_too(const struct round *round, size_t index, const Volume__HeldState *held,
                    struct state_info *out)
{
    scope(text_free) char *path =
        state_path(round->plan->dir, round->capture.names[index], held->ms);

    return held->id.len == STATE_ID_BYTES && state_read_info(path, out) &&
           memcmp(out->id, held->id.data, STATE_ID_BYTES) == 0;
}

static bool target_is_current(const struct round *round)
{
    for (size_t i = 0; round->answer && i < round->capture.count; i++) {
        const Volume__HeldStates *held = round->answer->held[i];
        struct state_info info;

        if (held->n_states == 0 || held->states[0]->ms != round->state_ms ||
            !has_too(round, i, held->states[0], &info))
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

/* Return the newest state that both have and that is related to the round's, or 0. */
static uint64_t find_parent(const struct round *round, size_t index)
{
    const Volume__HeldStates *held = round->answer->held[index];
    scope(text_free) char *path =
        state_path(round->plan->dir, round->capture.names[index], round->state_ms);
    struct state_info state, parent;

    if (!state_read_info(path, &state))
        return 0;
    for (size_t i = 0; i < held->n_states; i++)
        if (has_too(round, index, held->states[i], &parent) && parent.lineage == state.lineage)
            return held->states[i]->ms;
    return 0;
}

/* ---- sending */

static char *send_frame(struct round *round, const uint8_t *content, size_t len)
{
    scope(buffer_fini) struct buffer frame = {0};
    char *problem;

    frame_append(&frame, (struct bytes){content, len});
    problem = link_write(round->link, buffer_bytes(&frame), EXCHANGE_STALL_MS);
    if (!link_has_input(round->link))
        return link_problem(round, problem);
    free(problem);
    if (len == 0) /* That may be the final answer. */
        return NULL;
    problem = await_answer(round, EXCHANGE_ANSWER_MS, NULL);
    return problem ? problem : mem_string("the standby copy's worker answered too early");
}

static char *send_output(struct round *round, const struct btrfs_process *sender)
{
    scope(buffer_fini) struct buffer chunk = {0};
    char *problem = NULL;

    buffer_extend(&chunk, FRAME_BYTES);
    while (!problem && !(problem = btrfs_process_await(sender, POLLIN))) {
        ssize_t len = read(sender->fd, chunk.base, chunk.len);

        if (len == 0)
            break;
        if (len > 0)
            problem = send_frame(round, chunk.base, (size_t)len);
        else if (errno != EAGAIN && errno != EINTR)
            problem = mem_format("cannot read from btrfs: %s", strerror(errno));
    }
    return problem;
}

static char *send_stream(struct round *round, const char *name, uint64_t parent_ms)
{
    scope(text_free) char *path = state_path(round->plan->dir, name, round->state_ms);
    scope(text_free) char *parent = state_path(round->plan->dir, name, parent_ms);
    const char *const argv[] = {"btrfs", "-q", "send", path, parent_ms ? "-p" : NULL, parent, NULL};
    struct btrfs_process sender;
    char *problem = btrfs_process_start(argv, STDOUT_FILENO, &sender);
    bool has_refused;

    if (problem)
        return problem;
    problem = btrfs_process_finish(&sender, send_output(round, &sender), &has_refused);
    round->is_stream_refused |= has_refused;
    return problem ? problem : send_frame(round, (const uint8_t *)"", 0);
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
    for (size_t i = 0; i < capture->count; i++) {
        start.parents_ms[i] = is_incremental ? find_parent(round, i) : 0;
        round->has_parent |= start.parents_ms[i] != 0;
        (void)states_set_mark(capture->dir, capture->names[i], MARK_SHARED, start.parents_ms[i]);
        (void)states_set_mark(capture->dir, capture->names[i], MARK_SENT, round->state_ms);
    }
    problem = link_problem(round, exchange_send(round->link, &start.base));
    for (size_t i = 0; !problem && i < capture->count; i++)
        problem = send_stream(round, capture->names[i], start.parents_ms[i]);
    free(start.parents_ms);
    return problem ? problem : await_answer(round, EXCHANGE_STALL_MS, NULL);
}

/* A difference that btrfs cannot express or apply must not stop the copying for ever. */
static char *deliver(struct round *round)
{
    char *problem = send_states(round, true);

    if (!problem || !round->is_stream_refused || !round->has_parent)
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
    char *problem;

    start.state_ms = round->state_ms;
    problem = link_problem(round, exchange_send(round->link, &start.base));
    return problem ? problem : await_answer(round, EXCHANGE_STALL_MS, NULL);
}

/* ---- a round */

/* Set state_ms to a state with all present data, which the target has or can accept. */
static char *provide_state(struct round *round)
{
    const char *dir = round->plan->dir;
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

/* The state is taken even if the target cannot be reached. */
static char *run_locked(struct round *round)
{
    const struct capture *capture = &round->capture;
    bool has_peer = *round->order->peer_address;
    scope(text_free) char *unreachable = has_peer ? connect_target(round) : NULL;
    uint64_t started_ms;
    char *problem;

    if (has_peer && !unreachable)
        unreachable = offer(round, false);
    started_ms = clock_wall_ms();
    problem = provide_state(round);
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
    link_free(steal(round->link));
    for (size_t i = 0; i < capture->count; i++)
        states_prune(capture->dir, capture->names[i]);
    return problem;
}

Volume__StandbyNews *source_round(const Volume__StandbyPlan *plan,
                                  const Volume__StandbyOrder *order, enum round_cause cause)
{
    scope(round_fini) struct round round = {.plan = plan, .cause = cause};
    char *problem = round_begin(&round, order);

    if (!problem) {
        problem = lock_and_run(&round);
        round.news->wants_round = problem != NULL;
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
    if (!round->link)
        *failure = connect_target(round);
    if (!*failure)
        *failure = offer(round, true);
    return !*failure && target_is_current(round);
}

/* A group that is not confirmed gets a round, which finds out what is wrong. */
void source_check(const Volume__StandbyPlan *plan, const char *peer_address, int fd)
{
    scope(round_fini) struct round round = {.plan = plan};
    uint64_t started_ms = clock_wall_ms();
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
