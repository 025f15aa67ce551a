/*
 * Rules and schedules behind the API. A fake leader does the work of
 * server/services/events/manager/events.c synchronously, in the test's thread and on the world's
 * clock.
 */
#pragma once

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/api/state/tables_check.h"
#include "server/services/events/api/json/document.h"
#include "server/services/events/manager/invoker.h"
#include "server/services/events/manager/router.h"
#include "server/services/events/manager/timers.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

#define OF(service, resource) "arn:aws:" service ":us-east-1:000000000000:" resource
#define ROLE(name)            "arn:aws:iam::000000000000:role/" name

/* ---- calls. In their strings ' stands for ", and ` for \", a quote within a JSON string. */

static inline char *quoted(const char *text)
{
    struct buffer out = {0};

    for (; *text; text++)
        if (*text == '\'' || *text == '`')
            buffer_append_text(&out, *text == '`' ? "\\\"" : "\"");
        else
            buffer_append(&out, text, 1);
    return (char *)(uintptr_t)buffer_text(&out);
}

/* call: "PutRule", another API's X-Amz-Target, or the Scheduler's "GET /schedules". */
static inline struct reply call_of(const char *call, const char *body)
{
    scope(text_free) char *text = quoted(body);
    scope(text_free) char *head =
        strchr(call, ' ')
            ? mem_format("%s HTTP/1.1\r\n" AUTHORIZATION "Content-Type: application/json\r\n", call)
            : mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION "X-Amz-Target: %s%s\r\n",
                         strchr(call, '.') ? "" : "AWSEvents.", call);

    return ask(head, text);
}

struct step {
    const char *call, *body;
    int status;
    const char *piece; /* Must occur in the response body or head; with a leading !, it must not. */
};

static inline void run_step(const struct step *step)
{
    struct reply reply = call_of(step->call, step->body);
    bool is_absent = *step->piece == '!';
    scope(text_free) char *piece = quoted(step->piece + is_absent), *body = reply.body;

    ck_assert_msg(reply.status == step->status, "%s %.200s: %d %.400s", step->call, step->body,
                  reply.status, body);
    ck_assert_msg((strstr(body, piece) || strstr(reply.head, piece)) != is_absent,
                  "%s %.200s: %s is in %.900s", step->call, step->body, step->piece, body);
}

#define run_steps(...)                                                                             \
    do {                                                                                           \
        const struct step steps_[] = {__VA_ARGS__};                                                \
                                                                                                   \
        for (size_t s_ = 0; s_ < sizeof steps_ / sizeof *steps_; s_++)                             \
            run_step(&steps_[s_]);                                                                 \
    } while (0)

/* Return the response, whose status must be 200. The caller frees the result. */
static inline json_t *response_of(const char *call, const char *body)
{
    struct reply reply = call_of(call, body);
    scope(text_free) char *text = reply.body;

    ck_assert_msg(reply.status == 200, "%s %.200s: %d %s", call, body, reply.status, text);
    return json_loads(text, 0, NULL);
}

#define done(call, ...)                                                                            \
    do {                                                                                           \
        scope(text_free) char *body_ = mem_format(__VA_ARGS__);                                    \
                                                                                                   \
        json_decref(response_of(call, body_));                                                     \
    } while (0)

/* Create a role that trusts this service and allows these actions on all resources. */
static inline void make_role(const char *name, const char *service, const char *actions)
{
    done("AWSIdentityManagementV20100508.CreateRole",
         "{'RoleName':'%s','AssumeRolePolicyDocument':'{`Version`:`2012-10-17`,`Statement`:{`"
         "Effect`:"
         "`Allow`,`Action`:`sts:AssumeRole`,`Principal`:{`Service`:`%s.amazonaws.com`}}}'}",
         name, service);
    done("AWSIdentityManagementV20100508.PutRolePolicy",
         "{'RoleName':'%s','PolicyName':'p','PolicyDocument':'{`Version`:`2012-10-17`,`Statement`:{"
         "`Effect`:`Allow`,`Action`:[%s],`Resource`:`*`}}'}",
         name, actions);
}

#define OPEN_TO_RULES(action)                                                                      \
    "{`Version`:`2012-10-17`,`Statement`:{`Effect`:`Allow`,`Action`:`" action "`,`Resource`:`*`,"  \
    "`Principal`:{`Service`:`events.amazonaws.com`}}}"

/* Create a queue that rules may send to. `more` is further attributes, each preceded by a comma. */
static inline void make_queue(const char *name, const char *more)
{
    done("AmazonSQS.CreateQueue",
         "{'QueueName':'%s','Attributes':{'Policy':'" OPEN_TO_RULES("sqs:SendMessage") "'%s}}",
         name, more);
}

/* Receive and delete all messages of a queue. Return them as an array, which the caller frees. */
static inline json_t *drain(const char *queue)
{
    scope(text_free) char *asked = mem_format(
        "{'QueueUrl':'%s','MaxNumberOfMessages':10,'MessageAttributeNames':['All']}", queue);
    json_t *all = json_array(), *message;
    size_t before, i;

    do {
        scope(document_free) json_t *answer = response_of("AmazonSQS.ReceiveMessage", asked);

        before = json_array_size(all);
        json_array_foreach(at(answer, "Messages"), i, message)
        {
            json_array_append(all, message);
            done("AmazonSQS.DeleteMessage", "{'QueueUrl':'%s','ReceiptHandle':'%s'}", queue,
                 text_at(message, "ReceiptHandle"));
        }
    } while (json_array_size(all) > before);
    return all;
}

