/*
 * The commands that send one request to a running lab: the orders and `status`.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/cli/cli_command.h"
#include "server/cli/client.h"
#include "server/cli/find_manager.h"
#include "server/cli/no_lab.h"
#include "server/cli/reply.h"
#include "server/lab/control.h"
#include "server/lab/faults/fault.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/lab/launch.h"
#include "server/lab/status.h"
#include "server/model/task/aws_times.h"
#include "server/net/local.h"
#include "server/system/flags.h"

enum {
    RESPONSE_TIMEOUT_MS = 30 * 1000,
    ARGS_MAX = WORDS_MAX,
    TOKEN_RENEW_AFTER_S = 12 * 60 * 60,
    TOKEN_TIMEOUT_MS = 10 * 1000,
};

enum extra_flag { EXTRA_NONE, EXTRA_ONE_WAY, EXTRA_TASKS };

struct spec {
    const char *command;
    const char *args;
    const char *doc;
    unsigned min_args, max_args; /* Number of arguments. */
    enum extra_flag extra_flag;  /* Besides --dir and --json. */
};

#define TARGET "TARGET is a node (m1, w3), leader, or zone:ZONE."
#define TASKS  " It may also select tasks: web, web in b, one of web, task:7830bd9c."
#define ENDS   "A and B are each a node (m1, w3), zone:ZONE or '*'."
#define LINKS                                                                                      \
    ENDS " This affects the links between managers and workers. With `tasks` before A it affects " \
         "the traffic of their tasks and load balancers instead, and with `all` both. A and B "    \
         "may then also be a service, `balancer` or `outside`, and a duration needs its unit: "    \
         "80ms. See `cais lab faults`."

static const struct spec specs[] = {
    {"status", NULL, "Show the lab's nodes, the leader, and the active faults.", 0, 0, 0},
    {"inject", "KIND TARGET... [for TIME]",
     "Inject a fault, such as `pause one of web for 10s`. `cais lab faults` lists the kinds, and "
     "`cais lab heal` ends them.",
     1, ARGS_MAX, 0},
    {"kill", "TARGET",
     "Kill a node's process with SIGKILL. A worker's tasks keep running without it, unless --tasks "
     "is given. " TARGET TASKS,
     1, 1, EXTRA_TASKS},
    {"stop", "TARGET", "Freeze a node's process with SIGSTOP. " TARGET TASKS, 1, 1, 0},
    {"cont", "TARGET", "Resume a stopped node with SIGCONT. " TARGET TASKS, 1, 1, 0},
    {"start", "TARGET", "Restart a dead node with its existing state. " TARGET, 1, 1, 0},
    {"cut", "A B", "Block all traffic between A and B. " LINKS, 2, 2, EXTRA_ONE_WAY},
    {"heal", "[A B]\nKIND [TARGET...]",
     "End all faults, all faults of one kind, or the faults on the links between A and B. " ENDS, 0,
     2, EXTRA_ONE_WAY},
    {"delay", "A B MS [JITTER]",
     "Delay the traffic between A and B by MS milliseconds each way, plus a random 0 to "
     "JITTER. " LINKS,
     3, 4, EXTRA_ONE_WAY},
    {"reset", "A B", "Reset the current connections between A and B, once. " LINKS, 2, 2, 0},
    {"fail-zone", "ZONE\nof leader",
     "Cut a zone's power, which takes down its nodes, tasks and links.", 1, 1, 0},
    {"restore-zone", "ZONE", "Restore a failed zone's power.", 1, 1, 0},
    {"capacity", "grow|remove CLUSTER POOL COUNT|WORKER",
     "Start spare workers until a pool has COUNT, or remove one. The lab's managers call this for "
     "Auto Scaling groups and managed scaling.",
     4, 4, 0},
    {"power", "WORKER off|on",
     "Silence a worker's tasks and load balancer, or end that. The lab's workers call this when an "
     "experiment cuts their power.",
     2, 2, 0},
};

