#include "server/lab/rehearsal/service_watch.h"

#include <string.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/faults/lab_inventory.h"
#include "server/lab/load/discovery.h"
#include "server/lab/rehearsal/task_check.h"
#include "server/lab/rehearsal/timeline.h"

enum {
    API_TIMEOUT_MS = 500,
    PROBE_TIMEOUT_MS = 1000,
    BALANCER_STARTING_MS = 10 * 1000,
    FIND_INTERVAL_MS = 2000, /* Interval between lookups of the load balancer. */
    TASKS_PER_POLL = 12,
    /* Probes of a new load balancer. They miss one of three nodes once in 3,000 times. */
    PROBES = 20,
    PROBING_MS = 300, /* Time limit for those probes, so a slow service gets fewer. */
};

enum task_state { TASK_STARTING, TASK_FAILS, TASK_ANSWERS };

struct known_task {
    enum task_state state;
    int64_t listed_ms; /* When the task was first listed. */
};

struct service_watch {
    struct service_api api;
    const char *dir; /* The scenario's. */
    const char *name;
    const struct layout *layout;
    struct scenario_watch how;
    bool has_passed_check;          /* A task has passed task_check(). */
    struct lab_inventory inventory; /* All zeroes if tasks have no processes. */
    unsigned desired;
    struct service_tasks tasks;
    struct known_task *known; /* One entry per task. */
    size_t next_task;         /* Index of the task that the next poll starts with. */
    bool has_answered;        /* The service has answered since its desired count was last 0. */
    struct service_entry balancer;
    int64_t found_ms;
    bool has_group; /* The service has a target group, which a load balancer requires. */
    /* When the service last had no target group or, while new, no task; 0 once its load balancer is
     * up. */
    int64_t unready_ms;
    size_t
        startup_failures; /* Requests that the load balancer has not answered since unready_ms. */
    struct watch_requests requests;
};

/* The requests of one poll: those to tasks, followed by one to the load balancer. */
struct round {
    struct http_check_target targets[HTTP_CHECK_MAX];
    size_t tasks[HTTP_CHECK_MAX];
    size_t task_count;
};

/* ---- API queries (without a response, the known state is kept) */

static void adopt_health_path(struct service_watch *watch, const json_t *service)
{
    scope(text_free) char *path = service_health_path(&watch->api, service);

    if (path && strlen(path) < sizeof watch->how.path)
        memcpy(watch->how.path, path, strlen(path) + 1);
}

/* Return the desired count, or -1 if there is no response or no such service. */
static long describe(struct service_watch *watch)
{
    json_t *service = service_describe(&watch->api, watch->name);
    long desired = service ? (long)reply_number(service, "desiredCount") : -1;

    if (service)
        watch->has_group = json_array_size(json_object_get(service, "loadBalancers")) > 0;
    if (watch->how.kind == WATCH_DEFAULT && !*watch->how.path && !watch->has_passed_check)
        adopt_health_path(watch, service);
    if (service && !watch->has_group) {
        watch->balancer = (struct service_entry){0};
        watch->found_ms = 0;
        watch->unready_ms = timeline_now_ms();
    }
    json_decref(service);
    return desired;
}

static void list_tasks(struct service_watch *watch)
{
    long desired = describe(watch);
    struct service_tasks tasks;
    struct known_task *known;

    if (desired < 0 || !service_tasks_list(&watch->api, watch->name, &tasks))
        return;
    known = mem_new_array(struct known_task, tasks.count + 1);
    for (size_t i = 0; i < tasks.count; i++) {
        const struct service_task *old = service_tasks_find(&watch->tasks, tasks.all[i].id);

        known[i] = old ? watch->known[old - watch->tasks.all]
                       : (struct known_task){TASK_STARTING, timeline_now_ms()};
    }
    service_tasks_fini(&watch->tasks);
    free(watch->known);
    watch->tasks = tasks;
    watch->known = known;
    watch->desired = (unsigned)desired;
}

static const char *probed_path(const struct service_watch *watch)
{
    return *watch->how.path ? watch->how.path : "/";
}

static bool find_entry(const struct service_watch *watch, const char *path,
                       struct service_entry *out)
{
    scope(text_free) char *problem =
        discovery_find_entry(&watch->api, watch->layout, watch->name, NULL, path, out);

    return !problem && discovery_resolve(watch->layout, out);
}

/* A listener's rules need not forward the path at which the tasks are probed. */
static void find_balancer(struct service_watch *watch)
{
    struct service_entry entry;
    bool is_found;

    if (watch->desired == 0 || !watch->has_group ||
        (watch->found_ms != 0 && timeline_now_ms() - watch->found_ms < FIND_INTERVAL_MS))
        return;
    is_found = find_entry(watch, probed_path(watch), &entry) &&
               (entry.is_routed || find_entry(watch, NULL, &entry));
    watch->found_ms = timeline_now_ms();
    if (is_found)
        watch->balancer = entry.takes_get && !entry.is_udp ? entry : (struct service_entry){0};
}

/* ---- probing */

