/*
 * The verbs that send one request to a running lab: orders and status.
 */
#include <argp.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/cli/reply.h"
#include "server/cli/verb.h"
#include "server/lab/control.h"
#include "server/lab/faults/fault.h"
#include "server/lab/home.h"
#include "server/lab/status.h"
#include "server/lab/token.h"
#include "server/lab/verbs.h"

enum { ANSWER_MS = 30 * 1000, ARGS_MAX = WORDS_MAX, FLAGS_MAX = 6 };

enum flag { FLAG_ONE_WAY = 1, FLAG_TASKS = 2, FLAG_JSON = 4 };

struct shape {
    const char *verb;
    const char *args;
    const char *doc;
    unsigned least, most; /* Arguments. */
    unsigned flags;       /* Beside FLAG_JSON, which all have. */
};

#define TARGET "TARGET is a node (m1, w3), leader, or zone:ZONE."
#define TASKS  " It may also be tasks: web, web in b, one of web, task:01a2."
#define ENDS   "A and B are each a node (m1, w3), zone:ZONE or '*'."
#define LINKS                                                                                      \
    ENDS " These are links of managers and workers. With `tasks` before A it is what their tasks " \
         "and load balancers say, and with `all` both; A and B may also be a service, `balancer` " \
         "or `outside` then, and a time has its unit: 80ms. See `cais lab faults`."

static const struct shape shapes[] = {
    {"status", NULL, "Show the lab's nodes, who leads, and what is wrong on purpose.", 0, 0, 0},
    {"inject", "KIND TARGET... [for TIME]",
     "Begin a fault, such as `pause one of web for 10s`. `cais lab faults` lists the kinds, and "
     "`cais lab heal` ends them.",
     1, ARGS_MAX, 0},
    {"kill", "TARGET",
     "End a node's process with SIGKILL. A worker's tasks run on without it, unless --tasks is "
     "given. " TARGET TASKS,
     1, 1, FLAG_TASKS},
    {"stop", "TARGET", "Freeze a node's process with SIGSTOP. " TARGET TASKS, 1, 1, 0},
    {"cont", "TARGET", "Let a stopped node go on (SIGCONT). " TARGET TASKS, 1, 1, 0},
    {"start", "TARGET", "Start a dead node again, as it was. " TARGET, 1, 1, 0},
    {"cut", "A B", "Let nothing pass between A and B. " LINKS, 2, 2, FLAG_ONE_WAY},
    {"heal", "[A B]\nKIND [TARGET...]",
     "End all faults, those of a kind, or mend the links between A and B. " ENDS, 0, 2,
     FLAG_ONE_WAY},
    {"delay", "A B MS [JITTER]",
     "Delay what passes between A and B by MS milliseconds, each way, and 0 to JITTER more. " LINKS,
     3, 4, FLAG_ONE_WAY},
    {"reset", "A B", "Break the connections there are between A and B, once. " LINKS, 2, 2, 0},
    {"fail-zone", "ZONE\nof leader", "Cut the power of a zone: its nodes, tasks and links.", 1, 1,
     0},
    {"restore-zone", "ZONE", "Switch a failed zone on again.", 1, 1, 0},
    {"capacity", "grow|remove CLUSTER POOL COUNT|WORKER",
     "Start spare workers until a pool has COUNT, or end one. The lab's managers call this for "
     "capacity providers with managed scaling.",
     4, 4, 0},
};

struct asked {
    const struct shape *shape;
    const char *dir;
    const char *args[ARGS_MAX];
    unsigned count;
    const char *fault_verb; /* inject or withdraw, if the arguments are words of a fault. */
    unsigned flags;
};

/* ---- arguments */

static void add_argument(struct asked *asked, const char *text, struct argp_state *state)
{
    if (asked->count == ARGS_MAX - 1)
        argp_error(state, "unexpected argument: %s", text);
    asked->args[asked->count++] = text;
}

/* The words of a fault mean the same with quotes around them. */
static void take_argument(struct asked *asked, char *text, struct argp_state *state)
{
    char *rest = NULL;

    if (!text[strspn(text, " \t")] || strcmp(asked->shape->verb, "capacity") == 0) {
        add_argument(asked, text, state);
        return;
    }
    for (char *word = strtok_r(text, " \t", &rest); word; word = strtok_r(NULL, " \t", &rest))
        add_argument(asked, word, state);
}

