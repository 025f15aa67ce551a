/*
 * `cais lab down`: asks the daemon to stop the lab, or stops it directly if there is no daemon.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/lab/control.h"
#include "server/lab/down/force_kill.h"
#include "server/lab/faults/leftovers.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/system/flags.h"
#include "storage/files/file.h"

enum {
    RESPONSE_TIMEOUT_MS = 30 * 1000,
    ENDED_MS = 5 * 1000,
    HOLDERS_MS = 200,
    HOLDERS_ROUNDS = 50
};

#define USE_FORCE "`cais lab down --force` kills it"

struct teardown {
    const char *program;
    const char *requested_dir;
    char *dir;
    bool json, forces, purges;
    json_t *output;
};

static const struct flag flags[] = {
    {"dir", "DIR",
     "The lab's directory (default $CAIS_LAB_DIR, or $XDG_STATE_HOME/cais/lab, or "
     "~/.local/state/cais/lab)",
     FLAG_FIELD(struct teardown, requested_dir), .letter = 'd'},
    {"force", NULL,
     "Kill the whole lab immediately, like a power cut, even if parts of it hang or were killed "
     "earlier",
     FLAG_FIELD(struct teardown, forces), .letter = 'f'},
    {"purge", NULL, "Remove the lab's directory too", FLAG_FIELD(struct teardown, purges),
     .letter = 'p'},
    {"json", NULL, "Print JSON", FLAG_FIELD(struct teardown, json), .letter = 'j'},
    {0},
};

static int add_output(struct teardown *teardown, const char *line)
{
    json_array_append_new(teardown->output, reply_string(line));
    return EXIT_DONE;
}

static int fail(const struct teardown *teardown, int r)
{
    return cli_failed(teardown->program, "%s: %s", teardown->dir, strerror(-r));
}

/* ---- without the daemon */

/* Stop everything that is left of the lab, whose lock the caller holds. `record` may be NULL. */
static int clear(struct teardown *teardown, struct record *record)
{
    size_t left;
    int r;

    for (size_t i = 0; record && i < record->node_count; i++)
        proc_signal(&record->nodes[i], SIGKILL);
    leftovers_clear(teardown->dir);
    left = force_kill_count(teardown->dir);
    if (left > 0)
        return cli_failed(
            teardown->program,
            "%zu processes of the lab are stuck in the kernel and do not exit; try again", left);
    if (!record)
        return EXIT_DONE;
    memset(record->nodes, 0, record->node_count * sizeof *record->nodes);
    record->daemon = (struct proc){0};
    r = record_save(teardown->dir, record);
    return r < 0 ? fail(teardown, r) : EXIT_DONE;
}

static int stop_leftovers(struct teardown *teardown)
{
    scope(record_free) struct record *record = NULL;
    scope(file_close) int lock = -1;
    bool has_any;
    int r;

    if (record_load(teardown->dir, &record) != 0)
        return cli_failed(teardown->program, "there is no lab in %s", teardown->dir);
    r = lab_dir_lock(teardown->dir, &lock);
    if (r == LAB_DIR_HELD)
        return cli_failed(teardown->program,
                          "the lab in %s is starting or stopping: try again; " USE_FORCE,
                          teardown->dir);
    if (r < 0)
        return fail(teardown, r);
    has_any = lab_dir_has_leftovers(teardown->dir, record);
    if (clear(teardown, record) != EXIT_DONE)
        return EXIT_FAILED;
    return add_output(teardown,
                      has_any ? "the lab's daemon had been killed; its leftovers are now stopped"
                              : "the lab was already down");
}

/* A killed `up` may have just started a daemon, which then holds the lock. */
static int force_lock(const char *dir, int *out_lock)
{
    int r = lab_dir_lock(dir, out_lock);

    for (int round = 0; r == LAB_DIR_HELD && round < HOLDERS_ROUNDS; round++) {
        force_kill_lock_holders(dir);
        if (lab_dir_wait_unlocked(dir, HOLDERS_MS) == 0)
            r = lab_dir_lock(dir, out_lock);
    }
    return r;
}

static bool has_file(const char *dir, const char *name)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    return access(path, F_OK) == 0;
}

