#include "server/manager/members/inquiries.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/base/log.h"
#include "server/net/queue.h"

enum {
    WAITING_MOST = 1024,
    GREETED_MOST = 2 * LIMIT_MANAGERS,
    ANSWERS_AT_ONCE = INQUIRIES_AT_ONCE * LIMIT_MANAGERS, /* What well-behaved managers ask. */
};

struct inquiries {
    struct inquiries_config config;
    uv_loop_t *loop;
    uv_timer_t timer;
    struct queue *queue;
    unsigned open_things; /* What has to end before this is freed. */
    bool closing;

    struct member members[LIMIT_MANAGERS];
    size_t member_count;
    uint64_t greeted[GREETED_MOST]; /* Peers that are connected, and can be asked. */
    size_t greeted_count;

    struct fair_queue waiting;
    struct list asked; /* In the order of their ends. */
    size_t asked_count;
    uint64_t last_number;
    unsigned answering;
};

/* An answer of this manager, in the making. */
struct answering {
    uv_work_t work;
    struct inquiries *inquiries;
    uint64_t from, number; /* Who asks. */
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
    if (--inquiries->open_things > 0)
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
    body.action = (char *)(uintptr_t)inquiry->question.action;
    body.request = binary(inquiry->question.request);
    body.at_ms = inquiry->question.at_ms;
    frame.body_case = PEER__PEER_FRAME__BODY_INQUIRY;
    frame.inquiry = &body;
    send_frame(inquiries, to, &frame);
}

static void send_finding(struct inquiries *inquiries, const struct answering *answering)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Finding body = PEER__FINDING__INIT;

    body.number = answering->number;
    body.failed = answering->r < 0;
    if (!body.failed)
        body.response = binary((struct bytes){answering->response.base, answering->response.len});
    frame.body_case = PEER__PEER_FRAME__BODY_FINDING;
    frame.finding = &body;
    send_frame(inquiries, answering->from, &frame);
}

/* ---- answering */

static void answer(uv_work_t *work)
{
    struct answering *answering = work->data;
    const struct inquiries_config *config = &answering->inquiries->config;
    const struct question question = {.action = answering->action,
                                      .request = {answering->request.base, answering->request.len},
                                      .at_ms = answering->at_ms};

    answering->r = config->answer(config->context, &question, &answering->response);
    if (answering->r == 0 && answering->response.len > FINDING_BYTES)
        answering->r = -EMSGSIZE;
}

static void take_finding(struct inquiries *inquiries, uint64_t from, uint64_t number, bool failed,
                         struct bytes response);

static void answered(uv_work_t *work, int status)
{
    struct answering *answering = work->data;
    struct inquiries *inquiries = answering->inquiries;

    (void)status;
    inquiries->answering--;
    if (answering->r < 0 && answering->r != -ENOENT)
        log_warning("inquiry.failed action=%.64s error=\"%s\"", answering->action,
                    strerror(-answering->r));
    if (answering->from == inquiries->config.self)
        take_finding(inquiries, answering->from, answering->number, answering->r < 0,
                     (struct bytes){answering->response.base, answering->response.len});
    else if (!inquiries->closing)
        send_finding(inquiries, answering);
    free(answering->action);
    buffer_fini(&answering->request);
    buffer_fini(&answering->response);
    free(answering);
    release(inquiries);
}

/* Copies. Beyond what managers ask together an inquiry is passed over. */
static void begin_answer(struct inquiries *inquiries, uint64_t from, uint64_t number,
                         const struct question *question)
{
    struct answering *answering;

    if (inquiries->closing || inquiries->answering == ANSWERS_AT_ONCE)
        return;
    answering = mem_new(struct answering);
    answering->inquiries = inquiries;
    answering->from = from;
    answering->number = number;
    answering->action = mem_string(question->action);
    answering->at_ms = question->at_ms;
    buffer_append(&answering->request, question->request.base, question->request.len);
    answering->work.data = answering;
    inquiries->answering++;
    inquiries->open_things++;
    must_succeed(uv_queue_work(inquiries->loop, &answering->work, answer, answered));
}

