#include "server/consensus/core/polls.h"

#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/limits/api.h"
#include "server/api/operation.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/core_internal.h"

/* The polls waiting on one queue. It exists only while it has any. */
struct wait_list {
    struct list link;       /* In polls.wait_lists. */
    struct list dirty_link; /* In polls.dirty, or in no list. */
    const struct poll_source *source;
    struct polled_queue queue;
    struct list polls;       /* First come, first served. */
    struct list short_polls; /* The subset that does not wait for a message. */
    size_t writes;           /* Polls that were submitted and have not returned. */
    size_t claimed;          /* How many messages those polls may take. */
};

struct poll {
    /* In polls.arrived or its wait list; in no list while its step is in the core. */
    struct list link;
    struct list short_link; /* In its wait list's short_polls, or in no list. */
    struct list timer;      /* In polls.waits, from when its queue is found until it times out. */
    struct core *core;
    struct call *call;
    struct call step;            /* The read or the write that it has submitted. */
    struct wait_list *wait_list; /* The wait list that holds it or counts its write; or NULL. */
    uint64_t until_ms;           /* 0 until it has found its queue. */
    unsigned wait_s;
    struct poll_terms terms; /* As of the last time that it found its queue. */
    bool is_confirmed;       /* The tables are at least as new as the call. */
    bool lost_race;          /* Its write found nothing, so it keeps its place at the head. */
};

static const struct poll_source *source_of(const struct poll *poll)
{
    return poll->call->operation->polls;
}

/* ---- wait lists */

static struct wait_list *find_wait_list(struct polls *polls, uint64_t queue_id)
{
    list_each (link, &polls->wait_lists[queue_id % POLL_BUCKETS]) {
        struct wait_list *wait_list = list_entry(link, struct wait_list, link);

        if (wait_list->queue.id == queue_id)
            return wait_list;
    }
    return NULL;
}

static struct wait_list *wait_list_of(struct polls *polls, const struct poll *poll)
{
    const struct polled_queue *queue = &poll->terms.queue;
    struct wait_list *wait_list = find_wait_list(polls, queue->id);

    if (wait_list)
        return wait_list;
    wait_list = mem_new(struct wait_list);
    wait_list->source = source_of(poll);
    wait_list->queue = *queue;
    list_init(&wait_list->dirty_link);
    list_init(&wait_list->polls);
    list_init(&wait_list->short_polls);
    list_append(&polls->wait_lists[queue->id % POLL_BUCKETS], &wait_list->link);
    return wait_list;
}

static void mark_dirty(struct polls *polls, struct wait_list *wait_list)
{
    if (list_is_empty(&wait_list->dirty_link))
        list_append(&polls->dirty, &wait_list->dirty_link);
}

static void free_if_idle(struct wait_list *wait_list)
{
    if (wait_list->writes > 0 || !list_is_empty(&wait_list->polls))
        return;
    list_remove(&wait_list->link);
    list_remove(&wait_list->dirty_link);
    free(wait_list);
}

static void unlink_poll(struct poll *poll)
{
    list_remove(&poll->link);
    list_remove(&poll->short_link);
    poll->wait_list = NULL;
}

/* ---- finishing a poll */

/* Return the poll's call. */
static struct call *poll_free(struct poll *poll)
{
    struct call *call = poll->call;

    poll->core->polls.count -= poll->wait_s > 0;
    unlink_poll(poll);
    list_remove(&poll->timer);
    free(poll);
    return call;
}

/* Free the poll and register its call with the core, so that it can be finished. */
static struct call *hand_over(struct poll *poll)
{
    struct core *core = poll->core;
    struct call *call = poll_free(poll);

    core->calls.count++;
    call->index = core->turn.raft ? raft_node_applied_index(core->turn.raft) : 0;
    if (core->turn.raft)
        forward_notify_commit(core, call, call->index);
    return call;
}

static void fail(struct poll *poll)
{
    struct core *core = poll->core;

    call_finish(core, hand_over(poll), CALL_NO_LEADER);
}

