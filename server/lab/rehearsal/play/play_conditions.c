/*
 * Evaluates a scenario's conditions. Each function returns whether its condition holds, and appends
 * the findings to `out`.
 */
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/lab/load/history.h"
#include "server/lab/load/sample.h"
#include "server/lab/load/writes.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/play/play.h"
#include "server/lab/rehearsal/task_check.h"

enum {
    TASK_TIMEOUT_MS = 2000,
    KEYS_TIMEOUT_MS = 10 * 1000,
    NAMES_TIMEOUT_MS = 500,
    NAMES_MAX = 100
};

/* ---- cluster conditions */

/* The lab still reports a stopped manager as leader until its own probe times out. */
static const char *running_leader(const json_t *status)
{
    const char *leader = reply_text(status, "leader");
    const json_t *manager;
    size_t i;

    json_array_foreach(json_object_get(status, "managers"), i, manager)
    {
        if (leader && reply_has_text(manager, "name", leader) &&
            reply_has_text(manager, "state", "running"))
            return leader;
    }
    return NULL;
}

static bool has_leader(struct rehearsal *rehearsal, bool must_be_new, struct buffer *out)
{
    json_t *status = play_status(rehearsal);
    const char *leader = running_leader(status);
    json_int_t term = reply_number(status, "term");

    if (leader)
        buffer_append_format(out, "%s leads, term %lld", leader, (long long)term);
    else
        buffer_append_text(out, "there is no leader");
    if (leader && must_be_new && term <= rehearsal->term)
        buffer_append_text(out, ", as before");
    json_decref(status);
    return leader && (!must_be_new || term > rehearsal->term);
}

/* Return the number of connected workers according to the leader, or 0 if it does not respond. */
static size_t count_connected(const struct rehearsal *rehearsal, const char *leader)
{
    scope(text_free) char *dir = mem_format("%s/%s", rehearsal->options.dir, leader);
    struct client_response answer = {0};
    json_t *request = json_object();
    const json_t *worker;
    size_t count = 0, i;

    (void)client_operator(dir, "ListWorkers", request, PLAY_API_TIMEOUT_MS, &answer);
    json_array_foreach(json_object_get(answer.body, "workers"), i, worker)
    {
        count += json_is_true(json_object_get(worker, "connected"));
    }
    json_decref(answer.body);
    json_decref(request);
    return count;
}

static bool are_connected(struct rehearsal *rehearsal, struct buffer *out)
{
    json_t *status = play_status(rehearsal);
    const json_t *workers = json_object_get(status, "workers"), *worker;
    const char *leader = reply_text(status, "leader");
    size_t connected = leader ? count_connected(rehearsal, leader) : 0, running = 0, i;
    size_t all = json_array_size(workers);
    size_t awaited = (size_t)reply_number(status, "workers_awaited");

    json_array_foreach(workers, i, worker)
    {
        running += reply_has_text(worker, "state", "running");
    }
    connected -= awaited < connected ? awaited : connected;
    connected = connected < running ? connected : running;
    if (leader)
        buffer_append_format(out, "%zu of %zu are connected", connected, all);
    else
        buffer_append_text(out, "there is no leader");
    json_decref(status);
    return all > 0 && connected == all;
}

static bool has_history_gap(struct rehearsal *rehearsal, const struct objective *objective,
                            struct buffer *out)
{
    uint64_t gap_us, bound_us = objective->ms * UINT64_C(1000);
    char time[LOAD_STATS_TIME_SIZE];

    if (!history_longest_gap(rehearsal->history, &gap_us)) {
        buffer_append_text(out, "the API has acknowledged no write");
        return false;
    }
    buffer_append_format(out, "the API accepted no write for up to %s",
                         load_stats_format_time(gap_us, time));
    return objective->is_lower_bound ? gap_us > bound_us : gap_us < bound_us;
}

/* ---- task conditions */

/* Take ownership of `tasks` as the baseline for `restarted`, unless there is one already. */
static void save_baseline(struct played_service *played, struct service_tasks *tasks)
{
    if (played->has_seen)
        return;
    service_tasks_fini(&played->seen);
    played->seen = *tasks;
    played->has_seen = true;
    *tasks = (struct service_tasks){0};
}

/* After a power cut a task is in the inventory again while its remains are cleaned up. */
static bool is_alive(const struct lab_task *task)
{
    struct proc program;

    return task && task->is_running && task->program_count > 0 &&
           proc_identify(task->programs[0], &program) == 0 && proc_state(&program) != PROC_GONE;
}

