#include "server/manager/remote/remote_internal.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "proto/codec/unpacking.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/features/doctor/port_plan.h"
#include "server/manager/remote/find_task.h"
#include "server/manager/remote/top.h"
#include "server/system/log.h"

enum { LOG_TEXT_BYTES = 300, ASK_QUESTION_BYTES = 256 << 10 };

/* ---- ending a session */

void remote_session_free(struct remote_session *remote)
{
    remote_session_answer_calls(remote);
    if (remote->stream)
        remote->stream->ops->close(remote->stream);
    if (remote->listener)
        remote->listener->count--;
    if (remote->top)
        remote_top_cancel(remote->top);
    if (remote->relay)
        remote->relay->ops->close(remote->relay);
    machine_job_close(remote->job);
    list_remove(&remote->link);
    list_remove(&remote->listener_link);
    remote->sessions->count--;
    frame_reader_fini(&remote->reader);
    if (remote->question)
        ask__question__free_unpacked(remote->question, NULL);
    buffer_fini(&remote->down);
    buffer_fini(&remote->up);
    free(remote->worker);
    free(remote->problem);
    free(remote);
}

void remote_pack_end(const char *problem, bool again, struct buffer *out)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__End end = ASK__END__INIT;

    end.problem = (char *)problem;
    end.again = again;
    frame.body_case = ASK__FRAME__BODY_END;
    frame.end = &end;
    ask__frame__pack(&frame, frame_open(out, ask__frame__get_packed_size(&frame)));
}

static void send_problem(struct remote_session *remote)
{
    scope(buffer_fini) struct buffer packed = {0};

    remote_pack_end(remote->problem, remote->state == CONNECTED, &packed);
    remote_session_notify(remote, (struct bytes){packed.base, packed.len}, true);
}

void remote_session_give_up(struct remote_session *remote, char *problem)
{
    free(remote->problem);
    remote->problem = problem;
    if (!remote->stream)
        remote_session_free(remote);
    else if (!remote->is_sending)
        send_problem(remote);
}

static void refuse_for_now(struct remote_session *remote, const char *problem)
{
    scope(buffer_fini) struct buffer packed = {0};

    remote_pack_end(problem, true, &packed);
    remote_session_notify(remote, (struct bytes){packed.base, packed.len}, true);
}

/* ---- operators' requests */

static void add_quoted(struct buffer *out, const char *text)
{
    for (const char *at = text; *at && out->len < LOG_TEXT_BYTES; at++) {
        if (*at == '"' || *at == '\\')
            buffer_append(out, "\\", 1);
        buffer_append(out, (unsigned char)*at < ' ' ? "?" : at, 1);
    }
}

/* Variables are omitted, because they may be passwords. */
static void add_command(struct buffer *out, const Ask__Exec *exec)
{
    const Ask__Process *process = exec->process;
    char *const *argv = process ? process->argv : exec->argv;
    const size_t count = process ? process->n_argv : exec->n_argv;

    if (exec->control) {
        add_quoted(out, exec->control->attach    ? "(attach)"
                        : exec->control->restart ? "(restart)"
                                                 : "(stop)");
        return;
    }
    if (process && *process->user) {
        add_quoted(out, "(as ");
        add_quoted(out, process->user);
        add_quoted(out, ") ");
    }
    for (size_t i = 0; i < count; i++) {
        add_quoted(out, i ? " " : "");
        add_quoted(out, argv[i]);
    }
}

/* Log who requested what, so that it can be traced later. */
static void log_request(const struct remote_session *remote)
{
    const Ask__Question *question = remote->question;
    scope(buffer_fini) struct buffer by = {0}, container = {0}, command = {0};
    /* A request to a worker has no task, so that string has not been validated. */
    const char *task = remote_is_about_worker(question) ? "" : question->task;

    add_quoted(&by, question->by);
    if (question->what_case == ASK__QUESTION__WHAT_DESCRIBE) /* It is polled. */
        return;
    if (question->what_case == ASK__QUESTION__WHAT_REBOOT) {
        log_info("ask.reboot by=\"%s\" worker=%s", buffer_text(&by), remote->worker);
        return;
    }
    if (question->what_case != ASK__QUESTION__WHAT_EXEC || question->exec->resume) {
        log_info("ask.began by=\"%s\" task=%s worker=%s", buffer_text(&by), task, remote->worker);
        return;
    }
    add_command(&command, question->exec);
    add_quoted(&container, question->container);
    log_info("ask.exec by=\"%s\" task=%s container=\"%s\" worker=%s command=\"%s\"",
             buffer_text(&by), task, buffer_text(&container), remote->worker,
             buffer_text(&command));
}

