#include "server/cli/ask.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/base64.h"
#include "proto/base/mem.h"
#include "proto/codec/unpacking.h"
#include "server/cli/verb.h"
#include "server/net/local.h"

enum { OPEN_MS = 10000 }; /* More than a manager itself waits. */

static void pack_frame(const Ask__Frame *frame, struct buffer *out)
{
    ask__frame__pack(frame, frame_open(out, ask__frame__get_packed_size(frame)));
}

/* ---- by the socket */

static char *asker(void)
{
    const char *sudo = getenv("SUDO_USER");
    const char *user = getenv("USER");

    if (sudo && *sudo)
        return mem_string(sudo);
    return user && *user ? mem_string(user) : mem_format("uid %u", (unsigned)getuid());
}

static void send_question(struct ask *ask, Ask__Question *question)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    scope(text_free) char *by = asker();

    question->by = by;
    frame.body_case = ASK__FRAME__BODY_QUESTION;
    frame.question = question;
    ask_send(ask, &frame);
    question->by = (char *)protobuf_c_empty_string;
}

/* ---- by an endpoint */

static const char *target_of(const Ask__Question *question)
{
    switch (question->what_case) {
    case ASK__QUESTION__WHAT_LOGS:
        return "Cais.ReadTaskLogs";
    case ASK__QUESTION__WHAT_EXEC:
        return "Cais.ExecInTask";
    case ASK__QUESTION__WHAT_CHECK:
        return "Cais.CheckWorker";
    default:
        return "Cais.ListTaskUsage";
    }
}

/* Gives. */
static json_t *request_of(const Ask__Question *question)
{
    scope(buffer_fini) struct buffer packed = {0}, text = {0};

    ask__question__pack(question, buffer_extend(&packed, ask__question__get_packed_size(question)));
    base64_append((struct bytes){packed.base, packed.len}, &text);
    return json_pack("{s:s}", "question", buffer_text(&text));
}

static void pack_refusal(const char *problem, struct buffer *out)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__End end = ASK__END__INIT;

    end.problem = (char *)problem;
    end.code = 1;
    frame.body_case = ASK__FRAME__BODY_END;
    frame.end = &end;
    pack_frame(&frame, out);
}

static int upgrade(struct ask *ask, struct contact *contact, const Ask__Question *question)
{
    struct contact_stream stream = {.channel = CHANNEL_CLOSED};
    json_t *request = request_of(question);
    int r = contact_upgrade(contact, target_of(question), request, OPEN_MS, &stream);

    json_decref(request);
    if (r == CONTACT_REFUSED)
        pack_refusal(contact_problem(contact), &stream.first);
    ask->channel = stream.channel;
    frame_feed(&ask->reader, (struct bytes){stream.first.base, stream.first.len});
    buffer_fini(&stream.first);
    return r < 0 ? r : 0;
}

/* ---- either */

bool ask_open(const char *program, struct contact *contact, Ask__Question *question,
              struct ask *out)
{
    const bool is_local = contact_is_local(contact);
    int r;

    *out = (struct ask){.program = program, .channel = CHANNEL_CLOSED};
    r = is_local ? contact_dial_local(contact, ASK_SOCKET, &out->channel)
                 : upgrade(out, contact, question);
    if (r < 0 && program)
        verb_failed(program, "%s", contact_problem(contact));
    if (r == 0 && is_local)
        send_question(out, question);
    return r == 0;
}

void ask_close(struct ask *ask)
{
    channel_close(&ask->channel);
    frame_reader_fini(&ask->reader);
}

static int failed(const struct ask *ask, int r)
{
    if (ask->program)
        verb_failed(ask->program, "the manager has gone: %s", r ? strerror(-r) : "try another one");
    return r ? r : -ECONNRESET;
}

void ask_send(struct ask *ask, const Ask__Frame *frame)
{
    scope(buffer_fini) struct buffer packed = {0};

    pack_frame(frame, &packed);
    if (channel_send(&ask->channel, (struct bytes){packed.base, packed.len}, CHANNEL_NEVER) < 0)
        shutdown(ask->channel.fd, SHUT_RDWR);
}

static int receive(struct ask *ask)
{
    scope(buffer_fini) struct buffer bytes = {0};
    int r = channel_take(&ask->channel, &bytes);

    if (r == CHANNEL_WAIT)
        return ASK_WAIT;
    if (r != 0)
        return failed(ask, r < 0 ? r : 0);
    frame_feed(&ask->reader, (struct bytes){bytes.base, bytes.len});
    return 0;
}

int ask_take(struct ask *ask, Ask__Frame **out)
{
    struct bytes message;
    int r = frame_next(&ask->reader, &message);

    while (r == FRAME_PARTIAL) {
        r = receive(ask);
        if (r != 0)
            return r;
        r = frame_next(&ask->reader, &message);
    }
    *out = r == 0 ? ask__frame__unpack(&unpacking, message.len, message.base) : NULL;
    return *out ? 0 : failed(ask, -EPROTO);
}

int ask_next(struct ask *ask, Ask__Frame **out)
{
    int r;

    while ((r = ask_take(ask, out)) == ASK_WAIT)
        poll(&(struct pollfd){.fd = ask->channel.fd, .events = POLLIN}, 1, -1);
    return r;
}
