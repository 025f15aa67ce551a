/*
 * The faults of traffic: each is a rule between two ends (server/lab/traffic/conditions.h).
 */
#include "server/lab/traffic/traffic.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/traffic/quantity.h"

enum { FLAP_MS = 2000, FLAP_MIN_MS = 200, FLAP_MAX_MS = 60 * 60 * 1000 };

struct own {
    struct traffic_rule rule;
    bool may_be_partial; /* Nothing in the words asks for tasks. */
    struct latencies latencies;
    unsigned every_ms; /* Of a flap, */
    bool is_cut;       /* which is in this half of its period. */
};

/* ---- reading */

static const char *word_at(const struct words *words, size_t ahead)
{
    return words->next + ahead < words->count ? words->all[words->next + ahead] : "";
}

/* Whether an end begins here, and not what follows the ends. */
static bool is_at_end(const struct words *words)
{
    static const char *const others[] = {"", "one-way", "for", "every", "jitter", "loss"};
    const char *word = word_at(words, 0);

    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (strcmp(word, others[i]) == 0)
            return false;
    return !(isdigit((unsigned char)*word) || strchr(".-", *word)) ||
           strcmp(word_at(words, 1), "of") == 0;
}

/* Plain orders have two ends of nodes and a time; all beyond that is the fault's. */
static bool claims(const struct words *words)
{
    static const char *const plain[] = {"one-way", "worker", "manager"};

    for (size_t i = 0; words->next + i < words->count; i++) {
        const char *word = word_at(words, i);
        bool is_plain = target_is_place(word) || !isalpha((unsigned char)*word);

        for (size_t k = 0; k < sizeof plain / sizeof *plain; k++)
            is_plain |= i > 0 && strcmp(word, plain[k]) == 0;
        if (!is_plain)
            return true;
    }
    return false;
}

static struct rule_end read_end(struct fault *fault, struct words *words,
                                const struct layout *layout)
{
    if (words_take(words, "balancer"))
        return (struct rule_end){.kind = RULE_BALANCERS};
    if (words_take(words, "outside"))
        return (struct rule_end){.kind = RULE_OUTSIDE};
    if (!is_at_end(words))
        words_refuse(words, "%s: expected %s %s", words->text, fault->kind->name,
                     fault->kind->usage);
    return (struct rule_end){RULE_TARGET, fault_read_target(fault, words, layout)};
}

static bool is_of_nodes(struct rule_end end)
{
    return end.kind == RULE_OTHERS || (end.kind == RULE_TARGET && !target_is_of_tasks(end.target));
}

static bool lacks_tasks(struct rule_end end)
{
    return end.kind == RULE_BALANCERS || end.kind == RULE_OUTSIDE;
}

/* Read "[tasks|all] A [B]". of_tasks: whether it is `all` without either word; else it is of links
 * alone, as a plain order is. */
static struct traffic_rule *read_ends(struct fault *fault, struct words *words,
                                      const struct layout *layout, bool of_tasks)
{
    struct own *own = fault->own;
    struct traffic_rule *rule = &own->rule;
    bool tasks = words_take(words, "tasks"), all = !tasks && words_take(words, "all");

    rule->a = read_end(fault, words, layout);
    if (is_at_end(words))
        rule->b = read_end(fault, words, layout);
    rule->of_links = !tasks && is_of_nodes(rule->a) && is_of_nodes(rule->b);
    rule->of_tasks = of_tasks || all || !rule->of_links;
    fault->needs_relay = rule->of_tasks;
    own->may_be_partial = rule->of_links && !all;
    if (all && !rule->of_links)
        words_refuse(words, "all: managers and workers have links only between nodes and zones");
    if (lacks_tasks(rule->a) && lacks_tasks(rule->b))
        words_refuse(words, "%s: expected tasks, nodes or a zone at one end", words->text);
    rule->one_way = words_take(words, "one-way");
    return rule;
}

static void read_way(struct traffic_rule *rule, struct words *words)
{
    rule->one_way |= words_take(words, "one-way");
}

static uint64_t read_time(struct words *words)
{
    return quantity_us(words, words_next(words, "a time, such as 80ms"));
}

static unsigned read_share(struct words *words)
{
    return quantity_ppm(words, words_next(words, "a share, such as 5%"));
}

static void read_delay(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct traffic_rule *rule = read_ends(fault, words, layout, false);

    rule->line.delay_us = read_time(words);
    if (words_take(words, "jitter"))
        rule->line.jitter_us = read_time(words);
    if (words_take(words, "loss"))
        rule->line.loss_ppm = read_share(words);
    if (line_is_clear(rule->line))
        words_refuse(words, "%s: expected a time above 0", words->text);
    read_way(rule, words);
}

static void read_cut(struct fault *fault, struct words *words, const struct layout *layout)
{
    read_ends(fault, words, layout, false)->line.cut = true;
}

static void read_reset(struct fault *fault, struct words *words, const struct layout *layout)
{
    if (read_ends(fault, words, layout, false)->one_way)
        words_refuse(words, "one-way: a reset breaks both directions");
}

static void read_loss(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct traffic_rule *rule = read_ends(fault, words, layout, true);

    rule->line.loss_ppm = read_share(words);
    read_way(rule, words);
}

static void read_bandwidth(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct traffic_rule *rule = read_ends(fault, words, layout, true);

    rule->line.rate_bps = quantity_bps(words, words_next(words, "a rate, such as 10mbit"));
    read_way(rule, words);
}

