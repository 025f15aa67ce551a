#include "tests/sim/shrink.h"

#include <string.h>

struct shrink {
    struct trial_config config; /* Its `reduction` is the smallest failing one so far. */
    const char *finding;
    struct trial *last;
    unsigned tries;
};

/* Run a trial with this reduction. If it still fails, save it as the smallest and return true. */
static bool try(struct shrink *shrink, const struct swarm_reduction *reduction)
{
    struct trial_config config = shrink->config;
    struct trial trial;

    if (shrink->tries == 0 || trial_is_stopped())
        return false;
    shrink->tries--;
    config.reduction = *reduction;
    trial_run(&config, &trial);
    if (strcmp(trial.finding, shrink->finding) != 0)
        return false;
    shrink->config.reduction = *reduction;
    *shrink->last = trial;
    return true;
}

/* Shorten the run. Nothing after the violation can matter, unless it is a missed deadline. */
static void end_sooner(struct shrink *shrink)
{
    struct swarm_reduction reduction = shrink->config.reduction;
    uint64_t at_us = shrink->last->at_us;

    if (at_us == 0)
        return;
    reduction.noise_us = at_us + SIM_S;
    try(shrink, &reduction);
    /* For liveness violations, start the quiet period earlier. */
    for (unsigned i = 0; i < 4; i++) {
        reduction = shrink->config.reduction;
        reduction.noise_us = (reduction.noise_us ? reduction.noise_us : at_us) / 2;
        if (reduction.noise_us < 20 * SIM_S || !try(shrink, &reduction))
            return;
    }
}

/* Delta debugging: omit halves, then quarters, and finally one fault at a time. */
static void fewer_faults(struct shrink *shrink, size_t count)
{
    struct swarm_reduction reduction = shrink->config.reduction;

    if (!reduction.chosen) {
        reduction.chosen = true;
        for (size_t i = 0; i < count; i++)
            reduction.faults[i] = true;
        shrink->config.reduction = reduction;
    }
    for (size_t width = count; width > 0; width /= 2) {
        for (size_t from = 0; from < count; from += width) {
            bool any = false;

            reduction = shrink->config.reduction;
            for (size_t i = from; i < from + width && i < count; i++) {
                any = any || reduction.faults[i];
                reduction.faults[i] = false;
            }
            if (any)
                try(shrink, &reduction);
        }
    }
}

static void fewer(struct shrink *shrink, size_t offset, size_t count, size_t min_count)
{
    while (count > min_count) {
        struct swarm_reduction reduction = shrink->config.reduction;
        size_t fewer = count / 2 > min_count ? count / 2 : min_count;

        memcpy((char *)&reduction + offset, &fewer, sizeof fewer);
        if (!try(shrink, &reduction))
            return;
        count = fewer;
    }
}

static void reduce_noise(struct shrink *shrink)
{
    for (unsigned what = 1; what <= CALM_TASKS; what *= 2) {
        struct swarm_reduction reduction = shrink->config.reduction;

        reduction.calm |= what;
        try(shrink, &reduction);
    }
}

void shrink(const struct trial_config *config, const struct trial *first, unsigned tries,
            struct swarm_reduction *out, struct trial *last)
{
    static struct sim_plan plan;
    struct shrink shrink = {
        .config = *config, .finding = first->finding, .last = last, .tries = tries};

    *last = *first;
    shrink.config.trace = shrink.config.facts = NULL;
    swarm_draw(config->seed, &config->overrides, &plan);
    end_sooner(&shrink);
    reduce_noise(&shrink);
    fewer_faults(&shrink, plan.fault_count);
    fewer(&shrink, offsetof(struct swarm_reduction, clients), plan.clients, 1);
    fewer(&shrink, offsetof(struct swarm_reduction, workers), plan.workers, 1);
    fewer(&shrink, offsetof(struct swarm_reduction, managers), plan.managers, 3);
    end_sooner(&shrink);
    fewer_faults(&shrink, plan.fault_count);
    *out = shrink.config.reduction;
}