/* Takes ownership of `problem`. */
static void refuse(struct poll *poll, Command__Problem *problem)
{
    struct core *core = poll->core;

    call_refuse(core, hand_over(poll), problem);
}

/* A manager that knows no leader cannot be sure that there is no message. */
static void answer_empty(struct poll *poll)
{
    struct core *core = poll->core;
    struct call *call;

    if (!core->turn.raft || raft_node_leader(core->turn.raft) == 0) {
        fail(poll);
        return;
    }
    if (!forward_is_remote(poll->call)) {
        pthread_mutex_lock(&core->status_lock);
        empty_receives_add(&core->polls.empty, poll->terms.queue.name);
        pthread_mutex_unlock(&core->status_lock);
    }
    call = hand_over(poll);
    call->result = mem_new(Command__CommandResult);
    command__command_result__init(call->result);
    call_collect(core, call, call->result);
    call_finish(core, call, CALL_DONE);
}

/* ---- steps */

static void step_collect(struct call *step, const Command__CommandResult *result, struct txn *txn)
{
    struct poll *poll = list_entry(step, struct poll, step);
    struct call *call = poll->call;

    forward_notify_commit(poll->core, call, raft_node_applied_index(poll->core->turn.raft));
    if (result->answer.len == 0)
        return;
    step->owner = call->owner; /* Only now is it certain that the call completes with this step. */
    if (call->collect)
        call->collect(call, result, txn);
}

static void release_claim(struct poll *poll)
{
    struct wait_list *wait_list = steal(poll->wait_list);

    if (!wait_list)
        return;
    wait_list->writes--;
    wait_list->claimed -= poll->terms.wanted;
    mark_dirty(&poll->core->polls, wait_list);
    free_if_idle(wait_list);
}

/* Runs after the turn. */
static void step_done(struct call *step)
{
    struct poll *poll = list_entry(step, struct poll, step);
    const Command__CommandResult *result = step->result;
    struct call *call = poll->call;
    bool is_empty =
        step->outcome == CALL_DONE && (!result || (!result->problem && result->answer.len == 0));

    release_claim(poll);
    if (is_empty)
        command__command_result__free_unpacked(steal(step->result), NULL);
    if (is_empty && !poll->core->stopped) {
        poll->is_confirmed = true;
        poll->lost_race = step->write;
        list_append(&poll->core->polls.arrived, &poll->link);
        return;
    }
    call->outcome = is_empty ? CALL_NO_LEADER : step->outcome;
    call->result = step->result;
    call->index = step->index;
    call->is_followed = step->is_followed;
    poll_free(poll);
    call->done(call);
}

static void submit(struct poll *poll, bool write)
{
    unlink_poll(poll);
    poll->step = (struct call){.operation = poll->call->operation,
                               .write = write,
                               .request = poll->call->request,
                               .collect = step_collect,
                               .done = step_done,
                               .in_turn = true};
    list_init(&poll->step.link);
    calls_add(poll->core, &poll->step);
}

/* ---- new polls */

bool polls_handles(const struct call *call)
{
    return call->operation && call->operation->polls && call->done != step_done;
}

void polls_add(struct core *core, struct call *call)
{
    struct poll *poll = mem_new(struct poll);

    poll->core = core;
    poll->call = call;
    /* The follower has already decided to forward it. */
    poll->is_confirmed = forward_is_remote(call);
    list_init(&poll->short_link);
    list_init(&poll->timer);
    list_append(&core->polls.arrived, &poll->link);
}

/* A follower's poll waits at the follower, not here. A short poll may still have to wait for its
 * turn, with the same timeout as any call. */
static void start_timer(struct poll *poll)
{
    struct core *core = poll->core;

    if (!forward_is_remote(poll->call))
        poll->wait_s = poll->terms.wait_s;
    must(poll->wait_s < POLL_WAITS);
    poll->until_ms =
        core->turn.now_ms + (poll->wait_s ? poll->wait_s * 1000 : LIMIT_API_TIMEOUT_MS);
    core->polls.count += poll->wait_s > 0;
    list_append(&core->polls.waits[poll->wait_s], &poll->timer);
}

