/*
 * Starts and stops a scenario's loads, and finds the addresses that they go to.
 */
#include <errno.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/lab/load/discovery.h"
#include "server/lab/load/sample.h"
#include "server/lab/machine.h"
#include "server/lab/rehearsal/http_check.h"
#include "server/lab/rehearsal/play/play.h"
#include "server/system/clock.h"
#include "server/system/descriptors.h"
#include "server/system/program.h"

enum {
    OPEN_TIMEOUT_MS = 30 * 1000,
    SERVICE_READY_MS =
        30 * 1000,    /* After this time the load starts even if the service is not ready. */
    SILENT_MS = 3000, /* After this time the reason for waiting is logged. */
    PROBE_MS = 250,
    /* This many probes miss one of three load balancer nodes once in ten million times. */
    PROBES = 40,
    PROBING_MS = 3000, /* Time limit for those probes, so a slow service gets fewer. */
    FIRST_PORT = 20000,
    PORTS = 10000,
};

/* ---- the load balancer */

static bool is_free(unsigned port)
{
    const struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_bound = fd >= 0 && bind(fd, &at, sizeof at) == 0;

    if (fd >= 0)
        close(fd);
    return is_bound;
}

/* Return a port that is unused on this machine, so that requests cannot reach another program or
 * lab. Each service of a lab searches different ports, because a new listener is not bound
 * immediately. */
static unsigned free_port(const struct rehearsal *rehearsal, size_t service)
{
    unsigned offset = rehearsal->scenario->layout->options.api_port + (unsigned)service;

    for (unsigned i = 0; i < PORTS && !is_free(FIRST_PORT + offset % PORTS); i++)
        offset += SCENARIO_SERVICES_MAX;
    return FIRST_PORT + offset % PORTS;
}

static const char *health_path_of(const struct scenario_use *use)
{
    if (use->calls)
        return SAMPLE_HEALTH_PATH;
    return use->watch.kind == WATCH_PATH ? use->watch.path : "/";
}

/* True if that is unknown. */
static bool is_in_default_cluster(const struct rehearsal *rehearsal, const char *name)
{
    json_auto_t *service = service_describe(&rehearsal->api, name);
    const char *cluster = reply_text(service, "clusterArn");

    return !cluster || text_ends_with(cluster, "/default");
}

void play_open_balancer(struct rehearsal *rehearsal, size_t service)
{
    const struct scenario *scenario = rehearsal->scenario;
    char **balancer_error = &rehearsal->services[service].balancer_error;
    scope(text_free) char *port = mem_format("%u", free_port(rehearsal, service));
    scope(text_free) char *problem = NULL;
    const char *const argv[] = {"/proc/self/exe",
                                "lab",
                                "open",
                                "--dir",
                                rehearsal->options.dir,
                                "--no-wait",
                                "--port",
                                port,
                                "--health",
                                health_path_of(&scenario->uses[service]),
                                "--",
                                service_bare_name(scenario->services[service]),
                                NULL};

    free(steal(*balancer_error));
    if (!is_in_default_cluster(rehearsal, scenario->services[service]))
        *balancer_error = mem_string("a scenario creates one only in the cluster default");
    else if (!machine_has_haproxy())
        *balancer_error = mem_string("HAProxy is not installed");
    else if (program_run(&(struct program){.argv = argv, .timeout_ms = OPEN_TIMEOUT_MS}, NULL,
                         &problem) != 0)
        *balancer_error =
            mem_string(strstr(problem, "cais lab ") ? strstr(problem, "cais lab ") : problem);
}

void play_await_stable(struct rehearsal *rehearsal, size_t service)
{
    int64_t until = timeline_now_ms() + SERVICE_READY_MS;
    scope(buffer_fini) struct buffer found = {0};

    while (!play_is_stable(rehearsal, service, &found) && timeline_now_ms() < until &&
           play_sleep(rehearsal, 1))
        buffer_clear(&found);
}