/* Add up to `max_count` tasks that did, or did not, answer last time. */
static void choose_tasks(const struct service_watch *watch, bool answering, size_t max_count,
                         struct round *round)
{
    for (size_t i = 0; i < watch->tasks.count && max_count > 0; i++) {
        size_t task = (watch->next_task + i) % watch->tasks.count;
        const char *address = watch->tasks.all[task].address;

        if (!address || watch->how.kind == WATCH_OFF ||
            (watch->known[task].state == TASK_ANSWERS) != answering)
            continue;
        round->targets[round->task_count].address = address;
        round->tasks[round->task_count++] = task;
        max_count--;
    }
}

static void note_task(struct service_watch *watch, struct known_task *task, bool is_answered)
{
    if (!is_answered && task->state == TASK_STARTING &&
        timeline_now_ms() - task->listed_ms < SERVICE_WATCH_STARTING_MS)
        return;
    task->state = is_answered ? TASK_ANSWERS : TASK_FAILS;
    watch->requests.to_tasks++;
    watch->requests.tasks_failed += !is_answered;
}

/* A task that is being replaced may stop between the listing and the request, so a task that stops
 * answering counts only if it is still listed. If it died, the next poll finds one task too few. */
static void note_tasks(struct service_watch *watch, const struct round *round)
{
    const struct service_api leader = {watch->api.endpoint, API_TIMEOUT_MS,
                                       false}; /* Stale reads lag. */
    struct service_tasks listed = {0};
    bool has_queried = false, is_relisted = false;

    for (size_t i = 0; i < round->task_count; i++) {
        struct known_task *task = &watch->known[round->tasks[i]];
        bool stopped_answering = task->state == TASK_ANSWERS && !round->targets[i].is_answered;

        if (stopped_answering && !has_queried)
            is_relisted = service_tasks_list(&leader, watch->name, &listed);
        has_queried |= stopped_answering;
        if (!stopped_answering || !is_relisted ||
            service_tasks_find(&listed, watch->tasks.all[round->tasks[i]].id))
            note_task(watch, task, round->targets[i].is_answered);
    }
    service_tasks_fini(&listed);
}

/* A path that was only made up to fit a rule need not exist. */
static bool is_good(const struct service_watch *watch, const struct http_check_target *target)
{
    bool is_made_up = target->entry && strcmp(target->entry->path, probed_path(watch)) != 0;

    return target->is_answered ||
           (target->is_rejected && (watch->requests.accepts_rejections || is_made_up));
}

/* The nodes of a load balancer share its address, and each starts serving at a different time. */
static bool do_all_nodes_answer(const struct service_watch *watch)
{
    struct http_check_target target = {.entry = &watch->balancer, .is_answered = true};
    int64_t until_ms = timeline_now_ms() + PROBING_MS;

    for (int i = 0; i < PROBES && is_good(watch, &target) && timeline_now_ms() < until_ms; i++)
        http_check(&target, 1, PROBE_TIMEOUT_MS);
    return is_good(watch, &target);
}

static enum watch_balancer note_balancer(struct service_watch *watch, bool is_answered)
{
    bool is_new =
        watch->unready_ms != 0 && timeline_now_ms() - watch->unready_ms < BALANCER_STARTING_MS;

    if (is_new && !(is_answered && do_all_nodes_answer(watch))) {
        watch->startup_failures++;
        return WATCH_BALANCER_STARTS;
    }
    if (is_answered) {
        watch->unready_ms = 0;
        watch->startup_failures = 0;
    }
    watch->requests.to_balancer++;
    watch->requests.balancer_failed += !is_answered;
    return is_answered ? WATCH_BALANCER_ANSWERS : WATCH_BALANCER_FAILS;
}

/* Choose the default watch's measure from what the tasks have shown so far. */
static void choose_measure(struct service_watch *watch, const struct round *round)
{
    struct watch_requests *requests = &watch->requests;

    for (size_t i = 0; i < round->task_count; i++) {
        watch->has_passed_check |= round->targets[i].is_answered;
        requests->uses_health_check |= watch->tasks.all[round->tasks[i]].has_health_check;
        requests->accepts_rejections |= round->targets[i].is_rejected;
    }
    requests->accepts_rejections &= strlen(watch->how.path) <= strlen("/");
    if (watch->has_passed_check || watch->how.kind != WATCH_DEFAULT)
        requests->uses_health_check = requests->accepts_rejections = false;
}

/* A health status is seconds old, so a healthy task must also respond as before. */
static bool responds(const struct service_watch *watch, const struct service_task *task,
                     const struct http_check_target *target)
{
    if (watch->how.kind == WATCH_DEFAULT && task->has_health_check && !task->is_healthy)
        return false;
    if (watch->requests.uses_health_check && !watch->requests.accepts_rejections)
        return task->is_healthy && target->is_connected;
    return is_good(watch, target);
}

