/* Waits for the deployment of a web service, and explains why it fails. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/run/listening.h"
#include "server/cli/run/serving.h"

enum {
    STALL_TIMEOUT_MS = 120000, /* Time allowed without progress. */
    LISTENING_MS = 3000, /* Time allowed for the listener to open after the last task is healthy. */
    OBSERVE_EVERY_MS = 1000,
};

struct waiting {
    struct serving *serving;
    const char *id; /* The deployment's. */
    double since;   /* When it was created. */
    struct listening listening;
    struct buffer progress; /* The last line of progress. */
    json_int_t running;
    unsigned total_ms, quiet_ms;
    bool is_explained;
};

/* ---- reading the service */

static const json_t *primary_of(const json_t *service)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(service, "deployments"), i, one)
    {
        if (text_equals(reply_text(one, "status"), "PRIMARY"))
            return one;
    }
    return NULL;
}

static double created_at(const json_t *object)
{
    return json_number_value(json_object_get(object, "createdAt"));
}

const char *rollout_find_event(const json_t *service, const char *const *pieces, double since)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(service, "events"), i, one)
    {
        const char *message = created_at(one) >= since ? reply_text(one, "message") : NULL;

        for (const char *const *piece = pieces; message && *piece; piece++)
            if (strstr(message, *piece))
                return message;
    }
    return NULL;
}

/* ---- explaining */

static void print_reason(const struct waiting *waiting, const char *heading, const char *reason)
{
    const struct serve *serve = waiting->serving->serve;
    scope(text_free) char *masked = safe_text_masked(reason);
    scope(text_free) char *advice = listening_advice(&waiting->listening, serve->name, serve->image,
                                                     serve->container_port, reason);

    cli_failed(serve->program, "%s: %s", heading, masked);
    if (advice && (serve->image || serve->command)) /* Other services have their own ports. */
        fprintf(stderr, "%s\n", advice);
}

static void print_stall(struct waiting *waiting, const json_t *service)
{
    static const char *const pieces[] = {") was unable to place ", ") is unhealthy in ",
                                         ") the load balancer does not reach ", NULL};
    const char *reason = rollout_find_event(service, pieces, waiting->since);

    if (!reason || waiting->is_explained)
        return;
    waiting->is_explained = true;
    print_reason(waiting, "still waiting", reason);
}

/* Print the newest event that explains why a task stopped, or else the newest event. */
static void print_failure(const struct waiting *waiting, const json_t *service, const char *what)
{
    static const char *const pieces[] = {") stopped: ", ") failed to start: ", ") is unhealthy in ",
                                         NULL};
    const struct serve *serve = waiting->serving->serve;
    const char *reason = rollout_find_event(service, pieces, waiting->since);
    const char *newest = reply_text(web_first(service, "events"), "message");
    scope(text_free) char *heading = mem_format("%s %s", serve->name, what);

    print_reason(waiting, heading, reason ? reason : newest ? newest : "no reason");
    fprintf(stderr, "`cais logs %s%s` shows its output\n", serve->name,
            contact_flags_text(serve->contact));
}

static enum rollout_outcome report_failed(const struct waiting *waiting, const json_t *service)
{
    const struct serving *serving = waiting->serving;

    print_failure(waiting, service,
                  serving->ran_before ? "did not start, and the previous version keeps running"
                                      : "did not start");
    if (serving->ran_before && serving->serve->cwd)
        fprintf(stderr, "if you edited its files, a task that stops is replaced from the edited "
                        "ones: fix or revert them\n");
    return ROLLOUT_FAILED;
}

static void print_progress(struct waiting *waiting, const json_t *service)
{
    const json_t *primary = primary_of(service);
    json_int_t running = reply_number(primary, "runningCount");
    json_int_t desired = reply_number(service, "desiredCount");
    json_int_t failed = reply_number(primary, "failedTasks");
    json_int_t old = reply_number(service, "runningCount") - running;
    scope(buffer_fini) struct buffer line = {0};

    buffer_append_format(&line, "%lld of %lld task%s started", running, desired,
                         desired == 1 ? "" : "s");
    if (failed > 0)
        buffer_append_format(&line, ", %lld failed", failed);
    if (old > 0)
        buffer_append_format(&line, ", %lld of the previous version left", old);
    else if (running == desired && desired > 0)
        buffer_append_text(&line, ", waiting for health checks");
    if (buffer_equals(&line, &waiting->progress))
        return;
    fprintf(stderr, "%s: %s\n", waiting->serving->serve->name, buffer_text(&line));
    buffer_clear(&waiting->progress);
    buffer_append(&waiting->progress, line.base, line.len);
}

/* Tasks are observed while they run, because they are gone once they have failed. */
static void observe(struct waiting *waiting)
{
    const struct serve *serve = waiting->serving->serve;
    struct web_calls quiet = {.contact = serve->contact};
    json_auto_t *tasks = NULL;

    if (waiting->total_ms % OBSERVE_EVERY_MS != 0 || waiting->listening.is_right ||
        !contact_is_local(serve->contact))
        return;
    tasks =
        web_list(&quiet, ECS "ListTasks", json_pack("{s:s}", "startedBy", waiting->id), "taskArns");
    listening_observe(&waiting->listening, tasks, serve->container_port);
}

/* ---- the address */

static char *url_of(const struct serving *serving)
{
    return mem_format("http://%s:%ld",
                      *serving->shared ? serving->shared : reply_text(serving->balancer, "DNSName"),
                      serving->port);
}

