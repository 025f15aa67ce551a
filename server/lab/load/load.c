#include "server/lab/load/load.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/channel_unverified.h"
#include "server/system/clock.h"
#include "server/worker/balancer/haproxy/proxy_file.h"

enum {
    SECOND_US = 1000 * 1000,
    TICK_US = 10 * 1000, /* Maximum interval between two iterations of the thread's loop. */
    BATCH = 64,   /* Maximum number of requests started, and of events handled, per iteration. */
    ATTEMPTS = 4, /* The same number as a load balancer makes. */
    REDIRECTS_MAX = 5,
};

/* A request in flight. */
struct pending_request {
    struct list link;
    uint64_t due_us, sent_us, deadline_us;
    size_t turn;
    unsigned attempts;
    struct channel channel; /* Closed between attempts. */
    /* Copied, because the plan may change before the connection is established. For a request that
     * goes directly to a task, only the address and the path are set. */
    struct service_entry to;
    bool is_direct;
    uint8_t path; /* As in struct load_stats_request. */
    unsigned redirects;
    bool is_retried;                    /* One of its responses took more than one attempt. */
    const struct load_request *request; /* As in the plan. */
    size_t matched_len;                 /* How much of the expected TCP response has arrived. */
    bool is_sent;
    struct response_parser answer;
};

struct load {
    struct load_options options;
    uv_thread_t thread;
    /* A timerfd, because libuv's millisecond resolution would show up as latency. */
    int epoll_fd, timer_fd;
    int wake_fd; /* An eventfd that signals a new plan. */

    uv_mutex_t mutex; /* Guards this group of fields. */
    struct load_plan next_plan;
    uint64_t next_plan_us; /* When next_plan takes effect; 0 if none is pending. */
    bool stopping;
    uint64_t done_until_us;
    struct load_stats stats;

    /* Used only by the load's thread. */
    struct ssl_ctx_st *tls; /* NULL until it is needed. */
    struct load_plan plan;
    uint64_t plan_start_us; /* When the plan's first request was due. */
    uint64_t started_count; /* Number of requests started under this plan. */
    uint64_t last_poll_us;  /* When the previous iteration called epoll_wait(). */
    size_t turn;
    struct list in_flight; /* Earliest first. */
    size_t in_flight_count;
};

uint64_t load_now_us(const struct load *load)
{
    return clock_read_us(CLOCK_MONOTONIC) - (uint64_t)load->options.start_ms * 1000;
}

/* ---- one request */

/* A child that another thread is starting has a copy of the socket until its exec, so close() alone
 * may leave it in the epoll set. */
static void disconnect(const struct load *load, struct pending_request *pending_request)
{
    if (pending_request->channel.fd >= 0)
        epoll_ctl(load->epoll_fd, EPOLL_CTL_DEL, pending_request->channel.fd, NULL);
    channel_close(&pending_request->channel);
    pending_request->is_sent = false;
    response_parser_fini(&pending_request->answer);
}

static void free_request(struct load *load, struct pending_request *pending_request)
{
    disconnect(load, pending_request);
    list_remove(&pending_request->link);
    load->in_flight_count--;
    free(pending_request);
}

static void finish(struct load *load, struct pending_request *pending_request,
                   enum load_stats_outcome outcome)
{
    uint64_t took_us = load_now_us(load) - pending_request->due_us;
    uint64_t late_ms = (pending_request->sent_us - pending_request->due_us) / 1000;
    const struct load_stats_request request = {
        .due_us = pending_request->due_us,
        .latency_us = took_us < UINT32_MAX ? (uint32_t)took_us : UINT32_MAX,
        .late_ms = late_ms < UINT16_MAX ? (uint16_t)late_ms : UINT16_MAX,
        .outcome = (uint8_t)outcome,
        .path = pending_request->path,
    };

    free_request(load, pending_request);
    uv_mutex_lock(&load->mutex);
    load_stats_add(&load->stats, request);
    uv_mutex_unlock(&load->mutex);
}

