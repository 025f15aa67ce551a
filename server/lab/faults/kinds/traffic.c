/*
 * Traffic faults. Each is a rule between two endpoints
 * (server/lab/network/conditions/conditions.h).
 */
#include "server/lab/network/conditions/traffic.h"

#include <ctype.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"
#include "server/lab/network/conditions/quantity.h"
#include "server/lab/network/containers/filters.h"
#include "server/net/local.h"
#include "server/worker/balancer/haproxy/master_request.h"
#include "storage/files/file.h"

enum { FLAP_MS = 2000, FLAP_MIN_MS = 200, FLAP_MAX_MS = 60 * 60 * 1000 };

struct own {
    struct traffic_rule rule;
    bool may_be_partial; /* The statement does not explicitly ask for tasks. */
    struct latencies latencies;
    unsigned every_ms; /* The period of a flap. */
    bool is_cut;       /* The flap is in the half of its period in which traffic is cut. */
};

/* ---- parsing */

static const char *word_at(const struct words *words, size_t ahead)
{
    return words->next + ahead < words->count ? words->all[words->next + ahead] : "";
}

/* A service may be called `port` too. */
static bool is_at_port(const struct words *words)
{
    const char *number = word_at(words, 1);

    return words_peek(words, "port") && *number && !number[strspn(number, "0123456789")] &&
           strcmp(word_at(words, 2), "of") != 0;
}

/* Return whether an endpoint starts here, rather than the arguments after the endpoints. */
static bool is_at_endpoint(const struct words *words)
{
    static const char *const others[] = {"", "one-way", "for", "every", "jitter", "loss"};
    const char *word = word_at(words, 0);

    if (is_at_port(words))
        return false;
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (strcmp(word, others[i]) == 0)
            return false;
    return !(isdigit((unsigned char)*word) || strchr(".-", *word)) ||
           strcmp(word_at(words, 1), "of") == 0;
}

/* A plain order has two node endpoints and a time. Anything beyond that makes it a fault. */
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