struct invocation {
    const struct spec *spec;
    const char *dir;
    const char *args[ARGS_MAX];
    unsigned count;
    const char *fault_command; /* "inject" or "withdraw" if the arguments are a fault statement. */
    bool json, one_way, tasks;
};

/* ---- arguments */

static void add_argument(struct invocation *invocation, const char *text, struct argp_state *state)
{
    if (invocation->count == ARGS_MAX - 1)
        argp_error(state, "unexpected argument: %s", text);
    invocation->args[invocation->count++] = text;
}

/* A quoted fault statement means the same as an unquoted one. */
static void handle_argument(struct argp_state *state, char *text)
{
    struct invocation *invocation = state->input;
    char *rest = NULL;

    if (!text[strspn(text, " \t")] || strcmp(invocation->spec->command, "capacity") == 0) {
        add_argument(invocation, text, state);
        return;
    }
    for (char *word = strtok_r(text, " \t", &rest); word; word = strtok_r(NULL, " \t", &rest))
        add_argument(invocation, word, state);
}

/* In a plain order, "zone of leader" is a single argument. */
static void join_phrase(struct invocation *invocation)
{
    size_t zone = invocation->count > 0 && strcmp(invocation->args[0], "zone") == 0;

    if (invocation->count != zone + 2 || strcmp(invocation->args[zone], "of") != 0 ||
        strcmp(invocation->args[zone + 1], "leader") != 0)
        return;
    invocation->args[0] =
        strcmp(invocation->spec->command, "fail-zone") == 0 ? "of leader" : "zone of leader";
    invocation->count = 1;
}

/* Return the request's command if the arguments are a fault statement, or NULL for a plain order.
 */
static const char *fault_command_of(const struct invocation *invocation)
{
    struct words words = {.all = {invocation->spec->command}, .count = invocation->count + 1};

    memcpy(words.all + 1, invocation->args, invocation->count * sizeof *invocation->args);
    if (strcmp(invocation->spec->command, "heal") == 0)
        return invocation->count > 0 && fault_kind_named(invocation->args[0]) ? "withdraw" : NULL;
    if (strcmp(invocation->spec->command, "inject") == 0)
        return invocation->count > 0 ? "inject" : NULL;
    return invocation->count > 0 && fault_kind_of(&words) ? "inject" : NULL;
}

static void check_arguments(struct argp_state *state)
{
    struct invocation *invocation = state->input;

    invocation->fault_command = fault_command_of(invocation);
    if (invocation->fault_command)
        return;
    join_phrase(invocation);
    if (invocation->count > invocation->spec->max_args)
        argp_error(state, "unexpected argument: %s", invocation->args[invocation->spec->max_args]);
    if (invocation->count < invocation->spec->min_args)
        argp_error(state, "expected %s", invocation->spec->args);
    if (invocation->spec->min_args == 0 && invocation->count == 1)
        argp_error(state, "expected both A and B, neither, or a fault kind");
    if (invocation->count == 0 && invocation->one_way)
        argp_error(state, "--one-way needs A and B");
}

/* The last word of argv[0], as in "cais lab kill", names the command. */
static const struct spec *spec_of(const char *program)
{
    const char *command = strrchr(program, ' ');

    for (size_t i = 0; command && i < sizeof specs / sizeof *specs; i++) {
        if (strcmp(specs[i].command, command + 1) == 0)
            return &specs[i];
    }
    must_failed("a command without a spec", __FILE__, __LINE__);
}

static void read_arguments(int argc, char **argv, struct invocation *out)
{
    const struct spec *spec = spec_of(argv[0]);
    const struct flag extra[] = {
        [EXTRA_ONE_WAY] = {"one-way", NULL, "Affect only traffic from A to B",
                           FLAG_AT(&out->one_way), .letter = 'o'},
        [EXTRA_TASKS] = {"tasks", NULL, "Cut the machine's power, so that a worker's tasks die too",
                         FLAG_AT(&out->tasks), .letter = 't'},
    };
    const struct flag flags[] = {
        {"dir", "DIR",
         "The lab's directory (default $CAIS_LAB_DIR, or $XDG_STATE_HOME/cais/lab, or "
         "~/.local/state/cais/lab)",
         FLAG_AT(&out->dir), .letter = 'd'},
        reply_json_flag(&out->json),
        extra[spec->extra_flag],
        {0},
    };
    const struct syntax syntax = {flags, spec->args, spec->doc, .on_argument = handle_argument,
                                  .on_end = check_arguments};

    *out = (struct invocation){.spec = spec};
    flags_parse(&syntax, argc, argv, out);
}

