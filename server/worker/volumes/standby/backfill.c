#include "server/worker/volumes/standby/backfill.h"

#include "proto/codec/message.h"
#include "proto/limits/volumes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/volumes/standby/sender.h"

/* Offer the volume's listed states that are older than `before_ms`. */
static char *offer_before(struct sender *sender, char *name, uint64_t before_ms,
                          Volume__RoundAnswer **out)
{
    Volume__HeldState items[LIMIT_HISTORY_STATES], *earlier[LIMIT_HISTORY_STATES];
    Volume__RoundOffer offer = VOLUME__ROUND_OFFER__INIT;
    scope(states_fini) struct states states = {0};
    char *problem = states_list(sender->plan->dir, name, &states);

    states_judge(sender->plan->dir, name, &states);
    offer.volumes = &name;
    offer.n_volumes = 1;
    offer.earlier = earlier;
    for (size_t i = states.count; i-- > 0 && offer.n_earlier < LIMIT_HISTORY_STATES;) {
        Volume__HeldState *item = &items[offer.n_earlier];

        if (states.items[i].ms >= before_ms || !retention_is_listed(&states.items[i]))
            continue;
        volume__held_state__init(item);
        item->ms = states.items[i].ms;
        item->kept_ms = states.items[i].kept_ms;
        earlier[offer.n_earlier++] = item;
    }
    if (problem || offer.n_earlier == 0)
        return problem;
    problem = sender_connect(sender);
    return problem ? problem : sender_offer(sender, &offer, out);
}

/* Send the newest state before *before_ms that the target wants. Set that to its time, even if the
 * stream fails; or to 0 if there is none, or nothing more can be sent. */
static char *send_next(struct sender *sender, char *name, uint64_t *before_ms)
{
    Volume__RoundStart start = VOLUME__ROUND_START__INIT;
    Volume__RoundAnswer *answer = NULL;
    char *problem = offer_before(sender, name, *before_ms, &answer);
    scope(message_free) ProtobufCMessage *owned = (ProtobufCMessage *)answer;
    uint64_t parent_ms;

    (void)owned;
    *before_ms = answer && answer->wanted_ms < *before_ms ? answer->wanted_ms : 0;
    if (!answer || *before_ms == 0)
        return problem;
    parent_ms = sender_find_parent(sender, name, answer->wanted_ms, answer->held[0]);
    start.state_ms = answer->wanted_ms;
    start.parents_ms = &parent_ms;
    start.n_parents_ms = 1;
    problem = sender_deliver(sender, &start, &name);
    if (problem && !sender->is_stream_refused)
        *before_ms = 0;
    return problem;
}

/* A state that btrfs refuses does not hold up the older ones. */
char *backfill_send(const Volume__StandbyPlan *plan, const Volume__StandbyOrder *order)
{
    char *first_problem = NULL;

    for (size_t i = 0; i < order->n_volumes; i++)
        for (uint64_t before_ms = UINT64_MAX; before_ms > 0;) {
            scope(sender_close) struct sender sender = {.plan = plan, .order = order};
            scope(text_free) char *problem = send_next(&sender, order->volumes[i], &before_ms);

            if (!first_problem)
                first_problem = steal(problem);
        }
    return first_problem;
}
