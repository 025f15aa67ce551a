/* `cais workers`: lists, drains and checks workers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/flapping_text.h"
#include "server/cli/machines/machines.h"
#include "server/cli/operate.h"
#include "server/cli/query_client.h"
#include "server/cli/reply.h"
#include "server/cli/table.h"
#include "server/cli/volumes/left_behind.h"
#include "server/cli/volumes/volume_calls.h"
#include "server/system/duration.h"

/* ---- list */

static const char *pool_of(const json_t *worker)
{
    const char *pool = reply_text(worker, "capacityProvider");

    return pool && *pool ? pool : "-";
}

static const char *agent_of(const json_t *worker)
{
    if (!json_is_true(json_object_get(worker, "connected")))
        return "silent";
    return reply_text(worker, "impairment") ? "impaired" : "connected";
}

/* Return a string such as "auto:4514". The caller frees it. */
static char *overlay_of(const json_t *worker)
{
    const char *overlay = reply_text(worker, "overlay");
    long long port = reply_number(worker, "overlayPort");

    return overlay && port ? mem_format("%s:%lld", overlay, port) : mem_string("-");
}

static void print_workers(const json_t *workers)
{
    scope(table_free) struct table *table =
        table_new("WORKER", "CLUSTER", "ZONE", "POOL", "STATUS", "AGENT", "RUNNING", "PENDING",
                  "DRAIN DEADLINE (UTC)", "ID", "SUBNET", "OVERLAY", NULL);
    const json_t *one;
    size_t i;

    json_array_foreach(workers, i, one)
    {
        const char *subnet = reply_text(one, "subnet");
        scope(text_free) char *overlay = overlay_of(one);

        table_add(table, reply_text(one, "name"));
        table_add(table, reply_text(one, "cluster"));
        table_add(table, reply_text(one, "zone"));
        table_add(table, pool_of(one));
        table_add(table, reply_text(one, "status"));
        table_add(table, agent_of(one));
        table_add_number(table, reply_number(one, "runningTasks"));
        table_add_number(table, reply_number(one, "pendingTasks"));
        table_add_time(table, json_number_value(json_object_get(one, "drainDeadline")));
        table_add(table, reply_text(one, "id"));
        table_add(table, subnet ? subnet : "-");
        table_add(table, overlay);
    }
    table_print(table, stdout);
}

/* These lines go to standard error, because scripts read the table. */
static void warn_of_flapping(const json_t *workers)
{
    const json_t *one;
    size_t i;

    fflush(stdout);
    json_array_foreach(workers, i, one)
    {
        scope(text_free) char *text = flapping_text(one);
        scope(text_free) char *advice = text ? flapping_advice(one) : NULL;

        if (text)
            advice_print(stderr, "worker %s: %s. %s\n", reply_text(one, "name"), text, advice);
    }
}

static int list_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, NULL,
                  "List the workers of all clusters, with their task counts.", &operate);
    response = operate_request(argv[0], &operate, "ListWorkers", json_object());
    if (response && operate.json) {
        reply_print(response);
    } else if (response) {
        print_workers(json_object_get(response, "workers"));
        warn_of_flapping(json_object_get(response, "workers"));
    }
    operate_fini(&operate);
    json_decref(response);
    return response ? EXIT_DONE : EXIT_FAILED;
}

/* ---- drain, activate */

static void print_changed(const json_t *worker, const char *done_text)
{
    printf("%s %s: %lld tasks\n", reply_text(worker, "name"), done_text,
           reply_number(worker, "runningTasks") + reply_number(worker, "pendingTasks"));
}

/* Takes ownership of `response`, which may be NULL. Return the exit code. */
static int finish(struct operate *operate, json_t *response, const char *done_text)
{
    const int code = response ? EXIT_DONE : EXIT_FAILED;

    if (response && operate->json)
        reply_print(response);
    else if (response)
        print_changed(json_object_get(response, "worker"), done_text);
    operate_fini(operate);
    json_decref(response);
    return code;
}

static void print_held(const struct operate *operate, const json_t *volumes, const json_t *worker)
{
    FILE *to = operate->json ? stderr : stdout;

    if (left_behind_print(to, volumes, (struct copy_place){"workerId", reply_text(worker, "id")}))
        fprintf(to,
                "A held task %s. To move it with its volumes:\n  cais workers drain %s%s%s "
                "--move-volumes%s\n",
                json_object_get(worker, "drainDeadline")
                    ? "is stopped at the deadline, and then waits for this worker"
                    : "keeps running there",
                operate->names[0], operate->deadline ? " --deadline " : "",
                operate->deadline ? operate->deadline : "", contact_flags_text(operate->contact));
}