static struct rule_end read_endpoint(struct fault *fault, struct words *words,
                                     const struct layout *layout)
{
    if (words_accept(words, "balancer"))
        return (struct rule_end){.kind = RULE_BALANCERS};
    if (words_accept(words, "outside"))
        return (struct rule_end){.kind = RULE_OUTSIDE};
    if (!is_at_endpoint(words))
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

/* Return whether the rest of the statement has a port. */
static bool names_port(struct words words)
{
    while (words.next < words.count && !is_at_port(&words))
        words.next++;
    return words.next < words.count;
}

/* Parse the options that may stand before and after a fault's quantities. */
static void read_options(struct traffic_rule *rule, struct words *words)
{
    rule->one_way |= words_accept(words, "one-way");
    if (!rule->port && words_accept(words, "port"))
        rule->port = quantity_port(words);
    rule->one_way |= words_accept(words, "one-way");
}

/* Parse "[tasks|all] A [B] [port N]". If `of_tasks`, the default without either word is `all`;
 * otherwise it is only the links between nodes, like a plain order. */
static struct traffic_rule *read_endpoints(struct fault *fault, struct words *words,
                                           const struct layout *layout, bool of_tasks)
{
    struct own *own = fault->own;
    struct traffic_rule *rule = &own->rule;
    bool tasks = words_accept(words, "tasks"), all = !tasks && words_accept(words, "all");

    rule->a = read_endpoint(fault, words, layout);
    if (is_at_endpoint(words))
        rule->b = read_endpoint(fault, words, layout);
    if (all && names_port(*words))
        words_refuse(words, "all: a port selects only the traffic of tasks; omit `all`");
    rule->affects_links =
        !tasks && !names_port(*words) && is_of_nodes(rule->a) && is_of_nodes(rule->b);
    rule->affects_tasks = of_tasks || all || !rule->affects_links;
    fault->needs_relay = rule->affects_tasks;
    fault->is_only_for_tasks = !rule->affects_links;
    fault->spares_tasks = !rule->affects_tasks;
    own->may_be_partial = rule->affects_links && !all;
    if (all && !rule->affects_links)
        words_refuse(words, "all: managers and workers have links only between nodes and zones");
    if (lacks_tasks(rule->a) && lacks_tasks(rule->b))
        words_refuse(words, "%s: expected tasks, nodes or a zone at one end", words->text);
    read_options(rule, words);
    return rule;
}

static uint64_t read_time(struct words *words)
{
    return quantity_us(words, words_next(words, "a time, such as 80ms"));
}

static unsigned read_percentage(struct words *words)
{
    return quantity_ppm(words, words_next(words, "a percentage, such as 5%"));
}

static void read_delay(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct traffic_rule *rule = read_endpoints(fault, words, layout, false);

    rule->impairment.delay_us = read_time(words);
    if (words_accept(words, "jitter"))
        rule->impairment.jitter_us = read_time(words);
    if (words_accept(words, "loss"))
        rule->impairment.loss_ppm = read_percentage(words);
    if (impairment_is_none(rule->impairment))
        words_refuse(words, "%s: expected a time above 0", words->text);
    read_options(rule, words);
}

static void read_cut(struct fault *fault, struct words *words, const struct layout *layout)
{
    read_endpoints(fault, words, layout, false)->impairment.cut = true;
}

static void read_isolate(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct traffic_rule *rule = &((struct own *)fault->own)->rule;

    rule->a = (struct rule_end){RULE_TARGET, fault_read_target(fault, words, layout)};
    rule->affects_links = is_of_nodes(rule->a);
    rule->isolates = rule->affects_tasks = fault->needs_relay = rule->impairment.cut = true;
}

static void read_reset(struct fault *fault, struct words *words, const struct layout *layout)
{
    if (read_endpoints(fault, words, layout, false)->one_way)
        words_refuse(words, "one-way: a reset breaks both directions");
}

static void read_loss(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct traffic_rule *rule = read_endpoints(fault, words, layout, true);

    rule->impairment.loss_ppm = read_percentage(words);
    read_options(rule, words);
}

static void read_bandwidth(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct traffic_rule *rule = read_endpoints(fault, words, layout, true);

    rule->impairment.rate_bps = quantity_bps(words, words_next(words, "a rate, such as 10mbit"));
    read_options(rule, words);
}

static void read_flap(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct own *own = fault->own;

    read_endpoints(fault, words, layout, true)->impairment.cut = true;
    own->is_cut = true;
    own->every_ms = words_accept(words, "every") ? words_time(words, FLAP_MAX_MS) : FLAP_MS;
    if (own->every_ms < FLAP_MIN_MS)
        words_refuse(words, "every: expected at least %dms", FLAP_MIN_MS);
    read_options(&own->rule, words);
}

static void read_latencies(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct own *own = fault->own;

    fault->needs_relay = true;
    latencies_read(words, layout->options.zones, &own->latencies);
    own->rule = (struct traffic_rule){
        .affects_tasks = true, .affects_links = true, .latencies = &own->latencies};
}

/* ---- applying */

char *fault_traffic_limitations(const struct layout_options *options)
{
    if (strcmp(options->runtime, "runc") == 0 || strcmp(options->runtime, "hollow") == 0)
        return NULL;
    if (layout_has_relay(options))
        return mem_string("UDP traffic of plain processes");
    return mem_string("tasks that are plain processes, unless the lab is started with --relay");
}

static char *impose(struct fault *fault, struct daemon *daemon)
{
    struct own *own = fault->own;

    return traffic_add_rule(daemon->traffic, fault, &own->rule, own->may_be_partial);
}

static char *begin_rule(struct fault *fault, struct daemon *daemon)
{
    const struct traffic_rule *rule = &((struct own *)fault->own)->rule;
    scope(text_free) char *trips = rule->latencies ? latencies_text(rule->latencies) : NULL;
    char *problem;

    filters_start_counting(daemon->filters, fault);
    problem = impose(fault, daemon);
    if (problem)
        return problem;
    if (rule->affects_links)
        touched_add(fault->touched, TOUCHED_LINKS, fabric_count_of_rule(daemon->fabric, rule));
    if (trips)
        fault_report(fault, "round trips: %s", trips);
    else
        fault_report(fault, "%s (%s)", fault->text,
                     !rule->affects_links  ? "tasks and load balancers"
                     : rule->affects_tasks ? "tasks, load balancers, managers and workers"
                                           : "managers and workers; `all` includes tasks");
    return NULL;
}

static void count_rule(const struct fault *fault, struct daemon *daemon, json_t *tally)
{
    traffic_count_touched(daemon->traffic, fault, &((const struct own *)fault->own)->rule, tally);
}

static void end_rule(struct fault *fault, struct daemon *daemon)
{
    traffic_remove_rules(daemon->traffic, fault);
}

static char *begin_reset(struct fault *fault, struct daemon *daemon)
{
    return traffic_reset(daemon->traffic, fault, &((struct own *)fault->own)->rule);
}

static bool maintain_flap(struct fault *fault, struct daemon *daemon)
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

static void signal_haproxy(const struct daemon *daemon, size_t node, int signal)
{
    scope(text_free) char *worker = daemon_node_dir(daemon, node);
    scope(text_free) char *dir = mem_format("%s/balancer", worker);
    scope(file_close) int fd = -1;
    struct ucred master;

    if (local_dial(dir, MASTER_SOCKET, &fd) == 0 &&
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &master, &(socklen_t){sizeof master}) == 0 &&
        master.pid > 0)
        kill(master.pid, signal);
}

