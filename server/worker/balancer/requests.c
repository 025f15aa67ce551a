#include "server/worker/balancer/requests.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/balancing/measurements.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/balancer/access_entry.h"
#include "server/worker/balancer/haproxy/log_pipe.h"
#include "server/worker/balancer/traffic.h"
#include "server/worker/logs/access_log.h"

/* The access log of a load balancer. */
struct log {
    char *load_balancer;
    struct access_log *files; /* NULL until opened. */
    struct buffer entries;    /* Entries for the batch of lines being read. */
    uint64_t entry_count;
};

struct listener {
    const Balancer__Listener *wanted;
    struct traffic traffic;
    struct log *log; /* NULL if its load balancer has no access log. */
};

/* The state that belongs to one configuration. */
struct served {
    const Balancer__Configuration *configuration;
    struct listener *listeners;
    size_t listener_count;
    struct log *logs;
    size_t log_count;
};

struct requests {
    char *worker_dir;
    struct log_pipe *pipe;
    struct served served;
    Balancer__Measurements *measurements;
    struct traffic process;
    uint64_t dropped; /* Total of dropped lines when that was last logged. */
    uint64_t lost;    /* Entries lost since that was last logged. */
    struct log_quota dropped_quota, lost_quota;
};

/* ---- the configuration */

static struct listener *find_listener(const struct served *served, uint64_t seq)
{
    for (size_t i = 0; i < served->listener_count; i++)
        if (served->listeners[i].wanted->seq == seq)
            return &served->listeners[i];
    return NULL;
}

static const Balancer__TargetGroup *find_group(const struct served *served, uint64_t seq)
{
    for (size_t i = 0; i < served->configuration->n_groups; i++)
        if (served->configuration->groups[i]->seq == seq)
            return served->configuration->groups[i];
    return NULL;
}

static struct log *find_log(const struct served *served, const char *load_balancer)
{
    for (size_t i = 0; i < served->log_count; i++)
        if (strcmp(served->logs[i].load_balancer, load_balancer) == 0)
            return &served->logs[i];
    return NULL;
}

/* Find or add a load balancer's log in `next`. Files that are open in `before` stay open. */
static struct log *log_for(struct served *next, const struct served *before,
                           const char *load_balancer)
{
    struct log *log = find_log(next, load_balancer), *previous = find_log(before, load_balancer);

    if (log)
        return log;
    log = &next->logs[next->log_count++];
    log->load_balancer = mem_string(load_balancer);
    log->files = previous ? steal(previous->files) : NULL;
    return log;
}

static void served_fini(struct served *served)
{
    for (size_t i = 0; i < served->listener_count; i++)
        traffic_fini(&served->listeners[i].traffic);
    for (size_t i = 0; i < served->log_count; i++) {
        access_log_close(served->logs[i].files);
        buffer_fini(&served->logs[i].entries);
        free(served->logs[i].load_balancer);
    }
    free(served->listeners);
    free(served->logs);
}

void requests_use(struct requests *requests, const Balancer__Configuration *configuration)
{
    struct served next = {
        .configuration = configuration,
        .listeners = mem_new_array(struct listener, configuration->n_listeners + 1),
        .listener_count = configuration->n_listeners,
        .logs = mem_new_array(struct log, configuration->n_listeners + 1),
    };

    for (size_t i = 0; i < next.listener_count; i++) {
        const Balancer__Listener *wanted = configuration->listeners[i];
        struct listener *previous = find_listener(&requests->served, wanted->seq);

        next.listeners[i].wanted = wanted;
        if (listener_has_access_log(wanted))
            next.listeners[i].log = log_for(&next, &requests->served, wanted->load_balancer);
        if (previous) {
            next.listeners[i].traffic = previous->traffic;
            previous->traffic = (struct traffic){0};
        }
    }
    served_fini(&requests->served);
    requests->served = next;
}

/* ---- lines */

static void measure(Balancer__Measurements *all, const struct request_line *line)
{
    if (line->weight == 0)
        measurement_add_local_response(measurements_listener(all, line->listener), line->status);
    else if (line->group && line->target_ms >= 0 && line->target_ms <= UINT32_MAX)
        measurement_add_time(measurements_group(all, line->group), (uint32_t)line->target_ms,
                             line->weight);
}