/* Only the managers' DNS knows a load balancer's name. Return the URL at one of its addresses, or
 * NULL if it has none or the caller may not list them. The caller frees the result. */
static char *numeric_url_of(const struct serving *serving)
{
    struct web_calls quiet = {.contact = serving->calls.contact};
    json_auto_t *listed = web_call(&quiet, "Cais.ListAddresses",
                                   json_pack("{s:s}", "loadBalancer", serving->serve->name), NULL);
    const char *address = json_string_value(web_first(listed, "servedAt"));

    return address ? mem_format("http://%s:%ld", address, serving->port) : NULL;
}

/* `runs` is false if the command did not wait for the tasks. */
static enum rollout_outcome print_address(const struct serving *serving, bool runs,
                                          json_int_t count)
{
    const struct serve *serve = serving->serve;
    const char *unit = count == 1 ? "task" : "tasks";
    scope(text_free) char *url = url_of(serving);
    scope(text_free) char *numeric = *serving->shared ? NULL : numeric_url_of(serving);

    if (serve->json)
        reply_print_and_free(json_pack("{s:s, s:b, s:I, s:s, s:s*}", "service", serve->name, "runs",
                                       runs, "count", count, "url", url, "numericUrl", numeric));
    else
        printf("%s %s %lld %s: %s\n", serve->name, runs ? "runs" : "should run", count, unit, url);
    if (!serve->json && numeric)
        printf("Where that name does not resolve: %s\n", numeric);
    return ROLLOUT_DONE;
}

/* Return whether connections are refused. Retries briefly, because the nodes may be about to
 * listen. */
static bool is_refused(const char *url)
{
    int r = -ECONNREFUSED;

    for (unsigned ms = 0; r == -ECONNREFUSED && ms < LISTENING_MS; ms += WEB_POLL_INTERVAL_MS) {
        struct client_response response = {0};

        if (ms > 0)
            web_pause();
        r = client_get(url, "/", WEB_CALL_TIMEOUT_MS, &response);
        json_decref(response.body);
    }
    return r == -ECONNREFUSED;
}

/* Report that all tasks are running. If the address is local, also try to connect to it. */
static enum rollout_outcome report_running(struct serving *serving, const json_t *service)
{
    scope(text_free) char *url = url_of(serving);
    scope(text_free) char *problem = address_problem(serving);

    if (problem)
        web_fail(&serving->calls, "%s runs, but %s", serving->serve->name, problem);
    if (serving->calls.failed)
        return ROLLOUT_OTHER;
    if (!contact_is_local(serving->serve->contact) || !*serving->shared || !is_refused(url))
        return print_address(serving, true, reply_number(service, "runningCount"));
    web_fail(&serving->calls,
             "%s runs, but nothing is listening at %s; see balancer.unheard in the workers' logs",
             serving->serve->name, url);
    return ROLLOUT_OTHER;
}

/* A node may still join, so the lack of one is only a warning. */
static enum rollout_outcome report_accepted(struct serving *serving)
{
    scope(text_free) char *problem = address_problem(serving);

    if (problem)
        cli_failed(serving->serve->program, "warning: %s", problem);
    return print_address(serving, false, reply_number(serving->service, "desiredCount"));
}

/* ---- waiting */

static void pause_waiting(struct waiting *waiting, const json_t *service)
{
    json_int_t running = reply_number(service, "runningCount");

    print_progress(waiting, service);
    print_stall(waiting, service);
    web_pause();
    waiting->total_ms += WEB_POLL_INTERVAL_MS;
    waiting->quiet_ms = running == waiting->running ? waiting->quiet_ms + WEB_POLL_INTERVAL_MS : 0;
    waiting->running = running;
    observe(waiting);
}

static enum rollout_outcome wait_for(struct waiting *waiting)
{
    struct serving *serving = waiting->serving;
    const char *name = serving->serve->name;

    for (;;) {
        json_auto_t *service = web_find_service(&serving->calls, NULL, name);
        const json_t *primary = primary_of(service);
        const char *state = reply_text(primary, "rolloutState");
        bool is_replaced = waiting->id && !text_equals(reply_text(primary, "id"), waiting->id);

        if (!text_equals(reply_text(service, "status"), "ACTIVE")) {
            web_fail(&serving->calls, "%s was deleted", name);
            return ROLLOUT_OTHER;
        }
        if (is_replaced && serving->is_new) { /* It has nothing to roll back to. */
            web_fail(&serving->calls, "another deployment of %s has replaced this one", name);
            return ROLLOUT_OTHER;
        }
        if (is_replaced || text_equals(state, "FAILED"))
            return report_failed(waiting, service);
        if (!state ||
            (text_equals(state, "COMPLETED") &&
             reply_number(service, "runningCount") == reply_number(service, "desiredCount")))
            return report_running(serving, service);
        if (waiting->quiet_ms >= STALL_TIMEOUT_MS) {
            print_failure(waiting, service, "is not complete yet");
            fprintf(stderr, "it keeps trying; `cais services show %s%s` shows its state\n", name,
                    contact_flags_text(serving->serve->contact));
            return ROLLOUT_OTHER;
        }
        pause_waiting(waiting, service);
    }
}

enum rollout_outcome rollout_await(struct serving *serving)
{
    const json_t *primary = primary_of(serving->service);
    struct waiting waiting = {
        .serving = serving, .id = reply_text(primary, "id"), .since = created_at(primary)};
    enum rollout_outcome outcome =
        serving->serve->no_wait ? report_accepted(serving) : wait_for(&waiting);

    buffer_fini(&waiting.progress);
    return outcome;
}
