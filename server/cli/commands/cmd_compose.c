/* `cais compose`: runs an application from compose files (docs/guides/compose.md). */
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/compose/commands/command.h"
#include "server/cli/logs/log_watch.h"
#include "server/cli/services/listing.h"

enum { COUNT_MAX = 5000 };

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
    scope(compose_run_fini) struct compose_run run = {0};
    const char *scales[COMPOSE_NAMES_MAX];
    bool shows_notes = false;
    const char *names[COMPOSE_NAMES_MAX];
    size_t scale_count = 0;
    bool is_default, omits_dependencies = false;
    json_t *counts;
    const struct flag flags[] = {
        {"scale", "SERVICE=COUNT", "Override a service's number of tasks",
         FLAG_LIST(scales, &scale_count, COMPOSE_NAMES_MAX)},
        {"build", NULL, "Build images again", FLAG_AT(&run.options.rebuilds)},
        {"no-build", NULL, "Fail if an image has not been built",
         FLAG_AT(&run.options.never_builds)},
        {"pull", "POLICY", "always, missing or never: override each service's pull_policy",
         FLAG_AT(&run.options.pull_policy)},
        {"force-recreate", NULL, "Replace all tasks, and run completed ones again",
         FLAG_AT(&run.options.recreates)},
        {"create-volumes", NULL, "Create the external volumes that do not exist",
         FLAG_AT(&run.options.creates_volumes)},
        compose_routes_flag(&run),
        {"no-deps", NULL, "Omit the services on which the named ones depend",
         FLAG_AT(&omits_dependencies)},
        {"remove-orphans", NULL, "Remove the project's services that are not in the file",
         FLAG_AT(&run.options.removes_orphans)},
        {"renew-anon-volumes", NULL, "Delete anonymous volumes, and restart their services",
         FLAG_AT(&run.options.renews_volumes), .letter = 'V'},
        {"dry-run", NULL, "Check the files against the cluster, and change nothing",
         FLAG_AT(&run.options.is_dry_run)},
        {"notes", NULL, "Also print the harmless notes about differences from Docker",
         FLAG_AT(&shows_notes)},
        {"detach", NULL, "Return once the services run (the default)", FLAG_AT(&is_default),
         .letter = 'd'},
        {"wait", NULL, "The same as --detach", FLAG_AT(&is_default)},
        {"no-color", NULL, "Print no colours (the default)", FLAG_AT(&is_default)},
        {"upgrade", NULL, "Give the project the current rules (the default)", FLAG_AT(&is_default)},
        compose_quiet_pull_flag(&is_default),
        compose_timeout_flag(&run),
    };

    run.read.services = names;
    run.read.service_count = compose_parse(
        &run, argc, argv,
        (struct arguments){flags, sizeof flags / sizeof *flags, .usage = "[SERVICE...]",
                           .doc = "Create or update the project's services, wait until they run, "
                                  "and print their addresses. If services are named, only they and "
                                  "their dependencies change.",
                           .positional = names, .max = COMPOSE_NAMES_MAX},
        true);
    run.notes = shows_notes ? COMPOSE_WARNINGS_AND_NOTES : COMPOSE_WARNINGS_AND_COUNT;
    project_read(&run.project, &run.read);
    if (text_equals(run.options.pull_policy, "policy"))
        run.options.pull_policy = NULL;
    if (plan_pull_period(run.options.pull_policy) < 0)
        return cli_misused(run.program, "--pull must be always, missing or never");
    if (run.options.rebuilds && run.options.never_builds)
        return cli_misused(run.program, "--build and --no-build exclude each other");
    counts = parse_scales(&run.project, scales, scale_count);
    if (!compose_find_cluster(&run))
        return compose_finish_change(&run, NULL, NULL);
    run.options.named = pool_pack(&run.project, "{}");
    for (size_t i = 0; i < run.read.service_count; i++) {
        plan_select(&run.plan, names[i], !omits_dependencies);
        set_add(run.options.named, names[i]);
    }
    plan_build(&run.plan, counts);
    compose_print_notes(&run);
    deploy_init(&run.deploy, &run.plan, run.contact, &run.options);
    deploy_up(&run.deploy);
    return compose_finish_change(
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
    json_object_clear(project->warnings);
    return plan.volumes;
}

