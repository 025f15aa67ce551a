#include "server/cli/query_client.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/codec/unpacking.h"
#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/net/local.h"

enum { OPEN_MS = 10000 }; /* Longer than the manager's own timeout. */

static void pack_frame(const Ask__Frame *frame, struct buffer *out)
{
    ask__frame__pack(frame, frame_open(out, ask__frame__get_packed_size(frame)));
}

/* ---- through the socket */

static char *user_name(void)
{
    const char *sudo = getenv("SUDO_USER");
    const char *user = getenv("USER");

    if (sudo && *sudo)
        return mem_string(sudo);
    return user && *user ? mem_string(user) : mem_format("uid %u", (unsigned)getuid());
}

static void send_query(struct query_client *client, Ask__Question *question)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    scope(text_free) char *by = user_name();

    question->by = by;
    frame.body_case = ASK__FRAME__BODY_QUESTION;
    frame.question = question;
    query_client_send(client, &frame);
    question->by = (char *)protobuf_c_empty_string;
}

/* ---- through an endpoint */

static const char *target_of(const Ask__Question *question)
{
    switch (question->what_case) {
    case ASK__QUESTION__WHAT_LOGS:
        return "Cais.ReadTaskLogs";
    case ASK__QUESTION__WHAT_EXEC:
        return "Cais.ExecInTask";
    case ASK__QUESTION__WHAT_DESCRIBE:
        return "Cais.DescribeMachine";
    case ASK__QUESTION__WHAT_REBOOT:
        return "Cais.RebootMachine";
    case ASK__QUESTION__WHAT_CHECK:
        return "Cais.CheckWorker";
    default:
        return "Cais.ListTaskUsage";
    }
}

/* The caller frees the result. */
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

static int upgrade(struct query_client *client, struct contact *contact,
                   const Ask__Question *question)
{
    struct contact_stream stream = {.channel = CHANNEL_CLOSED};
    json_t *request = request_of(question);
    int r = contact_upgrade(contact, target_of(question), request, OPEN_MS, &stream);

    json_decref(request);
    if (r == CONTACT_REFUSED)
        pack_refusal(contact_problem(contact), &stream.first);
    client->channel = stream.channel;
    frame_feed(&client->reader, (struct bytes){stream.first.base, stream.first.len});
    buffer_fini(&stream.first);
    return r < 0 ? r : 0;
}

/* ---- both transports */

bool query_client_open(const char *program, struct contact *contact, Ask__Question *question,
                       struct query_client *out)
{
    const bool is_local = contact_is_local(contact);
    int r;

    *out = (struct query_client){.program = program, .channel = CHANNEL_CLOSED};
    r = is_local ? contact_dial_local(contact, ASK_SOCKET, &out->channel)
                 : upgrade(out, contact, question);
    if (r < 0 && program)
        cli_failed(program, "%s", contact_problem(contact));
    if (r == 0 && is_local)
        send_query(out, question);
    return r == 0;
}

void query_client_close(struct query_client *client)
{
    channel_close(&client->channel);
    frame_reader_fini(&client->reader);
}

static int failed(const struct query_client *client, int r)
{
    if (client->program)
        cli_failed(client->program, "lost the connection to the manager: %s",
                   r ? strerror(-r) : "try another manager");
    return r ? r : -ECONNRESET;
}

void query_client_send(struct query_client *client, const Ask__Frame *frame)
{
    scope(buffer_fini) struct buffer packed = {0};

    pack_frame(frame, &packed);
    if (channel_send(&client->channel, (struct bytes){packed.base, packed.len}, CHANNEL_NEVER) < 0)
        shutdown(client->channel.fd, SHUT_RDWR);
}

static int receive(struct query_client *client)
{
    scope(buffer_fini) struct buffer bytes = {0};
    int r = channel_receive(&client->channel, &bytes);

    if (r == CHANNEL_WAIT)
        return QUERY_CLIENT_WAIT;
    if (r != 0)
        return failed(client, r < 0 ? r : 0);
    frame_feed(&client->reader, (struct bytes){bytes.base, bytes.len});
    return 0;
}

int query_client_read(struct query_client *client, Ask__Frame **out)
{
    struct bytes message;
    int r = frame_next(&client->reader, &message);

    while (r == FRAME_PARTIAL) {
        r = receive(client);
        if (r != 0)
            return r;
        r = frame_next(&client->reader, &message);
    }
    *out = r == 0 ? ask__frame__unpack(&unpacking, message.len, message.base) : NULL;
    return *out ? 0 : failed(client, -EPROTO);
}

int query_client_next(struct query_client *client, Ask__Frame **out)
{
    int r;

    while ((r = query_client_read(client, out)) == QUERY_CLIENT_WAIT)
        poll(&(struct pollfd){.fd = client->channel.fd, .events = POLLIN}, 1, -1);
    return r;
}