/* ---- asking */

static bool is_greeted(const struct inquiries *inquiries, uint64_t peer)
{
    for (size_t i = 0; i < inquiries->greeted_count; i++)
        if (inquiries->greeted[i] == peer)
            return true;
    return false;
}

/* Ask one manager, if it can be asked. */
static void ask_one(struct inquiries *inquiries, const struct inquiry *inquiry,
                    struct inquiry_part *part)
{
    part->is_awaited = true;
    if (part->manager == inquiries->config.self)
        begin_answer(inquiries, part->manager, inquiry->number, &inquiry->question);
    else if (is_greeted(inquiries, part->manager))
        send_inquiry(inquiries, part->manager, inquiry);
    else
        part->is_awaited = false;
}

static void begin_inquiry(struct inquiries *inquiries, struct inquiry *inquiry)
{
    inquiry->number = ++inquiries->last_number;
    inquiry->until_ms = uv_now(inquiries->loop) + INQUIRY_MS;
    inquiry->part_count = inquiries->member_count;
    for (size_t i = 0; i < inquiry->part_count; i++) {
        struct inquiry_part *part = &inquiry->parts[i];

        *part = (struct inquiry_part){.manager = inquiries->members[i].id};
        memcpy(part->name, inquiries->members[i].name, sizeof part->name);
        ask_one(inquiries, inquiry, part);
    }
    list_append(&inquiries->asked, &inquiry->link);
    inquiries->asked_count++;
}

static bool is_awaited(const struct inquiry *inquiry)
{
    size_t awaited = 0, answered = 0;

    for (size_t i = 0; i < inquiry->part_count; i++) {
        awaited += inquiry->parts[i].is_awaited;
        answered += inquiry->parts[i].has_answered;
    }
    return awaited > 0 && !(inquiry->tells && answered > inquiry->part_count / 2);
}

static void timed_out(uv_timer_t *timer);

/* End what is complete or too late. */
static void end_some(struct inquiries *inquiries)
{
    list_each (link, &inquiries->asked) {
        struct inquiry *inquiry = list_entry(link, struct inquiry, link);

        if (is_awaited(inquiry) && inquiry->until_ms > uv_now(inquiries->loop) &&
            !inquiries->closing)
            continue;
        list_remove(link);
        inquiries->asked_count--;
        inquiry->done(inquiry);
    }
}

/* Begin one that waits, if it is its turn. */
static bool begin_one(struct inquiries *inquiries)
{
    struct fair_item *next =
        inquiries->asked_count < INQUIRIES_AT_ONCE ? fair_queue_take(&inquiries->waiting) : NULL;

    if (next)
        begin_inquiry(inquiries, list_entry(next, struct inquiry, share));
    return next != NULL;
}

static void shed(struct inquiries *inquiries, uint64_t now_ms)
{
    struct list items;

    list_init(&items);
    fair_queue_shed(&inquiries->waiting, now_ms, INQUIRY_WAIT_MS, INQUIRIES_WAITING_BYTES, &items);
    list_each (link, &items) {
        struct inquiry *inquiry = list_entry(link, struct inquiry, share.link);

        list_remove(link);
        inquiry->was_shed = true;
        inquiry->done(inquiry);
    }
}

static void go_on(struct inquiries *inquiries)
{
    uint64_t now_ms = uv_now(inquiries->loop), until_ms;

    do
        end_some(inquiries);
    while (begin_one(inquiries));
    shed(inquiries, now_ms);
    if (inquiries->closing || list_is_empty(&inquiries->asked))
        return;
    until_ms = list_entry(inquiries->asked.next, struct inquiry, link)->until_ms;
    must_succeed(
        uv_timer_start(&inquiries->timer, timed_out, until_ms > now_ms ? until_ms - now_ms : 0, 0));
}

static void timed_out(uv_timer_t *timer)
{
    go_on(timer->data);
}

