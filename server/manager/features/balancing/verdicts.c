#include "server/manager/features/balancing/verdicts.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/ecs/tables.h"
#include "server/api/elbv2/targets.h"
#include "server/api/operator/tables.h"
#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"

enum {
    VERDICTS_MAX = 200000, /* Per decision. */
    UNSURE_MS = 3000,      /* Maximum wait for an undecided node. */
};

/* A node and its last reports. */
struct node {
    struct list link;
    uint64_t worker_seq;
    uint64_t reported_ms;
    uint64_t applied_version;         /* The configuration version that it has applied. */
    uint64_t expected_version;        /* The version that it should have. */
    uint64_t since_ms;                /* When `expected_version` was set. */
    Balancer__TargetReport **reports; /* Sorted by group and number. */
    /* For each report, since when it has been undecided; 0 if it is decided. */
    uint64_t *unsure_ms;
    size_t count;
};

struct verdicts {
    uint64_t leader_since_ms;
    struct list nodes;
};

struct verdicts *verdicts_new(uint64_t leader_since_ms)
{
    struct verdicts *verdicts = mem_new(struct verdicts);

    verdicts->leader_since_ms = leader_since_ms;
    list_init(&verdicts->nodes);
    return verdicts;
}

static void forget_reports(struct node *node)
{
    for (size_t i = 0; i < node->count; i++)
        balancer__target_report__free_unpacked(node->reports[i], NULL);
    free(node->reports);
    free(node->unsure_ms);
    node->reports = NULL;
    node->unsure_ms = NULL;
    node->count = 0;
}

static void node_free(struct node *node)
{
    list_remove(&node->link);
    forget_reports(node);
    free(node);
}

void verdicts_free(struct verdicts *verdicts)
{
    if (!verdicts)
        return;
    while (!list_is_empty(&verdicts->nodes))
        node_free(list_entry(verdicts->nodes.next, struct node, link));
    free(verdicts);
}

static struct node *node_of(struct verdicts *verdicts, uint64_t worker_seq)
{
    struct node *node;

    list_each (link, &verdicts->nodes) {
        node = list_entry(link, struct node, link);
        if (node->worker_seq == worker_seq)
            return node;
    }
    node = mem_new(struct node);
    node->worker_seq = worker_seq;
    list_append(&verdicts->nodes, &node->link);
    return node;
}

/* ---- reports from nodes */

static int compare(const Balancer__TargetReport *report, uint64_t group_seq, uint64_t number)
{
    if (report->group_seq != group_seq)
        return report->group_seq < group_seq ? -1 : 1;
    return report->number < number ? -1 : report->number > number;
}

static int compare_reports(const void *a, const void *b)
{
    const Balancer__TargetReport *other = *(Balancer__TargetReport *const *)b;

    return compare(*(Balancer__TargetReport *const *)a, other->group_seq, other->number);
}

static bool are_equal(const struct node *node, const Balancer__BalanceRequest *request)
{
    if (node->count != request->n_targets || node->applied_version != request->version)
        return false;
    for (size_t i = 0; i < node->count; i++) {
        const Balancer__TargetReport *was = node->reports[i], *is = request->targets[i];

        if (compare(was, is->group_seq, is->number) != 0 || was->health != is->health ||
            was->idle != is->idle || strcmp(was->reason, is->reason) != 0)
            return false;
    }
    return true;
}

/* Return the index of the target's report, or node->count if there is none. */
static size_t find(const struct node *node, uint64_t group_seq, uint64_t number)
{
    size_t low = 0, high = node->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = compare(node->reports[middle], group_seq, number);

        if (order == 0)
            return middle;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return node->count;
}

/* Return, for each target in the sorted request, since when the node has been undecided. The caller
 * frees the result. */
