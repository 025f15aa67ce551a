#include "server/cli/compose/commands/command.h"

#include <stdio.h>

#include "server/base/number.h"
#include "server/cli/compose/notes.h"
#include "server/cli/reply.h"

enum { DEFAULT_TIMEOUT_S = 600 };

void compose_run_fini_scoped(struct compose_run *run)
{
    contact_free(run->contact);
    plan_fini_scoped(&run->plan);
    project_fini(&run->project);
}

size_t compose_parse(struct compose_run *run, int argc, char **argv, struct arguments arguments,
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

struct flag compose_timeout_flag(struct compose_run *run)
{
    return (struct flag){"wait-timeout", "SECONDS", "How long to wait for a step (default: 600)",
                         FLAG_AT(&run->timeout)};
}

struct flag compose_quiet_pull_flag(bool *is_given)
{
    return (struct flag){"quiet-pull", NULL, "Print no progress of layers (the default)",
                         FLAG_AT(is_given)};
}

struct flag compose_routes_flag(struct compose_run *run)
{
    return (struct flag){"close-middleware-routes", NULL,
                         "Respond with 503 at Traefik's routers that have middlewares",
                         FLAG_AT(&run->closes_routes)};
}

bool compose_find_cluster(struct compose_run *run)
{
    run->options.timeout_s = DEFAULT_TIMEOUT_S;
    if (run->timeout && !number_parse_u32(run->timeout, 1, UINT32_MAX, &run->options.timeout_s))
        project_error(&run->project, "--wait-timeout", "must be a number of seconds above 0");
    run->contact = contact_find(run->program, &run->contact_options); /* Errors advise it too. */
    if (project_failed(&run->project))
        return false;
    plan_init(&run->plan, &run->project, contact_is_lab(run->contact));
    run->plan.closes_routes = run->closes_routes;
    return true;
}

void compose_print_notes(struct compose_run *run)
{
    notes_print_warnings(&run->project);
    if (run->notes == COMPOSE_WARNINGS_AND_NOTES)
        notes_print(&run->project);
}

int compose_finish(struct compose_run *run)
{
    compose_print_notes(run);
    if (run->notes == COMPOSE_WARNINGS_AND_COUNT)
        notes_print_count(&run->project);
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

int compose_finish_change(struct compose_run *run, json_t *summary, const char *done_text)
{
    struct project *project = &run->project;
    json_t *result = pool_pack(
        project, "{s:s*, s:O*, s:O, s:O, s:O}", "project", project->name, "changes",
        run->deploy.changes, "notes", object_keys(project, project->notes), "importantNotes",
        object_keys(project, project->warnings), "errors", object_keys(project, project->errors));
    const int code = compose_finish(run);

    json_object_update(result, summary);
    if (run->json)
        reply_print(result);
    else if (code == EXIT_DONE && summary)
        deploy_print_summary(project, summary);
    else if (code == EXIT_DONE)
        printf("%s %s\n", project->name, done_text);
    return code;
}

size_t compose_find_services(struct compose_run *run, const char *names[COMPOSE_NAMES_MAX],
                             size_t count)
{
    json_t *all;

    project_read_name(&run->project, &run->read);
    if (!compose_find_cluster(run))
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
        if (count < COMPOSE_NAMES_MAX)
            names[count++] = deploy_running_name(&run->deploy, service.key);
    if (count == 0 && !project_failed(&run->project))
        project_error(&run->project, NULL,
                      "%s has no services; `cais compose up -p %s` starts them", run->project.name,
                      run->project.name);
    return count;
}