/* The leader's zone is one argument of a plain order. */
static void join_phrase(struct asked *asked)
{
    size_t zone = asked->count > 0 && strcmp(asked->args[0], "zone") == 0;

    if (asked->count != zone + 2 || strcmp(asked->args[zone], "of") != 0 ||
        strcmp(asked->args[zone + 1], "leader") != 0)
        return;
    asked->args[0] = strcmp(asked->shape->verb, "fail-zone") == 0 ? "of leader" : "zone of leader";
    asked->count = 1;
}

/* The request that the arguments make if they are words of a fault; NULL: a plain order. */
static const char *fault_verb_of(const struct asked *asked)
{
    struct words words = {.all = {asked->shape->verb}, .count = asked->count + 1};

    memcpy(words.all + 1, asked->args, asked->count * sizeof *asked->args);
    if (strcmp(asked->shape->verb, "heal") == 0)
        return asked->count > 0 && fault_kind_named(asked->args[0]) ? "withdraw" : NULL;
    if (strcmp(asked->shape->verb, "inject") == 0)
        return asked->count > 0 ? "inject" : NULL;
    return asked->count > 0 && fault_kind_of(&words) ? "inject" : NULL;
}

static void check_arguments(struct asked *asked, struct argp_state *state)
{
    asked->fault_verb = fault_verb_of(asked);
    if (asked->fault_verb)
        return;
    join_phrase(asked);
    if (asked->count > asked->shape->most)
        argp_error(state, "unexpected argument: %s", asked->args[asked->shape->most]);
    if (asked->count < asked->shape->least)
        argp_error(state, "expected %s", asked->shape->args);
    if (asked->shape->least == 0 && asked->count == 1)
        argp_error(state, "expected both ends or none, or a kind of fault");
}