/* Return the first task that has exited, even if no manager knows it yet, or NULL. */
static const char *find_ended(const struct rehearsal *rehearsal, const struct service_tasks *tasks)
{
    const struct layout *layout = rehearsal->scenario->layout;
    const char *ended = NULL;
    struct lab_inventory inventory;

    if (strcmp(layout->options.runtime, "hollow") == 0)
        return NULL;
    lab_inventory_init(&inventory, layout, rehearsal->options.dir);
    lab_inventory_refresh(&inventory);
    for (size_t i = 0; i < tasks->count && !ended; i++)
        if (!is_alive(lab_inventory_find(&inventory, tasks->all[i].id)))
            ended = tasks->all[i].id;
    lab_inventory_fini(&inventory);
    return ended;
}

static bool has_running_count(struct rehearsal *rehearsal, const struct scenario_step *step,
                              struct service_tasks *tasks, struct buffer *out)
{
    const struct layout *layout = rehearsal->scenario->layout;
    json_auto_t *service =
        service_describe(&rehearsal->api, rehearsal->scenario->services[step->service]);
    size_t count = 0;

    for (size_t i = 0; i < tasks->count; i++)
        count += step->zone < 0 || strcmp(tasks->all[i].zone, layout->zones[step->zone]) == 0;
    /* A task that waits for its lost worker is listed as running, but counted as pending. */
    if (service && (size_t)reply_number(service, "runningCount") < count)
        count = (size_t)reply_number(service, "runningCount");
    buffer_append_format(out, "%zu running", count);
    if (count == step->count && step->zone < 0)
        save_baseline(&rehearsal->services[step->service], tasks);
    return count == step->count;
}

static bool responds(const struct scenario *scenario, size_t service, const char *address)
{
    struct http_check_target target = {.address = address};

    if (scenario->uses[service].watch.kind == WATCH_DEFAULT ||
        scenario->uses[service].watch.kind == WATCH_OFF)
        return client_responds(address, TASK_TIMEOUT_MS);
    task_check(&scenario->uses[service].watch, scenario->dir, &target, 1, TASK_TIMEOUT_MS);
    return target.is_answered;
}

static bool all_answer(const struct scenario *scenario, size_t service,
                       const struct service_tasks *tasks, long desired, struct buffer *out)
{
    if (desired < 0) {
        buffer_append_text(out, "no manager reports the desired count");
        return false;
    }
    if (tasks->count < (size_t)desired) {
        buffer_append_format(out, "%zu running of %ld", tasks->count, desired);
        return false;
    }
    for (size_t i = 0; i < tasks->count; i++) {
        const struct service_task *task = &tasks->all[i];

        if (task->address && responds(scenario, service, task->address))
            continue;
        buffer_append_format(out, "task %s does not answer at %s", task->id,
                             task->address ? task->address : "an unknown address");
        return false;
    }
    buffer_append_format(out, "%zu answer", tasks->count);
    return true;
}

/* Return whether all tasks in the baseline are still running. */
static bool are_still_running(struct rehearsal *rehearsal, size_t service,
                              const struct service_tasks *tasks, struct buffer *out)
{
    const struct service_tasks *seen = &rehearsal->services[service].seen;
    const char *ended;

    if (!rehearsal->services[service].has_seen) {
        buffer_append_text(out, "the service never reached its desired count");
        return false;
    }
    for (size_t i = 0; i < seen->count; i++) {
        const struct service_task *now = service_tasks_find(tasks, seen->all[i].id);

        if (now && strcmp(now->runtime_ids, seen->all[i].runtime_ids) == 0)
            continue;
        buffer_append_format(out, "task %s %s", seen->all[i].id,
                             now ? "was restarted" : "is no longer running");
        return false;
    }
    ended = find_ended(rehearsal, seen);
    if (ended)
        buffer_append_format(out, "task %s is no longer running", ended);
    else
        buffer_append_format(out, "the same %zu are running", seen->count);
    return !ended;
}

/* ---- service conditions */

/* `running` may include spare tasks on a flapping worker, which runningCount omits. */
static bool is_deployed(const json_t *service, size_t running, struct buffer *out)
{
    const json_t *deployments = json_object_get(service, "deployments");
    const char *state = reply_text(json_array_get(deployments, 0), "rolloutState");
    json_int_t desired = reply_number(service, "desiredCount");

    if (!service)
        buffer_append_text(out, "no manager reports such a service");
    else if ((json_int_t)running < desired || reply_number(service, "runningCount") != desired)
        buffer_append_format(out, "%zu running of %lld", running, (long long)desired);
    else if (json_array_size(deployments) > 1 || (state && strcmp(state, "COMPLETED") != 0))
        buffer_append_format(out, "its deployment is %s", state ? state : "in progress");
    else
        return true;
    return false;
}

