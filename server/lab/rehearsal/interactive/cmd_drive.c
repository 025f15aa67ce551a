/*
 * `cais lab drive`: runs a temporary lab for another program, which sends requests as lines of JSON
 * (docs/guides/pytest.md). The lab ends with that program, however it exits.
 */
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/lab/lab_commands.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/interactive/live_run.h"
#include "server/lab/rehearsal/temporary_lab.h"
#include "server/lab/report/report.h"

enum { REQUEST_BYTES_MAX = 1 << 20, SIGNAL_CHECK_MS = 50 };

struct drive {
    const char *program;
    const char *requested_dir; /* NULL means a temporary lab. */
    const char *layout;
    bool is_for_terraform;
    struct layout_options lab;
    struct rehearsal_options options;
    struct live_run *run;
};

/* ---- requests */

static json_t *refusal(const char *message)
{
    return json_pack("{s:o}", "error", reply_string(message));
}

static json_t *run_statements(struct drive *drive, const char *statements)
{
    json_t *output = json_array(), *failures = json_array();
    json_t *response = json_pack("{s:o, s:o}", "output", output, "failures", failures);
    scope(text_free) char *problem = live_run_play(drive->run, statements, output, failures);

    if (!problem)
        return response;
    json_decref(response);
    return refusal(problem);
}

static json_t *list_variables(struct drive *drive)
{
    json_t *variables = live_run_variables(drive->run);

    return variables ? json_pack("{s:o}", "variables", variables)
                     : refusal("no manager reports the addresses of the services");
}

static json_t *report_and_restart(struct drive *drive, const struct live_test *test)
{
    scope(buffer_fini) struct buffer html = {0};
    scope(buffer_fini) struct buffer text = {0};
    json_t *report = live_run_close(drive->run, test);

    drive->run = live_run_open(&drive->lab, &drive->options);
    report_html(report, &html);
    report_text(report, json_array_get(json_object_get(report, "scenarios"), 0), &text);
    return json_pack("{s:o, s:o, s:o}", "report", report, "html", reply_string(buffer_text(&html)),
                     "text", reply_string(buffer_text(&text)));
}

static json_t *handle(struct drive *drive, json_t *request)
{
    struct live_test test = {0};
    const char *text;

    if (json_unpack(request, "{s:s!}", "run", &text) == 0)
        return run_statements(drive, text);
    if (json_unpack(request, "{s:s!}", "get", &text) == 0 && text_equals(text, "variables"))
        return list_variables(drive);
    if (json_unpack(request, "{s:s, s:s, s?s, s?s!}", "report", &test.name, "command",
                    &test.command, "failure", &test.failure, "logs", &test.logs_dir) == 0)
        return report_and_restart(drive, &test);
    return refusal("expected {\"run\": STATEMENTS}, {\"get\": \"variables\"} or {\"report\": NAME, "
                   "\"command\": TEXT}, in one line of at most 1 MiB");
}

/* ---- standard input and output */

/* Takes ownership of `response`. */
static void respond(json_t *response)
{
    scope(text_free) char *line = json_dumps(response, JSON_COMPACT | JSON_ENSURE_ASCII);

    mem_must_have(line);
    puts(line);
    fflush(stdout);
    json_decref(response);
}

/* Returns false at the end of the input, or after a signal. A line that is too long is cut. */
static bool read_line(struct buffer *line)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    char byte;

    buffer_clear(line);
    while (!ready_is_interrupted()) {
        if (poll(&input, 1, SIGNAL_CHECK_MS) <= 0)
            continue;
        if (read(STDIN_FILENO, &byte, 1) != 1)
            return line->len > 0;
        if (byte == '\n')
            return true;
        if (line->len < REQUEST_BYTES_MAX)
            buffer_append(line, &byte, 1);
    }
    return false;
}

/* Interrupts a long statement if nobody is left to read its result. */
static void await_hangup(void *unused)
{
    (void)unused;
    if (poll(&(struct pollfd){.fd = STDOUT_FILENO}, 1, -1) > 0)
        kill(getpid(), SIGTERM);
}

