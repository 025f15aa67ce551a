/*
 * `cais storage check`: verifies a manager's files and shows what they contain. It is read-only,
 * and works while the manager runs.
 *
 * A child process reads the files, because LMDB trusts its pages and a damaged one may crash the
 * reader.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/codec/json.h"
#include "server/api/state/verify.h"
#include "server/base/mem.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/unlock.h"
#include "server/encryption/own_key.h"
#include "server/system/disk_secret.h"
#include "storage/env/disk_key.h"

struct options {
    const char *dir;
    struct unlock unlock;
    bool json;
    bool dump;
};

/* ---- results */

static const char how_to_recover[] =
    "If other managers are healthy: stop this one, remove its directory, and let it join again.\n"
    "If none is: restore a backup, or start a manager whose storage is intact with --recover.\n";

static void print_json(const char *dir, const struct storage_report *report,
                       const struct log_journaled *secured)
{
    scope(buffer_fini) struct buffer out = {0};

    buffer_append_text(&out, "{\"dir\":");
    json_print_text(dir, &out);
    buffer_append_format(&out,
                         ",\"format\":%" PRIu64 ",\"manager\":\"%" PRIx64 "\",\"term\":%" PRIu64,
                         report->identity.format, report->identity.owner, report->vote.term);
    buffer_append_format(&out, ",\"applied_index\":%" PRIu64 ",\"applied_term\":%" PRIu64,
                         report->applied.index, report->applied.term);
    buffer_append_format(&out, ",\"log_first\":%" PRIu64 ",\"log_last\":%" PRIu64,
                         report->log_first, report->log_last);
    buffer_append_format(
        &out, ",\"journal_batches\":%zu,\"journal_last\":%" PRIu64 ",\"journal_term\":%" PRIu64,
        secured->batches, secured->last, secured->vote.term);
    buffer_append_format(&out, ",\"whole\":%s,\"damaged_entry\":%" PRIu64 ",\"problem\":",
                         report->problem ? "false" : "true", report->damaged_entry);
    if (report->problem)
        json_print_text(report->problem, &out);
    else
        buffer_append_text(&out, "null");
    buffer_append_text(&out, ",\"records\":{");
    for (size_t i = 0; i < TABLE_COUNT; i++)
        buffer_append_format(&out, "%s\"%s\":%zu", i > 0 ? "," : "", table_names[i],
                             report->records[i]);
    buffer_append_text(&out, "}}\n");
    fwrite(out.base, 1, out.len, stdout);
}

static void print_secured(const struct log_journaled *secured)
{
    if (secured->batches == 0)
        return;
    printf("journal: %zu further batches", secured->batches);
    if (secured->last > 0)
        printf(", log to %" PRIu64, secured->last);
    if (secured->vote.term > 0)
        printf(", term %" PRIu64, secured->vote.term);
    printf(" (valid; the manager replays it at startup)\n");
}

static void print_text(const struct storage_report *report, const struct log_journaled *secured)
{
    printf("%-20s %12s\n", "DATABASE", "RECORDS");
    for (size_t i = 0; i < TABLE_COUNT; i++)
        printf("%-20s %12zu\n", table_names[i], report->records[i]);
    printf("\nformat %" PRIu64 ", manager %" PRIx64 ", term %" PRIu64 "\n", report->identity.format,
           report->identity.owner, report->vote.term);
    if (report->log_last > 0)
        printf("log from %" PRIu64 " to %" PRIu64 ", ", report->log_first, report->log_last);
    else
        printf("log empty, ");
    printf("applied to %" PRIu64 " (term %" PRIu64 ")\n", report->applied.index,
           report->applied.term);
    print_secured(secured);
    if (report->problem)
        printf("DAMAGED: %s\n", report->problem);
    else
        printf("intact\n");
}

static int print_line(void *context, struct bytes json)
{
    (void)context;
    fwrite(json.base, 1, json.len, stdout);
    putchar('\n');
    return ferror(stdout) ? -EPIPE : 0;
}

/* ---- reading */

/* Open the directory's key, with the given secret or its own. Return false after printing an error.
 */
static bool open_key(const char *program, const struct options *options, struct disk_key **out)
{
    scope(disk_secret_fini) struct buffer secret = {0};
    int r;

    if (!unlock_read(program, &options->unlock, &secret))
        return false;
    if (secret.len == 0) {
        scope(text_free) char *problem = own_key_open(options->dir, out);

        if (problem)
            cli_failed(program, "%s", problem);
        return !problem;
    }
    r = disk_key_open(options->dir, buffer_bytes(&secret), out);
    if (r == DISK_KEY_REFUSED)
        cli_failed(program, "this key does not open %s/disk.key", options->dir);
    if (r < 0)
        cli_failed(program, "%s/disk.key: %s", options->dir, strerror(-r));
    return r == 0 || r == DISK_KEY_ABSENT;
}