/* ---- the request */

static json_t *fault_request_of(const struct invocation *invocation)
{
    scope(buffer_fini) struct buffer statement = {0};
    unsigned before_for = invocation->count;

    if (invocation->count > 2 && strcmp(invocation->args[invocation->count - 2], "for") == 0)
        before_for -= 2;
    if (fault_kind_named(invocation->spec->command))
        buffer_append_format(&statement, "%s ", invocation->spec->command);
    for (unsigned i = 0; i < invocation->count; i++) {
        buffer_append_format(&statement, "%s%s", i ? " " : "", invocation->args[i]);
        if (invocation->one_way && i + 1 == before_for)
            buffer_append_text(&statement, " one-way");
    }
    return json_pack("{s:s, s:[s]}", "verb", invocation->fault_command, "args",
                     buffer_text(&statement));
}

static json_t *request_of(const struct invocation *invocation)
{
    json_t *args;

    if (invocation->fault_command)
        return fault_request_of(invocation);
    args = json_array();
    for (unsigned i = 0; i < invocation->count; i++)
        json_array_append_new(args, json_string(invocation->args[i]));
    return json_pack("{s:s, s:o, s:b, s:b}", "verb", invocation->spec->command, "args", args,
                     "one_way", invocation->one_way, "tasks", invocation->tasks);
}

/* Return whether the lab's daemon was killed but its processes were not. */
static bool was_abandoned(const char *dir, const struct record *record)
{
    int lock = -1;
    bool abandoned = lab_dir_lock(dir, &lock) == 0 && lab_dir_has_leftovers(dir, record);

    if (lock >= 0)
        close(lock);
    return abandoned;
}

static void report_no_lab(const char *program, const char *dir)
{
    scope(record_free) struct record *record = NULL;
    scope(text_free) char *message = no_lab_message(dir);

    if (record_load(dir, &record) == 0 && was_abandoned(dir, record))
        cli_failed(
            program,
            "the daemon of the lab in %s was killed; clean up its processes with `cais lab down`",
            dir);
    else
        cli_failed(program, "%s", message);
}

/* Send the request. Return the response if it is ok, which the caller frees, or NULL after printing
 * the error. */
static json_t *send_order(const char *program, const char *dir, const struct invocation *invocation)
{
    json_t *request = request_of(invocation);
    json_t *response = NULL;
    int r = request ? control_request(dir, request, RESPONSE_TIMEOUT_MS, &response) : -EILSEQ;

    json_decref(request);
    if (r == CONTROL_ABSENT)
        report_no_lab(program, dir);
    else if (r < 0)
        cli_failed(program, "the lab in %s does not respond: %s", dir, strerror(-r));
    else if (json_is_true(json_object_get(response, "ok")))
        return response;
    else
        cli_failed(program, "%s", reply_text(response, "error"));
    json_decref(response);
    return NULL;
}

/* `lines` is a JSON array of strings. */
static void print_lines(json_t *lines, const struct invocation *invocation)
{
    const json_t *line;
    size_t i;

    if (invocation->json) {
        reply_print_and_free(json_pack("{s:s, s:o}", "verb", invocation->spec->command, "said",
                                       lines ? json_incref(lines) : json_array()));
        return;
    }
    json_array_foreach(lines, i, line) printf("%s\n", json_string_value(line));
}