/* Add the results to the response. Return whether all volumes have moved. */
static bool move_held(const char *program, const struct operate *operate, const json_t *volumes,
                      json_t *response)
{
    const json_t *worker = json_object_get(response, "worker");
    const struct copy_place place = {"workerId", reply_text(worker, "id")};
    json_t *moves = json_array();

    json_object_set_new(response, "moves", moves);
    left_behind_print(operate->json ? stderr : stdout, volumes, place);
    if (left_behind_move(program, operate, volumes, place, moves))
        return true;
    cli_failed(program, "%s still drains; run this command again for the volumes that remain",
               reply_text(worker, "name"));
    return false;
}

/* Takes ownership of `request`. A drain needs neither the permission to list volumes nor managers
 * that know them, unless it moves them. */
static int drain(const char *program, struct operate *operate, json_t *request, bool moves_volumes,
                 const char *done_text)
{
    json_auto_t *volumes =
        volumes_fetch(moves_volumes ? program : NULL, operate, NULL, operate->names[0]);
    json_auto_t *response = NULL;
    bool is_done;

    if (volumes || !moves_volumes)
        response = operate_request(program, operate, "DrainWorker", json_incref(request));
    json_decref(request);
    is_done = response != NULL;
    if (response && !operate->json)
        print_changed(json_object_get(response, "worker"), done_text);
    if (response && moves_volumes)
        is_done = move_held(program, operate, volumes, response);
    else if (response)
        print_held(operate, volumes, json_object_get(response, "worker"));
    if (response && operate->json)
        reply_print(response);
    operate_fini(operate);
    return is_done ? EXIT_DONE : EXIT_FAILED;
}

/* Add a duration to the request. If it is invalid, print an error and return false. */
static bool add_deadline(const char *program, const char *flag, const char *text, json_t *request)
{
    long long seconds = duration_seconds(text);

    if (seconds > 0) {
        json_object_set_new(request, "deadlineSeconds", json_integer(seconds));
        return true;
    }
    fprintf(stderr, "%s: %s: \"%s\" is not a duration such as 90s, 10m or 2h\n", program, flag,
            text);
    return false;
}

static int drain_main(int argc, char **argv)
{
    bool moves_volumes = false, ignores_pool = false;
    const struct flag flags[] = {
        {"move-volumes", NULL, "Move the volumes that pin tasks to it, one after the other",
         FLAG_AT(&moves_volumes), .letter = 'm'},
        pool_guard_flag(&ignores_pool),
    };
    struct operate operate = {.own = flags, .own_count = sizeof flags / sizeof *flags};
    json_t *request;

    operate_parse(
        argc, argv, OPERATE_JSON | OPERATE_DEADLINE, "NAME",
        "Stop placing tasks on a worker. Service tasks are replaced elsewhere, as their "
        "deployment configurations allow, and then stopped. Volumes move to their standby copies. "
        "Other tasks, and those that any other volume pins, keep running unless there is a "
        "deadline. NAME may be the worker's ID.",
        &operate);
    request = json_pack("{s:s}", "name", operate.names[0]);
    if (operate.deadline && !add_deadline(argv[0], "--deadline", operate.deadline, request)) {
        json_decref(request);
        operate_fini(&operate);
        return EXIT_USAGE;
    }
    if (!ignores_pool && !pool_guard_await_for(argv[0], &operate, operate.names[0])) {
        json_decref(request);
        operate_fini(&operate);
        return EXIT_FAILED;
    }
    return drain(argv[0], &operate, request, moves_volumes, "drains");
}

static int reclaim_main(int argc, char **argv)
{
    struct operate operate = {.notice = "2m"};
    json_t *request;

    operate_parse(argc, argv, OPERATE_JSON | OPERATE_NOTICE, "NAME",
                  "Reclaim a machine, as AWS does with Spot capacity. Its tasks are replaced "
                  "elsewhere immediately, and any that remain when the notice period ends are "
                  "stopped. Their stop code is SpotInterruption. NAME may be the worker's ID.",
                  &operate);
    request = json_pack("{s:s, s:b}", "name", operate.names[0], "reclaim", true);
    if (!add_deadline(argv[0], "--notice", operate.notice, request)) {
        json_decref(request);
        operate_fini(&operate);
        return EXIT_USAGE;
    }
    return drain(argv[0], &operate, request, false, "is reclaimed");
}

static int activate_main(int argc, char **argv)
{
    struct operate operate = {0};

    operate_parse(argc, argv, OPERATE_JSON, "NAME",
                  "Let a draining worker receive tasks again and keep the ones it still has. "
                  "This also ends the waiting time of a worker that is flapping.",
                  &operate);
    return finish(&operate,
                  operate_request(argv[0], &operate, "ActivateWorker",
                                  json_pack("{s:s}", "name", operate.names[0])),
                  "is active");
}