static void judge_tasks(struct service_watch *watch, struct round *round)
{
    struct watch_requests *requests = &watch->requests;

    choose_measure(watch, round);
    requests->ends_in_errors = false;
    for (size_t i = 0; i < watch->tasks.count && watch->how.kind == WATCH_DEFAULT; i++)
        requests->has_worked |= !watch->tasks.all[i].address && watch->tasks.all[i].is_healthy;
    for (size_t i = 0; i < round->task_count; i++) {
        const struct service_task *task = &watch->tasks.all[round->tasks[i]];
        struct http_check_target *target = &round->targets[i];

        target->is_answered = responds(watch, task, target);
        requests->server_errors += target->is_server_error;
        requests->has_worked |= target->is_answered && (task->is_healthy || !target->is_rejected);
        requests->ends_in_errors |= target->is_server_error && !target->is_answered;
    }
}

static unsigned count_dead(struct service_watch *watch)
{
    unsigned count = 0;

    if (!watch->inventory.dir || watch->has_passed_check || watch->tasks.count == 0)
        return 0;
    lab_inventory_refresh(&watch->inventory);
    for (size_t i = 0; i < watch->tasks.count; i++)
        count += !lab_inventory_find(&watch->inventory, watch->tasks.all[i].id);
    return count;
}

static enum watch_balancer probe_all(struct service_watch *watch)
{
    bool uses_http = watch->how.kind == WATCH_PATH ||
                     (watch->how.kind == WATCH_DEFAULT && !watch->requests.uses_health_check);
    bool probes_balancer = uses_http && entry_exists(&watch->balancer) && watch->desired > 0;
    struct round round = {0};

    choose_tasks(watch, true, TASKS_PER_POLL, &round);
    choose_tasks(watch, false, HTTP_CHECK_MAX - 1 - round.task_count, &round);
    watch->next_task += TASKS_PER_POLL;
    round.targets[round.task_count].entry = &watch->balancer;
    task_check(&watch->how, watch->dir, round.targets, round.task_count + probes_balancer,
               PROBE_TIMEOUT_MS);
    judge_tasks(watch, &round);
    note_tasks(watch, &round);
    if (!probes_balancer)
        return WATCH_NO_BALANCER;
    return note_balancer(watch, is_good(watch, &round.targets[round.task_count]));
}

static void summarize(struct service_watch *watch, struct service_observation *observation)
{
    bool answers = observation->balancer == WATCH_BALANCER_ANSWERS;
    bool uses_tasks = observation->balancer == WATCH_NO_BALANCER ||
                      (observation->balancer == WATCH_BALANCER_STARTS && watch->has_answered);

    observation->dead = count_dead(watch);
    observation->desired = watch->desired;
    observation->running = (unsigned)watch->tasks.count;
    for (size_t i = 0; i < watch->tasks.count; i++) {
        enum task_state state = watch->known[i].state;

        observation->failing += state == TASK_FAILS;
        observation->starting +=
            state == TASK_STARTING && watch->tasks.all[i].address && watch->how.kind != WATCH_OFF;
        answers |= state == TASK_ANSWERS && uses_tasks;
    }
    watch->has_answered = answers || (watch->has_answered && watch->desired > 0);
    if (answers)
        observation->answer = observation->failing > 0 ? WATCH_PARTIAL : WATCH_ANSWERED;
    else if (watch->has_answered || observation->failing > 0 ||
             observation->balancer == WATCH_BALANCER_FAILS)
        observation->answer = WATCH_SILENT;
}

/* ---- public interface */

struct service_watch *service_watch_new(const char *endpoint, const char *dir,
                                        const struct scenario *scenario, size_t service)
{
    struct service_watch *watch = mem_new(struct service_watch);

    watch->api =
        (struct service_api){.endpoint = endpoint, .timeout_ms = API_TIMEOUT_MS, .stale = true};
    watch->dir = scenario->dir;
    watch->name = scenario->services[service];
    watch->layout = scenario->layout;
    watch->how = scenario->uses[service].watch;
    if (scenario->uses[service].calls && !*watch->how.path)
        *watch->how.path = '/'; /* The health check of a sample omits its calls. */
    if (dir)
        lab_inventory_init(&watch->inventory, scenario->layout, dir);
    return watch;
}

void service_watch_free(struct service_watch *watch)
{
    if (!watch)
        return;
    service_tasks_fini(&watch->tasks);
    free(watch->known);
    lab_inventory_fini(&watch->inventory);
    free(watch);
}

struct service_observation service_watch_poll(struct service_watch *watch, int64_t start_ms)
{
    struct service_observation observation = {0};

    list_tasks(watch);
    if (watch->tasks.count == 0 && !watch->has_answered && watch->requests.to_balancer == 0)
        watch->unready_ms = timeline_now_ms();
    find_balancer(watch);
    observation.at_ms = (unsigned)(timeline_now_ms() - start_ms);
    observation.balancer = probe_all(watch);
    observation.done_ms = (unsigned)(timeline_now_ms() - start_ms);
    summarize(watch, &observation);
    return observation;
}

struct watch_requests service_watch_requests(const struct service_watch *watch)
{
    struct watch_requests requests = watch->requests;

    memcpy(requests.path, watch->how.path, sizeof requests.path);
    requests.to_balancer += watch->startup_failures;
    requests.balancer_failed += watch->startup_failures;
    return requests;
}
