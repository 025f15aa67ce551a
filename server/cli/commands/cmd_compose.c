/* `cais compose`: runs an application from compose files (docs/guides/compose.md). */
#include <stdio.h>

#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/compose/deploy/deploy.h"
#include "server/cli/compose/read/read.h"
#include "server/cli/logs/log_watch.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"

enum { NAMES_MAX = 200, DEFAULT_TIMEOUT_S = 600, COUNT_MAX = 5000 };

/* One run of a command. */
struct run {
    const char *program;
    struct read_options read;
    struct contact_options contact_options;
    struct deploy_options options;
    const char *timeout;
    bool json;
    struct project project;
    struct compose_plan plan;
    struct contact *contact;
    struct deploy deploy;
    size_t notes_printed;
};

static void run_fini_scoped(struct run *run)
{
    contact_free(run->contact);
    plan_fini_scoped(&run->plan);
    project_fini(&run->project);
}

/* Parse the command's own flags and the common ones. Return the number of positional arguments. */
static size_t parse(struct run *run, int argc, char **argv, struct arguments arguments,
                    bool needs_cluster)
{
    struct read_options *read = &run->read;
    const struct flag common[] = {
        {"file", "FILE",
         "A compose file, or - for standard input; later ones override earlier ones",
         FLAG_LIST(read->files, &read->file_count, READ_REPEATS_MAX), .letter = 'f'},
        {"project-name", "NAME", "The project's name (default: that of its directory)",
         FLAG_AT(&read->name), .letter = 'p'},
        {"project-directory", "DIR", "Where relative paths start (default: at the first file)",
         FLAG_AT(&read->dir)},
        {"profile", "NAME", "Enable the services of a profile",
         FLAG_LIST(read->profiles, &read->profile_count, READ_REPEATS_MAX)},
        {"env-file", "FILE", "Variables for interpolation (default: .env)",
         FLAG_LIST(read->env_files, &read->env_file_count, READ_REPEATS_MAX)},
        reply_json_flag(&run->json),
        CONTACT_FLAGS(&run->contact_options),
    };
    const size_t count = sizeof common / sizeof *common - (needs_cluster ? 0 : CONTACT_FLAG_COUNT);
    struct flag flags[ARGUMENTS_FLAGS];

    for (size_t i = 0; i < arguments.flag_count + count; i++) {
        flags[i] = i < arguments.flag_count ? arguments.flags[i] : common[i - arguments.flag_count];
        if (flags[i].address == &run->contact_options.profile)
            flags[i].name = "aws-profile";
        for (size_t j = 0; j < i; j++) /* Docker's letters win, as in `up -d` and `logs -f`. */
            if (flags[j].letter == flags[i].letter)
                flags[i].letter = 0;
    }
    arguments.flags = flags;
    arguments.flag_count += count;
    run->program = argv[0];
    project_init(&run->project);
    return arguments_parse(argc, argv, &arguments);
}

static struct flag timeout_flag(struct run *run)
{
    return (struct flag){"wait-timeout", "SECONDS", "How long to wait for a step (default: 600)",
                         FLAG_AT(&run->timeout)};
}

/* Find the cluster, and create an empty plan. Return false if the project has errors. */
static bool find_cluster(struct run *run)
{
    run->options.timeout_s = DEFAULT_TIMEOUT_S;
    if (run->timeout && !number_parse_u32(run->timeout, 1, UINT32_MAX, &run->options.timeout_s))
        project_error(&run->project, "--wait-timeout", "must be a number of seconds above 0");
    run->contact = contact_find(run->program, &run->contact_options); /* Errors advise it too. */
    if (project_failed(&run->project))
        return false;
    plan_init(&run->plan, &run->project, contact_is_lab(run->contact));
    return true;
}

static void print_notes(struct run *run)
{
    size_t index = 0;

    foreach_member (note, run->project.notes)
        if (index++ >= run->notes_printed)
            advice_print(stderr, "note: %s\n", note.key);
    run->notes_printed = index;
}