static int remove_main(int argc, char **argv)
{
    bool abandons_volumes = false;
    const struct flag flag = {"abandon-volumes", NULL, "Proceed even if it has a copy of a volume",
                              FLAG_AT(&abandons_volumes)};
    struct operate operate = {.own = &flag, .own_count = 1};
    json_t *response;

    operate_parse(argc, argv, OPERATE_JSON, "NAME",
                  "Remove a worker permanently. Its tasks are replaced immediately, and its "
                  "certificate and key are revoked. When the worker learns of that, it stops its "
                  "tasks, erases their secrets and its keys, and exits. Its volumes stay on its "
                  "disk, and can no longer be moved. The machine can join again with an empty "
                  "directory and a token. NAME may be the worker's ID.",
                  &operate);
    response = worker_remove(argv[0], &operate, operate.names[0], abandons_volumes);
    return operate_finish(&operate, response,
                          reply_text(json_object_get(response, "worker"), "name"), "is removed");
}

/* ---- check */

/* Return the next word of a line as a JSON string, and advance past the spaces after it. The caller
 * frees the result. */
static json_t *next_word(const char **line)
{
    const struct bytes word = {*line, strcspn(*line, " \n")};

    *line += word.len + strspn(*line + word.len, " ");
    return reply_bytes(word);
}

/* Workers of every version report lines that consist of a verdict, a subject and a message. */
static void print_checks(const char *report, bool works)
{
    json_t *checks = json_array();

    while (*report) {
        json_t *verdict = next_word(&report), *subject = next_word(&report);
        const struct bytes text = {report, strcspn(report, "\n")};

        json_array_append_new(checks, json_pack("{s:o, s:o, s:o}", "verdict", verdict, "subject",
                                                subject, "text", reply_bytes(text)));
        report += text.len + (report[text.len] == '\n');
    }
    reply_print_and_free(json_pack("{s:b, s:o}", "works", works, "checks", checks));
}

/* Return the worker's exit code, or -1 after printing an error. */
static int receive_report(struct query_client *client, struct buffer *out)
{
    enum { REPORT_BYTES = 1 << 20, NOT_YET = -2 };
    int code = NOT_YET;

    while (code == NOT_YET) {
        Ask__Frame *frame;

        if (query_client_next(client, &frame) < 0)
            return -1;
        if (frame->body_case == ASK__FRAME__BODY_OUTPUT && out->len < REPORT_BYTES)
            buffer_append(out, frame->output->data.data, frame->output->data.len);
        if (frame->body_case == ASK__FRAME__BODY_END)
            code = *frame->end->problem ? -cli_failed(client->program, "%s", frame->end->problem)
                                        : frame->end->code != 0;
        ask__frame__free_unpacked(frame, NULL);
    }
    return code;
}

/* The query goes to the worker itself, the same way as queries about its tasks. */
static int check_main(int argc, char **argv)
{
    struct operate operate = {0};
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Check check = ASK__CHECK__INIT;
    scope(buffer_fini) struct buffer report = {0};
    struct query_client client;
    int code;

    operate_parse(
        argc, argv, OPERATE_JSON, "NAME",
        "Check which features a worker's machine supports, and show how to fix what is missing. "
        "NAME may be the worker's ID. Exits with 1 if a problem prevents it from running tasks.",
        &operate);
    question.what_case = ASK__QUESTION__WHAT_CHECK;
    question.check = &check;
    question.worker = (char *)(uintptr_t)operate.names[0];
    code = query_client_open(argv[0], operate.contact, &question, &client)
               ? receive_report(&client, &report)
               : -1;
    if (!operate.json)
        fputs(buffer_text(&report), stdout);
    else if (code >= 0)
        print_checks(buffer_text(&report), code == EXIT_DONE);
    query_client_close(&client);
    operate_fini(&operate);
    return code < 0 ? EXIT_FAILED : code;
}

int workers_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"list", NULL, "list the workers and their task counts (the default)", list_main},
        {"drain", "NAME [--deadline TIME]", "move a worker's tasks elsewhere", drain_main},
        {"reclaim", "NAME [--notice TIME]", "reclaim a machine, like a Spot interruption",
         reclaim_main},
        {"activate", "NAME", "let a draining worker receive tasks again", activate_main},
        {"check", "NAME", "check what a worker's machine supports", check_main},
        {"remove", "NAME", "remove a worker and revoke its key", remove_main},
    };

    if (cli_command_is_omitted(argc, argv))
        return list_main(argc, argv);
    return cli_dispatch("cais workers", "Manage the workers, which run the tasks.", commands,
                        sizeof commands / sizeof *commands, argc, argv);
}