static int down_main(int argc, char **argv)
{
    scope(compose_run_fini) struct compose_run run = {.notes = COMPOSE_WARNINGS_AND_NOTES};
    bool with_volumes = false;
    const char *images = NULL;
    const struct flag flags[] = {
        {"volumes", NULL, "Also delete the volumes that the file names, except external ones",
         FLAG_AT(&with_volumes), .letter = 'v'},
        {"rmi", "TYPE", "local or all: also delete the built images that the managers store",
         FLAG_AT(&images)},
        {"remove-orphans", NULL, "Remove services that are not in the file (the default)",
         FLAG_AT(&run.options.removes_orphans)},
        compose_timeout_flag(&run),
    };
    json_t *volumes;

    compose_parse(
        &run, argc, argv,
        (struct arguments){
            flags, sizeof flags / sizeof *flags,
            .doc =
                "Remove all of the project's services, networks, ports and secrets. Volumes stay."},
        true);
    if (images && !text_equals(images, "local") && !text_equals(images, "all"))
        return cli_misused(run.program, "--rmi must be local or all");
    run.options.removes_images = images != NULL;
    (with_volumes ? project_read : project_read_name)(&run.project, &run.read);
    if (!compose_find_cluster(&run))
        return compose_finish_change(&run, NULL, NULL);
    volumes = with_volumes ? own_volumes(&run.project) : NULL;
    deploy_init(&run.deploy, &run.plan, run.contact, &run.options);
    deploy_down(&run.deploy, volumes);
    return compose_finish_change(&run, NULL,
                                 json_array_size(run.deploy.changes) == 0 ? "has nothing to remove."
                                 : with_volumes                           ? "is removed."
                                                : "is removed. Any volumes stay.");
}

static int ps_main(int argc, char **argv)
{
    scope(compose_run_fini) struct compose_run run = {0};
    const char *names[COMPOSE_NAMES_MAX];
    size_t count =
        compose_parse(&run, argc, argv,
                      (struct arguments){.usage = "[SERVICE...]",
                                         .doc = "List the project's services and their conditions.",
                                         .positional = names,
                                         .max = COMPOSE_NAMES_MAX},
                      true);

    count = compose_find_services(&run, names, count);
    if (project_failed(&run.project))
        return compose_finish(&run);
    return services_print(run.program, run.contact, CLUSTER, names, count, run.json);
}

static int compose_logs_main(int argc, char **argv)
{
    scope(compose_run_fini) struct compose_run run = {0};
    const char *names[COMPOSE_NAMES_MAX], *tail = NULL;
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
        .max = COMPOSE_NAMES_MAX};
    size_t count = compose_parse(&run, argc, argv, arguments, true);
    uint64_t lines = 0;

    if (text_equals(tail, "all"))
        tail = NULL;
    if (tail && !number_parse(tail, 0, INT64_MAX, &lines))
        return cli_misused(run.program, "--tail must be a number of lines");
    count = compose_find_services(&run, names, count);
    if (project_failed(&run.project))
        return compose_finish(&run);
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
    scope(compose_run_fini) struct compose_run run = {.notes = COMPOSE_WARNINGS_AND_NOTES};
    scope(buffer_fini) struct buffer text = {0};
    const char *format = "yaml";
    const struct flag flag = {"format", "FORMAT", "yaml (the default) or json", FLAG_AT(&format)};

    compose_parse(
        &run, argc, argv,
        (struct arguments){
            &flag, 1, .doc = "Print the files merged, with variables and short forms expanded."},
        false);
    if (strcmp(format, "yaml") != 0 && strcmp(format, "json") != 0)
        return cli_misused(run.program, "--format must be yaml or json");
    project_read(&run.project, &run.read);
    if (!project_failed(&run.project))
        model_print(&run.project, run.json || strcmp(format, "json") == 0, &text);
    fputs(buffer_text(&text), stdout);
    return compose_finish(&run);
}

/* As in Docker, flags may come before the command. All of them have a value, except --json. */
static void move_command_first(int argc, char **argv)
{
    /* After some commands, these letters mean something else. */
    static char *const spellings[][2] = {
        {"-f", "--file"}, {"-p", "--project-name"}, {"-d", "--dir"}};
    int at = 1;

    while (at < argc && argv[at][0] == '-' && argv[at][1]) {
        const bool has_value = argv[at][1] == '-'
                                   ? !strchr(argv[at], '=') && strcmp(argv[at], "--json") != 0
                                   : !argv[at][2];

        for (size_t i = 0; i < sizeof spellings / sizeof *spellings; i++)
            if (strcmp(argv[at], spellings[i][0]) == 0)
                argv[at] = spellings[i][1];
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
        {"up", "[SERVICE...]", "create or update the services, and print their addresses", up_main},
        {"down", NULL, "remove everything except volumes", down_main},
        {"ps", "[SERVICE...]", "list the services and their conditions", ps_main},
        {"logs", "[SERVICE...]", "print the services' output", compose_logs_main},
        {"run", "SERVICE [COMMAND...]", "run a command in a new task of a service",
         compose_run_main},
        {"exec", "SERVICE COMMAND...", "run a command in a running task", compose_exec_main},
        {"cp", "SOURCE DESTINATION", "copy files to or from a service", compose_cp_main},
        {"restart", "[SERVICE...]", "restart the services' programs", compose_restart_main},
        {"stop", "[SERVICE...]", "stop the services' tasks", compose_stop_main},
        {"start", "[SERVICE...]", "start the services that were stopped", compose_start_main},
        {"build", "[SERVICE...]", "build images, and store them in the cluster",
         compose_build_main},
        {"pull", "[SERVICE...]", "resolve the tags of images again", compose_pull_main},
        {"config", NULL, "print the merged and expanded files", config_main},
    };

    move_command_first(argc, argv);
    return cli_dispatch(argv[0], "Run an application from compose files.", commands,
                        sizeof commands / sizeof *commands, argc, argv);
}