static void took(void *context, struct list *items)
{
    struct inquiries *inquiries = context;

    list_each (link, items) {
        struct inquiry *inquiry = list_entry(link, struct inquiry, link);

        list_remove(link);
        inquiry->share =
            (struct fair_item){.caller = inquiry->caller, .bytes = inquiry->question.request.len};
        fair_queue_add(&inquiries->waiting, &inquiry->share, uv_now(inquiries->loop));
    }
    go_on(inquiries);
}

bool inquiries_ask(struct inquiries *inquiries, struct inquiry *inquiry)
{
    list_init(&inquiry->link);
    return queue_push(inquiries->queue, &inquiry->link);
}

/* ---- what others answer */

static struct inquiry_part *find_part(struct inquiry *inquiry, uint64_t manager)
{
    for (size_t i = 0; i < inquiry->part_count; i++)
        if (inquiry->parts[i].manager == manager && inquiry->parts[i].is_awaited)
            return &inquiry->parts[i];
    return NULL;
}

static void take_finding(struct inquiries *inquiries, uint64_t from, uint64_t number, bool failed,
                         struct bytes response)
{
    list_each (link, &inquiries->asked) {
        struct inquiry *inquiry = list_entry(link, struct inquiry, link);
        struct inquiry_part *part = inquiry->number == number ? find_part(inquiry, from) : NULL;

        if (!part)
            continue;
        part->is_awaited = false;
        part->has_answered = !failed;
        if (!failed)
            buffer_append(&part->response, response.base, response.len);
    }
    go_on(inquiries);
}

bool inquiries_receive(struct inquiries *inquiries, const Peer__PeerFrame *frame)
{
    const Peer__Inquiry *inquiry = frame->inquiry;
    const Peer__Finding *finding = frame->finding;

    if (frame->body_case == PEER__PEER_FRAME__BODY_INQUIRY)
        begin_answer(inquiries, frame->from, inquiry->number,
                     &(struct question){.action = inquiry->action,
                                        .request = {inquiry->request.data, inquiry->request.len},
                                        .at_ms = inquiry->at_ms});
    else if (frame->body_case == PEER__PEER_FRAME__BODY_FINDING)
        take_finding(inquiries, frame->from, finding->number, finding->failed,
                     (struct bytes){finding->response.data, finding->response.len});
    else
        return false;
    return true;
}

/* ---- who is there */

void inquiries_set(struct inquiries *inquiries, const struct member *members, size_t count)
{
    inquiries->member_count = count;
    if (count > 0)
        memcpy(inquiries->members, members, count * sizeof *members);
}

void inquiries_greeted(struct inquiries *inquiries, uint64_t peer, const Peer__Hello *hello)
{
    size_t count = 0;

    for (size_t i = 0; i < inquiries->greeted_count; i++)
        if (inquiries->greeted[i] != peer)
            inquiries->greeted[count++] = inquiries->greeted[i];
    inquiries->greeted_count = count;
    if (hello && hello->answers_inquiries && count < GREETED_MOST)
        inquiries->greeted[inquiries->greeted_count++] = peer;
    if (!hello)
        inquiries_lost(inquiries, peer);
}

void inquiries_lost(struct inquiries *inquiries, uint64_t peer)
{
    list_each (link, &inquiries->asked) {
        struct inquiry_part *part = find_part(list_entry(link, struct inquiry, link), peer);

        if (part)
            part->is_awaited = false;
    }
    go_on(inquiries);
}

/* ---- life */

struct inquiries *inquiries_open(uv_loop_t *loop, const struct inquiries_config *config)
{
    struct inquiries *inquiries = mem_new(struct inquiries);
    const struct queue_config waiting = {.max = WAITING_MOST, .took = took, .context = inquiries};

    inquiries->config = *config;
    inquiries->loop = loop;
    inquiries->open_things = 2; /* The queue and the timer. */
    fair_queue_init(&inquiries->waiting);
    list_init(&inquiries->asked);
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
    go_on(inquiries);
    uv_close((uv_handle_t *)&inquiries->timer, timer_closed);
    queue_close(inquiries->queue, queue_closed, inquiries);
}
