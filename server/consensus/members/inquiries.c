#include "server/consensus/members/inquiries.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/api.h"
#include "server/base/crc32c.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/quarantine.h"
#include "server/net/queue.h"
#include "server/system/log.h"

enum {
    WAITING_MAX = 2 * LIMIT_API_CONNECTIONS, /* Clients cannot reach this. */
    CONNECTED_MAX = 2 * LIMIT_MANAGERS,
    /* The most that well-behaved managers request. */
    ANSWERS_AT_ONCE = INQUIRIES_AT_ONCE * LIMIT_MANAGERS,
};

struct inquiries {
    struct inquiries_config config;
    uv_loop_t *loop;
    uv_timer_t timer;
    struct queue *queue;
    unsigned references; /* Handles and jobs that must end before this is freed. */
    bool closing;

    struct member members[LIMIT_MANAGERS];
    bool is_silent[LIMIT_MANAGERS]; /* For each member, as in inquiry.skips_silent. */
    size_t member_count;
    uint64_t connected[CONNECTED_MAX]; /* Connected peers that support inquiries. */
    size_t connected_count;

    struct fair_queue waiting;
    struct list running; /* In order of deadline. */
    size_t running_count;
    uint64_t last_number;
    unsigned job_count;
};

/* A response that this manager is computing. */
struct answer_job {
    uv_work_t work;
    struct inquiries *inquiries;
    uint64_t from, number; /* The sender and its inquiry number. */
    char *action;
    uint64_t at_ms;
    struct buffer request, response;
    int r;
};

void inquiry_fini(struct inquiry *inquiry)
{
    for (size_t i = 0; i < inquiry->part_count; i++)
        buffer_fini(&inquiry->parts[i].response);
    inquiry->part_count = 0;
}

static void release(struct inquiries *inquiries)
{
    if (--inquiries->references > 0)
        return;
    queue_free(inquiries->queue);
    free(inquiries);
}

/* ---- frames */

static void send_frame(struct inquiries *inquiries, uint64_t to, Peer__PeerFrame *frame)
{
    scope(buffer_fini) struct buffer packed = {0};

    frame->from = inquiries->config.self;
    peer__peer_frame__pack(frame, buffer_extend(&packed, peer__peer_frame__get_packed_size(frame)));
    inquiries->config.send(inquiries->config.context, to, (struct bytes){packed.base, packed.len});
}

static ProtobufCBinaryData binary(struct bytes bytes)
{
    return (ProtobufCBinaryData){bytes.len, (uint8_t *)(uintptr_t)bytes.base};
}

static void send_inquiry(struct inquiries *inquiries, uint64_t to, const struct inquiry *inquiry)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Inquiry body = PEER__INQUIRY__INIT;

    body.number = inquiry->number;
    body.action = (char *)(uintptr_t)inquiry->query.action;
    body.request = binary(inquiry->query.request);
    body.at_ms = inquiry->query.at_ms;
    frame.body_case = PEER__PEER_FRAME__BODY_INQUIRY;
    frame.inquiry = &body;
    send_frame(inquiries, to, &frame);
}

static void send_finding(struct inquiries *inquiries, const struct answer_job *answer_job)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Finding body = PEER__FINDING__INIT;

    body.number = answer_job->number;
    body.failed = answer_job->r < 0;
    if (!body.failed)
        body.response = binary((struct bytes){answer_job->response.base, answer_job->response.len});
    frame.body_case = PEER__PEER_FRAME__BODY_FINDING;
    frame.finding = &body;
    send_frame(inquiries, answer_job->from, &frame);
}

/* ---- responding */

/* An inquiry does not name its client, so the widest group that is refused is one action. */
static struct fingerprint fingerprint_of(const struct peer_query *query)
{
    uint32_t action = crc32c(0, query->action, strlen(query->action));
    uint32_t content = crc32c(0, query->request.base, query->request.len);

    return (struct fingerprint){{action, action, action, content}, query->action, -1};
}