/* Print the remaining messages, and return the exit code. */
static int finish(struct run *run)
{
    print_notes(run);
    foreach_member (error, run->project.errors)
        cli_failed(run->program, "%s", error.key);
    return project_failed(&run->project) ? EXIT_FAILED : EXIT_DONE;
}

static json_t *object_keys(struct project *project, json_t *object)
{
    json_t *keys = pool_pack(project, "[]");

    foreach_member (member, object)
        json_array_append_new(keys, json_string(member.key));
    return keys;
}

/* Like finish(), for `up` and `down`. `summary` may be NULL. */
static int finish_change(struct run *run, json_t *summary, const char *done_text)
{
    struct project *project = &run->project;
    json_t *result =
        pool_pack(project, "{s:s*, s:O*, s:O, s:O}", "project", project->name, "changes",
                  run->deploy.changes, "notes", object_keys(project, project->notes), "errors",
                  object_keys(project, project->errors));
    const int code = finish(run);

    json_object_update(result, summary);
    if (run->json)
        reply_print(result);
    else if (code == EXIT_DONE && summary)
        deploy_print_summary(project, summary);
    else if (code == EXIT_DONE)
        printf("%s %s\n", project->name, done_text);
    return code;
}

/* ---- the commands */

static json_t *parse_scales(struct project *project, const char *const *texts, size_t count)
{
    json_t *scales = pool_pack(project, "{}");

    for (size_t i = 0; i < count; i++) {
        const size_t len = strcspn(texts[i], "=");
        uint32_t number;

        if (!texts[i][len] || !number_parse_u32(texts[i] + len + 1, 0, COUNT_MAX, &number) ||
            json_object_setn_new(scales, texts[i], len, json_integer(number)) < 0)
            project_error(project, "--scale", "%s must be SERVICE=COUNT, with a count up to %d",
                          texts[i], COUNT_MAX);
    }
    return scales;
}

static int up_main(int argc, char **argv)
{
    scope(run_fini) struct run run = {0};
    const char *scales[NAMES_MAX];
    size_t scale_count = 0;
    bool is_detached;
    json_t *counts;
    const struct flag flags[] = {
        {"scale", "SERVICE=COUNT", "Override a service's number of tasks",
         FLAG_LIST(scales, &scale_count, NAMES_MAX)},
        {"build", NULL, "Build images again", FLAG_AT(&run.options.rebuilds)},
        {"pull", "POLICY", "always, missing or never: override each service's pull_policy",
         FLAG_AT(&run.options.pull_policy)},
        {"force-recreate", NULL, "Replace all tasks, and run completed ones again",
         FLAG_AT(&run.options.recreates)},
        {"remove-orphans", NULL, "Remove the project's services that are not in the file",
         FLAG_AT(&run.options.removes_orphans)},
        {"upgrade", NULL, "Give a project of version 0.3.0 the current rules",
         FLAG_AT(&run.options.upgrades)},
        {"dry-run", NULL, "Check the files against the cluster, and change nothing",
         FLAG_AT(&run.options.is_dry_run)},
        {"detach", NULL, "Return once the services run (the default)", FLAG_AT(&is_detached),
         .letter = 'd'},
        {"wait", NULL, "The same as --detach", FLAG_AT(&is_detached)},
        timeout_flag(&run),
    };

    parse(&run, argc, argv,
          (struct arguments){flags, sizeof flags / sizeof *flags,
                             .doc = "Create or update the project's services, wait until they run, "
                                    "and print their addresses."},
          true);
    project_read(&run.project, &run.read);
    if (text_equals(run.options.pull_policy, "policy"))
        run.options.pull_policy = NULL;
    if (plan_pull_period(run.options.pull_policy) < 0)
        return cli_misused(run.program, "--pull must be always, missing or never");
    counts = parse_scales(&run.project, scales, scale_count);
    if (!find_cluster(&run))
        return finish_change(&run, NULL, NULL);
    deploy_build_plan(&run.plan, run.contact, &run.options, counts);
    print_notes(&run);
    deploy_init(&run.deploy, &run.plan, run.contact, &run.options);
    deploy_up(&run.deploy);
    return finish_change(
        &run,
        run.options.is_dry_run || project_failed(&run.project) ? NULL : deploy_summary(&run.deploy),
        "is accepted. Nothing was changed.");
}