/* Return whether the directory is a lab, even one whose record is damaged or missing. A lock file
 * alone could belong to anything. */
static bool is_lab(const char *dir)
{
    return lab_dir_check(dir) == 0 ||
           (has_file(dir, "lab.lock") && has_file(dir, "lab.log") && has_file(dir, "m1"));
}

static int force(struct teardown *teardown)
{
    scope(record_free) struct record *record = NULL;
    scope(file_close) int lock = -1;
    int r;

    if (!is_lab(teardown->dir))
        return cli_failed(teardown->program, "there is no lab in %s", teardown->dir);
    r = has_file(teardown->dir, "lab.lock") ? force_lock(teardown->dir, &lock) : 0;
    if (r == LAB_DIR_HELD)
        return cli_failed(teardown->program,
                          "the lab in %s is locked by a process that cannot be killed; is it "
                          "another user's?",
                          teardown->dir);
    if (r < 0)
        return fail(teardown, r);
    if (record_load(teardown->dir, &record) != 0)
        record = NULL;
    if (clear(teardown, record) != EXIT_DONE)
        return EXIT_FAILED;
    return add_output(teardown, "the lab is down, and nothing of it is left running");
}

/* ---- through the daemon */

static int take_down(struct teardown *teardown)
{
    json_t *request = json_pack("{s:s}", "verb", "down"), *response = NULL;
    int r = control_request(teardown->dir, request, RESPONSE_TIMEOUT_MS, &response),
        code = EXIT_DONE;

    json_decref(request);
    if (r == CONTROL_ABSENT)
        return stop_leftovers(teardown);
    if (r < 0)
        return cli_failed(teardown->program, "the lab in %s does not respond: %s; " USE_FORCE,
                          teardown->dir, strerror(-r));
    json_array_extend(teardown->output, json_object_get(response, "said"));
    if (!json_is_true(json_object_get(response, "ok")))
        code = cli_failed(teardown->program, "%s", reply_text(response, "error"));
    else if (lab_dir_wait_unlocked(teardown->dir, ENDED_MS) < 0)
        code = cli_failed(teardown->program, "its daemon does not exit; " USE_FORCE);
    json_decref(response);
    return code;
}

/* ---- the command */

static int check_not_a_copy(const struct teardown *teardown)
{
    scope(record_free) struct record *record = NULL;
    scope(text_free) char *original = record_load(teardown->dir, &record) == 0
                                          ? force_kill_find_original(teardown->dir, record)
                                          : NULL;

    if (!original)
        return EXIT_DONE;
    return cli_failed(teardown->program,
                      "%s is a copy of the lab running in %s, and has no processes of its own; "
                      "remove it with rm, or take that lab down first",
                      teardown->dir, original);
}

static int purge(struct teardown *teardown)
{
    scope(text_free) char *line = mem_format("%s is removed", teardown->dir);
    int r = lab_dir_purge(teardown->dir);

    return r < 0 ? fail(teardown, r) : add_output(teardown, line);
}

static void print_output(const struct teardown *teardown)
{
    const json_t *line;
    size_t i;

    if (teardown->json) {
        reply_print_and_free(json_pack("{s:s, s:O}", "verb", "down", "said", teardown->output));
        return;
    }
    json_array_foreach(teardown->output, i, line) printf("%s\n", json_string_value(line));
}

int down_main(int argc, char **argv)
{
    static const struct syntax syntax = {
        .flags = flags,
        .doc = "Take the lab down: tasks, workers and managers. It can be restarted with its "
               "state, unless its files are purged.",
    };
    struct teardown teardown = {.program = argv[0]};
    int code;

    flags_parse(&syntax, argc, argv, &teardown);
    teardown.dir = lab_dir_select(argv[0], teardown.requested_dir);
    if (!teardown.dir)
        return EXIT_FAILED;
    teardown.output = json_array();
    code = check_not_a_copy(&teardown);
    if (code == EXIT_DONE)
        code = teardown.forces ? force(&teardown) : take_down(&teardown);
    if (code == EXIT_DONE && teardown.purges)
        code = purge(&teardown);
    if (code == EXIT_DONE || json_array_size(teardown.output) > 0)
        print_output(&teardown);
    json_decref(teardown.output);
    free(teardown.dir);
    return code;
}