static void run_answer_job(uv_work_t *work)
{
    struct answer_job *answer_job = work->data;
    const struct inquiries_config *config = &answer_job->inquiries->config;
    const struct peer_query query = {.action = answer_job->action,
                                     .request = {answer_job->request.base, answer_job->request.len},
                                     .at_ms = answer_job->at_ms};
    const struct fingerprint fingerprint = fingerprint_of(&query);

    quarantine_enter(&fingerprint);
    answer_job->r = quarantine_refuses(&fingerprint)
                        ? -ECANCELED
                        : config->answer(config->context, &query, &answer_job->response);
    quarantine_leave();
    if (answer_job->r == 0 && answer_job->response.len > FINDING_BYTES)
        answer_job->r = -EMSGSIZE;
}

static void handle_finding(struct inquiries *inquiries, uint64_t from, uint64_t number, bool failed,
                           struct bytes response);

static void on_answer_job_done(uv_work_t *work, int status)
{
    struct answer_job *answer_job = work->data;
    struct inquiries *inquiries = answer_job->inquiries;

    (void)status;
    inquiries->job_count--;
    if (answer_job->r < 0 && answer_job->r != -ENOENT)
        log_warning("inquiry.failed action=%.64s error=\"%s\"", answer_job->action,
                    strerror(-answer_job->r));
    if (answer_job->from == inquiries->config.self)
        handle_finding(inquiries, answer_job->from, answer_job->number, answer_job->r < 0,
                       (struct bytes){answer_job->response.base, answer_job->response.len});
    else if (!inquiries->closing)
        send_finding(inquiries, answer_job);
    free(answer_job->action);
    buffer_fini(&answer_job->request);
    buffer_fini(&answer_job->response);
    free(answer_job);
    release(inquiries);
}

/* Copies `query`. An inquiry beyond ANSWERS_AT_ONCE is ignored. */
static void begin_answer(struct inquiries *inquiries, uint64_t from, uint64_t number,
                         const struct peer_query *query)
{
    struct answer_job *answer_job;

    if (inquiries->closing || inquiries->job_count == ANSWERS_AT_ONCE)
        return;
    answer_job = mem_new(struct answer_job);
    answer_job->inquiries = inquiries;
    answer_job->from = from;
    answer_job->number = number;
    answer_job->action = mem_string(query->action);
    answer_job->at_ms = query->at_ms;
    buffer_append(&answer_job->request, query->request.base, query->request.len);
    answer_job->work.data = answer_job;
    inquiries->job_count++;
    inquiries->references++;
    must_succeed(
        uv_queue_work(inquiries->loop, &answer_job->work, run_answer_job, on_answer_job_done));
}

/* ---- querying */

static bool is_connected(const struct inquiries *inquiries, uint64_t peer)
{
    for (size_t i = 0; i < inquiries->connected_count; i++)
        if (inquiries->connected[i] == peer)
            return true;
    return false;
}

static void set_silent(struct inquiries *inquiries, uint64_t manager, bool is_silent)
{
    for (size_t i = 0; i < inquiries->member_count; i++)
        if (inquiries->members[i].id == manager)
            inquiries->is_silent[i] = is_silent && manager != inquiries->config.self;
}

/* Query one manager, if possible. */
static void query_manager(struct inquiries *inquiries, const struct inquiry *inquiry,
                          struct inquiry_part *part)
{
    part->is_awaited = true;
    if (part->manager == inquiries->config.self)
        begin_answer(inquiries, part->manager, inquiry->number, &inquiry->query);
    else if (is_connected(inquiries, part->manager))
        send_inquiry(inquiries, part->manager, inquiry);
    else
        part->is_awaited = false;
}

/* Return the index of the n-th member after this manager, or SIZE_MAX if there is no other. */
static size_t find_successor(const struct inquiries *inquiries, size_t n)
{
    const size_t count = inquiries->member_count;

    for (size_t i = 0; i < count && count > 1; i++)
        if (inquiries->members[i].id == inquiries->config.self)
            return (i + 1 + (n - 1) % (count - 1)) % count;
    return SIZE_MAX;
}