/* Find the entry for a plan's requests. Returns NULL, or an error message that the caller frees. */
static char *find_entry(const struct rehearsal *rehearsal, size_t service,
                        const struct load_plan *plan, struct service_entry *out)
{
    const char *host = plan->request && *plan->request->host ? plan->request->host : NULL;

    return discovery_find_entry(&rehearsal->api, rehearsal->scenario->layout,
                                rehearsal->scenario->services[service], host,
                                *plan->paths[0] ? plan->paths[0] : NULL, out);
}

/* The same, creating a load balancer if needed. On failure, sets balancer_error. */
static bool find_balancer(struct rehearsal *rehearsal, size_t service, const struct load_plan *plan,
                          struct service_entry *out)
{
    struct played_service *played = &rehearsal->services[service];
    const char *name = rehearsal->scenario->services[service];
    scope(text_free) char *problem = find_entry(rehearsal, service, plan, out);

    if (!problem || played->balancer_error)
        return !problem;
    if (service_group_count(&rehearsal->api, name) == 0) {
        play_open_balancer(rehearsal, service);
        if (played->balancer_error)
            return false;
        play_log(rehearsal, "adding a load balancer to %s, which replaces its tasks", name);
        played->has_seen = false;
        play_await_stable(rehearsal, service);
    }
    played->balancer_error = find_entry(rehearsal, service, plan, out);
    return !played->balancer_error;
}

/* ---- waiting for readiness */

/* A hanging service counts as reachable, because a scenario may want to measure exactly that. */
static bool is_reachable(struct http_check_target target)
{
    http_check(&target, 1, PROBE_MS);
    if (target.only_connects)
        return target.is_answered;
    return target.has_timed_out || (target.status != 0 && target.status != 503);
}

static bool is_balancer_ready(struct rehearsal *rehearsal, const char *name,
                              struct service_entry entry)
{
    int64_t until = timeline_now_ms() + PROBING_MS;

    if (!service_targets_are_checked(&rehearsal->api, name))
        return false;
    for (int i = 0; i < PROBES && timeline_now_ms() < until; i++)
        if (!discovery_resolve(rehearsal->scenario->layout, &entry) ||
            !is_reachable((struct http_check_target){.entry = &entry}))
            return false;
    return true;
}

/* Without a path, a TCP connection is enough. */
static bool are_tasks_ready(struct rehearsal *rehearsal, const char *name, const char *path)
{
    struct service_tasks tasks = {0};
    bool are_ready = service_tasks_list(&rehearsal->api, name, &tasks) && tasks.count > 0 &&
                     (long)tasks.count >= service_desired_count(&rehearsal->api, name);

    for (size_t i = 0; are_ready && i < tasks.count; i++)
        are_ready = tasks.all[i].address &&
                    is_reachable((struct http_check_target){
                        .address = tasks.all[i].address, .path = path, .only_connects = !path});
    service_tasks_fini(&tasks);
    return are_ready;
}

/* Log a task that failed or could not be placed. Returns whether there was one. */
static bool log_failure_event(struct rehearsal *rehearsal, const char *name)
{
    scope(text_free) char *event = service_failure_event(&rehearsal->api, name);

    if (event)
        play_log(rehearsal, "still waiting for %s: %s", name, event);
    return event != NULL;
}

/* Log and return whether the first task refuses connections. */
static bool log_refusal(struct rehearsal *rehearsal, const char *name)
{
    scope(response_parser_fini) struct response_parser answer = {0};
    struct service_tasks tasks = {0};
    bool refuses = service_tasks_list(&rehearsal->api, name, &tasks) && tasks.count > 0 &&
                   tasks.all[0].address &&
                   client_fetch(tasks.all[0].address, "/", PROBE_MS, &answer) == -ECONNREFUSED;

    if (refuses)
        play_log(rehearsal,
                 "still waiting for %s: nothing listens on %s; the program must listen on $HOST "
                 "and $PORT",
                 name, tasks.all[0].address);
    service_tasks_fini(&tasks);
    return refuses;
}

