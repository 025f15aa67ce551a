/*
 * `cais lab explore`: its arguments, its progress display, and the scenario that it writes.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/safe_text.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/lab/explore/findings.h"
#include "server/lab/faults/tokenizer.h"
#include "server/lab/lab_commands.h"
#include "server/lab/ready.h"
#include "server/lab/rehearsal/temporary_lab.h"
#include "server/lab/rehearsal/timeline.h"
#include "server/system/duration.h"
#include "storage/files/file.h"

struct explore {
    const char *path;
    const char *requested_dir; /* NULL means temporary labs. */
    uint64_t after_line;       /* 0 for the default. */
    int64_t start_ms, limit_ms;
    bool json;
    struct playlist playlist;
    struct catalog catalog;
    struct trial_subject subject;
};

/* ---- arguments */

/* Accepts a scenario's units, and those of other commands' flags. Returns 0 if it is invalid. */
static int64_t parse_limit_ms(const char *text)
{
    struct words words = {0};
    unsigned ms;

    words_add(&words, text);
    ms = words_time(&words, INT_MAX);
    free(words.problem);
    words_fini(&words);
    return ms > 0 ? ms : duration_seconds(text) * 1000;
}

/* Returns NULL, or an error message that the caller frees. */
static char *read_arguments(int argc, char **argv, struct explore *explore)
{
    const char *limit = "10min", *seed = "1", *after = NULL;
    const struct flag flags[] = {
        {"for", "TIME",
         "Start no new sequence after this time (default 10min). A failure is still shrunk "
         "and repeated",
         FLAG_AT(&limit)},
        {"seed", "N", "Seed for the sequences (default 1)", FLAG_AT(&seed), .letter = 's'},
        {"after", "LINE",
         "Insert the faults after this line. By default they follow the start of the load",
         FLAG_AT(&after)},
        {"dir", "DIR", "Use the lab running in DIR for all runs, and leave it running",
         FLAG_AT(&explore->requested_dir), .letter = 'd'},
        {"only", "KIND,...", "Inject only these kinds of fault", FLAG_AT(&explore->catalog.only)},
        {"skip", "KIND,...", "Do not draw these kinds of fault", FLAG_AT(&explore->catalog.skip)},
        reply_json_flag(&explore->json),
    };
    static const char *const questions[] = {"which scenario?"};
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .usage = "FILE.lab",
        .doc = "Run a scenario again and again with random faults, each time in a new lab. If its "
               "checks fail, find the fewest faults that cause that, and write them to "
               "FILE-found-N.lab. See docs/guides/explore.md. Exits 0 if nothing was found, 1 "
               "after a failure or an inconclusive search, 2 if the file is invalid.",
        .positional = &explore->path,
        .min = 1,
        .max = 1,
        .missing_errors = questions,
    };
    char *problem;

    arguments_parse(argc, argv, &arguments);
    explore->limit_ms = parse_limit_ms(limit);
    if (explore->limit_ms == 0)
        return mem_format("--for %s: expected a time, such as 90s, 10min or 2h", limit);
    if (!number_parse(seed, 0, UINT64_MAX, &explore->subject.seed))
        return mem_format("--seed %s: expected a number", seed);
    if (after && !number_parse(after, 1, UINT_MAX, &explore->after_line))
        return mem_format("--after %s: expected a line number", after);
    problem = catalog_check_kinds(explore->catalog.only);
    return problem ? problem : catalog_check_kinds(explore->catalog.skip);
}

/* Returns NULL, or an error message that the caller frees. */
static char *choose_point(struct explore *explore)
{
    const struct scenario *scenario = explore->subject.entry->scenario;
    size_t point = explore->after_line ? 0 : trial_default_point(scenario);

    if (explore->playlist.has_directory)
        return mem_format("%s: expected one scenario, not a directory", explore->path);
    while (point < scenario->step_count && scenario->steps[point].line <= explore->after_line)
        point++;
    if (point == 0)
        return mem_format("--after: the first statement is in line %u", scenario->steps[0].line);
    explore->subject.point = point;
    for (size_t i = point; i < scenario->step_count; i++)
        if (scenario_is_check(&scenario->steps[i]))
            return NULL;
    return mem_format("%s: the faults would follow line %u, but no check does; add an `expect`, or "
                      "name an earlier line with --after",
                      explore->path, scenario->steps[point - 1].line);
}

/* ---- the search's callbacks */

