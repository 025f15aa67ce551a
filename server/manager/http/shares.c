/*
 * Gives each caller a fair share of the API: estimates what a request will cost, and suspends
 * costly ones until their caller's budget (budget.h) has room. That happens after authentication,
 * so that nobody can use up another's budget, and before parsing, which is most of the cost.
 *
 * A caller with a backlog would still keep the managers' CPUs and links busy all the time. So while
 * others use this manager too, a pause follows each of its costly requests.
 */
#include <sys/param.h>

#include "server/api/operator/api.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/consensus/core/calls.h"
#include "server/manager/core_loop.h"
#include "server/manager/http/http_internal.h"
#include "server/system/clock.h"

enum {
    FREE_COST = BUDGET_COST / 16,      /* Cheaper requests claim nothing. */
    GZIP_COST = BUDGET_COST / 4,       /* Of a body whose size is not known yet. */
    SEARCH_COST = BUDGET_COST / 2,     /* Of a read at all managers, which can take a second. */
    COST_PER_US = BUDGET_COST / 32000, /* Of CPU time for rendering a response. */
    BRIEF_US = 250,      /* Renders are timed to this precision, which is far below FREE_COST. */
    CONTENDED_MS = 2000, /* How long a request of a second caller makes the API count as shared. */
    BACKLOG_MS = 250,    /* A shorter wait is that of a burst, such as a dashboard's queries. */
    PAUSE_FACTOR = 3,    /* Times the duration of the request before the pause. */
    PAUSE_MAX_MS = 1000, /* Well below CALLS_WAIT_MS, after which a waiting write is refused. */
};

/* Each user, role or key has a share of each API. */
static uint64_t caller_of(const struct http_exchange *exchange, const struct operation *operation)
{
    scope(text_free) char *name =
        mem_format("%s %u %s", operation->api ? operation->api->service : "",
                   (unsigned)exchange->caller.kind, exchange->caller.name);

    return text_hash(name) | 1;
}

struct fair_item share_of(const struct http_exchange *exchange, const struct operation *operation,
                          const ProtobufCMessage *write)
{
    return (struct fair_item){
        .caller = caller_of(exchange, operation),
        .bytes = write ? protobuf_c_message_get_packed_size(write) : 0,
        .is_urgent = operation->api == &operator_api,
    };
}

/* ---- costs */

/* Requests of the same caller and operation share a slot, and so may unrelated ones. */
static atomic_uint *render_cost(const struct http_exchange *exchange)
{
    const uint64_t hash = exchange->claim.caller / 2 + exchange->fingerprint.hashes[BY_ACTION];

    return &exchange->api->render_costs[hash % RENDER_COSTS];
}

/* Reading a thread's CPU time is a system call, so renders in quick succession share one reading,
 * and a brief one counts its elapsed time instead. */
static _Thread_local struct {
    uint64_t at_us, cpu_us;
} cpu_reading;

uint64_t share_begin_render(void)
{
    const uint64_t now_us = clock_read_us(CLOCK_MONOTONIC);

    if (now_us - cpu_reading.at_us > BRIEF_US) {
        cpu_reading.at_us = now_us;
        cpu_reading.cpu_us = clock_read_us(CLOCK_THREAD_CPUTIME_ID);
    }
    return now_us;
}

static uint64_t render_cpu_us(uint64_t began_us)
{
    const uint64_t elapsed_us = clock_read_us(CLOCK_MONOTONIC) - began_us;

    return elapsed_us <= BRIEF_US ? elapsed_us
                                  : clock_read_us(CLOCK_THREAD_CPUTIME_ID) - cpu_reading.cpu_us;
}

/* The estimate falls slowly, so that cheap requests do not hide the costly ones among them. */
void share_count_render(const struct http_exchange *exchange, uint64_t began_us)
{
    const uint64_t cpu_us = render_cpu_us(began_us);
    atomic_uint *slot = render_cost(exchange);
    /* The managers do not report their CPU time, so the wait for them stands in for it. */
    const uint64_t waited_ms = operation_fans_out(exchange->operation)
                                   ? core_loop_now_ms() - exchange->pending->submitted_ms
                                   : 0;
    const unsigned cost = (unsigned)MIN((cpu_us + waited_ms * 1000) * COST_PER_US, BUDGET_COST);

    *slot = MAX(cost, *slot / 8 * 7);
}

static size_t cost_of(const struct http_exchange *exchange, bool is_zipped)
{
    const struct operation *operation = exchange->operation;

    if (operation->polls) /* It would hold its claim while it only waits. */
        return 0;
    if (operation->kind == OPERATION_READS_LOCAL)
        return MAX(SEARCH_COST, *render_cost(exchange));
    return (is_zipped ? GZIP_COST : exchange->content.len) +
           (operation_reads(operation) ? *render_cost(exchange) : 0);
}

/* ---- pauses */