/* `path` is for requests that go directly to the tasks. */
static void await_ready(struct rehearsal *rehearsal, size_t service,
                        const struct service_entry *entry, const char *path)
{
    const char *name = rehearsal->scenario->services[service];
    int64_t start_ms = timeline_now_ms();
    bool logged_failure = false, logged_refusal = false;

    while (entry_exists(entry) ? !is_balancer_ready(rehearsal, name, *entry)
                               : !are_tasks_ready(rehearsal, name, path)) {
        int64_t waited_ms = timeline_now_ms() - start_ms;

        if (!play_sleep(rehearsal, 1))
            return;
        if (waited_ms >= SERVICE_READY_MS) {
            play_log(rehearsal, "%s is not ready after %d s; continuing anyway", name,
                     SERVICE_READY_MS / 1000);
            return;
        }
        if (waited_ms < SILENT_MS || !rehearsal->scenario->uses[service].is_user_defined)
            continue;
        logged_failure = logged_failure || log_failure_event(rehearsal, name);
        logged_refusal = logged_refusal || log_refusal(rehearsal, name);
    }
}

char *play_url(struct rehearsal *rehearsal, size_t service, bool awaits, bool by_name)
{
    const char *name = rehearsal->scenario->services[service];
    scope(text_free) char *address = NULL;
    struct service_entry entry;

    if (!find_balancer(rehearsal, service, &(struct load_plan){0}, &entry)) {
        play_fail(rehearsal, "%s has no load balancer through which it can be called: %s", name,
                  rehearsal->services[service].balancer_error);
        return NULL;
    }
    if (awaits)
        await_ready(rehearsal, service, &entry, NULL);
    (void)discovery_resolve(rehearsal->scenario->layout, &entry);
    address = by_name ? mem_format("%s:%u", entry.dns_name, ntohs(entry.address.sin_port))
                      : entry_address(&entry);
    return mem_format("%s://%s", entry.is_tls ? "https" : "http", address);
}

/* ---- loads */

static size_t pick_address(void *owner, size_t turn, struct sockaddr_in *out)
{
    const struct played_service *played = owner;

    return discovery_pick(played->addresses, turn, out);
}

static void log_entry(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    const struct service_entry *entry = &rehearsal->services[step->service].entry;
    scope(text_free) char *address = entry_address(entry);
    scope(text_free) char *url = *entry->host ? entry_url(entry) : NULL;

    play_log(rehearsal, "to its load balancer, %s://%s%s%s%s", entry->is_tls ? "https" : "http",
             address, entry->path, url ? " as " : "", url ? url : "");
    if (!entry->is_routed)
        play_log(rehearsal, "the listener's rules do not forward a GET for that URL to %s",
                 rehearsal->scenario->services[step->service]);
    if (*entry->siblings)
        play_log(rehearsal, "its rule gives some requests to another service; they do not count");
}

static void choose_destination(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    struct played_service *played = &rehearsal->services[step->service];
    const char *name = rehearsal->scenario->services[step->service];
    bool is_store = rehearsal->scenario->uses[step->service].is_store;
    bool is_tcp = load_is_tcp(step->load.request);
    bool is_balanced = !is_store && !is_tcp &&
                       find_balancer(rehearsal, step->service, &step->load, &played->entry);

    await_ready(rehearsal, step->service, &played->entry, is_tcp ? NULL : step->load.paths[0]);
    discovery_free(steal(played->addresses));
    if (is_balanced) {
        if (played->entry.is_contested)
            played->addresses =
                discovery_new_for_nodes(rehearsal->scenario->layout, &played->entry);
        log_entry(rehearsal, step);
        return;
    }
    played->addresses = discovery_new(rehearsal->options.endpoint, name);
    if (is_store)
        play_log(rehearsal, "a client writes %u keys a second to its task", step->load.rate);
    else if (is_tcp)
        play_log(rehearsal, "to its tasks in turn, by TCP");
    else
        play_log(rehearsal, "to its tasks in turn, without a load balancer: %s",
                 played->balancer_error);
}

static bool is_same_request(const struct load_plan *a, const struct load_plan *b)
{
    return strcmp(a->paths[0], b->paths[0]) == 0 &&
           strcmp(a->request ? a->request->host : "", b->request ? b->request->host : "") == 0;
}

/* A later load may need another rule or listener. The API is not called without need, because a
 * fault may have taken it away. */
