/*
 * `cais exec`: runs a command in the surroundings of a task's container, at this terminal or in a
 * pipe.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "server/base/output.h"
#include "server/cli/arguments.h"
#include "server/cli/ask.h"
#include "server/cli/cmd.h"
#include "server/cli/screen.h"
#include "server/cli/verb.h"

enum {
    WORDS_MAX = 1000,
    KEYS_BYTES = 16 << 10,
    WAITING_BYTES = 48 << 10, /* Limit of input that was sent but not read. */
    AGAIN_MS = 300,
    LOST_MS = 25000, /* A little less than the command waits for us. */
    SESSION_BYTES = 16,
};

struct options {
    const char *words[WORDS_MAX]; /* The task, then the command. */
    size_t word_count;
    struct contact_options contact;
    const char *cluster;
    const char *container;
    bool plain; /* Do not use the terminal. */
};

struct session {
    const char *program;
    struct contact *contact;
    char id[2 * SESSION_BYTES + 1];
    char *task; /* For resuming the session; NULL: impossible. */
    struct ask ask;
    struct screen screen;
    bool terminal;
    bool typing;        /* Standard input is open. */
    struct buffer sent; /* Input that was sent but not read by the command, */
    uint64_t taken;     /* and the count of bytes that it has read before. */
    uint64_t heard;     /* Bytes of output received. */
    bool lost;          /* The connection broke. */
    int code;           /* Exit status; -1: still running. */
};

/* ---- sending */

static void send_bytes(struct session *session, const uint8_t *base, size_t len)
{
    Ask__Frame frame = ASK__FRAME__INIT;

    frame.body_case = ASK__FRAME__BODY_INPUT;
    frame.input = (ProtobufCBinaryData){len, (uint8_t *)(uintptr_t)base};
    ask_send(&session->ask, &frame);
}

static void send_input(struct session *session)
{
    uint8_t room[KEYS_BYTES];
    ssize_t n = read(STDIN_FILENO, room, sizeof room);

    if (n < 0 && (errno == EINTR || errno == EAGAIN))
        return;
    session->typing = n > 0;
    if (n > 0)
        buffer_append(&session->sent, room, (size_t)n);
    send_bytes(session, room, n > 0 ? (size_t)n : 0);
}

static void send_signal(struct session *session, int number)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__Size size = ASK__SIZE__INIT;

    if (number == 0 || (number == SIGWINCH && !session->terminal))
        return;
    if (number == SIGWINCH) {
        screen_size(&size.columns, &size.rows);
        frame.body_case = ASK__FRAME__BODY_SIZE;
        frame.size = &size;
    } else {
        frame.body_case = ASK__FRAME__BODY_SIGNAL;
        frame.signal = (uint32_t)number;
    }
    ask_send(&session->ask, &frame);
}

/* ---- receiving */

static void take_taken(struct session *session, uint64_t len)
{
    size_t most = session->sent.len;

    buffer_consume(&session->sent, len < most ? (size_t)len : most);
    session->taken += len;
}

static bool take_some(struct session *session, const Ask__Output *output)
{
    session->heard += output->data.len;
    if (output_raw(output->error ? STDERR_FILENO : STDOUT_FILENO,
                   (struct bytes){output->data.data, output->data.len}))
        return true;
    session->code = EXIT_FAILED;
    return false;
}

static void take_end(struct session *session, const Ask__End *end)
{
    if (end->again && session->task) {
        session->lost = true;
        return;
    }
    session->code = (int)end->code;
    if (!*end->problem)
        return;
    screen_close(&session->screen);
    session->code = verb_failed(session->program, "%s", end->problem);
}

/* Handle all output that has arrived. */
static bool take_output(struct session *session)
{
    Ask__Frame *frame;
    int r;

    while (session->code < 0 && !session->lost &&
           (r = ask_take(&session->ask, &frame)) != ASK_WAIT) {
        bool taken = true;

        if (r < 0)
            return false;
        if (frame->body_case == ASK__FRAME__BODY_OUTPUT)
            taken = take_some(session, frame->output);
        else if (frame->body_case == ASK__FRAME__BODY_TAKEN)
            take_taken(session, frame->taken);
        else if (frame->body_case == ASK__FRAME__BODY_REACHED && !session->task)
            session->task = mem_string(frame->reached->task);
        else if (frame->body_case == ASK__FRAME__BODY_END)
            take_end(session, frame->end);
        ask__frame__free_unpacked(frame, NULL);
        if (!taken)
            return false;
    }
    return true;
}

/* ---- resuming the session */

/* The session is resumed: send the input again that did not arrive. */
static void resend_input(struct session *session, const Ask__Reached *reached)
{
    uint64_t came;

    if (reached->taken > session->taken)
        take_taken(session, reached->taken - session->taken);
    came = reached->input > session->taken ? reached->input - session->taken : 0;
    if (came < session->sent.len)
        send_bytes(session, session->sent.base + came, session->sent.len - (size_t)came);
    if (!session->typing)
        send_bytes(session, NULL, 0);
    send_signal(session, SIGWINCH);
}

