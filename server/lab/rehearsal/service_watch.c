#include "server/lab/rehearsal/service_watch.h"

#include "proto/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/rehearsal/service.h"
#include "server/lab/rehearsal/survey.h"
#include "server/lab/rehearsal/timeline.h"

enum {
    API_MS = 500, /* Timeouts. */
    ANSWER_MS = 1000,
    STARTING_MS = 2000, /* The time for a first answer. */
    BALANCER_STARTING_MS = 10 * 1000,
    FIND_EVERY_MS = 2000, /* Interval of looking for the load balancer. */
    IN_TURN = 12,
    PROBES = 20, /* Of a new load balancer. One of three nodes is missed once in 3,000 times. */
    PROBING_MS = 300, /* A slow service gets fewer. */
};

enum task_state { TASK_STARTING, TASK_FAILS, TASK_ANSWERS };

struct known_task {
    enum task_state state;
    int64_t listed_ms; /* For the first time. */
};

struct service_watch {
    struct service_api api;
    const char *name;
    unsigned wanted;
    struct service_tasks tasks;
    struct known_task *known; /* For each of them. */
    size_t turn;              /* The task that a look begins with. */
    bool has_answered;        /* Since it was last to have no task. */
    char *balancer;           /* Its address; NULL: it has none. */
    int64_t found_ms;
    bool has_group;  /* A target group, without which it has no load balancer. */
    int64_t bare_ms; /* When it last had no group, or as a new service no task; 0 once its load
                        balancer is up. */
    size_t excused;  /* Requests that the load balancer has not answered since. */
    struct watch_requests requests;
};

/* The requests of one look: to tasks, and behind them to the load balancer. */
struct round {
    struct survey_question questions[SURVEY_MAX];
    size_t tasks[SURVEY_MAX];
    size_t task_count;
};

/* ---- the API. Without an answer what is known stays. */

/* Returns the desired count; -1: no answer, or no such service. */
static long describe(struct service_watch *watch)
{
    json_t *service = service_describe(&watch->api, watch->name);
    long wanted = service ? (long)reply_number(service, "desiredCount") : -1;

    if (service)
        watch->has_group = json_array_size(json_object_get(service, "loadBalancers")) > 0;
    if (service && !watch->has_group) {
        free(steal(watch->balancer));
        watch->found_ms = 0;
        watch->bare_ms = account_now_ms();
    }
    json_decref(service);
    return wanted;
}

static void list_tasks(struct service_watch *watch)
{
    long wanted = describe(watch);
    struct service_tasks tasks;
    struct known_task *known;

    if (wanted < 0 || !service_tasks_look(&watch->api, watch->name, &tasks))
        return;
    known = mem_new_array(struct known_task, tasks.count + 1);
    for (size_t i = 0; i < tasks.count; i++) {
        const struct service_task *old = service_tasks_find(&watch->tasks, tasks.all[i].id);

        known[i] = old ? watch->known[old - watch->tasks.all]
                       : (struct known_task){TASK_STARTING, account_now_ms()};
    }
    service_tasks_fini(&watch->tasks);
    free(watch->known);
    watch->tasks = tasks;
    watch->known = known;
    watch->wanted = (unsigned)wanted;
}

static void find_balancer(struct service_watch *watch)
{
    char *address;

    if (watch->wanted == 0 || !watch->has_group ||
        (watch->found_ms != 0 && account_now_ms() - watch->found_ms < FIND_EVERY_MS))
        return;
    address = service_address(&watch->api, watch->name);
    watch->found_ms = account_now_ms();
    if (!address)
        return;
    free(watch->balancer);
    watch->balancer = address;
}

/* ---- asking */

/* Add up to `most` tasks that answered last time, or that did not. */
static void choose_tasks(const struct service_watch *watch, bool answering, size_t most,
                         struct round *round)
{
    for (size_t i = 0; i < watch->tasks.count && most > 0; i++) {
        size_t task = (watch->turn + i) % watch->tasks.count;
        const char *address = watch->tasks.all[task].address;

        if (!address || (watch->known[task].state == TASK_ANSWERS) != answering)
            continue;
        round->questions[round->task_count].address = address;
        round->tasks[round->task_count++] = task;
        most--;
    }
}

static void note_task(struct service_watch *watch, struct known_task *task, bool is_answered)
{
    if (!is_answered && task->state == TASK_STARTING &&
        account_now_ms() - task->listed_ms < STARTING_MS)
        return;
    task->state = is_answered ? TASK_ANSWERS : TASK_FAILS;
    watch->requests.to_tasks++;
    watch->requests.tasks_failed += !is_answered;
}

/* A task that is being replaced may be stopped between the listing and the request. So one that
 * ceases to answer counts only if it is still listed. If it has died, the next look finds one too
 * few. */