/* Return the set of volumes that the files give the project. Keys that `up` would refuse do not
 * matter here. */
static json_t *own_volumes(struct project *project)
{
    scope(plan_fini) struct compose_plan plan = {0};

    plan_init(&plan, project, true);
    plan_build(&plan, NULL);
    json_object_clear(project->errors);
    json_object_clear(project->notes);
    return plan.volumes;
}

static int down_main(int argc, char **argv)
{
    scope(run_fini) struct run run = {0};
    bool with_volumes = false;
    const struct flag flags[] = {
        {"volumes", NULL, "Also delete the volumes that the file names, except external ones",
         FLAG_AT(&with_volumes), .letter = 'v'},
        {"remove-orphans", NULL, "Remove services that are not in the file (the default)",
         FLAG_AT(&run.options.removes_orphans)},
        timeout_flag(&run),
    };
    json_t *volumes;

    parse(
        &run, argc, argv,
        (struct arguments){
            flags, sizeof flags / sizeof *flags,
            .doc =
                "Remove all of the project's services, networks, ports and secrets. Volumes stay."},
        true);
    (with_volumes ? project_read : project_read_name)(&run.project, &run.read);
    if (!find_cluster(&run))
        return finish_change(&run, NULL, NULL);
    volumes = with_volumes ? own_volumes(&run.project) : NULL;
    deploy_init(&run.deploy, &run.plan, run.contact, &run.options);
    deploy_down(&run.deploy, volumes);
    return finish_change(&run, NULL,
                         json_array_size(run.deploy.changes) == 0 ? "has nothing to remove."
                         : with_volumes                           ? "is removed."
                                        : "is removed. Any volumes stay.");
}

/* Replace services' names with those in ECS, or list all if there are none. Return their count. */
static size_t find_services(struct run *run, const char *names[NAMES_MAX], size_t count)
{
    json_t *all;

    project_read_name(&run->project, &run->read);
    if (!find_cluster(run))
        return 0;
    deploy_init(&run->deploy, &run->plan, run->contact, &run->options);
    for (size_t i = 0; i < count && !project_failed(&run->project); i++) {
        const char *name =
            deploy_running_name(&run->deploy, plan_ecs_name(&run->project, names[i]));

        if (!name)
            project_error(&run->project, NULL,
                          "%s has no service %s; `cais compose ps -p %s` lists them",
                          run->project.name, names[i], run->project.name);
        names[i] = name;
    }
    all = pool_keep(&run->project, json_copy(run->deploy.services));
    json_object_update(all, run->deploy.databases);
    foreach_member (service, count == 0 ? all : NULL)
        if (count < NAMES_MAX)
            names[count++] = deploy_running_name(&run->deploy, service.key);
    if (count == 0 && !project_failed(&run->project))
        project_error(&run->project, NULL,
                      "%s has no services; `cais compose up -p %s` starts them", run->project.name,
                      run->project.name);
    return count;
}

static int ps_main(int argc, char **argv)
{
    scope(run_fini) struct run run = {0};
    const char *names[NAMES_MAX];
    size_t count =
        parse(&run, argc, argv,
              (struct arguments){.usage = "[SERVICE...]",
                                 .doc = "List the project's services and their conditions.",
                                 .positional = names,
                                 .max = NAMES_MAX},
              true);

    count = find_services(&run, names, count);
    if (project_failed(&run.project))
        return finish(&run);
    return services_print(run.program, run.contact, CLUSTER, names, count, run.json);
}