static void update_entry(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    struct played_service *played = &rehearsal->services[step->service];
    scope(text_free) char *problem = NULL;
    struct service_entry entry;

    if (!entry_exists(&played->entry) ||
        is_same_request(&step->load, &rehearsal->scenario->steps[played->load_step].load))
        return;
    problem = find_entry(rehearsal, step->service, &step->load, &entry);
    if (problem || strcmp(entry.dns_name, played->entry.dns_name) != 0 ||
        (entry.is_contested && !played->addresses))
        return;
    played->entry = entry;
    log_entry(rehearsal, step);
}

/* Uses the time, so that the keys of an earlier run on the same volume are lower. */
static uint64_t first_key(void)
{
    return clock_read_us(CLOCK_REALTIME);
}

static bool open_load(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    struct played_service *played = &rehearsal->services[step->service];
    json_t *service = play_find_service(rehearsal, step);
    int r;

    if (!service)
        return false;
    json_decref(service);
    descriptors_raise();
    choose_destination(rehearsal, step);
    played->first_key = rehearsal->scenario->uses[step->service].is_store ? first_key() : 0;
    r = load_open(&(struct load_options){rehearsal->timeline->start_ms, pick_address, played,
                                         played->first_key},
                  &played->load);
    if (r < 0)
        play_fail(rehearsal, "cannot start the load: %s", strerror(-r));
    return r == 0;
}

/* Wait for the requests that are due by now. Returns the time up to which the statistics are
 * complete. */
static uint64_t await_requests(struct rehearsal *rehearsal, struct load *load)
{
    uint64_t now_us = load_now_us(load);

    while (!load_is_done_until(load, now_us) && play_sleep(rehearsal, 1))
        continue;
    return now_us;
}

struct load_stats play_load_stats(struct rehearsal *rehearsal, size_t service,
                                  struct load_stats_span *out_span)
{
    struct played_service *played = &rehearsal->services[service];

    *out_span = (struct load_stats_span){played->from_us, 0};
    if (!played->load)
        return (struct load_stats){0};
    out_span->until_us = await_requests(rehearsal, played->load);
    return load_copy_stats(played->load);
}

static void log_summary(struct rehearsal *rehearsal, size_t service)
{
    struct load_stats_span span;
    struct load_stats stats = play_load_stats(rehearsal, service, &span);
    const struct load_stats_summary sum = load_stats_summary(&stats, span);
    scope(text_free) char *text = load_stats_format(&sum);

    play_log(rehearsal, "%s", text);
    load_stats_fini(&stats);
}

void play_reset_stats(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    struct played_service *played = &rehearsal->services[step->service];

    if (played->load)
        played->from_us = load_now_us(played->load);
}

void play_load(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    struct played_service *played = &rehearsal->services[step->service];
    struct load_plan plan = step->load;
    uint64_t from_us;

    if (plan.rate == 0)
        play_end_load_command(rehearsal, step->service);
    else if (played->load)
        update_entry(rehearsal, step);
    if (!played->load && (plan.rate == 0 || !open_load(rehearsal, step)))
        return;
    plan.entry = played->entry;
    from_us = load_set_plan(played->load, &plan);
    if (plan.rate > 0) {
        played->load_step = rehearsal->step_index;
        played->from_us = from_us;
        played->off_us = 0;
        return;
    }
    if (played->off_us == 0)
        played->off_us = from_us;
    log_summary(rehearsal, step->service);
}

void play_end_loads(struct rehearsal *rehearsal)
{
    for (size_t i = 0; i < SCENARIO_SERVICES_MAX; i++)
        if (rehearsal->services[i].load)
            load_set_plan(rehearsal->services[i].load, &(struct load_plan){0});
    for (size_t i = 0; i < SCENARIO_SERVICES_MAX; i++) {
        struct played_service *played = &rehearsal->services[i];

        play_end_load_command(rehearsal, i);
        if (played->load) {
            await_requests(rehearsal, played->load);
            load_close(played->load, &rehearsal->timeline->stats[i]);
            rehearsal->timeline->stats[i].is_direct = !entry_exists(&played->entry);
            rehearsal->timeline->stats[i].off_us = played->off_us;
        }
        discovery_free(played->addresses);
        free(played->balancer_error);
    }
}