static bool ask_again(struct session *session)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Exec exec = ASK__EXEC__INIT;
    Ask__Frame *frame;
    bool is_reached;

    exec.session = session->id;
    exec.resume = true;
    exec.heard = session->heard;
    question.what_case = ASK__QUESTION__WHAT_EXEC;
    question.exec = &exec;
    question.task = session->task;
    ask_close(&session->ask);
    if (!ask_open(NULL, session->contact, &question, &session->ask) ||
        ask_next(&session->ask, &frame) != 0)
        return false;
    is_reached = frame->body_case == ASK__FRAME__BODY_REACHED;
    if (is_reached)
        resend_input(session, frame->reached);
    if (frame->body_case == ASK__FRAME__BODY_END &&
        frame->end->code != 0) { /* The worker says that the command is gone. */
        take_end(session, frame->end);
        is_reached = true;
    }
    ask__frame__free_unpacked(frame, NULL);
    return is_reached;
}

/* Resume the session, maybe by another manager. Returns false after printing that it is
 * impossible. */
static bool reach_again(struct session *session)
{
    for (int waited_ms = 0; session->task && waited_ms < LOST_MS; waited_ms += AGAIN_MS) {
        struct pollfd signals = {.fd = session->screen.signals, .events = POLLIN};

        if (ask_again(session)) {
            session->lost = false;
            return true;
        }
        if (poll(&signals, 1, AGAIN_MS) > 0 && screen_signal(&session->screen) != SIGWINCH)
            break;
    }
    screen_close(&session->screen);
    verb_failed(session->program, "the manager has gone: try another one");
    return false;
}

static int converse(struct session *session)
{
    bool goes_on = take_output(session);

    while (session->code < 0) {
        struct pollfd ready[] = {
            {.fd = session->ask.channel.fd, .events = POLLIN},
            {.fd = session->screen.signals, .events = POLLIN},
            {.fd = session->typing && session->sent.len < WAITING_BYTES ? STDIN_FILENO : -1,
             .events = POLLIN},
        };

        if (!goes_on || session->lost) {
            if (!reach_again(session))
                return EXIT_FAILED;
            goes_on = take_output(session);
            continue;
        }
        poll(ready, 3, -1);
        if (ready[1].revents)
            send_signal(session, screen_signal(&session->screen));
        if (ready[2].revents)
            send_input(session);
        if (ready[0].revents)
            goes_on = take_output(session);
    }
    return session->code;
}

static void make_id(struct session *session)
{
    uint8_t secret[SESSION_BYTES];

    if (getrandom(secret, sizeof secret, 0) == sizeof secret)
        hex_put(secret, sizeof secret, session->id);
}

static int run(const char *program, const struct options *options)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Exec exec = ASK__EXEC__INIT;
    Ask__Size size = ASK__SIZE__INIT;
    scope(contact_free) struct contact *contact = contact_find(program, &options->contact);
    struct session session = {.program = program, .contact = contact, .typing = true, .code = -1};
    const char *term = getenv("TERM");
    int code = EXIT_FAILED;

    session.terminal = !options->plain && screen_is_there();
    screen_size(&size.columns, &size.rows);
    exec.argv = (char **)(uintptr_t)(options->words + 1);
    exec.n_argv = options->word_count - 1;
    exec.terminal = session.terminal ? &size : NULL;
    exec.term = (char *)(term ? term : "");
    make_id(&session);
    exec.session = session.id;
    question.what_case = ASK__QUESTION__WHAT_EXEC;
    question.exec = &exec;
    question.task = (char *)options->words[0];
    question.cluster = (char *)options->cluster;
    question.container = (char *)options->container;
    if (!ask_open(program, contact, &question, &session.ask))
        return EXIT_FAILED;
    session.ask.program = NULL; /* If the manager goes, another one is asked. */
    screen_open(&session.screen, session.terminal);
    code = converse(&session);
    screen_close(&session.screen);
    ask_close(&session.ask);
    buffer_fini(&session.sent);
    free(session.task);
    return code;
}

int exec_main(int argc, char **argv)
{
    struct options options = {.cluster = "", .container = ""};
    static const char *const questions[] = {"in which task?", "which command?"};
    const struct arguments_flag flags[] = {
        CONTACT_FLAGS(&options.contact),
        {.name = "container",
         .letter = 'c',
         .argument = "NAME",
         .help = "In this container's surroundings: needed if there are several",
         .text = &options.container},
        {.name = "cluster",
         .letter = 'C',
         .argument = "NAME",
         .help = "Of the service [default]",
         .text = &options.cluster},
        {.name = "no-terminal",
         .letter = 'T',
         .help = "As in a pipe, also at a terminal",
         .set = &options.plain},
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .form = "TASK COMMAND [ARGUMENT...]",
        .doc = "Run a command beside a task's container: with its files, environment, user and "
               "limits. TASK is the task's id, the beginning of it, its ARN, or the name of a "
               "service: its newest task that runs. Exits as the command does.",
        .words = options.words,
        .least = 2,
        .most = WORDS_MAX,
        .questions = questions,
        .in_order = true};

    options.word_count = arguments_parse(argc, argv, &arguments);
    return run(argv[0], &options);
}
