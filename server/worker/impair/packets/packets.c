#include "server/worker/impair/packets/packets.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/rng.h"
#include "server/worker/impair/packets/pacer.h"
#include "server/worker/impair/packets/sorter.h"
#include "server/worker/network/network_namespace.h"
#include "storage/files/file.h"

/* The stage and effect that a lane serves. */
struct purpose {
    enum stage stage;
    struct packets_effect effect;
    bool is_used;   /* The current rules use the lane. */
    bool is_wanted; /* The rules being set use the lane. */
};

struct packets {
    int netns_fd;
    struct rng rng;
    struct sorter *sorter;
    struct pacer *pacer;
    struct lane *lanes[PACKETS_LANES_MAX];
    struct purpose purposes[PACKETS_LANES_MAX];
    size_t lane_count;
    struct packets_counts closed_counts; /* Counters of lanes that have been closed. */
};

/* The next rules, while they are being built. */
struct draft {
    struct packets *packets;
    const struct packets_rule *rules;
    size_t rule_count;
    struct sorting *sortings;
    size_t count;
};

bool packets_effect_equals(const struct packets_effect *a, const struct packets_effect *b)
{
    return a->delay_us == b->delay_us && a->jitter_us == b->jitter_us &&
           a->loss_ppm == b->loss_ppm && a->bits_per_s == b->bits_per_s && a->share == b->share &&
           a->counted == b->counted;
}

bool packets_effect_is_none(const struct packets_effect *effect)
{
    return packets_effect_equals(
        effect, &(struct packets_effect){.share = effect->share, .counted = effect->counted});
}

/* Return the part of a rule's effect that this stage applies. */
static struct packets_effect effect_in(enum stage stage, struct packets_effect effect)
{
    if (effect.loss_ppm >= PACKETS_ALL_LOST)
        effect = (struct packets_effect){
            .loss_ppm = PACKETS_ALL_LOST, .counters = effect.counters, .counted = effect.counted};
    if (stage == STAGE_OUT)
        effect.delay_us = effect.jitter_us = 0;
    else if (stage != STAGE_IN)
        effect.bits_per_s = effect.loss_ppm = 0;
    return effect;
}

/* ---- lanes */

/* Find or open the lane for an effect. The calling thread must be in the namespace. */
static int want_lane(struct packets *packets, enum stage stage, const struct packets_effect *effect,
                     uint16_t *out_queue)
{
    size_t at = 0;

    while (at < packets->lane_count &&
           (packets->purposes[at].stage != stage ||
            !packets_effect_equals(&packets->purposes[at].effect, effect)))
        at++;
    if (at == PACKETS_LANES_MAX)
        return err_new(-E2BIG);
    if (at == packets->lane_count) {
        int r = lane_open(effect, rng_next(&packets->rng), &packets->lanes[at]);

        if (r < 0)
            return err_up(r);
        packets->purposes[at] = (struct purpose){.stage = stage, .effect = *effect};
        packets->lane_count++;
    }
    packets->purposes[at].is_wanted = true;
    *out_queue = lane_queue(packets->lanes[at]);
    return 0;
}

/* Hand the new lanes to the pacer, and close empty lanes that no rule uses. */
static void renew_lanes(struct packets *packets)
{
    size_t kept = 0;

    pacer_pause(packets->pacer);
    for (size_t i = 0; i < packets->lane_count; i++) {
        struct purpose purpose = packets->purposes[i];
        struct lane *lane = packets->lanes[i];

        if (purpose.is_used || purpose.is_wanted || !lane_is_empty(lane)) {
            packets->purposes[kept] = purpose;
            packets->lanes[kept++] = lane;
        } else {
            lane_count(lane, &packets->closed_counts);
            lane_close(lane);
        }
    }
    packets->lane_count = kept;
    pacer_resume(packets->pacer, packets->lanes, kept);
}

/* ---- rules */