static void enqueue(struct poll *poll)
{
    struct wait_list *wait_list = wait_list_of(&poll->core->polls, poll);

    list_remove(&poll->link);
    poll->wait_list = wait_list;
    list_append(poll->lost_race ? wait_list->polls.next : &wait_list->polls, &poll->link);
    if (poll->wait_s == 0)
        list_append(&wait_list->short_polls, &poll->short_link);
    mark_dirty(&poll->core->polls, wait_list);
}

static void throttle(struct poll *poll)
{
    Command__Problem *problem =
        problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                    "%u receives are already waiting at this manager: try again, or use another "
                    "manager.",
                    LIMIT_API_POLLS);

    message_set_text(&problem->name, mem_string(source_of(poll)->throttled));
    refuse(poll, problem);
}

/* A poll beyond the limit is served only if it need not wait. */
static int enqueue_or_throttle(struct poll *poll, bool is_new)
{
    struct core *core = poll->core;
    struct poll_supply supply = {0};
    bool is_over_limit = is_new && poll->wait_s > 0 && core->polls.count > LIMIT_API_POLLS;
    int r = is_over_limit ? source_of(poll)->count(core->turn.txn, &poll->terms.queue, &supply) : 0;

    if (r < 0)
        return err_up(r);
    if (is_over_limit && supply.ready == 0)
        throttle(poll);
    else
        enqueue(poll);
    return 0;
}

static int route_poll(struct poll *poll)
{
    struct core *core = poll->core;
    bool is_new = poll->until_ms == 0;
    int r = source_of(poll)->find(core->turn.txn, poll->call->request, core->turn.wall_ms,
                                  &poll->terms);
    bool has_queue = r == 0;

    if (r < 0)
        return err_up(r);
    if (has_queue && is_new)
        start_timer(poll);
    if (forward_is_remote(poll->call) && !core->turn.ready)
        fail(poll);
    else if (!has_queue && poll->is_confirmed)
        refuse(poll, source_of(poll)->absent_problem());
    else if (!has_queue)
        submit(poll, false);
    else if (core->turn.now_ms >= poll->until_ms)
        answer_empty(poll);
    else if (poll->terms.is_retry && !poll->lost_race)
        submit(poll, true);
    else
        return err_up(enqueue_or_throttle(poll, is_new));
    return 0;
}

/* ---- serving */

/* Return whether the pending writes will leave any message. Each of them takes at least one of the
 * ready groups or messages. */
static bool has_unclaimed(const struct wait_list *wait_list, const struct poll_supply *supply)
{
    return supply->ready > wait_list->writes && supply->visible > wait_list->claimed;
}

static void serve(struct wait_list *wait_list, const struct poll_supply *supply)
{
    while (!list_is_empty(&wait_list->polls) && has_unclaimed(wait_list, supply)) {
        struct poll *poll = list_entry(wait_list->polls.next, struct poll, link);

        if (poll->call->is_abandoned && poll->call->is_abandoned(poll->call)) {
            answer_empty(poll);
            continue;
        }
        wait_list->writes++;
        wait_list->claimed += poll->terms.wanted;
        submit(poll, true);
        poll->wait_list = wait_list;
    }
    if (supply->ready > 0)
        return;
    list_each (link, &wait_list->short_polls) {
        struct poll *poll = list_entry(link, struct poll, short_link);

        if (poll->is_confirmed)
            answer_empty(poll);
        else
            submit(poll, false);
    }
}

/* The queue was deleted, so its polls look up the name again. */
static void requeue_all(struct polls *polls, struct wait_list *wait_list)
{
    list_each (link, &wait_list->polls) {
        unlink_poll(list_entry(link, struct poll, link));
        list_append(&polls->arrived, link);
    }
}

static int check_wait_list(struct core *core, struct wait_list *wait_list)
{
    struct poll_supply supply;
    int r = wait_list->source->count(core->turn.txn, &wait_list->queue, &supply);

    if (r < 0)
        return err_up(r);
    list_remove(&wait_list->dirty_link);
    if (r == 0)
        serve(wait_list, &supply);
    else
        requeue_all(&core->polls, wait_list);
    free_if_idle(wait_list);
    return 0;
}