static void note_tasks(struct service_watch *watch, const struct round *round)
{
    const struct service_api leader = {watch->api.endpoint, API_MS, false}; /* Stale reads lag. */
    struct service_tasks listed = {0};
    bool has_asked = false, is_listed_anew = false;

    for (size_t i = 0; i < round->task_count; i++) {
        struct known_task *task = &watch->known[round->tasks[i]];
        bool ceases = task->state == TASK_ANSWERS && !round->questions[i].is_answered;

        if (ceases && !has_asked)
            is_listed_anew = service_tasks_look(&leader, watch->name, &listed);
        has_asked |= ceases;
        if (!ceases || !is_listed_anew ||
            service_tasks_find(&listed, watch->tasks.all[round->tasks[i]].id))
            note_task(watch, task, round->questions[i].is_answered);
    }
    service_tasks_fini(&listed);
}

/* The nodes of a load balancer share its address, and each begins to serve in its own time. */
static bool do_all_nodes_answer(const struct service_watch *watch)
{
    struct survey_question question = {watch->balancer, true};
    int64_t until_ms = account_now_ms() + PROBING_MS;

    for (int i = 0; i < PROBES && question.is_answered && account_now_ms() < until_ms; i++)
        survey(&question, 1, ANSWER_MS);
    return question.is_answered;
}

static enum watch_balancer note_balancer(struct service_watch *watch, bool is_answered)
{
    bool is_new = watch->bare_ms != 0 && account_now_ms() - watch->bare_ms < BALANCER_STARTING_MS;

    if (is_new && !(is_answered && do_all_nodes_answer(watch))) {
        watch->excused++;
        return WATCH_BALANCER_STARTS;
    }
    if (is_answered) {
        watch->bare_ms = 0;
        watch->excused = 0;
    }
    watch->requests.to_balancer++;
    watch->requests.balancer_failed += !is_answered;
    return is_answered ? WATCH_BALANCER_ANSWERS : WATCH_BALANCER_FAILS;
}

static enum watch_balancer ask(struct service_watch *watch)
{
    bool asks_balancer = watch->balancer && watch->wanted > 0;
    struct round round = {0};

    choose_tasks(watch, true, IN_TURN, &round);
    choose_tasks(watch, false, SURVEY_MAX - 1 - round.task_count, &round);
    watch->turn += IN_TURN;
    round.questions[round.task_count].address = watch->balancer;
    survey(round.questions, round.task_count + asks_balancer, ANSWER_MS);
    note_tasks(watch, &round);
    if (!asks_balancer)
        return WATCH_NO_BALANCER;
    return note_balancer(watch, round.questions[round.task_count].is_answered);
}

static void sum_up(struct service_watch *watch, struct service_look *look)
{
    bool answers = look->balancer == WATCH_BALANCER_ANSWERS;
    bool goes_by_tasks = look->balancer == WATCH_NO_BALANCER ||
                         (look->balancer == WATCH_BALANCER_STARTS && watch->has_answered);

    look->wanted = watch->wanted;
    look->running = (unsigned)watch->tasks.count;
    for (size_t i = 0; i < watch->tasks.count; i++) {
        enum task_state state = watch->known[i].state;

        look->failing += state == TASK_FAILS;
        look->starting += state == TASK_STARTING && watch->tasks.all[i].address;
        answers |= state == TASK_ANSWERS && goes_by_tasks;
    }
    watch->has_answered = answers || (watch->has_answered && watch->wanted > 0);
    if (answers)
        look->answer = look->failing > 0 ? WATCH_IN_PART : WATCH_ANSWERED;
    else if (watch->has_answered || look->failing > 0 || look->balancer == WATCH_BALANCER_FAILS)
        look->answer = WATCH_SILENT;
}

/* ---- the watch */

struct service_watch *service_watch_new(const char *endpoint, const char *name)
{
    struct service_watch *watch = mem_new(struct service_watch);

    watch->api = (struct service_api){.endpoint = endpoint, .timeout_ms = API_MS, .stale = true};
    watch->name = name;
    return watch;
}

void service_watch_free(struct service_watch *watch)
{
    if (!watch)
        return;
    service_tasks_fini(&watch->tasks);
    free(watch->known);
    free(watch->balancer);
    free(watch);
}

struct service_look service_watch_look(struct service_watch *watch, int64_t began_ms)
{
    struct service_look look = {0};

    list_tasks(watch);
    if (watch->tasks.count == 0 && !watch->has_answered && watch->requests.to_balancer == 0)
        watch->bare_ms = account_now_ms();
    find_balancer(watch);
    look.at_ms = (unsigned)(account_now_ms() - began_ms);
    look.balancer = ask(watch);
    look.done_ms = (unsigned)(account_now_ms() - began_ms);
    sum_up(watch, &look);
    return look;
}

struct watch_requests service_watch_requests(const struct service_watch *watch)
{
    struct watch_requests requests = watch->requests;

    requests.to_balancer += watch->excused;
    requests.balancer_failed += watch->excused;
    return requests;
}