static void begin_inquiry(struct inquiries *inquiries, struct inquiry *inquiry)
{
    inquiry->number = ++inquiries->last_number;
    inquiry->until_ms = uv_now(inquiries->loop) + INQUIRY_MS;
    inquiry->part_count = 0;
    for (size_t i = 0; i < inquiries->member_count; i++) {
        struct inquiry_part *part;

        if (inquiry->successor && i != find_successor(inquiries, inquiry->successor))
            continue;
        part = &inquiry->parts[inquiry->part_count++];
        *part = (struct inquiry_part){.manager = inquiries->members[i].id};
        memcpy(part->name, inquiries->members[i].name, sizeof part->name);
        query_manager(inquiries, inquiry, part);
        part->is_awaited &= !(inquiry->skips_silent && inquiries->is_silent[i]);
    }
    list_append(&inquiries->running, &inquiry->link);
    inquiries->running_count++;
}

static bool is_awaited(const struct inquiry *inquiry)
{
    size_t awaited = 0, answered = 0;

    for (size_t i = 0; i < inquiry->part_count; i++) {
        awaited += inquiry->parts[i].is_awaited;
        answered += inquiry->parts[i].has_answered;
    }
    return awaited > 0 && !(inquiry->is_broadcast && answered > inquiry->part_count / 2);
}

static void timed_out(uv_timer_t *timer);

/* Complete the inquiries that are answered or have timed out. */
static void complete_finished(struct inquiries *inquiries)
{
    list_each (link, &inquiries->running) {
        struct inquiry *inquiry = list_entry(link, struct inquiry, link);

        if (is_awaited(inquiry) && inquiry->until_ms > uv_now(inquiries->loop) &&
            !inquiries->closing)
            continue;
        for (size_t i = 0; i < inquiry->part_count && is_awaited(inquiry); i++)
            if (inquiry->parts[i].is_awaited)
                set_silent(inquiries, inquiry->parts[i].manager, true);
        list_remove(link);
        inquiries->running_count--;
        inquiry->done(inquiry);
    }
}

static void shed_one(struct inquiry *inquiry)
{
    inquiry->was_shed = true;
    inquiry->done(inquiry);
}

/* Only the sender decides, so that a throttled write is stored nowhere. */
static bool is_admitted(const struct inquiries_config *config, const struct inquiry *inquiry)
{
    return !inquiry->caller || !inquiry->is_broadcast || !config->admits ||
           config->admits(config->context, &inquiry->query);
}

/* Start or shed a waiting inquiry if there is capacity. */
static bool start_next(struct inquiries *inquiries)
{
    struct fair_item *next =
        inquiries->running_count < INQUIRIES_AT_ONCE ? fair_queue_take(&inquiries->waiting) : NULL;
    struct inquiry *inquiry;

    if (!next)
        return false;
    inquiry = list_entry(next, struct inquiry, share);
    if (is_admitted(&inquiries->config, inquiry))
        begin_inquiry(inquiries, inquiry);
    else
        shed_one(inquiry);
    return true;
}

static void shed(struct inquiries *inquiries, uint64_t now_ms)
{
    struct list items;

    list_init(&items);
    fair_queue_shed(&inquiries->waiting, now_ms, INQUIRY_WAIT_MS, INQUIRIES_WAITING_BYTES, &items);
    list_each (link, &items) {
        list_remove(link);
        shed_one(list_entry(link, struct inquiry, share.link));
    }
}

static void advance(struct inquiries *inquiries)
{
    uint64_t now_ms = uv_now(inquiries->loop), until_ms;

    do
        complete_finished(inquiries);
    while (start_next(inquiries));
    shed(inquiries, now_ms);
    if (inquiries->closing || list_is_empty(&inquiries->running))
        return;
    until_ms = list_entry(inquiries->running.next, struct inquiry, link)->until_ms;
    must_succeed(
        uv_timer_start(&inquiries->timer, timed_out, until_ms > now_ms ? until_ms - now_ms : 0, 0));
}

static void timed_out(uv_timer_t *timer)
{
    advance(timer->data);
}

static void on_submitted(void *context, struct list *items)
{
    struct inquiries *inquiries = context;

    list_each (link, items) {
        struct inquiry *inquiry = list_entry(link, struct inquiry, link);

        list_remove(link);
        inquiry->share =
            (struct fair_item){.caller = inquiry->caller, .bytes = inquiry->query.request.len};
        fair_queue_add(&inquiries->waiting, &inquiry->share, uv_now(inquiries->loop));
    }
    advance(inquiries);
}

bool inquiries_submit(struct inquiries *inquiries, struct inquiry *inquiry)
{
    list_init(&inquiry->link);
    return queue_push(inquiries->queue, &inquiry->link);
}