enum { OPEN_RETRIES = 100 }; /* A running manager may grow its database in the meantime. */

static const char *reason(int r)
{
    switch (r) {
    case -EUCLEAN:
        return "the database is damaged";
    case -EBADMSG:
        return "the journal is damaged, or belongs to a newer state";
    case -ENOKEY:
        return "it is encrypted: pass its key with --disk-key FILE, and keep its disk.key next to "
               "it";
    default:
        return strerror(-r);
    }
}

/* Open the environment and a read transaction. The caller releases whatever was opened, even on
 * failure. */
static int open_state(const char *dir, struct keyring *keys, struct env **env,
                      struct log_journaled *secured, struct txn **txn)
{
    int r = env_open_readonly(dir, table_names, TABLE_COUNT, keys, env);

    if (r == 0)
        r = log_journaled_get(*env, secured);
    return r == 0 ? env_read(*env, txn) : r;
}

static int check(const char *program, const struct options *options, const char *dir)
{
    scope(disk_key_free) struct disk_key *key = NULL;
    scope(env_free) struct env *env = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    struct storage_report report = {0};
    struct log_journaled secured = {0};
    bool is_intact;
    int r;

    if (!open_key(program, options, &key))
        return EXIT_FAILED;
    r = open_state(dir, key ? key->keys : NULL, &env, &secured, &txn);
    for (int retry = 0; r == -EAGAIN && retry < OPEN_RETRIES; retry++) {
        env_free(steal(env));
        r = open_state(dir, key ? key->keys : NULL, &env, &secured, &txn);
    }
    if (r == 0)
        r = options->dump ? storage_dump(txn, print_line, NULL) : storage_verify(txn, &report);
    if (r == -ENOENT)
        return cli_failed(program, "%s: no manager state found", dir);
    if (r < 0)
        return cli_failed(program, "%s: %s", dir, reason(r));
    if (options->dump)
        return EXIT_DONE;
    is_intact = !report.problem;
    if (options->json)
        print_json(dir, &report, &secured);
    else
        print_text(&report, &secured);
    fflush(stdout);
    if (!is_intact)
        fputs(how_to_recover, stderr);
    storage_report_fini(&report);
    return is_intact ? EXIT_DONE : EXIT_FAILED;
}

static int check_in_a_child(const char *program, const struct options *options, const char *dir)
{
    int status;
    pid_t child;

    fflush(stdout);
    child = fork();
    if (child < 0)
        return cli_failed(program, "cannot start the reader process: %s", strerror(errno));
    if (child == 0) {
        int code = check(program, options, dir);

        fflush(stdout);
        _exit(code);
    }
    while (waitpid(child, &status, 0) < 0)
        if (errno != EINTR)
            return cli_failed(program, "%s", strerror(errno));
    if (WIFEXITED(status))
        return WEXITSTATUS(status);
    cli_failed(program, "%s: data.mdb is too damaged to be read (%s)", dir,
               strsignal(WTERMSIG(status)));
    fputs(how_to_recover, stderr);
    return EXIT_FAILED;
}

/* Return the database directory: `state` inside a manager's directory, or else `dir` itself. The
 * caller frees the result. */
static char *database_in(const char *dir)
{
    char *inner = mem_format("%s/state", dir);
    struct stat found;

    if (stat(inner, &found) == 0 && S_ISDIR(found.st_mode))
        return inner;
    free(inner);
    return mem_string(dir);
}

static int check_main(int argc, char **argv)
{
    struct options options = {0};
    static const char *const missing_errors[] = {"missing DIR argument"};
    struct flag flags[2 + UNLOCK_FLAGS] = {
        {"json", NULL, "Print JSON", FLAG_AT(&options.json), .letter = 'j'},
        {"dump", NULL, "Print every log entry and record instead, as one line of JSON each",
         FLAG_AT(&options.dump), .letter = 'd'},
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .usage = "DIR",
        .doc = "Verify a manager's storage in DIR: the format, every log entry and its checksum, "
               "and the consistency of the tables. Changes nothing, so the manager may be running.",
        .positional = &options.dir,
        .min = 1,
        .max = 1,
        .missing_errors = missing_errors};
    char *dir;
    int code;

    unlock_flags(&options.unlock, flags + 2);
    unlock_parse(argc, argv, &arguments, &options.unlock);
    dir = database_in(options.dir);
    code = check_in_a_child(argv[0], &options, dir);
    free(dir);
    unlock_fini(&options.unlock);
    return code;
}

int storage_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"check", "DIR [--json|--dump]", "verify the storage and show its contents", check_main},
    };

    return cli_dispatch(argv[0], "Inspect a manager's storage on disk.", commands,
                        sizeof commands / sizeof *commands, argc, argv);
}