/* Return a new token, which the caller frees, or NULL if no manager created one. */
static char *token_create(const char *dir)
{
    scope(text_free) char *manager = find_manager(dir, OPERATOR_SOCKET);
    json_t *request = json_pack("{s:s}", "role", "worker");
    struct client_response response = {0};
    char *token = NULL;

    if (manager &&
        client_operator(manager, "CreateToken", request, TOKEN_TIMEOUT_MS, &response) == 0 &&
        reply_text(response.body, "token"))
        token = mem_string(reply_text(response.body, "token"));
    json_decref(request);
    json_decref(response.body);
    return token;
}

/* Replace the file atomically, so that a starting worker reads either the old token or the new
 * one. */
static int token_replace(const char *path, const char *token)
{
    scope(text_free) char *temp_path = mem_format("%s.XXXXXX", path);
    int fd = mkostemp(temp_path, O_CLOEXEC), r = 0;

    if (fd < 0)
        return err_new(-errno);
    if (dprintf(fd, "%s\n", token) < 0 || rename(temp_path, path) < 0) {
        r = err_new(-errno);
        unlink(temp_path);
    }
    close(fd);
    return r;
}

/* Replace the token file of the lab in `dir` if it is half a day old. Blocks. Return NULL, or an
 * error message that the caller frees. The workers' join token lasts a day, and managed scaling may
 * first start a spare worker long after that. */
static char *token_renew(const char *dir)
{
    scope(text_free) char *path = launch_worker_token(dir), *token = NULL;
    struct stat file;
    int r;

    if (stat(path, &file) < 0 || time(NULL) - file.st_mtime < TOKEN_RENEW_AFTER_S)
        return NULL;
    token = token_create(dir);
    if (!token)
        return mem_format("%s is old, and no manager of the lab could create a new token", path);
    r = token_replace(path, token);
    return r < 0 ? mem_format("%s: %s", path, strerror(-r)) : NULL;
}

/* Workers need a valid token for their first start. The daemon cannot block to get one, because it
 * serves the lab's endpoint. */
static bool prepare(const char *program, const char *dir, const struct invocation *invocation)
{
    bool grows = strcmp(invocation->spec->command, "capacity") == 0 &&
                 strcmp(invocation->args[0], "grow") == 0;
    scope(record_free) struct record *record = NULL;
    scope(text_free) char *problem = NULL;

    if (!grows)
        return true;
    if (record_load(dir, &record) == 0 && record->options.aws_speed)
        uv_sleep(aws_scaled_ms(record->options.aws_speed, AWS_SCALE_OUT_MS));
    problem = token_renew(dir);
    if (problem)
        cli_failed(program, "%s", problem);
    return !problem;
}

/* Parse the arguments and send the request. Return the response, which the caller frees, or NULL
 * after printing the error. */
static json_t *run_order(int argc, char **argv, struct invocation *invocation)
{
    json_t *response;
    char *dir;

    read_arguments(argc, argv, invocation);
    if (strcmp(invocation->spec->command, "capacity") == 0 && getenv("CAPACITY_ZONES")) {
        invocation->args[invocation->count++] = getenv("CAPACITY_ZONES");
        if (getenv("CAPACITY_ENCRYPTED"))
            invocation->args[invocation->count++] = "encrypted";
    }
    dir = lab_dir_select(argv[0], invocation->dir);
    if (!dir)
        return NULL;
    response = prepare(argv[0], dir, invocation) ? send_order(argv[0], dir, invocation) : NULL;
    free(dir);
    return response;
}

int order_main(int argc, char **argv)
{
    struct invocation invocation;
    json_t *response = run_order(argc, argv, &invocation);

    if (!response)
        return EXIT_FAILED;
    print_lines(json_object_get(response, "said"), &invocation);
    json_decref(response);
    return EXIT_DONE;
}

int lab_status_main(int argc, char **argv)
{
    struct invocation invocation;
    json_t *response = run_order(argc, argv, &invocation);

    if (!response)
        return EXIT_FAILED;
    if (invocation.json)
        reply_print(json_object_get(response, "status"));
    else
        status_print(json_object_get(response, "status"), stdout);
    json_decref(response);
    return EXIT_DONE;
}