/* With a single caller this writes nothing, so the threads share no cache line that changes. */
static void note_caller(struct api *api, const struct caller *caller)
{
    const uint64_t identity = text_hash(caller->name) + caller->kind;

    if (api->last_caller == identity)
        return;
    if (atomic_exchange(&api->last_caller, identity) != 0)
        api->contended_until_ms = core_loop_now_ms() + CONTENDED_MS;
}

/* Resume the caller's requests that need not wait any longer. Call with api->lock held, which this
 * releases. */
static void resume_and_unlock(struct api *api, uint64_t caller)
{
    struct claim *decided;
    struct list ready;

    list_init(&ready);
    while ((decided = budgets_decide(&api->budgets, caller, core_loop_now_ms()))) {
        struct http_exchange *next = list_entry(decided, struct http_exchange, claim);

        next->state = EXCHANGE_DECIDED;
        next->granted_ms = core_loop_now_ms();
        list_append(&ready, &next->link);
        api->resuming++;
    }
    pthread_mutex_unlock(&api->lock);
    exchanges_resume(api, &ready);
}

static void *end_pauses(void *context)
{
    struct api *api = context;

    pthread_mutex_lock(&api->lock);
    while (!api->closing) {
        const uint64_t now_ms = core_loop_now_ms();
        uint64_t caller = 0, end_ms = budgets_next_pause_end(&api->budgets, &caller);

        if (!end_ms) {
            pthread_cond_wait(&api->paused, &api->lock);
        } else if (now_ms < end_ms) {
            const struct timespec deadline = clock_deadline(end_ms - now_ms);

            pthread_cond_clockwait(&api->paused, &api->lock, CLOCK_MONOTONIC, &deadline);
        } else {
            resume_and_unlock(api, caller);
            pthread_mutex_lock(&api->lock);
        }
    }
    pthread_mutex_unlock(&api->lock);
    return NULL;
}

/* Call with api->lock held. Most managers never need the thread, so it starts on demand. */
static void pause_caller(const struct http_exchange *exchange)
{
    struct api *api = exchange->api;
    const uint64_t now_ms = core_loop_now_ms();
    const uint64_t pause_ms = MIN(PAUSE_FACTOR * (now_ms - exchange->granted_ms), PAUSE_MAX_MS);

    if (now_ms >= api->contended_until_ms ||
        exchange->granted_ms < exchange->claimed_ms + BACKLOG_MS ||
        list_is_empty(&api->budgets.waiting))
        return;
    if (!api->has_pause_thread)
        api->has_pause_thread = pthread_create(&api->pause_thread, NULL, end_pauses, api) == 0;
    if (api->has_pause_thread &&
        budgets_pause(&api->budgets, exchange->claim.caller, now_ms + pause_ms))
        pthread_cond_signal(&api->paused);
}

/* ---- claims */

enum claim_state share_claim(struct http_exchange *exchange, bool is_zipped)
{
    struct api *api = exchange->api;
    struct claim *claim = &exchange->claim;
    const bool fans_out = operation_fans_out(exchange->operation);
    enum claim_state state;

    /* Queries to all managers have a budget of their own, since a dead manager makes them slow. */
    claim->caller = caller_of(exchange, exchange->operation) - fans_out;
    claim->cost = cost_of(exchange, is_zipped);
    note_caller(api, &exchange->caller);
    if (claim->cost < FREE_COST)
        return CLAIM_NONE;
    claim->bytes = exchange->body.len;
    exchange->claimed_ms = exchange->granted_ms = core_loop_now_ms();
    claim->until_ms = exchange->claimed_ms + (fans_out ? INQUIRY_WAIT_MS : CALLS_WAIT_MS);
    pthread_mutex_lock(&api->lock);
    if (!api->closing)
        budgets_claim(&api->budgets, claim);
    state = claim->state;
    if (state == CLAIM_WAITING) {
        exchange->state = EXCHANGE_QUEUED;
        MHD_suspend_connection(exchange->connection);
    }
    pthread_mutex_unlock(&api->lock);
    return state;
}

void share_release(struct http_exchange *exchange)
{
    struct api *api = exchange->api;

    if (exchange->claim.state != CLAIM_GRANTED)
        return;
    pthread_mutex_lock(&api->lock);
    budgets_release(&exchange->claim);
    pause_caller(exchange);
    resume_and_unlock(api, exchange->claim.caller);
}

void shares_detach_waiting(struct api *api)
{
    list_each (link, &api->budgets.waiting) {
        struct http_exchange *exchange = list_entry(link, struct http_exchange, claim.link);

        budgets_release(&exchange->claim);
        exchange->state = EXCHANGE_DETACHED;
        MHD_resume_connection(exchange->connection);
    }
}

void shares_stop(struct api *api)
{
    pthread_cond_signal(&api->paused);
    if (api->has_pause_thread)
        pthread_join(api->pause_thread, NULL);
}