/* ---- the turn */

void polls_init(struct polls *polls)
{
    list_init(&polls->arrived);
    list_init(&polls->dirty);
    for (size_t i = 0; i < POLL_BUCKETS; i++)
        list_init(&polls->wait_lists[i]);
    for (size_t i = 0; i < POLL_WAITS; i++)
        list_init(&polls->waits[i]);
}

void polls_wake(struct core *core, uint64_t queue_id, uint64_t index)
{
    struct wait_list *wait_list = find_wait_list(&core->polls, queue_id);

    if (wait_list)
        mark_dirty(&core->polls, wait_list);
    core->polls.notify_index = index;
}

void polls_wake_all(struct core *core)
{
    for (size_t i = 0; i < POLL_BUCKETS; i++)
        list_each (link, &core->polls.wait_lists[i])
            mark_dirty(&core->polls, list_entry(link, struct wait_list, link));
}

/* Otherwise followers would only learn of the commit with the next heartbeat, and their polls would
 * wait until then. */
static void notify_followers(struct core *core)
{
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);

    for (size_t i = 0; i < count; i++)
        raft_node_notify_commit(core->turn.raft, members[i].id, core->polls.notify_index);
    core->polls.notify_index = 0;
}

/* A poll whose step is in the core is answered when the step returns. */
static void expire(struct core *core)
{
    for (size_t i = 0; i < POLL_WAITS; i++) {
        list_each (link, &core->polls.waits[i]) {
            struct poll *poll = list_entry(link, struct poll, timer);
            struct wait_list *wait_list = poll->wait_list;

            if (poll->until_ms > core->turn.now_ms)
                break;
            list_remove(link);
            if (list_is_empty(&poll->link))
                continue;
            answer_empty(poll);
            if (wait_list)
                free_if_idle(wait_list);
        }
    }
}

static void fail_all(struct list *polls)
{
    list_each (link, polls)
        fail(list_entry(link, struct poll, link));
}

int polls_turn(struct core *core)
{
    struct polls *polls = &core->polls;
    int r = 0;

    if (polls->notify_index != 0)
        notify_followers(core);
    while (r == 0 && !list_is_empty(&polls->arrived))
        r = route_poll(list_entry(polls->arrived.next, struct poll, link));
    while (r == 0 && !list_is_empty(&polls->dirty))
        r = check_wait_list(core, list_entry(polls->dirty.next, struct wait_list, dirty_link));
    if (r == 0)
        expire(core);
    return err_up(r);
}

void polls_shut_turn(struct core *core)
{
    fail_all(&core->polls.arrived);
    expire(core);
}

uint64_t polls_deadline(const struct core *core)
{
    const struct polls *polls = &core->polls;
    uint64_t at = UINT64_MAX;

    if (!list_is_empty(&polls->arrived) || (core->turn.raft && !list_is_empty(&polls->dirty)))
        return core->turn.now_ms;
    for (size_t i = 0; i < POLL_WAITS; i++) {
        const struct list *waits = &polls->waits[i];

        if (!list_is_empty(waits) && list_entry(waits->next, struct poll, timer)->until_ms < at)
            at = list_entry(waits->next, struct poll, timer)->until_ms;
    }
    return at;
}

void polls_take_empty(struct core *core, struct empty_receives *out)
{
    pthread_mutex_lock(&core->status_lock);
    *out = core->polls.empty;
    core->polls.empty = (struct empty_receives){0};
    pthread_mutex_unlock(&core->status_lock);
}

void polls_stop(struct core *core)
{
    struct empty_receives empty;

    polls_take_empty(core, &empty);
    empty_receives_fini(&empty);
    fail_all(&core->polls.arrived);
    for (size_t i = 0; i < POLL_BUCKETS; i++) {
        list_each (link, &core->polls.wait_lists[i]) {
            struct wait_list *wait_list = list_entry(link, struct wait_list, link);

            fail_all(&wait_list->polls);
            free_if_idle(wait_list);
        }
    }
}