/* ---- responses from other managers */

static struct inquiry_part *find_part(struct inquiry *inquiry, uint64_t manager)
{
    for (size_t i = 0; i < inquiry->part_count; i++)
        if (inquiry->parts[i].manager == manager && inquiry->parts[i].is_awaited)
            return &inquiry->parts[i];
    return NULL;
}

static void handle_finding(struct inquiries *inquiries, uint64_t from, uint64_t number, bool failed,
                           struct bytes response)
{
    set_silent(inquiries, from, false);
    list_each (link, &inquiries->running) {
        struct inquiry *inquiry = list_entry(link, struct inquiry, link);
        struct inquiry_part *part = inquiry->number == number ? find_part(inquiry, from) : NULL;

        if (!part)
            continue;
        part->is_awaited = false;
        part->has_answered = !failed;
        if (!failed)
            buffer_append(&part->response, response.base, response.len);
    }
    advance(inquiries);
}

bool inquiries_receive(struct inquiries *inquiries, const Peer__PeerFrame *frame)
{
    const Peer__Inquiry *inquiry = frame->inquiry;
    const Peer__Finding *finding = frame->finding;

    if (frame->body_case == PEER__PEER_FRAME__BODY_INQUIRY)
        begin_answer(inquiries, frame->from, inquiry->number,
                     &(struct peer_query){.action = inquiry->action,
                                          .request = {inquiry->request.data, inquiry->request.len},
                                          .at_ms = inquiry->at_ms});
    else if (frame->body_case == PEER__PEER_FRAME__BODY_FINDING)
        handle_finding(inquiries, frame->from, finding->number, finding->failed,
                       (struct bytes){finding->response.data, finding->response.len});
    else
        return false;
    return true;
}

/* ---- membership */

void inquiries_set_members(struct inquiries *inquiries, const struct member *members, size_t count)
{
    for (size_t i = 0; i < count; i++)
        inquiries->is_silent[i] &= inquiries->members[i].id == members[i].id;
    inquiries->member_count = count;
    if (count > 0)
        memcpy(inquiries->members, members, count * sizeof *members);
}

void inquiries_on_hello(struct inquiries *inquiries, uint64_t peer, const Peer__Hello *hello)
{
    size_t count = 0;

    for (size_t i = 0; i < inquiries->connected_count; i++)
        if (inquiries->connected[i] != peer)
            inquiries->connected[count++] = inquiries->connected[i];
    inquiries->connected_count = count;
    set_silent(inquiries, peer, false);
    if (hello && count < CONNECTED_MAX)
        inquiries->connected[inquiries->connected_count++] = peer;
    if (!hello)
        inquiries_on_lost(inquiries, peer);
}

void inquiries_on_lost(struct inquiries *inquiries, uint64_t peer)
{
    list_each (link, &inquiries->running) {
        struct inquiry_part *part = find_part(list_entry(link, struct inquiry, link), peer);

        if (part)
            part->is_awaited = false;
    }
    advance(inquiries);
}

/* ---- lifecycle */

struct inquiries *inquiries_open(uv_loop_t *loop, const struct inquiries_config *config)
{
    struct inquiries *inquiries = mem_new(struct inquiries);
    const struct queue_config waiting = {
        .max = WAITING_MAX, .on_items = on_submitted, .context = inquiries};

    inquiries->config = *config;
    inquiries->loop = loop;
    inquiries->references = 2; /* The queue and the timer. */
    fair_queue_init(&inquiries->waiting);
    list_init(&inquiries->running);
    must_succeed(uv_timer_init(loop, &inquiries->timer));
    inquiries->timer.data = inquiries;
    must_succeed(queue_open(loop, &waiting, &inquiries->queue));
    return inquiries;
}

static void queue_closed(void *context)
{
    release(context);
}

static void timer_closed(uv_handle_t *timer)
{
    release(timer->data);
}

void inquiries_close(struct inquiries *inquiries)
{
    if (!inquiries)
        return;
    inquiries->closing = true;
    inquiries->member_count = 0;
    advance(inquiries);
    uv_close((uv_handle_t *)&inquiries->timer, timer_closed);
    queue_close(inquiries->queue, queue_closed, inquiries);
}