/* Replace whatever plan the operator has sent. */
static int set_plan(const struct remote_sessions_config *config, const char *worker_id,
                    Ask__Check *check)
{
    scope(inspection_free) Operator__Inspection *plan = NULL;
    int r =
        port_plan_for_worker(config->env, config->managers, worker_id, config->probe_port, &plan);

    if (r < 0)
        return err_up(r);
    check->plan.len = operator__inspection__get_packed_size(plan);
    check->plan.data = mem_resize(check->plan.data, check->plan.len, 1);
    operator__inspection__pack(plan, check->plan.data);
    return 0;
}

static void route_to_worker(struct remote_session *remote, uint64_t now_ms)
{
    scope(text_free) char *worker = NULL;
    char *problem = NULL;
    int r = remote_find(remote->sessions->config.env, remote->question, &worker, &remote->worker,
                        &problem);

    if (r == 0 && remote->question->what_case == ASK__QUESTION__WHAT_CHECK)
        r = set_plan(&remote->sessions->config, worker, remote->question->check);
    if (r != 0) {
        remote_session_give_up(
            remote, r > 0 ? problem : mem_format("the tables cannot be read: %s", strerror(-r)));
        return;
    }
    remote->listener = worker_listener_of(remote->sessions, worker);
    remote->listener->count++;
    list_append(&remote->listener->sessions, &remote->listener_link);
    if (remote->listener->count > REMOTE_SESSIONS_PER_WORKER) {
        remote_session_give_up(remote,
                               mem_format("worker %s has too many sessions: the limit is %u",
                                          remote->worker, REMOTE_SESSIONS_PER_WORKER));
        return;
    }
    log_request(remote);
    remote->state = WAITING;
    remote->since_ms = now_ms;
    worker_listener_serve(remote->listener, now_ms);
}

/* The response needs no worker, unless the request turns out to be about a single task. */
static void on_top_done(void *context, int r, struct bytes frames)
{
    struct remote_session *remote = context;

    remote->top = NULL;
    if (r < 0)
        remote_session_give_up(remote, mem_format("the tables cannot be read: %s", strerror(-r)));
    else if (r == REMOTE_TOP_NONE)
        route_to_worker(remote, uv_now(remote->sessions->config.loop));
    else
        remote_session_notify(remote, frames, true);
}

static void start_top(struct remote_session *remote, uint64_t now_ms)
{
    const struct remote_sessions_config *config = &remote->sessions->config;
    const struct remote_top_config top = {
        .loop = config->loop,
        .env = config->env,
        .usages = config->usages,
        .question = remote->question,
        .now_ms = now_ms,
        .found = on_top_done,
        .context = remote,
    };

    if (remote->question->what_case == ASK__QUESTION__WHAT_TOP)
        remote->sessions->watched_ms = now_ms;
    remote->top = remote_top_begin(&top);
}

/* Return whether top.h answers this: `cais top`, or the list of a service's tasks for their
 * logs. */
static bool is_for_top(const Ask__Question *question)
{
    return question->what_case == ASK__QUESTION__WHAT_TOP ||
           (question->what_case == ASK__QUESTION__WHAT_LOGS && question->logs->list &&
            !*question->worker);
}

static void route_to_manager(struct remote_session *remote, const struct member *manager)
{
    scope(buffer_fini) struct buffer by = {0};

    add_quoted(&by, remote->question->by);
    if (remote->question->what_case == ASK__QUESTION__WHAT_REBOOT)
        log_info("ask.reboot_manager by=\"%s\" manager=%s", buffer_text(&by), manager->name);
    remote_session_route_to_manager(remote, manager->id);
}