/* Set the address for the next attempt, and return the number of addresses. */
static size_t aim(const struct load *load, struct pending_request *pending_request)
{
    struct service_entry *to = &pending_request->to;
    struct sockaddr_in picked = {0};
    size_t count;

    if (!pending_request->is_direct && !to->is_contested)
        return 1;
    count = load->options.pick_address(load->options.owner,
                                       pending_request->turn + pending_request->attempts, &picked);
    if (pending_request->is_direct)
        to->address = picked;
    else
        to->address.sin_addr = picked.sin_addr;
    return count;
}

/* Connect to the next untried address, or finish the request if none is left. */
static void attempt(struct load *load, struct pending_request *pending_request)
{
    struct epoll_event event = {.events = EPOLLOUT, .data.ptr = pending_request};
    const struct sockaddr_in *to = &pending_request->to.address;

    for (;;) {
        size_t count = aim(load, pending_request);
        int fd, r;

        disconnect(load, pending_request);
        if (pending_request->attempts >= count || pending_request->attempts == ATTEMPTS) {
            finish(load, pending_request, LOAD_STATS_REFUSED);
            return;
        }
        pending_request->attempts++;
        fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        pending_request->channel.fd = fd;
        r = fd < 0 ? -1 : connect(fd, to, sizeof *to);
        if (fd < 0 || (r < 0 && errno == EADDRNOTAVAIL))
            break;
        if (r < 0 && errno != EINPROGRESS)
            continue;
        if (epoll_ctl(load->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0)
            return;
        break;
    }
    finish(load, pending_request, LOAD_STATS_UNSENT);
}

static const char *method_of(const struct load_request *request)
{
    if (request && *request->method)
        return request->method;
    return request && request->body.len > 0 ? "POST" : "GET";
}

static void format_head(const struct load *load, const struct pending_request *pending_request,
                        struct buffer *out)
{
    static const struct load_request plain;
    const struct load_request *request =
        pending_request->request ? pending_request->request : &plain;
    const char *method = method_of(request);
    uint64_t first_key = load->options.first_key;

    if (first_key > 0)
        buffer_append_format(out, "PUT /%" PRIu64 " HTTP/1.1\r\n",
                             first_key + pending_request->due_us);
    else
        buffer_append_format(out, "%s %s HTTP/1.1\r\n", method, pending_request->to.path);
    entry_append_headers(&pending_request->to, !request->has_host, out);
    if (first_key > 0 || request->body.len > 0 || strcmp(method, "GET") != 0)
        buffer_append_format(out, "Content-Length: %zu\r\n", request->body.len);
    buffer_append(out, request->headers.base, request->headers.len);
    buffer_append_text(out, "\r\n");
}

static enum load_stats_outcome success_of(const struct pending_request *pending_request)
{
    return pending_request->attempts > 1 || pending_request->is_retried ? LOAD_STATS_RETRIED
                                                                        : LOAD_STATS_FIRST_TRY;
}

/* If this thread was stalled since the last iteration, count the request as sent only now. */
static void note_lateness(const struct load *load, struct pending_request *pending_request)
{
    uint64_t stalled_us = load_now_us(load) - (pending_request->sent_us > load->last_poll_us
                                                   ? pending_request->sent_us
                                                   : load->last_poll_us);

    if (stalled_us <= LOAD_STATS_LATE_MS * UINT64_C(1000))
        return;
    pending_request->sent_us += stalled_us;
    pending_request->deadline_us += stalled_us;
}

/* A new socket's buffer has space for all of the request. */
static void send_request(struct load *load, struct pending_request *pending_request)
{
    const struct load_request *request = pending_request->request;
    scope(buffer_fini) struct buffer bytes = {0};

    if (!load_is_tcp(request))
        format_head(load, pending_request, &bytes);
    if (request)
        buffer_append(&bytes, request->body.base, request->body.len);
    pending_request->is_sent = true;
    pending_request->answer.accepts_chunks = pending_request->answer.drops_body = true;
    if (channel_send(&pending_request->channel, (struct bytes){bytes.base, bytes.len}, 0) < 0)
        attempt(load, pending_request);
    else if (load_is_tcp(request) && bytes.len + request->expected.len == 0)
        finish(load, pending_request, success_of(pending_request));
    else
        note_lateness(load, pending_request);
}

static void continue_opening(struct load *load, struct pending_request *pending_request)
{
    const struct service_entry *to = &pending_request->to;
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = pending_request};
    int r;

    if (to->is_tls && !load->tls)
        load->tls = channel_unverified_new();
    r = channel_open_unverified(&pending_request->channel, to->is_tls ? load->tls : NULL, to->host);
    if (r < 0)
        attempt(load, pending_request);
    else if (epoll_ctl(load->epoll_fd, EPOLL_CTL_MOD, pending_request->channel.fd, &event) < 0)
        finish(load, pending_request, LOAD_STATS_UNSENT);
    else if (r == CHANNEL_WAIT)
        note_lateness(load, pending_request);
    else
        send_request(load, pending_request);
}