static error_t parse(int key, char *text, struct argp_state *state)
{
    struct asked *asked = state->input;

    switch (key) {
    case 'd':
        asked->dir = text;
        return 0;
    case 'j':
        asked->flags |= FLAG_JSON;
        return 0;
    case 'o':
        asked->flags |= FLAG_ONE_WAY;
        return 0;
    case 't':
        asked->flags |= FLAG_TASKS;
        return 0;
    case ARGP_KEY_ARG:
        take_argument(asked, text, state);
        return 0;
    case ARGP_KEY_END:
        check_arguments(asked, state);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static void flags_of(const struct shape *shape, struct argp_option out[FLAGS_MAX])
{
    static const struct {
        unsigned flag;
        struct argp_option option;
    } all[] = {
        {FLAG_JSON, {"json", 'j', NULL, 0, "Print JSON", 0}},
        {FLAG_ONE_WAY, {"one-way", 'o', NULL, 0, "Only what goes from A to B", 0}},
        {FLAG_TASKS, {"tasks", 't', NULL, 0, "Lose the machine: a worker's tasks end too", 0}},
    };
    size_t count = 0;

    out[count++] = (struct argp_option){"dir",
                                        'd',
                                        "DIR",
                                        0,
                                        "The lab's directory (default $CAIS_LAB_DIR, or "
                                        "$XDG_STATE_HOME/cais/lab, or ~/.local/state/cais/lab)",
                                        0};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        if ((shape->flags | FLAG_JSON) & all[i].flag)
            out[count++] = all[i].option;
    }
    out[count] = (struct argp_option){0};
}

/* The last word of argv[0], as in "cais lab kill", names the verb. */
static const struct shape *shape_of(const char *program)
{
    const char *verb = strrchr(program, ' ');

    for (size_t i = 0; verb && i < sizeof shapes / sizeof *shapes; i++) {
        if (strcmp(shapes[i].verb, verb + 1) == 0)
            return &shapes[i];
    }
    must_failed("a verb without a shape", __FILE__, __LINE__);
}

static void read_arguments(int argc, char **argv, struct asked *out)
{
    const struct shape *shape = shape_of(argv[0]);
    struct argp_option flags[FLAGS_MAX];
    struct argp argp = {flags, parse, shape->args, shape->doc, NULL, NULL, NULL};

    flags_of(shape, flags);
    *out = (struct asked){.shape = shape};
    argp_parse(&argp, argc, argv, 0, NULL, out);
}

/* ---- asking */

static json_t *fault_question_of(const struct asked *asked)
{
    scope(buffer_fini) struct buffer statement = {0};
    unsigned before_for = asked->count;

    if (asked->count > 2 && strcmp(asked->args[asked->count - 2], "for") == 0)
        before_for -= 2;
    if (fault_kind_named(asked->shape->verb))
        buffer_append_format(&statement, "%s ", asked->shape->verb);
    for (unsigned i = 0; i < asked->count; i++) {
        buffer_append_format(&statement, "%s%s", i ? " " : "", asked->args[i]);
        if ((asked->flags & FLAG_ONE_WAY) && i + 1 == before_for)
            buffer_append_text(&statement, " one-way");
    }
    return json_pack("{s:s, s:[s]}", "verb", asked->fault_verb, "args", buffer_text(&statement));
}

static json_t *question_of(const struct asked *asked)
{
    json_t *args;

    if (asked->fault_verb)
        return fault_question_of(asked);
    args = json_array();
    for (unsigned i = 0; i < asked->count; i++)
        json_array_append_new(args, json_string(asked->args[i]));
    return json_pack("{s:s, s:o, s:b, s:b}", "verb", asked->shape->verb, "args", args, "one_way",
                     (asked->flags & FLAG_ONE_WAY) != 0, "tasks", (asked->flags & FLAG_TASKS) != 0);
}

/* Whether the lab's daemon was killed, but not its processes. */
static bool was_abandoned(const char *dir, const struct record *record)
{
    int lock = -1;
    bool abandoned = home_lock(dir, &lock) == 0 && home_has_remains(dir, record);

    if (lock >= 0)
        close(lock);
    return abandoned;
}

static void say_absent(const char *program, const char *dir)
{
    scope(record_free) struct record *record = NULL;

    if (record_load(dir, &record) == 0 && was_abandoned(dir, record))
        verb_failed(program,
                    "the daemon of the lab in %s was killed; end what it left with `cais lab down`",
                    dir);
    else
        verb_failed(program, "no lab is running in %s", dir);
}

/* Send the request. Gives the answer if it is ok; NULL after printing the error. */
static json_t *ask(const char *program, const char *dir, const struct asked *asked)
{
    json_t *question = question_of(asked);
    json_t *answer = NULL;
    int r = question ? control_ask(dir, question, ANSWER_MS, &answer) : -EILSEQ;

    json_decref(question);
    if (r == CONTROL_ABSENT)
        say_absent(program, dir);
    else if (r < 0)
        verb_failed(program, "the lab in %s does not answer: %s", dir, strerror(-r));
    else if (json_is_true(json_object_get(answer, "ok")))
        return answer;
    else
        verb_failed(program, "%s", reply_text(answer, "error"));
    json_decref(answer);
    return NULL;
}

/* said: a list of lines. */
static void print_said(json_t *said, const struct asked *asked)
{
    const json_t *line;
    size_t i;

    if (asked->flags & FLAG_JSON) {
        reply_give(json_pack("{s:s, s:o}", "verb", asked->shape->verb, "said",
                             said ? json_incref(said) : json_array()));
        return;
    }
    json_array_foreach(said, i, line) printf("%s\n", json_string_value(line));
}

/* Workers that are started for the first time need a token. The daemon cannot wait for one: it
 * serves the lab's endpoint. */
static bool prepare(const char *program, const char *dir, const struct asked *asked)
{
    bool grows = strcmp(asked->shape->verb, "capacity") == 0 && strcmp(asked->args[0], "grow") == 0;
    scope(text_free) char *problem = grows ? token_renew(dir) : NULL;

    if (problem)
        verb_failed(program, "%s", problem);
    return !problem;
}

/* Parse the arguments and send the request. Gives the answer; NULL after printing the error. */
static json_t *carry_out(int argc, char **argv, struct asked *asked)
{
    json_t *answer;
    char *dir;

    read_arguments(argc, argv, asked);
    dir = home_dir(argv[0], asked->dir);
    if (!dir)
        return NULL;
    answer = prepare(argv[0], dir, asked) ? ask(argv[0], dir, asked) : NULL;
    free(dir);
    return answer;
}

int order_main(int argc, char **argv)
{
    struct asked asked;
    json_t *answer = carry_out(argc, argv, &asked);

    if (!answer)
        return EXIT_FAILED;
    print_said(json_object_get(answer, "said"), &asked);
    json_decref(answer);
    return EXIT_DONE;
}

int lab_status_main(int argc, char **argv)
{
    struct asked asked;
    json_t *answer = carry_out(argc, argv, &asked);

    if (!answer)
        return EXIT_FAILED;
    if (asked.flags & FLAG_JSON)
        reply_print(json_object_get(answer, "status"));
    else
        status_print(json_object_get(answer, "status"), stdout);
    json_decref(answer);
    return EXIT_DONE;
}