/* Assert that the queue has these bodies, in this order, each followed by a space. */
static inline void ck_assert_drains(const char *queue, const char *expected)
{
    scope(document_free) json_t *messages = drain(queue);
    scope(buffer_fini) struct buffer bodies = {0};
    scope(text_free) char *wanted = quoted(expected);

    for (size_t i = 0; i < json_array_size(messages); i++)
        buffer_append_format(&bodies, "%s ", text_at(json_array_get(messages, i), "Body"));
    ck_assert_str_eq(buffer_text(&bodies), wanted);
}

/* ---- the leader */

static struct {
    struct router *router;
    struct invoker *invoker;
    struct list jobs; /* In progress, oldest first. */
} leader;

/* Simulate a change of leader, which loses all in-memory state. */
static inline void leader_change(void)
{
    if (leader.invoker)
        list_each (link, &leader.jobs)
            job_free(list_entry(link, struct job, link));
    router_free(leader.router);
    invoker_free(leader.invoker);
    leader.router = router_new();
    leader.invoker = invoker_new();
    list_init(&leader.jobs);
}

/* Apply a leader's command. Borrows `body`. Return false if it is NULL. */
static inline bool leader_submit(const void *body)
{
    Command__Command *command;

    if (!body)
        return false;
    command = (Command__Command *)message_new(&command__command__descriptor);
    command_wrap_request(command, body, &world.rng);
    world_do(command);
    message_free(&command->base);
    return true;
}

/* Return the bus record, zeroed if there is none. The caller frees the result. */
static inline State__Bus *bus_now(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Bus *bus = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_ge(table_get(txn, &bus_table, key_text(DEFAULT_BUS), &bus), 0);
    return bus ? bus : (State__Bus *)message_new(&state__bus__descriptor);
}

#define ck_assert_counted(member, expected)                                                        \
    do {                                                                                           \
        scope(bus_record_free) State__Bus *bus_ = bus_now();                                       \
                                                                                                   \
        ck_assert_uint_eq(bus_->member, expected);                                                 \
    } while (0)

struct leader_plans {
    struct timers_due timers;
    Command__RouteEvents *route;
    Command__EndInvocations *report;
};

static inline struct leader_plans leader_poll(void)
{
    scope(bus_record_free) State__Bus *bus = bus_now();
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    struct leader_plans plans = {0};

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    ck_assert_int_eq(timers_scan(txn, settings, world.time_ms, &world.rng, &plans.timers), 0);
    ck_assert_int_eq(invoker_scan(leader.invoker, txn, settings, bus, world.time_ms, &leader.jobs),
                     0);
    ck_assert_int_eq(router_match(leader.router, txn, settings, bus, &plans.route), 0);
    plans.report = invoker_report(leader.invoker);
    return plans;
}

/* Do all work that is due. Each command is submitted twice, as after a change of leader, and must
 * take effect once. Return the time at which the next timer is due. */
static inline uint64_t leader_work(void)
{
    for (;;) {
        struct leader_plans plans = leader_poll();
        void *commands[] = {plans.timers.runs, plans.route, plans.report};
        bool has_worked = false;

        for (size_t i = 0; i < 2 * ROWS(commands); i++)
            has_worked |= leader_submit(commands[i % ROWS(commands)]);
        if (plans.report)
            invoker_report_applied(leader.invoker, plans.report);
        for (size_t i = 0; i < ROWS(commands); i++)
            message_free(commands[i]);
        if (!has_worked)
            return plans.timers.next_ms;
    }
}

static inline size_t jobs_in_progress(void)
{
    size_t count = 0;

    list_each (link, &leader.jobs)
        count++;
    return count;
}

static inline struct job *first_job(void)
{
    ck_assert(!list_is_empty(&leader.jobs));
    return list_entry(leader.jobs.next, struct job, link);
}

static inline void end_job(struct job *job, Command__AttemptOutcome outcome)
{
    list_remove(&job->link);
    invoker_ended(leader.invoker, job,
                  &(struct job_end){outcome, "ERROR_FROM_TARGET", "It is 503.", 0}, world.time_ms);
    leader_work();
}

#define DELIVERED COMMAND__ATTEMPT_OUTCOME__ATTEMPT_DELIVERED
#define FAILED    COMMAND__ATTEMPT_OUTCOME__ATTEMPT_FAILED

/* ---- open and close */

static inline void events_world_open(void)
{
    world_open();
    leader_change();
}

/* After any test, the tables must be consistent. */
static inline void events_world_close(void)
{
    struct txn *txn = NULL;
    char *difference = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(tables_check(txn, &difference), 0);
    ck_assert_msg(!difference, "%s", difference);
    txn_abort(txn);
    leader_change();
    router_free(steal(leader.router));
    invoker_free(steal(leader.invoker));
    world_close();
}