static bool follows_redirect(struct pending_request *pending_request)
{
    return strcmp(method_of(pending_request->request), "GET") == 0 &&
           pending_request->redirects++ < REDIRECTS_MAX &&
           entry_follow(&pending_request->to, &pending_request->answer);
}

/* A request that the load balancer's weights gave to another service is not this one's to count.
 * Only the load balancer's own responses lack PROXY_RETRIES. */
static void judge_response(struct load *load, struct pending_request *pending_request)
{
    const struct response_parser *answer = &pending_request->answer;
    const char *retries = response_parser_header(answer, PROXY_RETRIES);
    enum entry_source source = entry_source_of(&pending_request->to, answer);

    pending_request->is_retried |= pending_request->attempts > 1 || (retries && *retries == '+');
    if (source == ENTRY_FROM_SIBLING) {
        free_request(load, pending_request);
    } else if (answer->status >= 400) {
        finish(load, pending_request, LOAD_STATS_ERROR);
    } else if (source == ENTRY_FROM_SERVICE) {
        finish(load, pending_request, success_of(pending_request));
    } else if (!retries && follows_redirect(pending_request)) {
        pending_request->attempts = 0;
        attempt(load, pending_request);
    } else {
        finish(load, pending_request, LOAD_STATS_MISROUTED);
    }
}

static void match_response(struct load *load, struct pending_request *pending_request,
                           const char *bytes, size_t len)
{
    const struct buffer *expected = &pending_request->request->expected;
    size_t left = expected->len - pending_request->matched_len;

    if (left > 0 &&
        memcmp(bytes, expected->base + pending_request->matched_len, len < left ? len : left) != 0)
        finish(load, pending_request, LOAD_STATS_ERROR);
    else if (len >= left)
        finish(load, pending_request, success_of(pending_request));
    else
        pending_request->matched_len += len;
}

static void read_response(struct load *load, struct pending_request *pending_request)
{
    const struct load_request *request = pending_request->request;
    struct response_parser *answer = &pending_request->answer;
    scope(buffer_fini) struct buffer bytes = {0};
    int r = channel_receive(&pending_request->channel, &bytes);

    if (r == CHANNEL_WAIT)
        return;
    if (r == 0 && load_is_tcp(request)) {
        match_response(load, pending_request, buffer_text(&bytes), bytes.len);
        return;
    }
    if (r != 0 && !request && answer->bytes.len + answer->interim_len == 0) {
        attempt(load, pending_request);
        return;
    }
    if (r >= 0)
        r = r == 0 ? response_parser_feed(answer, bytes.base, bytes.len)
                   : response_parser_end(answer);
    if (strcmp(method_of(request), "HEAD") == 0 && answer->head_len > 0)
        r = 0;
    if (r == 0)
        judge_response(load, pending_request);
    else if (r != RESPONSE_PARTIAL)
        finish(load, pending_request, LOAD_STATS_REFUSED);
}

/* ---- the thread */

static struct pending_request *earliest(const struct load *load)
{
    return list_is_empty(&load->in_flight)
               ? NULL
               : list_entry(load->in_flight.next, struct pending_request, link);
}

static uint64_t next_due_us(const struct load *load)
{
    return load->plan.rate ? load->plan_start_us + load->started_count * SECOND_US / load->plan.rate
                           : UINT64_MAX;
}