bool play_is_stable(struct rehearsal *rehearsal, size_t service, struct buffer *out)
{
    const char *name = rehearsal->scenario->services[service];
    json_t *described = service_describe(&rehearsal->api, name);
    struct service_tasks tasks = {0};
    bool is_known = described && service_tasks_list(&rehearsal->api, name, &tasks);
    bool is_stable = is_deployed(is_known ? described : NULL, tasks.count, out);
    const char *ended = is_stable ? find_ended(rehearsal, &tasks) : NULL;

    if (ended) {
        buffer_append_format(out, "task %s has exited", ended);
    } else if (is_stable) {
        buffer_append_format(out, "%zu running", tasks.count);
        save_baseline(&rehearsal->services[service], &tasks);
    }
    service_tasks_fini(&tasks);
    json_decref(described);
    return is_stable && !ended;
}

/* Return whether a stable service is so without a rollback of the scenario's last deployment. */
static bool has_kept_deployment(struct rehearsal *rehearsal, size_t service, struct buffer *out)
{
    struct played_service *played = &rehearsal->services[service];
    const char *name = rehearsal->scenario->services[service], *arn = played->deployed_arn;
    json_t *described = arn ? service_describe(&rehearsal->api, name) : NULL;
    bool is_current = !arn || reply_has_text(described, "taskDefinition", arn);
    scope(text_free) char *status =
        described && !is_current ? service_deployment_status(&rehearsal->api, name) : NULL;

    json_decref(described);
    if (is_current)
        return true;
    played->is_rolled_back = status && text_starts_with(status, "ROLLBACK");
    rehearsal->evidence.is_certain |= played->is_rolled_back;
    if (played->is_rolled_back)
        buffer_append_format(out, ", but %s failed and was rolled back",
                             strchr(arn, '/') ? strchr(arn, '/') + 1 : arn);
    else if (!status)
        buffer_append_text(out, ", but no manager reports its deployment");
    return status && !played->is_rolled_back;
}

void play_end_deployments(struct rehearsal *rehearsal)
{
    for (size_t i = 0; i < rehearsal->scenario->service_count && !rehearsal->interrupted; i++) {
        const struct played_service *played = &rehearsal->services[i];
        json_auto_t *service =
            played->deployed_arn
                ? service_describe(&rehearsal->api, rehearsal->scenario->services[i])
                : NULL;
        scope(buffer_fini) struct buffer unused = {0};

        if (service && !has_kept_deployment(rehearsal, i, &unused) && played->is_rolled_back)
            rehearsal->timeline->undeployed[i] = "was rolled back";
        else if (json_array_size(json_object_get(service, "deployments")) > 1)
            rehearsal->timeline->undeployed[i] = "had not finished";
    }
}

static bool is_rolled_back(struct rehearsal *rehearsal, const char *name, struct buffer *out)
{
    scope(text_free) char *status = service_deployment_status(&rehearsal->api, name);

    buffer_append_format(out, "its latest deployment is %s", status ? status : "unknown");
    return status && strcmp(status, "ROLLBACK_SUCCESSFUL") == 0;
}

static bool holds_for_service(struct rehearsal *rehearsal, const struct scenario_step *step,
                              size_t service, struct buffer *out)
{
    const char *name = rehearsal->scenario->services[service];
    struct service_tasks tasks = {0};
    bool is_met;

    if (step->condition == SCENARIO_STABLE)
        return play_is_stable(rehearsal, service, out) &&
               has_kept_deployment(rehearsal, service, out);
    if (step->condition == SCENARIO_ROLLED_BACK)
        return is_rolled_back(rehearsal, name, out);
    if (!service_tasks_list(&rehearsal->api, name, &tasks)) {
        buffer_append_text(out, "no manager reports such a service");
        return false;
    }
    if (step->condition == SCENARIO_RUNNING)
        is_met = has_running_count(rehearsal, step, &tasks, out);
    else if (step->condition == SCENARIO_ANSWERS)
        is_met = all_answer(rehearsal->scenario, service, &tasks,
                            service_desired_count(&rehearsal->api, name), out);
    else if (step->condition == SCENARIO_SOME_RESTARTED)
        is_met = !are_still_running(rehearsal, service, &tasks, out) &&
                 rehearsal->services[service].has_seen;
    else
        is_met = are_still_running(rehearsal, service, &tasks, out);
    service_tasks_fini(&tasks);
    return is_met;
}