static uint64_t *unsure_since(const struct node *node, const Balancer__BalanceRequest *request,
                              uint64_t now_ms)
{
    uint64_t *out = mem_new_array(uint64_t, request->n_targets + 1);

    for (size_t i = 0; i < request->n_targets; i++) {
        const Balancer__TargetReport *report = request->targets[i];
        size_t before;

        if (report->health == STATE__HEALTH_STATE__HEALTH_HEALTHY ||
            report->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY)
            continue;
        before = find(node, report->group_seq, report->number);
        out[i] = before < node->count && node->unsure_ms[before] ? node->unsure_ms[before] : now_ms;
    }
    return out;
}

bool verdicts_record(struct verdicts *verdicts, uint64_t worker_seq,
                     Balancer__BalanceRequest *request, uint64_t now_ms)
{
    struct node *node = node_of(verdicts, worker_seq);
    uint64_t *unsure_ms;
    bool has_changed;

    if (request->n_targets > 0)
        qsort(request->targets, request->n_targets, sizeof(Balancer__TargetReport *),
              compare_reports);
    has_changed = node->reported_ms == 0 || !are_equal(node, request);
    unsure_ms = unsure_since(node, request, now_ms);
    forget_reports(node);
    node->unsure_ms = unsure_ms;
    node->reported_ms = now_ms;
    node->applied_version = request->version;
    node->reports = request->targets;
    node->count = request->n_targets;
    request->targets = NULL;
    request->n_targets = 0;
    return has_changed;
}

void verdicts_expect(struct verdicts *verdicts, uint64_t worker_seq, uint64_t version,
                     uint64_t now_ms)
{
    struct node *node = node_of(verdicts, worker_seq);

    if (node->expected_version == version)
        return;
    node->expected_version = version;
    node->since_ms = now_ms;
}

/* ---- combining reports */

/* All nodes' reports about one target. */
struct opinion {
    bool any_healthy;
    bool any_unsure; /* A node is checking it for the first time, or does not know it yet. */
    bool any_busy;   /* A node may have open requests to it. */
    const Balancer__TargetReport *unhealthy; /* One of the reports that call it unhealthy. */
};

static void add_opinion(const struct node *node, uint64_t group_seq, uint64_t number,
                        uint64_t now_ms, struct opinion *out)
{
    size_t at = find(node, group_seq, number);
    const Balancer__TargetReport *report;

    /* The node does not serve the target, provided that it is up to date. */
    if (at == node->count) {
        out->any_unsure |=
            node->applied_version != node->expected_version && now_ms < node->since_ms + UNSURE_MS;
        out->any_busy |= node->applied_version != node->expected_version;
        return;
    }
    report = node->reports[at];
    out->any_busy |= !report->idle;
    out->any_healthy |= report->health == STATE__HEALTH_STATE__HEALTH_HEALTHY;
    out->any_unsure |= node->unsure_ms[at] && now_ms < node->unsure_ms[at] + UNSURE_MS;
    if (report->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY)
        out->unhealthy = report;
}

struct decision {
    const struct verdicts *verdicts;
    struct target_cache *cache;
    const State__TargetGroup *group;
    struct verdict_time time;
    Command__ReportTargets *out;
    bool waits;
    struct txn *txn;
};

static struct opinion combine_reports(const struct decision *decision, uint64_t number)
{
    struct opinion opinion = {0};

    list_each (link, &decision->verdicts->nodes)
        add_opinion(list_entry(link, struct node, link), decision->group->seq, number,
                    decision->time.now_ms, &opinion);
    return opinion;
}

static State__TargetHealth *health_new(State__HealthState state, const char *reason,
                                       const char *description)
{
    State__TargetHealth *health = mem_new(State__TargetHealth);

    state__target_health__init(health);
    health->state = state;
    health->reason = mem_string(reason);
    health->description = mem_string(description);
    return health;
}