/* Each address gets every path, even if there are as many of the one as of the other. */
static void choose_destination(struct load *load, struct pending_request *pending_request)
{
    const struct load_plan *plan = &load->plan;
    size_t count = load_path_count(plan);

    pending_request->to = plan->entry;
    pending_request->is_direct = !entry_exists(&plan->entry);
    pending_request->path = (uint8_t)(count > 0 ? load->started_count % count : 0);
    pending_request->turn = count > 1 ? load->started_count / count : load->turn++;
    if (count > 0)
        memcpy(pending_request->to.path, plan->paths[pending_request->path], LOAD_PATH_SIZE);
    else if (pending_request->is_direct)
        memcpy(pending_request->to.path, "/", sizeof "/");
}

static void start_due_requests(struct load *load, uint64_t until_us)
{
    for (int i = 0; i < BATCH && next_due_us(load) < until_us; i++) {
        struct pending_request *pending_request = mem_new(struct pending_request);

        pending_request->due_us = next_due_us(load);
        pending_request->sent_us = load_now_us(load);
        pending_request->deadline_us =
            pending_request->sent_us + load->plan.timeout_ms * UINT64_C(1000);
        pending_request->channel = CHANNEL_CLOSED;
        pending_request->request = load->plan.request;
        choose_destination(load, pending_request);
        list_append(&load->in_flight, &pending_request->link);
        load->started_count++;
        if (++load->in_flight_count > LOAD_IN_FLIGHT_MAX)
            finish(load, pending_request, LOAD_STATS_UNSENT);
        else
            attempt(load, pending_request);
    }
}

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void set_timer(const struct load *load)
{
    const struct pending_request *first = earliest(load);
    uint64_t us = earlier(earlier(next_due_us(load), first ? first->deadline_us : UINT64_MAX),
                          load_now_us(load) + TICK_US) +
                  (uint64_t)load->options.start_ms * 1000;
    const struct itimerspec when = {
        .it_value = {(time_t)(us / SECOND_US), (long)(us % SECOND_US) * 1000}};

    timerfd_settime(load->timer_fd, TFD_TIMER_ABSTIME, &when, NULL);
}

/* Wait for events and handle them. A request counts as hung only if an epoll_wait() that started
 * after its deadline had nothing for it, so a stall of this thread is not blamed on the service.
 * Returns whether more events may be waiting. */
static bool await_events(struct load *load)
{
    struct epoll_event events[BATCH];
    uint64_t polled_us = load_now_us(load);
    int count;

    set_timer(load);
    count = epoll_wait(load->epoll_fd, events, BATCH, -1);
    for (int i = 0; i < count; i++) {
        struct pending_request *pending_request = events[i].data.ptr;

        if (pending_request && pending_request->is_sent)
            read_response(load, pending_request);
        else if (pending_request)
            continue_opening(load, pending_request);
    }
    load->last_poll_us = polled_us;
    if (count < 0 || count == BATCH)
        return true;
    list_each (link, &load->in_flight) {
        struct pending_request *pending_request = list_entry(link, struct pending_request, link);

        if (pending_request->deadline_us <= polled_us)
            finish(load, pending_request, LOAD_STATS_HUNG);
        else if (pending_request->due_us >= load->plan_start_us &&
                 pending_request->due_us + load->plan.timeout_ms * UINT64_C(1000) > polled_us)
            break; /* The rest have the same timeout, and were due later. */
    }
    return false;
}

/* Exchange state with the owner's thread. Returns false if the thread must stop. Requests due
 * before *out_until_us are sent under the current plan; a new plan starts only after that. */
static bool sync_with_owner(struct load *load, uint64_t *out_until_us)
{
    const struct pending_request *first = earliest(load);
    bool keep_running;

    uv_mutex_lock(&load->mutex);
    if (load->next_plan_us > 0 && next_due_us(load) >= load->next_plan_us) {
        load->plan = load->next_plan;
        load->plan_start_us = load->next_plan_us;
        load->started_count = 0;
        load->next_plan_us = 0;
    }
    *out_until_us = load->next_plan_us > 0 ? load->next_plan_us : load_now_us(load) + 1;
    load->done_until_us = first ? first->due_us : earlier(*out_until_us, next_due_us(load));
    keep_running = !load->stopping;
    uv_mutex_unlock(&load->mutex);
    return keep_running;
}