static void read_flap(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct own *own = fault->own;

    read_ends(fault, words, layout, true)->line.cut = true;
    own->is_cut = true;
    own->every_ms = words_take(words, "every") ? words_time(words, FLAP_MAX_MS) : FLAP_MS;
    if (own->every_ms < FLAP_MIN_MS)
        words_refuse(words, "every: expected at least %dms", FLAP_MIN_MS);
    read_way(&own->rule, words);
}

static void read_latencies(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct own *own = fault->own;

    fault->needs_relay = true;
    latencies_read(words, layout->options.zones, &own->latencies);
    own->rule =
        (struct traffic_rule){.of_tasks = true, .of_links = true, .latencies = &own->latencies};
}

/* ---- acting */

char *fault_traffic_misses(const struct layout_options *options)
{
    if (layout_has_relay(options))
        return mem_string("UDP of plain processes");
    if (strcmp(options->runtime, "runc") == 0 || strcmp(options->runtime, "hollow") == 0)
        return NULL;
    return mem_string("tasks that are plain processes, unless the lab is started with --relay");
}

static char *impose(struct fault *fault, struct daemon *daemon)
{
    struct own *own = fault->own;

    return traffic_impose(daemon->traffic, fault, &own->rule, own->may_be_partial);
}

static char *begin_rule(struct fault *fault, struct daemon *daemon)
{
    const struct traffic_rule *rule = &((struct own *)fault->own)->rule;
    scope(text_free) char *trips = rule->latencies ? latencies_text(rule->latencies) : NULL;
    char *problem = impose(fault, daemon);

    if (problem)
        return problem;
    if (trips)
        fault_say(fault, "round trips: %s", trips);
    else
        fault_say(fault, "%s (%s)", fault->text,
                  !rule->of_links  ? "tasks and load balancers"
                  : rule->of_tasks ? "tasks, load balancers, managers and workers"
                                   : "managers and workers; `all` includes tasks");
    return NULL;
}

static void end_rule(struct fault *fault, struct daemon *daemon)
{
    traffic_lift(daemon->traffic, fault);
}

static char *begin_reset(struct fault *fault, struct daemon *daemon)
{
    return traffic_reset(daemon->traffic, fault, &((struct own *)fault->own)->rule);
}

static bool keep_flap(struct fault *fault, struct daemon *daemon)
{
    struct own *own = fault->own;
    bool is_cut = (uv_now(&daemon->loop) - fault->began_ms) / own->every_ms % 2 == 0;
    scope(text_free) char *problem = NULL;

    if (is_cut && !own->is_cut)
        problem = impose(fault, daemon);
    if (!is_cut && own->is_cut)
        end_rule(fault, daemon);
    own->is_cut = is_cut;
    return !problem;
}

const struct fault_kind fault_delay = {
    .name = "delay",
    .usage = "[tasks|all] A [B] 80ms [jitter 10ms] [loss 5%] [one-way]",
    .summary = "traffic arrives late; A and B are targets, `balancer` or `outside`",
    .own_size = sizeof(struct own),
    .claims = claims,
    .filters = FAULT_FILTERS_TOO,
    .misses = fault_traffic_misses,
    .read = read_delay,
    .begin = begin_rule,
    .end = end_rule,
};

const struct fault_kind fault_cut = {
    .name = "cut",
    .usage = "[tasks|all] A [B] [one-way]",
    .summary = "no traffic passes, and nobody is told",
    .own_size = sizeof(struct own),
    .claims = claims,
    .filters = FAULT_FILTERS_TOO,
    .misses = fault_traffic_misses,
    .read = read_cut,
    .begin = begin_rule,
    .end = end_rule,
};

const struct fault_kind fault_reset = {
    .name = "reset",
    .usage = "[tasks|all] A [B]",
    .summary = "the connections that are open break, once",
    .own_size = sizeof(struct own),
    .claims = claims,
    .filters = FAULT_FILTERS_TOO,
    .misses = fault_traffic_misses,
    .read = read_reset,
    .begin = begin_reset,
};

const struct fault_kind fault_loss = {
    .name = "loss",
    .usage = "[tasks|all] A [B] 5% [one-way]",
    .summary = "packets are lost, so connections stall until they are sent again",
    .own_size = sizeof(struct own),
    .filters = FAULT_FILTERS_TOO,
    .misses = fault_traffic_misses,
    .read = read_loss,
    .begin = begin_rule,
    .end = end_rule,
};

const struct fault_kind fault_bandwidth = {
    .name = "bandwidth",
    .usage = "[tasks|all] A [B] 10mbit [one-way]",
    .summary = "traffic passes at this rate at most",
    .own_size = sizeof(struct own),
    .filters = FAULT_FILTERS_TOO,
    .misses = fault_traffic_misses,
    .read = read_bandwidth,
    .begin = begin_rule,
    .end = end_rule,
};

const struct fault_kind fault_flap = {
    .name = "flap",
    .usage = "[tasks|all] A [B] [every 2s] [one-way]",
    .summary = "traffic is cut and passes in turn",
    .own_size = sizeof(struct own),
    .filters = FAULT_FILTERS_TOO,
    .misses = fault_traffic_misses,
    .read = read_flap,
    .begin = begin_rule,
    .keep = keep_flap,
    .end = end_rule,
};

const struct fault_kind fault_latencies = {
    .name = "latencies",
    .usage = "same-city|us-east|eu-us|a-b=1ms a-c=40ms ...",
    .summary = "zones are as far apart as real ones, for tasks, managers and workers",
    .own_size = sizeof(struct own),
    .filters = FAULT_FILTERS_TOO,
    .misses = fault_traffic_misses,
    .read = read_latencies,
    .begin = begin_rule,
    .end = end_rule,
};
