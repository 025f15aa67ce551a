/*
 * `cais lab run`: runs scenarios, each in a new lab or all in a running one, and reports on them.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proto/level/version.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/no_lab.h"
#include "server/cli/reply.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/playlist.h"
#include "server/lab/rehearsal/rehearse.h"
#include "server/lab/rehearsal/temporary_lab.h"
#include "server/lab/report/commit.h"
#include "server/lab/report/compare.h"
#include "server/lab/report/kept_logs.h"
#include "server/lab/report/outputs.h"
#include "server/lab/report/report.h"
#include "server/lab/report/result.h"
#include "server/system/shell_word.h"

struct run {
    const char *program;
    const char *paths[PLAYLIST_MAX];
    size_t path_count;
    const char *requested_dir; /* NULL means a new lab for each scenario. */
    uint64_t seed;
    bool json;
    char *dir; /* Directory of the current lab. */
    struct layout_options options;
    struct playlist playlist;
    struct outputs outputs;
    json_t *report;
};

/* ---- arguments */

static int read_seed(struct run *run, const char *text)
{
    run->seed = 1;
    if (!text || number_parse(text, 0, UINT64_MAX, &run->seed))
        return EXIT_DONE;
    cli_failed(run->program, "--seed %s: expected a number", text);
    return EXIT_USAGE;
}

static int read_arguments(int argc, char **argv, struct run *run)
{
    const char *seed = NULL;
    const struct flag flags[] = {
        {"dir", "DIR",
         "Use the lab running in DIR and leave it running. By default, each scenario gets "
         "a new lab that is removed afterwards",
         FLAG_AT(&run->requested_dir), .letter = 'd'},
        OUTPUTS_FLAGS(&run->outputs),
        {"seed", "N",
         "Seed for `random` in a scenario (default 1); the same seed gives the same choices",
         FLAG_AT(&seed), .letter = 's'},
        reply_json_flag(&run->json),
    };
    static const char *const questions[] = {"which scenario?"};
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .usage = "FILE.lab|DIR...",
        .doc = "Run each scenario on a lab and check its expectations. A directory stands for its "
               "*.lab files. See docs/guides/rehearsals.md for the syntax, "
               "docs/reference/reports.md for the reports and docs/samples for examples. Exits 0 "
               "if all expectations held, 1 if not or if the run is inconclusive, 2 if a file is "
               "invalid.",
        .positional = run->paths,
        .min = 1,
        .max = PLAYLIST_MAX,
        .missing_errors = questions,
    };

    run->path_count = arguments_parse(argc, argv, &arguments);
    return read_seed(run, seed);
}

static int read_scenarios(struct run *run)
{
    bool ok = true;

    run->playlist.program = run->program;
    run->playlist.options = &run->options;
    run->playlist.lab_is_running = run->requested_dir != NULL;
    for (size_t i = 0; i < run->path_count; i++)
        ok &= playlist_add(&run->playlist, run->paths[i]);
    return ok ? EXIT_DONE : EXIT_USAGE;
}

/* Append a path, quoted as one shell argument that cannot be mistaken for a flag. */
static void append_path(struct buffer *out, const char *path)
{
    buffer_append_text(out, *path == '-' ? " ./" : " ");
    shell_append_word(out, path);
}

/* Return the command that reruns these scenarios with the same seed. The caller frees the
 * result. */
static char *rerun_command(const struct run *run, const char *const *paths, size_t count)
{
    scope(buffer_fini) struct buffer line = {0};

    buffer_append_format(&line, "cais lab run --seed %llu", (unsigned long long)run->seed);
    if (run->requested_dir) {
        buffer_append_text(&line, " --dir");
        append_path(&line, run->dir);
    }
    for (size_t i = 0; i < count; i++)
        append_path(&line, paths[i]);
    return mem_string(buffer_text(&line));
}

/* ---- the lab */

/* Use the lab that is running in the given directory. */
static int find_lab(struct run *run)
{
    scope(text_free) char *message = NULL;

    run->dir = lab_dir_path(run->program, run->requested_dir);
    if (!run->dir)
        return EXIT_FAILED;
    if (lab_dir_read_running(run->dir, &run->options))
        return EXIT_DONE;
    message = no_lab_message(run->dir);
    return cli_failed(run->program, "%s, or omit --dir to create one for the scenario", message);
}

/* ---- a scenario */