/* Rules without an effect are omitted at the end of a stage. */
static int draft_stage(struct draft *draft, enum stage stage)
{
    enum packets_direction direction = stage == STAGE_IN ? PACKETS_IN : PACKETS_OUT;
    size_t end = draft->count;

    for (size_t i = 0; i < draft->rule_count; i++) {
        const struct packets_rule *rule = &draft->rules[i];
        struct packets_effect effect = effect_in(stage, rule->effect);
        struct sorting sorting = {.stage = stage, .match = &rule->match};

        if (rule->direction != direction)
            continue;
        if (!packets_effect_is_none(&effect)) {
            int r = want_lane(draft->packets, stage, &effect, &sorting.queue);

            if (r < 0)
                return err_up(r);
            draft->count = end + 1;
        }
        draft->sortings[end++] = sorting;
    }
    return 0;
}

static int draft_stages(void *context)
{
    int r = 0;

    for (enum stage stage = 0; stage < STAGES && r == 0; stage++)
        r = draft_stage(context, stage);
    return err_up(r);
}

int packets_set(struct packets *packets, const struct packets_rule *rules, size_t count)
{
    struct draft draft = {.packets = packets, .rules = rules, .rule_count = count};
    int r;

    if (count > PACKETS_RULES_MAX)
        return err_new(-E2BIG);
    draft.sortings = mem_new_array(struct sorting, count * STAGES);
    r = netns_run_in(packets->netns_fd, draft_stages, &draft);
    renew_lanes(packets);
    if (r == 0)
        r = sorter_set(packets->sorter, draft.sortings, draft.count);
    free(draft.sortings);
    for (size_t i = 0; i < packets->lane_count; i++) {
        struct purpose *purpose = &packets->purposes[i];

        purpose->is_used = r == 0 ? purpose->is_wanted : purpose->is_used;
        purpose->is_wanted = false;
    }
    if (r < 0)
        renew_lanes(packets);
    return err_up(r);
}

/* ---- lifecycle */

static int open_sorter(void *context)
{
    struct packets *packets = context;

    return err_up(sorter_open(&packets->sorter));
}

int packets_open(const struct packets_config *config, struct packets **out)
{
    scope(packets_close) struct packets *packets = mem_new(struct packets);
    int r;

    packets->netns_fd = -1;
    rng_seed(&packets->rng, config->seed);
    r = netns_open(config->netns_path, &packets->netns_fd);
    if (r == 0)
        r = netns_run_in(packets->netns_fd, open_sorter, packets);
    if (r == 0)
        r = pacer_open(&packets->pacer);
    if (r < 0)
        return err_up(r);
    *out = steal(packets);
    return 0;
}

/* The tables are removed last, because the kernel then drops all queued packets. */
void packets_close(struct packets *packets)
{
    if (!packets)
        return;
    if (packets->lane_count > 0)
        sorter_set(packets->sorter, NULL, 0);
    pacer_close(packets->pacer);
    for (size_t i = 0; i < packets->lane_count; i++)
        lane_close(packets->lanes[i]);
    sorter_close(packets->sorter);
    file_close(packets->netns_fd);
    free(packets);
}

struct packets_counts packets_count(const struct packets *packets)
{
    struct packets_counts sum = packets->closed_counts;

    for (size_t i = 0; i < packets->lane_count; i++)
        lane_count(packets->lanes[i], &sum);
    return sum;
}

char *packets_explain(int error)
{
    switch (-error) {
    case ESRCH:
        return mem_string("the network is gone");
    case EPERM:
    case EACCES:
        return mem_string("packets can be impaired only by root, or within deploy/rootless");
    case E2BIG:
        return mem_format("a network can have at most %d rules with %d different effects",
                          PACKETS_RULES_MAX, PACKETS_LANES_MAX);
    case ENOENT:
    case EINVAL:
    case EOPNOTSUPP:
    case EPROTONOSUPPORT:
        return mem_format(
            "the kernel does not support it (%s): it needs Linux 5.13, the modules "
            "nfnetlink_queue, nft_compat and xt_NFQUEUE, and for resets CONFIG_INET_DIAG_DESTROY",
            strerror(-error));
    default:
        return mem_format("packets cannot be impaired: %s", strerror(-error));
    }
}