static int compose_logs_main(int argc, char **argv)
{
    scope(run_fini) struct run run = {0};
    const char *names[NAMES_MAX], *tail = NULL;
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Logs logs = ASK__LOGS__INIT;
    bool follows = false, has_times = false;
    const struct flag flags[] = {
        {"follow", NULL, "Keep printing, also from new tasks", FLAG_AT(&follows), .letter = 'f'},
        {"tail", "N", "Start with the last N lines", FLAG_AT(&tail), .letter = 'n'},
        {"timestamps", NULL, "Start each line with its time", FLAG_AT(&has_times), .letter = 't'},
    };
    const struct arguments arguments = {
        flags,
        sizeof flags / sizeof *flags,
        .usage = "[SERVICE...]",
        .doc = "Print the output of the project's services, in order of time.",
        .positional = names,
        .max = NAMES_MAX};
    size_t count = parse(&run, argc, argv, arguments, true);
    uint64_t lines = 0;

    if (tail && !number_parse(tail, 0, INT64_MAX, &lines))
        return cli_misused(run.program, "--tail must be a number of lines");
    count = find_services(&run, names, count);
    if (project_failed(&run.project))
        return finish(&run);
    logs.tail = tail ? (int64_t)lines : -1;
    logs.follow = follows;
    question.what_case = ASK__QUESTION__WHAT_LOGS;
    question.logs = &logs;
    question.cluster = (char *)CLUSTER;
    return log_watch(&(struct log_watch_request){run.program, run.contact, &question, names, count,
                                                 run.json, has_times});
}

static int config_main(int argc, char **argv)
{
    scope(run_fini) struct run run = {0};
    scope(buffer_fini) struct buffer text = {0};
    const char *format = "yaml";
    const struct flag flag = {"format", "FORMAT", "yaml (the default) or json", FLAG_AT(&format)};

    parse(&run, argc, argv,
          (struct arguments){
              &flag, 1, .doc = "Print the files merged, with variables and short forms expanded."},
          false);
    if (strcmp(format, "yaml") != 0 && strcmp(format, "json") != 0)
        return cli_misused(run.program, "--format must be yaml or json");
    project_read(&run.project, &run.read);
    if (!project_failed(&run.project))
        model_print(&run.project, run.json || strcmp(format, "json") == 0, &text);
    fputs(buffer_text(&text), stdout);
    return finish(&run);
}

/* As in Docker, flags may come before the command. All of them have a value, except --json. */
static void move_command_first(int argc, char **argv)
{
    static char file_flag[] = "--file";
    int at = 1;

    while (at < argc && argv[at][0] == '-' && argv[at][1]) {
        const bool has_value = argv[at][1] == '-'
                                   ? !strchr(argv[at], '=') && strcmp(argv[at], "--json") != 0
                                   : !argv[at][2];

        if (strcmp(argv[at], "-f") == 0) /* After `logs`, it would mean --follow. */
            argv[at] = file_flag;
        at += 1 + has_value;
    }
    if (at < argc) {
        char *command = argv[at];

        memmove(argv + 2, argv + 1, (size_t)(at - 1) * sizeof *argv);
        argv[1] = command;
    }
}

int compose_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"up", NULL, "create or update the services, and print their addresses", up_main},
        {"down", NULL, "remove everything except volumes", down_main},
        {"ps", "[SERVICE...]", "list the services and their conditions", ps_main},
        {"logs", "[SERVICE...]", "print the services' output", compose_logs_main},
        {"config", NULL, "print the merged and expanded files", config_main},
    };

    move_command_first(argc, argv);
    return cli_dispatch(argv[0], "Run an application from compose files.", commands,
                        sizeof commands / sizeof *commands, argc, argv);
}
