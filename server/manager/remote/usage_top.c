/* Finds the tasks with the highest usage: the lines of `cais top`. */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/names.h"
#include "server/api/render.h"
#include "server/base/hex.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/remote/usage_internal.h"
#include "server/model/arn/arn.h"

struct line {
    char task[2 * USAGES_ID_BYTES + 1];
    char worker[ARN_ID_CHARS + 1];
    char *cluster, *group, *container;
    struct usages_rate rate;
    double weight;
};

struct top {
    struct usages_walk walk;
    const Ask__Question *question;
    struct line *lines;
    size_t count, capacity;
    struct usages_rate total;
    uint32_t tasks;
};

static double weight_of(const struct usages_rate *rate, Ask__Top__By by)
{
    switch (by) {
    case ASK__TOP__BY__MEMORY:
        return (double)rate->memory;
    case ASK__TOP__BY__NETWORK:
        return rate->received + rate->sent;
    case ASK__TOP__BY__DISK:
        return rate->read + rate->written;
    default:
        return rate->cpu;
    }
}

/* Bound the length of a line, whatever a worker sends. */
static bool is_sane(const Worker__Group *group, const Worker__ContainerUsage *container)
{
    return strlen(group->cluster) <= LIMIT_NAME_CHARS &&
           strlen(group->name) <= LIMIT_NAME_CHARS + strlen("service:") &&
           (!container || strlen(container->name) <= LIMIT_NAME_CHARS);
}

static bool matches_filter(const Ask__Question *question, const Worker__Group *group)
{
    const char *name = strchr(group->name, ':');

    return (!*question->cluster || strcmp(question->cluster, group->cluster) == 0) &&
           (!*question->task || (name && strcmp(question->task, name + 1) == 0));
}

static void add_line(struct usages_walk *walk, const char *worker, const Worker__Group *group,
                     const Worker__TaskUsage *task, const Worker__ContainerUsage *container,
                     const struct usages_rate *rate)
{
    struct top *top = (struct top *)walk;
    struct line *line;

    if (!is_sane(group, container) || !matches_filter(top->question, group))
        return;
    if (!container) {
        usages_add(&top->total, rate);
        top->tasks++;
    }
    if (top->question->top->containers != (container != NULL))
        return;
    mem_reserve(top->lines, top->count, top->capacity);
    line = &top->lines[top->count++];
    *line = (struct line){.rate = *rate, .weight = weight_of(rate, top->question->top->by)};
    hex_put(task->id.data, USAGES_ID_BYTES, line->task);
    strncpy(line->worker, worker, ARN_ID_CHARS);
    line->cluster = mem_string(group->cluster);
    line->group = mem_string(group->name);
    line->container = mem_string(container ? container->name : "");
}

static int by_weight(const void *one, const void *other)
{
    const struct line *a = one, *b = other;

    if (a->weight != b->weight)
        return a->weight < b->weight ? 1 : -1;
    return strcmp(a->task, b->task);
}

static char *name_of_worker(struct txn *txn, const char *id)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq;

    if (table_worker_seq(txn, id, &seq) == 0 && table_worker(txn, seq, &worker) == 0)
        return mem_string(worker->name);
    return mem_string(id);
}

static uint64_t round_u64(double value)
{
    return (uint64_t)(value + 0.5);
}

static Ask__UsageLine *describe(const struct usages_rate *rate)
{
    Ask__UsageLine *out = mem_new(Ask__UsageLine);

    ask__usage_line__init(out);
    out->cpu = (uint32_t)round_u64(rate->cpu);
    out->memory = rate->memory;
    out->received = round_u64(rate->received);
    out->sent = round_u64(rate->sent);
    out->read = round_u64(rate->read);
    out->written = round_u64(rate->written);
    return out;
}

/* Takes ownership of the line's strings. */
static Ask__UsageLine *describe_line(struct txn *txn, struct line *line)
{
    Ask__UsageLine *out = describe(&line->rate);

    out->task = mem_string(line->task);
    out->cluster = steal(line->cluster);
    out->group = steal(line->group);
    out->container = steal(line->container);
    out->worker = name_of_worker(txn, line->worker);
    return out;
}

/* ---- workers that have not reported */

struct silent {
    struct usages *usages;
    uint64_t now_ms;
    uint32_t count;
};

static int count_silent(void *context, struct txn *txn, uint64_t seq)
{
    struct silent *silent = context;
    State__WorkerUsage *usage = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker_usage(txn, seq, &usage);
    bool has_tasks = r == 0 && usage->connected && usage->running_tasks > 0;

    if (usage)
        state__worker_usage__free_unpacked(usage, NULL);
    if (has_tasks)
        r = table_worker(txn, seq, &worker);
    if (worker)
        silent->count += !usages_has(silent->usages, worker->id, silent->now_ms);
    return r < 0 ? err_up(r) : 0;
}

/* ---- entry point */

static Ask__Usages *describe_top(struct txn *txn, struct top *top)
{
    Ask__Usages *out = mem_new(Ask__Usages);
    size_t max_lines = top->question->top->most;

    ask__usages__init(out);
    out->tasks = top->tasks;
    out->workers = (uint32_t)top->walk.workers;
    out->total = describe(&top->total);
    if (top->count > 0)
        qsort(top->lines, top->count, sizeof *top->lines, by_weight);
    if (max_lines == 0 || max_lines > top->count)
        max_lines = top->count;
    out->lines = mem_new_array(Ask__UsageLine *, max_lines);
    while (out->n_lines < max_lines) {
        out->lines[out->n_lines] = describe_line(txn, &top->lines[out->n_lines]);
        out->n_lines++;
    }
    return out;
}

int usages_top(struct usages *usages, struct env *env, const Ask__Question *question,
               uint64_t now_ms, Ask__Usages **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct top top = {.walk = {.now_ms = now_ms, .each = add_line}, .question = question};
    struct silent silent = {usages, now_ms, 0};
    int r = read_stale(env, &txn);

    if (r == 0)
        r = table_all_workers(txn, 0, count_silent, &silent);
    if (r < 0)
        return err_up(r);
    usages_walk(usages, &top.walk);
    *out = describe_top(txn, &top);
    (*out)->silent = silent.count;
    for (size_t i = 0; i < top.count; i++) {
        free(top.lines[i].cluster);
        free(top.lines[i].group);
        free(top.lines[i].container);
    }
    free(top.lines);
    return 0;
}