static void handle_line(struct requests *requests, char *text)
{
    const struct listener *listener;
    struct request_line line;

    /* HAProxy also logs other lines, such as when a frontend stops. */
    if (!request_line_read(text, &line))
        return;
    measure(requests->measurements, &line);
    listener = line.is_long ? find_listener(&requests->served, line.listener) : NULL;
    if (!listener || !listener->log)
        return;
    access_entry_append(&listener->log->entries, &line, listener->wanted,
                        find_group(&requests->served, line.group));
    listener->log->entry_count++;
}

static void report_lost_entries(struct requests *requests, const struct log *log, int r)
{
    uint64_t suppressed;

    requests->lost += log->entry_count;
    if (!log_quota_admits(&requests->lost_quota, clock_steady_ms(), &suppressed))
        return;
    log_error("balancer.access_log_failed load_balancer=%s lost=%" PRIu64 " error=\"%s\"",
              log->load_balancer, requests->lost, strerror(-r));
    requests->lost = 0;
}

static void write_entries(struct requests *requests, struct log *log)
{
    int r = log->files ? 0 : access_log_open(requests->worker_dir, log->load_balancer, &log->files);

    if (r < 0)
        report_lost_entries(requests, log, r);
    else
        access_log_write(log->files, (struct bytes){log->entries.base, log->entries.len});
    buffer_clear(&log->entries);
    log->entry_count = 0;
}

static void on_lines(void *context, char *lines, size_t len)
{
    struct requests *requests = context;

    for (char *at = lines, *end; (end = memchr(at, '\n', len - (size_t)(at - lines)));
         at = end + 1) {
        *end = '\0';
        handle_line(requests, at);
    }
    for (size_t i = 0; i < requests->served.log_count; i++)
        if (requests->served.logs[i].entry_count > 0)
            write_entries(requests, &requests->served.logs[i]);
}

/* ---- counters */

static void log_dropped(struct requests *requests)
{
    uint64_t dropped = requests->process.sum.dropped_lines, suppressed;

    if (dropped == requests->dropped ||
        !log_quota_admits(&requests->dropped_quota, clock_steady_ms(), &suppressed))
        return;
    log_warning("balancer.lines_dropped lines=%" PRIu64
                " help=\"HAProxy drops request log lines instead of waiting: these are missing "
                "from access logs and metrics\"",
                dropped - requests->dropped);
    requests->dropped = dropped;
}

void requests_observe(struct requests *requests, const struct poll_result *polled)
{
    for (size_t i = 0; i < requests->served.listener_count; i++) {
        struct listener *listener = &requests->served.listeners[i];

        traffic_observe(&listener->traffic, TRAFFIC_OF_LISTENER, listener->wanted->seq, polled);
    }
    traffic_observe(&requests->process, TRAFFIC_OF_PROCESS, 0, polled);
    log_dropped(requests);
}

Balancer__Measurements *requests_take(struct requests *requests)
{
    Balancer__Measurements *taken = requests->measurements;

    for (size_t i = 0; i < requests->served.listener_count; i++) {
        struct listener *listener = &requests->served.listeners[i];

        traffic_measure(&listener->traffic, measurements_listener(taken, listener->wanted->seq));
    }
    requests->measurements = measurements_new();
    return taken;
}

/* ---- lifecycle */

int requests_open(uv_loop_t *loop, const char *dir, const char *worker_dir, struct requests **out)
{
    struct requests *requests = mem_new(struct requests);
    int r = log_pipe_open(loop, dir, on_lines, requests, &requests->pipe);

    if (r < 0) {
        free(requests);
        return err_up(r);
    }
    requests->worker_dir = mem_string(worker_dir);
    requests->measurements = measurements_new();
    /* Count earlier drops too: most happen while no agent is running. */
    requests->process.has_baseline = true;
    *out = requests;
    return 0;
}

void requests_close(struct requests *requests)
{
    log_pipe_close(requests->pipe);
    served_fini(&requests->served);
    measurements_free(requests->measurements);
    traffic_fini(&requests->process);
    free(requests->worker_dir);
    free(requests);
}