/* Clients would leave an isolated load balancer node by DNS or a floating address. A lab's nodes
 * share an address instead, so HAProxy must stop listening there: SIGTTOU does that until SIGTTIN.
 */
static bool update_listeners(struct fault *fault, struct daemon *daemon)
{
    const struct target *target = &fault->targets[0];

    for (size_t i = 0; i < daemon->layout->node_count && !target_is_of_tasks(target); i++) {
        const struct traffic_peer balancer = {.kind = TRAFFIC_PEER_BALANCER, .node = i};

        if (target->nodes[i])
            signal_haproxy(daemon, i,
                           conditions_isolation(traffic_conditions(daemon->traffic), &balancer)
                               ? SIGTTOU
                               : SIGTTIN);
    }
    return true;
}

static char *begin_isolate(struct fault *fault, struct daemon *daemon)
{
    char *problem = begin_rule(fault, daemon);

    update_listeners(fault, daemon);
    return problem;
}

static void end_isolate(struct fault *fault, struct daemon *daemon)
{
    end_rule(fault, daemon);
    update_listeners(fault, daemon);
}

const struct fault_kind fault_delay = {
    .name = "delay",
    .usage = "[tasks|all] A [B] 80ms [jitter 10ms] [loss 5%] [one-way] [port N]",
    .summary = "traffic is delayed; A and B are targets, `balancer` or `outside`",
    .own_size = sizeof(struct own),
    .claims = claims,
    .filters = FAULT_FILTERS_TOO,
    .limitations = fault_traffic_limitations,
    .read = read_delay,
    .begin = begin_rule,
    .count = count_rule,
    .end = end_rule,
};

const struct fault_kind fault_cut = {
    .name = "cut",
    .usage = "[tasks|all] A [B] [one-way] [port N]",
    .summary = "all traffic is silently dropped",
    .own_size = sizeof(struct own),
    .claims = claims,
    .filters = FAULT_FILTERS_TOO,
    .limitations = fault_traffic_limitations,
    .read = read_cut,
    .begin = begin_rule,
    .count = count_rule,
    .end = end_rule,
};

const struct fault_kind fault_isolate = {
    .name = "isolate",
    .usage = "TARGET",
    .summary = "the target is cut off from everything else, its tasks included",
    .own_size = sizeof(struct own),
    .filters = FAULT_FILTERS_TOO,
    .limitations = fault_traffic_limitations,
    .read = read_isolate,
    .begin = begin_isolate,
    .maintain = update_listeners,
    .count = count_rule,
    .end = end_isolate,
};

const struct fault_kind fault_reset = {
    .name = "reset",
    .usage = "[tasks|all] A [B] [port N]",
    .summary = "open connections are reset, once",
    .own_size = sizeof(struct own),
    .claims = claims,
    .filters = FAULT_FILTERS_TOO,
    .limitations = fault_traffic_limitations,
    .read = read_reset,
    .begin = begin_reset,
};

const struct fault_kind fault_loss = {
    .name = "loss",
    .usage = "[tasks|all] A [B] 5% [one-way] [port N]",
    .summary = "packets are lost, so connections stall until they are retransmitted",
    .own_size = sizeof(struct own),
    .filters = FAULT_FILTERS_TOO,
    .limitations = fault_traffic_limitations,
    .read = read_loss,
    .begin = begin_rule,
    .count = count_rule,
    .end = end_rule,
};

const struct fault_kind fault_bandwidth = {
    .name = "bandwidth",
    .usage = "[tasks|all] A [B] 10mbit [one-way] [port N]",
    .summary = "traffic is limited to this rate",
    .own_size = sizeof(struct own),
    .filters = FAULT_FILTERS_TOO,
    .limitations = fault_traffic_limitations,
    .read = read_bandwidth,
    .begin = begin_rule,
    .count = count_rule,
    .end = end_rule,
};

const struct fault_kind fault_flap = {
    .name = "flap",
    .usage = "[tasks|all] A [B] [every 2s] [one-way] [port N]",
    .summary = "traffic is alternately cut and restored",
    .own_size = sizeof(struct own),
    .filters = FAULT_FILTERS_TOO,
    .limitations = fault_traffic_limitations,
    .read = read_flap,
    .begin = begin_rule,
    .maintain = maintain_flap,
    .count = count_rule,
    .end = end_rule,
};

const struct fault_kind fault_latencies = {
    .name = "latencies",
    .usage = "same-city|us-east|eu-us|a-b=1ms a-c=40ms ...",
    .summary = "zones are as far apart as real ones, for tasks, managers and workers",
    .own_size = sizeof(struct own),
    .filters = FAULT_FILTERS_TOO,
    .limitations = fault_traffic_limitations,
    .read = read_latencies,
    .begin = begin_rule,
    .count = count_rule,
    .end = end_rule,
};