/* Return NULL if the health does not change. */
static State__TargetHealth *new_health(const struct target *target, const struct opinion *opinion,
                                       bool all_have_reported)
{
    const State__TargetHealth *old = target->health;
    State__HealthState state = old ? old->state : STATE__HEALTH_STATE__HEALTH_UNKNOWN;

    /* A new target becomes healthy only once no node would refuse a request for it. */
    if (opinion->any_healthy)
        return state == STATE__HEALTH_STATE__HEALTH_HEALTHY ||
                       (state == STATE__HEALTH_STATE__HEALTH_UNKNOWN && opinion->any_unsure)
                   ? NULL
                   : health_new(STATE__HEALTH_STATE__HEALTH_HEALTHY, "", "");
    if (!opinion->unhealthy || opinion->any_unsure || !all_have_reported)
        return NULL;
    if (state == STATE__HEALTH_STATE__HEALTH_UNHEALTHY &&
        strcmp(old->reason, opinion->unhealthy->reason) == 0)
        return NULL;
    return health_new(STATE__HEALTH_STATE__HEALTH_UNHEALTHY, opinion->unhealthy->reason,
                      opinion->unhealthy->description);
}

/* A worker that cannot be read counts as not fenced, so its task drains for the usual time. */
static bool is_fenced(struct txn *txn, const struct target *target)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    State__ZoneStatus status;

    return target->task_seq && table_worker(txn, target->worker_seq, &worker) == 0 &&
           table_zone_status(txn, worker->zone, &status) == 0 &&
           status == STATE__ZONE_STATUS__ZONE_FENCED;
}

static int each_target(void *context, const struct target *target)
{
    struct decision *decision = context;
    const struct opinion opinion = combine_reports(decision, target_number(target));
    bool all_have_reported =
        decision->time.now_ms >= decision->verdicts->leader_since_ms + NODES_RETURN_MS;
    bool drains = target->drain_until_ms != 0;
    bool drained =
        drains && (decision->time.wall_ms >= target->drain_until_ms ||
                   (all_have_reported && !opinion.any_busy) || is_fenced(decision->txn, target));
    State__TargetHealth *health =
        drains || target->is_unready ? NULL : new_health(target, &opinion, all_have_reported);
    Command__TargetVerdict *verdict;

    decision->waits |= (drains && !drained) || (opinion.any_unsure && !drains && !health);
    if (!health && !drained)
        return WALK_CONTINUE;
    verdict = mem_new(Command__TargetVerdict);
    command__target_verdict__init(verdict);
    verdict->group_seq = decision->group->seq;
    verdict->task_seq = target->task_seq;
    verdict->number = target->number;
    verdict->health = health;
    verdict->drained = drained;
    decision->out->verdicts =
        mem_grow(decision->out->verdicts, decision->out->n_verdicts, sizeof(void *));
    decision->out->verdicts[decision->out->n_verdicts++] = verdict;
    return decision->out->n_verdicts < VERDICTS_MAX ? WALK_CONTINUE : WALK_STOP;
}

static int decide_groups(struct decision *decision, struct txn *txn)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &target_group_table);

    decision->txn = txn;
    while (decision->out->n_verdicts < VERDICTS_MAX && scan_next(&scan, &decision->group))
        scan.error =
            target_cache_read(decision->cache, txn, decision->group, each_target, decision);
    return err_up(scan.error);
}

static void forget_silent(struct verdicts *verdicts, uint64_t now_ms)
{
    list_each (link, &verdicts->nodes) {
        struct node *node = list_entry(link, struct node, link);

        if (now_ms > node->reported_ms + NODE_SILENT_MS)
            node_free(node);
    }
}

int verdicts_decide(struct verdicts *verdicts, struct txn *txn, struct target_cache *cache,
                    struct verdict_time time, Command__ReportTargets **out, bool *out_waits)
{
    struct decision decision = {.verdicts = verdicts, .cache = cache, .time = time};
    int r;

    forget_silent(verdicts, time.now_ms);
    decision.out = mem_new(Command__ReportTargets);
    command__report_targets__init(decision.out);
    r = decide_groups(&decision, txn);
    *out_waits = decision.waits;
    *out = NULL;
    if (r < 0 || decision.out->n_verdicts == 0) {
        command__report_targets__free_unpacked(decision.out, NULL);
        return err_up(r);
    }
    *out = decision.out;
    return 0;
}