static bool has_several(const struct run *run)
{
    return run->playlist.count > 1 || run->playlist.has_directory;
}

static void report_scenario(struct run *run, const struct scenario_run *playing)
{
    scope(buffer_fini) struct buffer text = {0};
    scope(text_free) char *logs_dir = outputs_logs_dir(
        &run->outputs, json_array_size(json_object_get(run->report, "scenarios")), playing->file);
    json_t *result = result_of(playing);

    if (logs_dir)
        kept_logs_write(playing, run->dir, logs_dir, result);
    if (run->outputs.earlier)
        compare_result(result, run->outputs.earlier);
    report_add(run->report, result);
    if (run->json || playing->timeline->line_count == 0)
        return;
    report_text(run->report, result, &text);
    printf("\n%s%s", buffer_text(&text), has_several(run) ? "\n" : "");
    fflush(stdout);
}

/* After a signal, the scenario is skipped and reported as not run. */
static enum run_outcome run_scenario(struct run *run, const struct playlist_entry *entry)
{
    const char *file = entry->file;
    scope(text_free) char *command = rerun_command(run, &file, 1);
    struct timeline timeline = {.is_quiet = run->json};
    struct watched watched = {0};
    struct scenario_run playing = {file,      entry->description, command,        entry->scenario,
                                   &timeline, &watched,           RUN_INTERRUPTED};

    if (!ready_is_interrupted()) {
        if (has_several(run) && !run->json)
            printf("== %s\n", file);
        if (!run->requested_dir)
            run->dir =
                temporary_lab_start(run->program, &entry->scenario->layout->options, run->json);
        if (run->dir && rehearse(entry->scenario,
                                 (struct rehearsal_options){.dir = run->dir, .seed = run->seed},
                                 &timeline, &watched))
            playing.outcome = RUN_COMPLETE;
        else if (!ready_is_interrupted())
            playing.outcome = RUN_NO_LAB;
    }
    report_scenario(run, &playing);
    if (!run->requested_dir)
        temporary_lab_remove(steal(run->dir));
    watched_fini(&watched);
    timeline_fini(&timeline);
    return playing.outcome;
}

/* ---- the run */

static void begin_report(struct run *run)
{
    bool is_modified;
    scope(text_free) char *commit = commit_find(run->playlist.entries[0].file, &is_modified);
    scope(text_free) char *command = rerun_command(run, run->paths, run->path_count);

    run->report = report_begin(&(struct report_subject){version_text, (int64_t)time(NULL) * 1000,
                                                        run->seed, command, commit, is_modified});
    if (run->outputs.earlier)
        compare_begin(run->report, run->outputs.earlier);
}

static int end_report(struct run *run, bool is_complete)
{
    int code = outputs_write(&run->outputs, run->report, !run->json);

    fflush(stdout);
    if (!is_complete)
        code = cli_failed(run->program, "the run was interrupted");
    if (run->json)
        reply_print(run->report);
    else if (has_several(run))
        printf("to repeat all: %s\n%s\n", reply_text(run->report, "command"),
               reply_text(run->report, "summary"));
    return report_is(run->report, "verdict", "failed") ||
                   report_is(run->report, "verdict", "busy") ||
                   report_is(run->report, "verdict", "inconclusive")
               ? EXIT_FAILED
               : code;
}

static int run_all(struct run *run)
{
    int code = run->requested_dir ? find_lab(run) : EXIT_DONE;
    bool is_complete = true;

    if (code == EXIT_DONE)
        code = read_scenarios(run);
    if (code == EXIT_DONE)
        code = outputs_open(&run->outputs);
    if (code != EXIT_DONE)
        return code;
    ready_block_signals();
    signal(SIGPIPE, SIG_IGN); /* The lab must be taken down even if the reader of stdout exits. */
    begin_report(run);
    for (size_t i = 0; i < run->playlist.count; i++)
        is_complete &= run_scenario(run, &run->playlist.entries[i]) != RUN_INTERRUPTED;
    return end_report(run, is_complete);
}

int run_main(int argc, char **argv)
{
    struct run run = {.program = argv[0], .outputs.program = argv[0]};
    int code = read_arguments(argc, argv, &run);

    layout_options_default(&run.options);
    if (code == EXIT_DONE)
        code = run_all(&run);
    outputs_close(&run.outputs);
    playlist_fini(&run.playlist);
    json_decref(run.report);
    free(run.dir);
    return code;
}