/* A thread that lacks CPU finishes its requests before it starts more. Otherwise their handshakes
 * would take turns with ever more new ones, and none would finish or time out. */
static void run(void *context)
{
    struct load *load = context;
    bool is_behind = false;
    uint64_t until_us;

    while (sync_with_owner(load, &until_us)) {
        if (!is_behind)
            start_due_requests(load, until_us);
        is_behind = await_events(load);
    }
    list_each (link, &load->in_flight)
        free_request(load, list_entry(link, struct pending_request, link));
}

/* ---- public interface */

void load_request_free(struct load_request *request)
{
    if (!request)
        return;
    buffer_fini(&request->headers);
    buffer_fini(&request->body);
    buffer_fini(&request->expected);
    free(request);
}

size_t load_path_count(const struct load_plan *plan)
{
    size_t count = 0;

    while (count < LOAD_PATHS_MAX && *plan->paths[count])
        count++;
    return count;
}

static void free_load(struct load *load)
{
    channel_unverified_free(load->tls);
    if (load->wake_fd >= 0)
        close(load->wake_fd);
    if (load->timer_fd >= 0)
        close(load->timer_fd);
    if (load->epoll_fd >= 0)
        close(load->epoll_fd);
    free(load);
}

int load_open(const struct load_options *options, struct load **out)
{
    struct load *load = mem_new(struct load);
    struct epoll_event event = {.events = EPOLLIN};
    /* Edge-triggered, so the eventfd never has to be read. */
    struct epoll_event wake_event = {.events = EPOLLIN | EPOLLET};

    load->options = *options;
    load->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    load->timer_fd = load->epoll_fd < 0 ? -1 : timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    load->wake_fd = load->timer_fd < 0 ? -1 : eventfd(0, EFD_CLOEXEC);
    if (load->wake_fd < 0 || epoll_ctl(load->epoll_fd, EPOLL_CTL_ADD, load->timer_fd, &event) < 0 ||
        epoll_ctl(load->epoll_fd, EPOLL_CTL_ADD, load->wake_fd, &wake_event) < 0) {
        int r = err_new(-errno);

        free_load(load);
        return r;
    }
    list_init(&load->in_flight);
    must_succeed(uv_mutex_init(&load->mutex));
    must_succeed(uv_thread_create(&load->thread, run, load));
    *out = load;
    return 0;
}

void load_close(struct load *load, struct load_stats *out)
{
    uv_mutex_lock(&load->mutex);
    load->stopping = true;
    uv_mutex_unlock(&load->mutex);
    must_succeed(uv_thread_join(&load->thread));
    uv_mutex_destroy(&load->mutex);
    *out = load->stats;
    free_load(load);
}

uint64_t load_set_plan(struct load *load, const struct load_plan *plan)
{
    uint64_t from_us;

    uv_mutex_lock(&load->mutex);
    while (load->next_plan_us > 0) {
        uv_mutex_unlock(&load->mutex);
        uv_sleep(1);
        uv_mutex_lock(&load->mutex);
    }
    load->next_plan = *plan;
    from_us = load->next_plan_us = load_now_us(load) + 1;
    uv_mutex_unlock(&load->mutex);
    eventfd_write(load->wake_fd, 1);
    return from_us;
}

bool load_is_done_until(struct load *load, uint64_t until_us)
{
    bool is_done;

    uv_mutex_lock(&load->mutex);
    is_done = load->done_until_us >= until_us;
    uv_mutex_unlock(&load->mutex);
    return is_done;
}

struct load_stats load_copy_stats(struct load *load)
{
    struct load_stats copy;

    uv_mutex_lock(&load->mutex);
    copy = load->stats;
    copy.requests = mem_copy(copy.requests, copy.count * sizeof *copy.requests);
    uv_mutex_unlock(&load->mutex);
    copy.capacity = copy.count;
    return copy;
}
