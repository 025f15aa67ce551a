#include "server/worker/balancer/traffic.h"

#include <stdlib.h>

#include "server/base/mem.h"

static const struct traffic_row *find_polled(const struct poll_result *polled, pid_t pid,
                                             const struct traffic_row *like)
{
    for (size_t i = 0; i < polled->traffic_count; i++)
        if (polled->traffic[i].pid == pid && polled->traffic[i].traffic.of == like->of &&
            polled->traffic[i].traffic.seq == like->seq)
            return &polled->traffic[i].traffic;
    return NULL;
}

static const struct traffic_row *find_last(const struct traffic *traffic, pid_t pid)
{
    for (size_t i = 0; i < traffic->count; i++)
        if (traffic->processes[i].pid == pid)
            return &traffic->processes[i].last;
    return NULL;
}

static uint64_t increase(uint64_t now, uint64_t before)
{
    return now > before ? now - before : 0;
}

static void add_increase(struct traffic_row *sum, const struct traffic_row *now,
                         const struct traffic_row *before)
{
    sum->requests += increase(now->requests, before->requests);
    sum->failed += increase(now->failed, before->failed);
    sum->connection_errors += increase(now->connection_errors, before->connection_errors);
    sum->connections += increase(now->connections, before->connections);
    sum->bytes += increase(now->bytes, before->bytes);
    sum->dropped_lines += increase(now->dropped_lines, before->dropped_lines);
    for (size_t i = 0; i < STATUS_CLASSES; i++)
        sum->responses[i] += increase(now->responses[i], before->responses[i]);
}

/* A live process that was not read in this poll keeps its previous counters. */
static void observe_process(struct traffic *traffic, const struct poll_result *polled, pid_t pid,
                            struct traffic_process *next, size_t *count)
{
    const struct traffic_row none = {0}, *now = find_polled(polled, pid, &traffic->sum),
                             *before = find_last(traffic, pid);

    if (now && (before || traffic->has_baseline))
        add_increase(&traffic->sum, now, before ? before : &none);
    if (now)
        traffic->sum.open_connections += now->open_connections;
    if (now || before)
        next[(*count)++] = (struct traffic_process){pid, now ? *now : *before};
}

void traffic_observe(struct traffic *traffic, enum traffic_of of, uint64_t seq,
                     const struct poll_result *polled)
{
    const struct processes *all = &polled->processes;
    struct traffic_process *next = mem_new_array(struct traffic_process, all->old_count + 1);
    size_t count = 0;

    traffic->sum.of = of;
    traffic->sum.seq = seq;
    traffic->sum.open_connections = 0;
    observe_process(traffic, polled, all->worker, next, &count);
    for (size_t i = 0; i < all->old_count; i++)
        observe_process(traffic, polled, all->old[i], next, &count);
    free(traffic->processes);
    traffic->processes = next;
    traffic->count = count;
    traffic->has_baseline = true;
}

void traffic_measure(struct traffic *traffic, Balancer__Measurement *out)
{
    out->open_connections = traffic->sum.open_connections;
    out->new_connections = traffic->sum.connections - traffic->measured_connections;
    out->bytes = traffic->sum.bytes - traffic->measured_bytes;
    traffic->measured_connections = traffic->sum.connections;
    traffic->measured_bytes = traffic->sum.bytes;
}

void traffic_report(const struct traffic *traffic, uint64_t group,
                    Balancer__BalanceRequest *request)
{
    Balancer__Traffic *report = mem_new(Balancer__Traffic);

    balancer__traffic__init(report);
    report->group_seq = group;
    report->requests = traffic->sum.requests;
    report->failed = traffic->sum.failed;
    report->connection_errors = traffic->sum.connection_errors;
    report->answers = mem_new_array(uint64_t, STATUS_CLASSES);
    for (size_t i = 0; i < STATUS_CLASSES; i++)
        report->answers[report->n_answers++] = traffic->sum.responses[i];
    request->traffic =
        mem_resize(request->traffic, request->n_traffic + 1, sizeof *request->traffic);
    request->traffic[request->n_traffic++] = report;
}

void traffic_fini(struct traffic *traffic)
{
    free(traffic->processes);
}