static void route(struct remote_session *remote)
{
    struct remote_sessions *sessions = remote->sessions;
    const Ask__Question *question = remote->question;
    struct member manager;
    const bool is_for_manager =
        remote_is_about_machine(question) && remote_session_find_manager(remote, &manager);
    const bool leads = sessions->config.is_leader(sessions->config.context);
    const char *refusal = NULL;

    if (!leads && !(is_for_manager && manager.id == sessions->config.self))
        refusal = "another manager is now the leader: try again";
    else if (leads && question->what_case == ASK__QUESTION__WHAT_REBOOT)
        refusal = reboot_lock_take(&sessions->reboot_lock, question, remote->since_ms);

    if (refusal)
        refuse_for_now(remote, refusal);
    else if (is_for_manager)
        route_to_manager(remote, &manager);
    else if (is_for_top(question))
        start_top(remote, remote->since_ms);
    else
        route_to_worker(remote, remote->since_ms);
}

/* Unpack a request; return NULL if the message is not one. Strings of an unpacked message are never
 * NULL, so only its kind is checked. */
static Ask__Question *unpack_request(struct bytes message)
{
    Ask__Frame *frame = ask__frame__unpack(&unpacking, message.len, message.base);
    Ask__Question *question = NULL;

    if (frame && frame->body_case == ASK__FRAME__BODY_QUESTION)
        question = steal(frame->question);
    if (frame) {
        if (question)
            frame->body_case = ASK__FRAME__BODY__NOT_SET;
        ask__frame__free_unpacked(frame, NULL);
    }
    return question;
}

static void read_request(struct remote_session *remote, struct bytes piece)
{
    struct frame_reader *reader = &remote->reader;
    struct bytes message;
    int r;

    frame_feed(reader, piece);
    r = frame_next(reader, &message);
    if (r == FRAME_PARTIAL) {
        remote->stream->ops->more(remote->stream);
        return;
    }
    remote->question = r == 0 && message.len <= ASK_QUESTION_BYTES ? unpack_request(message) : NULL;
    if (!remote->question) {
        remote_session_give_up(remote,
                               mem_string("this manager cannot parse the request: the manager may "
                                          "be too old, or the request too long"));
        return;
    }
    buffer_append(&remote->down, reader->pending.base + reader->at,
                  reader->pending.len -
                      reader->at); /* Input that arrived right after the request. */
    if (remote->down.len == 0)
        remote->stream->ops->more(remote->stream);
    route(remote);
}

static void on_stream_received(void *context, struct bytes piece)
{
    struct remote_session *remote = context;

    if (!remote->question) {
        read_request(remote, piece);
        return;
    }
    buffer_append(&remote->down, piece.base, piece.len);
    remote_session_serve(remote);
}

/* Send the operator the next piece. Return true if there was none. */
static bool send_next_piece(struct remote_session *remote)
{
    size_t left = remote->up.len - remote->up_sent;
    const struct bytes piece = {remote->up.base + remote->up_sent,
                                left < ASK_PIECE_BYTES ? left : ASK_PIECE_BYTES};

    if (left == 0)
        return true;
    remote->up_sent += piece.len;
    remote->stream->ops->send(remote->stream, piece);
    return false;
}

static void on_all_sent(struct remote_session *remote)
{
    remote->is_sending = false;
    remote_session_ack_output(remote);
    if (remote->is_last)
        remote_session_free(remote);
    else if (remote->problem)
        send_problem(remote);
}

static void on_stream_sent(void *context)
{
    if (send_next_piece(context))
        on_all_sent(context);
}

void remote_session_notify(struct remote_session *remote, struct bytes bytes, bool last)
{
    must(!remote->is_sending);
    if (remote->question && remote_is_about_machine(remote->question))
        reboot_lock_observe(&remote->sessions->reboot_lock, remote->question, bytes);
    remote->is_sending = true;
    remote->is_last = last;
    remote->up_sent = 0;
    buffer_clear(&remote->up);
    buffer_append(&remote->up, bytes.base, bytes.len);
    if (send_next_piece(remote))
        on_all_sent(remote);
}