static void serve(struct drive *drive, const char *dir)
{
    scope(text_free) char *endpoint =
        mem_format("http://%s:%u", drive->lab.api_host, drive->lab.api_port);
    scope(buffer_fini) struct buffer line = {0};
    uv_thread_t thread;

    must_succeed(uv_thread_create(&thread, await_hangup, NULL));
    drive->options.dir = dir;
    drive->options.endpoint = endpoint;
    drive->run = live_run_open(&drive->lab, &drive->options);
    respond(json_pack("{s:o, s:s, s:s}", "dir", reply_string(dir), "endpoint", endpoint, "region",
                      drive->lab.region));
    while (read_line(&line)) {
        json_t *request = json_loadb(buffer_text(&line), line.len, 0, NULL);
        json_t *response = handle(drive, request);

        if (ready_is_interrupted())
            json_object_set_new(response, "error", json_string("the lab was interrupted"));
        respond(response);
        json_decref(request);
    }
    json_decref(live_run_close(drive->run, &(struct live_test){.name = "", .command = ""}));
}

/* ---- arguments */

static char *read_layout(struct drive *drive)
{
    /* A scenario needs a step. */
    scope(text_free) char *text = mem_format("%s\n%s", drive->layout ? drive->layout : "",
                                             drive->is_for_terraform ? "terraform ." : "heal");
    scope(scenario_free) struct scenario *scenario = NULL;
    char *problem;

    problem = scenario_read(text, &drive->lab, drive->requested_dir != NULL, &scenario);
    if (problem)
        return problem;
    if (scenario->step_count > 1)
        return mem_format("%s: expected managers, zones, workers, runtime or latencies, or another "
                          "layout statement",
                          scenario->steps[0].text);
    if (drive->requested_dir)
        return NULL;
    drive->lab = scenario->layout->options;
    temporary_lab_allow_all_faults(&drive->lab);
    return NULL;
}

static int read_arguments(int argc, char **argv, struct drive *drive)
{
    const char *seed = "1";
    bool json = false;
    const struct flag flags[] = {
        {"seed", "N", "Seed for `random` in statements (default 1)", FLAG_AT(&seed), .letter = 's'},
        {"dir", "DIR", "Use the lab running in DIR; at the end, heal it and leave it running",
         FLAG_AT(&drive->requested_dir), .letter = 'd'},
        {"terraform", NULL, "Start the lab that the statement `terraform` needs",
         FLAG_AT(&drive->is_for_terraform)},
        reply_json_flag(&json),
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .usage = "[LAYOUT]",
        .doc = "Start a temporary lab, handle requests from standard input, and remove the lab at "
               "its end. Requests and responses are always lines of JSON, such as {\"run\": \"kill "
               "leader\"}. LAYOUT is as in a scenario: 'managers 1; workers 3'. See "
               "docs/guides/pytest.md.",
        .positional = &drive->layout,
        .max = 1,
    };

    arguments_parse(argc, argv, &arguments);
    if (number_parse(seed, 0, UINT64_MAX, &drive->options.seed))
        return EXIT_DONE;
    cli_failed(drive->program, "--seed %s: expected a number", seed);
    return EXIT_USAGE;
}

int drive_main(int argc, char **argv)
{
    struct drive drive = {.program = argv[0]};
    scope(text_free) char *problem = NULL, *dir = NULL;
    int code = read_arguments(argc, argv, &drive);

    if (code != EXIT_DONE)
        return code;
    layout_options_default(&drive.lab);
    if (drive.requested_dir) {
        dir = temporary_lab_borrow(drive.program, drive.requested_dir, &drive.lab);
        if (!dir)
            return EXIT_FAILED;
    }
    problem = read_layout(&drive);
    if (problem) {
        cli_failed(drive.program, "%s", problem);
        return EXIT_USAGE;
    }
    ready_block_signals();
    signal(SIGPIPE, SIG_IGN);
    if (!dir)
        dir = temporary_lab_start(drive.program, &drive.lab, true);
    if (!dir)
        return EXIT_FAILED;
    serve(&drive, dir);
    if (drive.requested_dir)
        temporary_lab_heal(dir);
    else
        temporary_lab_remove(steal(dir));
    return EXIT_DONE;
}