static struct trial run_with_progress(void *context, const char *purpose,
                                      const struct sequence *sequence)
{
    static const char *const outcomes[] = {[TRIAL_PASSED] = "passed",
                                           [TRIAL_FAILED] = "FAILED: ",
                                           [TRIAL_VOID] = "not counted: ",
                                           [TRIAL_INTERRUPTED] = "interrupted"};
    struct explore *explore = context;
    FILE *stream = explore->json ? stderr : stdout;
    long long seconds = (timeline_now_ms() - explore->start_ms) / 1000;
    scope(text_free) char *faults = sequence_describe(sequence);
    scope(text_free) char *reason = NULL;
    struct trial trial;

    fprintf(stream, "[%2lld:%02lld] %-8s %s\n", seconds / 60, seconds % 60, purpose, faults);
    fflush(stream);
    trial = trial_run(&explore->subject, sequence);
    reason = safe_text_masked(trial.reason ? trial.reason : "");
    fprintf(stream, "%17s%s%s\n", "", outcomes[trial.outcome], reason);
    return trial;
}

static bool has_time(void *context)
{
    const struct explore *explore = context;

    return timeline_now_ms() - explore->start_ms < explore->limit_ms;
}

/* ---- the finding */

/* Write the scenario beside the original, where its relative paths hold, under a name that is
 * free. If that fails, print it, because it may have taken hours to find. */
static void write_scenario(struct explore *explore, const struct sequence *found, json_t *findings)
{
    const char *original = explore->path;
    int stem_len = (int)(strlen(original) - (playlist_is_scenario(original) ? strlen(".lab") : 0));
    scope(text_free) char *reason = safe_text_masked(reply_text(findings, "reason"));
    scope(buffer_fini) struct buffer text = {0};
    scope(text_free) char *path = NULL;
    int r = -EEXIST;

    buffer_append_format(&text, "# cais lab explore --seed %llu: %s.\n# %s\n\n",
                         (unsigned long long)explore->subject.seed, reply_text(findings, "summary"),
                         reason);
    trial_write(&explore->subject, found, &text);
    for (unsigned number = 1; r == -EEXIST; number++) {
        free(path);
        path = mem_format("%.*s-found-%u.lab", stem_len, original, number);
        r = file_write(path, O_CREAT | O_EXCL, 0666, (struct bytes){text.base, text.len});
    }
    if (r == 0) {
        json_object_set_new(findings, "scenario", reply_string(path));
        return;
    }
    unlink(path);
    cli_failed(explore->subject.program, "%s: %s; its text follows", path, strerror(-r));
    fputs(buffer_text(&text), stderr);
}

static int search_and_report(struct explore *explore)
{
    const struct scenario *scenario = explore->subject.entry->scenario;
    struct search search = {.catalog = &explore->catalog,
                            .seed = explore->subject.seed,
                            .run = run_with_progress,
                            .has_time = has_time,
                            .context = explore,
                            .shares_lab = explore->requested_dir != NULL};
    enum search_verdict verdict;
    json_t *findings;

    ready_block_signals();
    signal(SIGPIPE, SIG_IGN); /* A lab must be taken down even if the reader of stdout exits. */
    if (!explore->json)
        printf("Inserting faults after line %u.\n",
               scenario->steps[explore->subject.point - 1].line);
    explore->catalog.layout = scenario->layout;
    catalog_add_lab(&explore->catalog);
    explore->start_ms = timeline_now_ms();
    verdict = search_run(&search);
    findings = findings_of(&search, verdict, explore->subject.doubts);
    if (search.found.count > 0)
        write_scenario(explore, &search.found, findings);
    if (explore->json)
        reply_print(findings);
    else
        findings_print(findings);
    json_decref(findings);
    free(search.reason);
    return verdict == SEARCH_NOTHING ? EXIT_DONE : EXIT_FAILED;
}

int explore_main(int argc, char **argv)
{
    json_auto_t *doubts = json_array();
    scope(text_free) char *dir = NULL;
    struct explore explore = {
        .playlist = {.program = argv[0], .options = &explore.subject.options},
        .subject = {.program = argv[0],
                    .entry = explore.playlist.entries,
                    .catalog = &explore.catalog,
                    .doubts = doubts},
    };
    scope(text_free) char *problem = read_arguments(argc, argv, &explore);
    int code = EXIT_USAGE;

    layout_options_default(&explore.subject.options);
    if (!problem && explore.requested_dir) {
        dir = temporary_lab_borrow(argv[0], explore.requested_dir, &explore.subject.options);
        if (!dir)
            return EXIT_FAILED;
    }
    explore.subject.own_dir = dir;
    explore.playlist.lab_is_running = dir != NULL;
    if (!problem && playlist_add(&explore.playlist, explore.path)) {
        problem = choose_point(&explore);
        if (!problem)
            code = search_and_report(&explore);
    }
    if (problem)
        cli_failed(argv[0], "%s", problem);
    trial_subject_fini(&explore.subject);
    catalog_fini(&explore.catalog);
    playlist_fini(&explore.playlist);
    return code;
}