/* The operator is gone. The worker finds out through its pending call, or its next one. */
static void on_stream_ended(void *context)
{
    struct remote_session *remote = context;

    remote->is_broken = remote->stream->is_lost;
    remote->stream->ops->close(steal(remote->stream));
    if (remote->state != CONNECTED || remote->read_input || remote->write_output)
        remote_session_free(remote);
}

void remote_sessions_begin(struct remote_sessions *sessions, struct byte_stream *stream,
                           uint64_t now_ms)
{
    struct remote_session *remote;

    if (sessions->count >= REMOTE_SESSIONS_MAX) {
        remote_refuse(stream, "this manager has too many sessions");
        return;
    }
    remote = mem_new(struct remote_session);
    remote->sessions = sessions;
    remote->stream = stream;
    remote->since_ms = now_ms;
    must_do(getrandom(&remote->number, sizeof remote->number, 0) == sizeof remote->number);
    list_init(&remote->listener_link);
    list_append(&sessions->all, &remote->link);
    sessions->count++;
    stream->owner =
        (struct byte_stream_owner){on_stream_received, on_stream_sent, on_stream_ended, remote};
    stream->ops->more(stream);
}

/* ---- refusing without a session */

static void on_refusal_done(void *context)
{
    struct byte_stream *stream = context;

    stream->ops->close(stream);
}

static void refusal_received(void *context, struct bytes piece)
{
    struct byte_stream *stream = context;

    (void)piece;
    stream->ops->more(stream);
}

void remote_refuse(struct byte_stream *stream, const char *problem)
{
    scope(buffer_fini) struct buffer packed = {0};

    remote_pack_end(problem, true, &packed);
    stream->owner =
        (struct byte_stream_owner){refusal_received, on_refusal_done, on_refusal_done, stream};
    stream->ops->send(stream, (struct bytes){packed.base, packed.len});
}

/* ---- timeouts */

/* The worker's pending calls show this: its Listen and its Hear share one connection. */
static bool worker_is_gone(const struct remote_session *remote, uint64_t now_ms)
{
    const struct worker_listener *listener = remote->listener;

    if (listener->session != remote->session || worker_listener_is_lost(listener))
        return true;
    if (remote->read_input)
        return grpc_call_is_gone(remote->read_input);
    return now_ms >= remote->since_ms + ASK_SILENT_MS;
}

void remote_sessions_tick(struct remote_sessions *sessions, uint64_t now_ms)
{
    list_each (link, &sessions->all) {
        struct remote_session *remote = list_entry(link, struct remote_session, link);

        if (remote->problem)
            continue;
        if (remote->state == WAITING && now_ms >= remote->since_ms + ASK_LISTEN_MS)
            remote_session_give_up(
                remote, *remote->question->task
                            ? mem_format("worker %s, which has task %s, is not connected",
                                         remote->worker, remote->question->task)
                            : mem_format("worker %s is not connected", remote->worker));
        else if (remote->state == CONNECTED && worker_is_gone(remote, now_ms))
            remote_session_give_up(
                remote, mem_format("the connection to worker %s was lost", remote->worker));
    }
    if (!sessions->config.is_leader(sessions->config.context))
        reboot_lock_follow(&sessions->reboot_lock, now_ms);
    if (now_ms < sessions->swept_ms + ASK_SWEEP_MS)
        return;
    sessions->swept_ms = now_ms;
    worker_listeners_sweep(sessions, now_ms);
    usages_sweep(sessions->config.usages, now_ms);
}

/* ---- lifecycle */

struct remote_sessions *remote_sessions_new(const struct remote_sessions_config *config)
{
    struct remote_sessions *sessions = mem_new(struct remote_sessions);

    sessions->config = *config;
    list_init(&sessions->all);
    worker_listeners_open(sessions);
    return sessions;
}

void remote_sessions_free(struct remote_sessions *sessions)
{
    if (!sessions)
        return;
    sessions->is_closing = true;
    while (!list_is_empty(&sessions->all))
        remote_session_free(list_entry(sessions->all.next, struct remote_session, link));
    worker_listeners_close(sessions);
    reboot_lock_release(&sessions->reboot_lock);
    free(sessions);
}