/* Check every service that statements have named so far. For `some task`, one is enough. */
static bool holds_for_each(struct rehearsal *rehearsal, const struct scenario_step *step,
                           struct buffer *out)
{
    size_t held = 0;

    if (step->service_count == 0)
        buffer_append_text(out, "the scenario has named no service");
    for (size_t i = 0; i < step->service_count; i++) {
        buffer_append_format(out, "%s%s: ", i ? "; " : "", rehearsal->scenario->services[i]);
        held += holds_for_service(rehearsal, step, i, out);
    }
    return held > 0 && (held == step->service_count || step->condition == SCENARIO_SOME_RESTARTED);
}

/* ---- request conditions */

static bool meets_objective(struct rehearsal *rehearsal, const struct scenario_step *step,
                            struct buffer *out)
{
    struct load_stats_span span;
    struct load_stats stats = play_load_stats(rehearsal, step->service, &span);
    bool is_met = objective_is_met(&step->objective, &stats, span, out);

    rehearsal->evidence.requests = span;
    load_stats_fini(&stats);
    return is_met;
}

static bool read_keys(struct rehearsal *rehearsal, const char *name, struct response_parser *out)
{
    struct service_tasks tasks = {0};
    bool is_read =
        service_tasks_list(&rehearsal->api, name, &tasks) && tasks.count > 0 &&
        tasks.all[0].address &&
        client_fetch(tasks.all[0].address, SAMPLE_KEYS_PATH, KEYS_TIMEOUT_MS, out) == 0 &&
        out->status == 200;

    service_tasks_fini(&tasks);
    return is_read;
}

static bool has_all_writes(const struct writes_check *check, size_t dropped, struct buffer *out)
{
    if (dropped > 0)
        buffer_append_format(out, "only the first %d writes were counted", LOAD_STATS_REQUESTS_MAX);
    else if (check->acknowledged == 0)
        buffer_append_text(out, "it has acknowledged no write");
    else if (check->missing > 0)
        buffer_append_format(out, "%zu of %zu acknowledged writes were lost, from %.2f s to %.2f s",
                             check->missing, check->acknowledged, (double)check->first_us / 1e6,
                             (double)check->last_us / 1e6);
    else
        buffer_append_format(out, "it has all %zu writes that it acknowledged",
                             check->acknowledged);
    return dropped == 0 && check->acknowledged > 0 && check->missing == 0;
}

/* Waits for a task that responds; the first response decides. */
static bool kept_writes(struct rehearsal *rehearsal, const struct scenario_step *step,
                        struct buffer *out)
{
    int64_t until = timeline_now_ms() + step->ms;

    do {
        scope(response_parser_fini) struct response_parser keys = {0};
        struct load_stats_span span;
        struct load_stats stats = play_load_stats(rehearsal, step->service, &span);
        bool is_read = read_keys(rehearsal, rehearsal->scenario->services[step->service], &keys);
        size_t dropped = stats.dropped;
        struct writes_check check = {0};

        if (is_read)
            check = writes_check(&stats, rehearsal->services[step->service].first_key,
                                 (struct bytes){keys.bytes.base + keys.head_len, keys.body_len});
        load_stats_fini(&stats);
        rehearsal->evidence.is_certain = check.missing > 0;
        if (is_read)
            return has_all_writes(&check, dropped, out);
    } while (timeline_now_ms() < until && play_sleep(rehearsal, 1));
    buffer_append_text(out, "none of its tasks answers");
    return false;
}

/* ---- statements */

static bool holds(struct rehearsal *rehearsal, const struct scenario_step *step, struct buffer *out)
{
    buffer_clear(out);
    rehearsal->evidence = (struct timeline_evidence){0};
    switch (step->condition) {
    case SCENARIO_LEADER:
    case SCENARIO_NEW_LEADER:
        return has_leader(rehearsal, step->condition == SCENARIO_NEW_LEADER, out);
    case SCENARIO_CONNECTED:
        return are_connected(rehearsal, out);
    case SCENARIO_LINEARIZABLE:
        rehearsal->evidence.is_certain = history_longest_gap(rehearsal->history, &(uint64_t){0});
        return history_is_linearizable(rehearsal->history, out);
    case SCENARIO_HISTORY_GAP:
        return has_history_gap(rehearsal, &step->objective, out);
    case SCENARIO_OBJECTIVE:
        return meets_objective(rehearsal, step, out);
    case SCENARIO_WRITES_KEPT:
        return kept_writes(rehearsal, step, out);
    default:
        return step->service == SCENARIO_ALL_SERVICES
                   ? holds_for_each(rehearsal, step, out)
                   : holds_for_service(rehearsal, step, step->service, out);
    }
}

