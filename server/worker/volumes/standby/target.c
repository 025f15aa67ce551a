#include "server/worker/volumes/standby/target.h"

#include <errno.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/volumes/file_systems.h"
#include "server/worker/volumes/standby/backfill_target.h"
#include "server/worker/volumes/standby/draft.h"
#include "server/worker/volumes/standby/exchange.h"
#include "server/worker/volumes/standby/framed.h"
#include "server/worker/volumes/standby/last_state.h"
#include "server/worker/volumes/standby/receiver.h"
#include "server/worker/volumes/store/snapshot_store.h"

enum { LOCK_WAIT_MS = EXCHANGE_ANSWER_MS / 2 };

/* ---- who may send what */

static bool is_from_peer(const struct link *link, const Volume__StandbyOrder *order)
{
    return !order->is_source && link_is_from(link, order->peer_address, order->peer_key);
}

/* The offer's names must be a part of the order's, in the same order. */
static bool covers(const Volume__StandbyOrder *order, const Volume__RoundOffer *offer)
{
    size_t found = 0;

    for (size_t i = 0; i < order->n_volumes && found < offer->n_volumes; i++)
        found += strcmp(order->volumes[i], offer->volumes[found]) == 0;
    return found > 0 && found == offer->n_volumes;
}

static const Volume__StandbyOrder *find_order(const Volume__StandbyPlan *plan,
                                              const struct link *link,
                                              const Volume__RoundOffer *offer)
{
    for (size_t i = 0; i < plan->n_orders; i++)
        if (covers(plan->orders[i], offer) && is_from_peer(link, plan->orders[i]))
            return plan->orders[i];
    return NULL;
}

/* ---- answers */

/* Send an answer with this problem, which may be NULL, and free both. Returns whether all is well.
 */
static bool conclude(struct link *link, Volume__RoundAnswer *answer, char *problem)
{
    scope(message_free) ProtobufCMessage *message = &answer->base;
    scope(text_free) char *failure = NULL;

    if (problem)
        message_set_text(&answer->problem, problem);
    if (text_ends_with(answer->problem, strerror(ENOSPC))) {
        message_set_text(&answer->problem, mem_string("its disk is almost full: free some space"));
        answer->is_full = true;
        answer->is_stream_refused = false;
    }
    failure = exchange_send(link, message);
    return !*answer->problem && !failure;
}

static Volume__RoundAnswer *answer_new(void)
{
    return (Volume__RoundAnswer *)message_new(&volume__round_answer__descriptor);
}

static char *list_held(const char *dir, const char *name, size_t max, Volume__HeldStates *out)
{
    scope(states_fini) struct states states = {0};
    char *problem = states_list(dir, name, &states);

    out->states = mem_new_array(Volume__HeldState *, max);
    for (size_t i = states.count; i-- > 0 && out->n_states < max;) {
        scope(text_free) char *path = state_path(dir, name, states.items[i].ms);
        Volume__HeldState *held = (Volume__HeldState *)message_new(&volume__held_state__descriptor);
        struct state_info info;

        held->ms = states.items[i].ms;
        if (state_read_info(path, &info))
            held->id = (ProtobufCBinaryData){STATE_ID_BYTES, mem_copy(info.id, STATE_ID_BYTES)};
        out->states[out->n_states++] = held;
    }
    return problem;
}

static char *describe(const char *dir, const Volume__RoundOffer *offer, Volume__RoundAnswer *answer)
{
    char *problem = NULL;

    answer->held = mem_new_array(Volume__HeldStates *, offer->n_volumes);
    for (size_t i = 0; !problem && i < offer->n_volumes; i++) {
        answer->held[answer->n_held++] =
            (Volume__HeldStates *)message_new(&volume__held_states__descriptor);
        problem = list_held(dir, offer->volumes[i], offer->is_check ? 1 : EXCHANGE_HELD_STATES,
                            answer->held[i]);
    }
    return problem;
}

/* ---- a round */

static char *keep_all(const struct round_draft *draft)
{
    char *problem = NULL;

    for (size_t i = 0; !problem && i < draft->count; i++)
        problem = state_keep(draft->dir, draft->names[i], draft->ms);
    return problem;
}

static char *check_start(const struct round_draft *draft, const Volume__RoundStart *start)
{
    if (start->n_parents_ms != draft->count || draft->ms > INT64_MAX)
        return mem_string("the round is malformed");
    for (size_t i = 0; i < draft->count; i++)
        if (draft->ms <= states_newest(draft->dir, draft->names[i]))
            return mem_format("it has a newer state of %s", draft->names[i]);
    return NULL;
}

/* A first copy stops earlier, where it would begin to displace the states of other volumes. */
static char *receive_states(struct link *link, const struct round_draft *draft,
                            const Volume__RoundStart *start, Volume__RoundAnswer *answer)
{
    char *problem = file_systems_isolate_mounts();
    bool has_refused = false;

    for (size_t i = 0; !problem && i < draft->count; i++) {
        scope(text_free) char *jail = draft_path(draft, draft->names[i]);
        uint64_t headroom = states_headroom_bytes(draft->dir) * (start->parents_ms[i] ? 1 : 2);
        const struct receipt receipt = {draft->dir, draft->names[i], draft->ms, jail, headroom};

        problem = receiver_run(link, &receipt, &has_refused);
    }
    answer->is_stream_refused = has_refused;
    return problem;
}

