/* `cais services`: its commands and their arguments. */
#include <stdlib.h>

#include "server/base/number.h"
#include "server/base/utf8.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"
#include "server/cli/services/named.h"
#include "server/system/duration.h"

enum { DEFAULT_TIMEOUT_S = 600 };

/* What a command accepts besides a name, --cluster, --json and CONTACT_FLAGS. */
enum accepts { WAITS = 1 << 0, COUNT = 1 << 1, REVISION = 1 << 2 };

struct command_line {
    struct named_service named;
    uint32_t count, revision;
};

static void require(bool holds, const char *program, const char *error)
{
    if (holds)
        return;
    cli_failed(program, "%s", error);
    exit(EXIT_USAGE);
}

static bool is_utf8(const char *text)
{
    return *text && text[utf8_length(text)] == '\0';
}

/* Exits if the arguments are invalid. The caller calls finish(). */
static void parse(int argc, char **argv, unsigned accepts, const char *doc,
                  struct command_line *out)
{
    static const char *const missing[] = {"missing the service's name",
                                          "missing the number of tasks"};
    struct named_service *named = &out->named;
    struct contact_options contact = {0};
    const char *words[2] = {0}, *timeout = NULL, *revision = NULL, *program = argv[0];
    bool no_wait = false;
    struct flag flags[ARGUMENTS_FLAGS] = {
        CONTACT_FLAGS(&contact),
        reply_json_flag(&named->json),
        {"cluster", "NAME", "The service's cluster [default]", FLAG_AT(&named->cluster)},
    };
    size_t flag_count = CONTACT_FLAG_COUNT + 2, word_count = accepts & COUNT ? 2 : 1;

    *out = (struct command_line){.named = {.program = program, .cluster = "default"}};
    if (accepts & WAITS) {
        flags[flag_count++] = (struct flag){
            "no-wait", NULL, "Return as soon as the change is accepted", FLAG_AT(&no_wait)};
        flags[flag_count++] = (struct flag){
            "timeout", "TIME", "Fail if it takes longer: 90s, 1h [10m]", FLAG_AT(&timeout)};
    }
    if (accepts & REVISION)
        flags[flag_count++] = (struct flag){
            "to", "REVISION", "Deploy this revision of its task definition", FLAG_AT(&revision)};
    arguments_parse(argc, argv,
                    &(struct arguments){.flags = flags,
                                        .flag_count = flag_count,
                                        .usage = accepts & COUNT ? "NAME COUNT" : "NAME",
                                        .doc = doc,
                                        .positional = words,
                                        .min = word_count,
                                        .max = word_count,
                                        .missing_errors = missing});

    named->name = words[0];
    named->timeout_s = timeout ? duration_seconds(timeout) : no_wait ? 0 : DEFAULT_TIMEOUT_S;
    require(is_utf8(named->name) && is_utf8(named->cluster), program,
            "a name must have letters, digits, hyphens or underscores");
    require(!timeout || !no_wait, program, "--timeout cannot be combined with --no-wait");
    require(!timeout || named->timeout_s > 0, program,
            "--timeout must be a time such as 90s or 1h");
    require(!words[1] || number_parse_u32(words[1], 0, INT32_MAX, &out->count), program,
            "COUNT must be a number of tasks, such as 3");
    require(!revision || number_parse_u32(revision, 1, INT32_MAX, &out->revision), program,
            "--to must be a revision's number, such as 2");
    named->contact = contact_find(program, &contact);
}

static int finish(const struct command_line *line, int exit_code)
{
    contact_free(line->named.contact);
    return exit_code;
}

static int list_main(int argc, char **argv)
{
    scope(contact_free) struct contact *contact = NULL;
    struct contact_options options = {0};
    const char *cluster = NULL;
    bool json = false;
    const struct flag flags[] = {
        CONTACT_FLAGS(&options),
        reply_json_flag(&json),
        {"cluster", "NAME", "List only this cluster's services", FLAG_AT(&cluster)},
    };

    arguments_parse(
        argc, argv,
        &(struct arguments){
            .flags = flags,
            .flag_count = sizeof flags / sizeof *flags,
            .doc = "List the services, each with its condition, tasks, address and last error."});
    contact = contact_find(argv[0], &options);
    return services_print(argv[0], contact, cluster, NULL, 0, json);
}

static int show_main(int argc, char **argv)
{
    struct command_line line;

    parse(argc, argv, 0,
          "Show what is wrong with a service, and its addresses, alarms, tasks and targets.",
          &line);
    return finish(&line, service_show(&line.named));
}

static int scale_main(int argc, char **argv)
{
    struct command_line line;

    parse(argc, argv, WAITS | COUNT,
          "Set a service's number of tasks, and wait until that many run and are healthy.", &line);
    return finish(&line, service_scale(&line.named, line.count));
}

static int restart_main(int argc, char **argv)
{
    struct command_line line;

    parse(argc, argv, WAITS,
          "Replace all tasks of a service by deploying its task definition again, and wait "
          "until the new ones are healthy.",
          &line);
    return finish(&line, service_restart(&line.named));
}

static int rollback_main(int argc, char **argv)
{
    struct command_line line;

    parse(argc, argv, WAITS | REVISION,
          "Undo the deployment in progress, or else deploy the previous successful task "
          "definition. Wait until its tasks are healthy.",
          &line);
    return finish(&line, service_roll_back(&line.named, line.revision));
}

static int remove_main(int argc, char **argv)
{
    struct command_line line;

    parse(argc, argv, 0,
          "Stop and delete a service, with what `cais run` or `cais lab serve` created for it. "
          "Volumes stay, and so does whatever you created or another service uses.",
          &line);
    return finish(&line, service_remove(&line.named));
}

int services_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"list", NULL, "list services and their conditions (the default)", list_main},
        {"show", "NAME", "show a service, and what is wrong with it", show_main},
        {"scale", "NAME COUNT", "set the number of tasks", scale_main},
        {"restart", "NAME", "replace all tasks", restart_main},
        {"rollback", "NAME", "return to the previous task definition", rollback_main},
        {"remove", "NAME", "delete a service, with what was created for it", remove_main},
    };

    if (cli_command_is_omitted(argc, argv))
        return list_main(argc, argv);
    return cli_dispatch("cais services", "List and manage services.", commands,
                        sizeof commands / sizeof *commands, argc, argv);
}