/* Append the reason why tasks do not start, because the lab is gone by the time the user reads the
 * report. */
static void append_failure_events(struct rehearsal *rehearsal, const struct scenario_step *step,
                                  struct buffer *out)
{
    if (step->condition != SCENARIO_RUNNING && step->condition != SCENARIO_STABLE &&
        step->condition != SCENARIO_ANSWERS)
        return;
    for (size_t i = 0; i < rehearsal->scenario->service_count; i++) {
        scope(buffer_fini) struct buffer unused = {0};
        scope(text_free) char *event = NULL;

        if (step->service == i ||
            (step->service == SCENARIO_ALL_SERVICES && i < step->service_count &&
             !holds_for_service(rehearsal, step, i, &unused)))
            event = service_failure_event(&rehearsal->api, rehearsal->scenario->services[i]);
        if (event)
            buffer_append_format(out, "; %s", event);
    }
}

/* If an existing lab does not have the step's service, return a message that lists its services,
 * which the caller frees. Otherwise, or if that is unknown, return NULL. */
static char *missing_service_message(const struct rehearsal *rehearsal,
                                     const struct scenario_step *step)
{
    const struct service_api api = {rehearsal->options.endpoint, NAMES_TIMEOUT_MS, false};
    scope(buffer_fini) struct buffer others = {0};
    struct service_refusal refusal;
    json_auto_t *service = NULL;
    json_auto_t *names = NULL;
    const char *name;

    if (step->service == SCENARIO_ALL_SERVICES ||
        rehearsal->scenario->uses[step->service].is_created)
        return NULL;
    name = rehearsal->scenario->services[step->service];
    service = service_lookup(&api, name, &refusal);
    if (refusal.is_transient)
        free(steal(refusal.text));
    if (service || refusal.text || refusal.is_transient)
        return refusal.text;
    names = service_names(&api, NAMES_MAX);
    for (size_t i = 0; i < json_array_size(names); i++)
        buffer_append_format(&others, "%s%s", i ? ", " : "",
                             json_string_value(json_array_get(names, i)));
    return names ? mem_format("there is no service %s; %s has %s", name, service_names_scope(&api),
                              others.len > 0 ? buffer_text(&others) : "none")
                 : NULL;
}

static bool can_still_hold(const struct rehearsal *rehearsal, const struct scenario_step *step)
{
    for (size_t i = 0; step->condition == SCENARIO_STABLE && i < SCENARIO_SERVICES_MAX; i++)
        if (rehearsal->services[i].is_rolled_back &&
            (step->service == i || step->service == SCENARIO_ALL_SERVICES))
            return false;
    return true;
}

/* Returns whether to check again. */
static bool sleep_after_check(struct rehearsal *rehearsal, int64_t from_ms, int64_t until_ms)
{
    int64_t now_ms = timeline_now_ms();
    int64_t sleep_ms = 1 + ready_backoff_ms(rehearsal->scenario->layout, now_ms - from_ms);

    return now_ms < until_ms && play_sleep(rehearsal, (unsigned)MIN(sleep_ms, until_ms - now_ms));
}

void play_expect(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    int64_t from_ms = timeline_now_ms();
    int64_t until = from_ms + (step->condition == SCENARIO_WRITES_KEPT ? 0 : step->ms);
    scope(buffer_fini) struct buffer found = {0};
    bool is_met = holds(rehearsal, step, &found);
    scope(text_free) char *absence = is_met ? NULL : missing_service_message(rehearsal, step);

    if (absence) /* Keep waiting anyway, because someone else may create the service. */
        play_log(rehearsal, "%s", absence);
    while (!is_met && can_still_hold(rehearsal, step) &&
           sleep_after_check(rehearsal, from_ms, until)) {
        from_ms = timeline_now_ms();
        is_met = holds(rehearsal, step, &found);
    }
    if (step->condition == SCENARIO_LINEARIZABLE || step->condition == SCENARIO_HISTORY_GAP)
        buffer_append_text(&found, " (Cais's API, not your application)");
    if (!is_met)
        append_failure_events(rehearsal, step, &found);
    if (rehearsal->interrupted) /* Requests in flight are not counted. */
        play_fail(rehearsal, "interrupted; %s", buffer_text(&found));
    else
        timeline_log(rehearsal->timeline, is_met ? TIMELINE_PASSED : TIMELINE_FAILED,
                     rehearsal->step_index, "%s", buffer_text(&found));
    timeline_attach(rehearsal->timeline, rehearsal->evidence);
}