static char *receive_round(struct link *link, const struct round_draft *draft,
                           const Volume__RoundStart *start, bool keeps, Volume__RoundAnswer *answer)
{
    char *problem = check_start(draft, start);

    if (problem)
        return problem;
    problem = draft_begin(draft);
    if (!problem)
        problem = receive_states(link, draft, start, answer);
    if (!problem && keeps)
        problem = keep_all(draft);
    problem = draft_end(draft, problem);
    for (size_t i = 0; !problem && i < draft->count; i++) {
        (void)states_set_mark(draft->dir, draft->names[i], MARK_SHARED, draft->ms);
        (void)states_set_mark(draft->dir, draft->names[i], MARK_SENT, 0);
    }
    return problem;
}

/* A source that finds nothing to send closes the connection after the first answer. */
static void serve_round(const char *dir, struct link *link, const Volume__RoundOffer *offer)
{
    scope(states_unlock) struct state_locks locks = {0};
    scope(message_free) ProtobufCMessage *message = NULL;
    Volume__RoundAnswer *answer = answer_new();
    struct round_draft draft = {dir, offer->volumes, offer->n_volumes, 0};
    const Volume__RoundStart *start;
    char *problem = states_lock(dir, offer->volumes, offer->n_volumes, LOCK_WAIT_MS, &locks);

    for (size_t i = 0; !problem && i < offer->n_volumes; i++)
        (void)last_state_note_superseded(dir, offer->volumes[i]);
    if (!conclude(link, answer, problem ? problem : describe(dir, offer, answer)))
        return;
    free(exchange_receive(link, EXCHANGE_STALL_MS, &volume__round_start__descriptor, &message));
    if (!message)
        return;
    start = (const Volume__RoundStart *)message;
    draft.ms = start->state_ms;
    answer = answer_new();
    conclude(link, answer,
             start->n_parents_ms == 0 ? keep_all(&draft)
                                      : receive_round(link, &draft, start, offer->keeps, answer));
    for (size_t i = 0; i < offer->n_volumes; i++)
        states_prune(dir, offer->volumes[i]);
}

/* ---- an earlier state */

static void serve_backfill(const char *dir, struct link *link, const Volume__RoundOffer *offer)
{
    const Volume__HeldState *wanted = backfill_choose(dir, offer);
    scope(message_free) ProtobufCMessage *start = NULL;
    Volume__RoundAnswer *answer = answer_new();
    bool has_refused = false;
    char *problem;

    answer->wanted_ms = wanted ? wanted->ms : 0;
    if (!conclude(link, answer, describe(dir, offer, answer)) || !wanted)
        return;
    free(exchange_receive(link, EXCHANGE_ANSWER_MS, &volume__round_start__descriptor, &start));
    if (!start)
        return;
    problem = backfill_receive(link, dir, offer->volumes[0], wanted, &has_refused);
    answer = answer_new();
    answer->is_stream_refused = has_refused;
    conclude(link, answer, problem);
}

/* ---- a connection */

/* Return whether another offer may follow. */
static bool serve_offer(const Volume__StandbyPlan *plan, struct link *link,
                        const Volume__RoundOffer *offer, int news_fd)
{
    const Volume__StandbyOrder *order = find_order(plan, link, offer);
    Volume__StandbyNews news = VOLUME__STANDBY_NEWS__INIT;
    char *problem = order ? snapshot_store_open(plan->dir)
                          : mem_string("it has no order to keep these volumes for this worker");

    if (problem || offer->is_check) {
        Volume__RoundAnswer *answer = answer_new();

        return conclude(link, answer, problem ? problem : describe(plan->dir, offer, answer));
    }
    news.group = order->group;
    news.is_receiving = true;
    if (framed_write(news_fd, &news.base) == 0)
        (offer->n_earlier > 0 ? serve_backfill : serve_round)(plan->dir, link, offer);
    return false;
}

void target_serve(const Volume__StandbyPlan *plan, int socket, int news_fd)
{
    Volume__StepStart start = VOLUME__STEP_START__INIT;
    Volume__StandbyNews news = VOLUME__STANDBY_NEWS__INIT;
    scope(link_free) struct link *link = NULL;
    scope(text_free) char *refusal = NULL;
    bool goes_on = true;

    start.address = plan->address;
    start.credentials = plan->credentials;
    refusal = link_new(&start, &link);
    if (!refusal)
        refusal = link_adopt(link, socket);
    if (refusal) {
        news.refusal = refusal;
        (void)framed_write(news_fd, &news.base);
        return;
    }
    while (goes_on) {
        scope(message_free) ProtobufCMessage *offer = NULL;

        free(exchange_receive(link, EXCHANGE_ANSWER_MS, &volume__round_offer__descriptor, &offer));
        goes_on = offer && serve_offer(plan, link, (const Volume__RoundOffer *)offer, news_fd);
    }
    link_hang_up(link);
}
