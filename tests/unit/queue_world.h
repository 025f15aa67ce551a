/*
 * Applies SQS requests, written as JSON, to the tables of apply_world.h and renders the responses.
 * In a request, ' stands for ", and $ followed by a letter stands for the last receipt handle of
 * the message whose body is that letter.
 */
#pragma once

#include <jansson.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/services/sqs/api/api.h"
#include "server/services/sqs/api/tables.h"
#include "tests/unit/apply_world.h"

#define ARN "arn:aws:sqs:us-east-1:000000000000:"

static char handles[128][80];
static struct buffer
    last_response; /* The last response, or "NAME: text" for an error, with ' for ". */

static inline void queues_close(void)
{
    buffer_fini(&last_response);
    world_close();
}

static inline ProtobufCMessage *request_of(const struct operation *operation, const char *members,
                                           Command__Problem **out_problem)
{
    scope(buffer_fini) struct buffer text = {0};
    ProtobufCMessage *request = NULL;

    buffer_append_text(&text, "{");
    for (const char *at = members; *at; at++)
        if (*at == '$')
            buffer_append_format(&text, "\"%s\"", handles[(int)*++at]);
        else
            buffer_append(&text, *at == '\'' ? "\"" : at, 1);
    buffer_append_text(&text, "}");
    if (json_parse(operation->request, (struct bytes){text.base, text.len}, &request,
                   out_problem) == 0)
        validate_request(request, out_problem);
    return request;
}

static inline void render_last_response(const struct operation *operation,
                                        const ProtobufCMessage *request,
                                        Command__Problem **out_problem)
{
    scope(message_free) ProtobufCMessage *response = message_new(operation->response);
    struct render render = {.txn = w.txn,
                            .settings = &w.settings,
                            .request = request,
                            .result = w.result,
                            .origin = "http://m",
                            .response = response};

    ck_assert_int_ge(operation->render(&render), 0);
    *out_problem = render.problem;
    if (operation->complete)
        operation->complete(request, response);
    if (!render.problem)
        json_print(response, &last_response);
}

/* Call an operation of any API, such as "sns.ListTopics". The response is valid until the next
 * call. */
static inline const char *call_operation(const char *name, const char *members)
{
    static struct rng rng = {{1, 2, 3, 4}};
    const struct operation *operation = operation_named(name);
    scope(problem_free) Command__Problem *problem = NULL;
    scope(message_free) ProtobufCMessage *request = request_of(operation, members, &problem);

    last_response.len = 0;
    if (!problem && operation_writes(operation)) {
        Command__Command *command = command_build(operation, request, &(struct stamp){.rng = &rng});

        apply_command(command);
        command_release(command, request);
        problem = steal(w.result->problem);
    }
    if (!problem)
        render_last_response(operation, request, &problem);
    if (problem)
        buffer_append_format(&last_response, "%s: %s",
                             *problem->name ? problem->name
                                            : operation_error(operation, problem->code),
                             problem->text);
    for (size_t i = 0; i < last_response.len; i++)
        last_response.base[i] = last_response.base[i] == '"' ? '\'' : last_response.base[i];
    return buffer_text(&last_response);
}

static inline const char *sqs(const char *action, const char *members)
{
    scope(text_free) char *name = mem_format("sqs.%s", action);

    return call_operation(name, members);
}

/* Check that the response contains `piece`. With a leading !, check that it succeeds and does not
 * contain it. */
#define expect(action, members, piece)    expect_from(sqs, action, members, piece)
#define expect_call(name, members, piece) expect_from(call_operation, name, members, piece)
#define expect_from(call, action, members, piece)                                                  \
    do {                                                                                           \
        const char *got_ = call((action), (members)), *piece_ = (piece);                           \
        ck_assert_msg(*piece_ == '!' ? *got_ == '{' && !strstr(got_, piece_ + 1)                   \
                                     : strstr(got_, piece_) != NULL,                               \
                      "%s: %s in %.900s", (action), piece_, got_);                                 \
    } while (0)

#define expect_done(action, members) expect(action, members, "!SenderFault")

/* Receive messages and return the first letter of each body. The result is valid until the next
 * call. */
static inline const char *receive(const char *members)
{
    static char letters[QUEUE_BATCH + 1];
    const char *at = sqs("ReceiveMessage", members);
    size_t count = 0;

    ck_assert_msg(*at == '{', "%s", at);
    while ((at = strstr(at, "'ReceiptHandle':'"))) {
        const char *handle = at + strlen("'ReceiptHandle':'");

        at = strstr(handle, "'Body':'") + strlen("'Body':'");
        letters[count++] = *at;
        snprintf(handles[(int)*at], sizeof handles[0], "%.*s", (int)strcspn(handle, "'"), handle);
    }
    letters[count] = '\0';
    return letters;
}

#define expect_bodies(members, letters)                                                            \
    do {                                                                                           \
        const char *got_ = receive(members);                                                       \
        ck_assert_str_eq(got_, (letters));                                                         \
    } while (0)

/* Send one message for each letter. `more` holds further members, each preceded by a comma. */
static inline void send_each(const char *queue, const char *letters, const char *more)
{
    for (; *letters; letters++) {
        scope(text_free) char *members =
            mem_format("'QueueUrl':'%s','MessageBody':'%c'%s", queue, *letters, more);

        expect("SendMessage", members, "MessageId");
    }
}

static inline void advance(uint32_t steps)
{
    Command__AdvanceQueues body = COMMAND__ADVANCE_QUEUES__INIT;

    body.steps = steps;
    APPLY(ADVANCE_QUEUES, advance_queues, &body);
    ck_assert_done();
}

/* Advance time, applying a command whenever a timer is due, as a leader would. */
static inline void pass(uint64_t ms)
{
    uint64_t until_ms = w.now_ms + ms;
    struct state_timer timer;

    while (state_timer_first(w.txn, &timer) == 0 && timer.due_ms <= until_ms) {
        w.now_ms = timer.due_ms > w.now_ms ? timer.due_ms : w.now_ms;
        advance(100);
    }
    w.now_ms = until_ms;
}

static inline size_t keys_in(enum table table)
{
    size_t count;

    ck_assert_int_eq(txn_count(w.txn, table, &count), 0);
    return count;
}
