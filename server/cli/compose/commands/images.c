/* `cais compose build` and `pull`: get the images that the next `up` deploys. */
#include "server/base/text.h"
#include "server/cli/compose/commands/command.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/pins.h"
#include "server/cli/compose/read/variables.h"

enum { BUILD_ARGS_MAX = 100 };

struct selection {
    const char *names[COMPOSE_NAMES_MAX];
    size_t count;
    bool with_dependencies;
};

static void select_service(struct compose_run *run, const char *name, bool with_dependencies,
                           json_t *selected)
{
    const struct plan_service *service = plan_find(&run->plan, name);

    if (!service || json_object_get(selected, name))
        return;
    set_add(selected, name);
    foreach_member (dependency, with_dependencies ? value_at(service->model, "depends_on") : NULL)
        select_service(run, dependency.key, true, selected);
}

/* Plan the project, and return the set of selected services, or NULL after an error. */
static json_t *prepare(struct compose_run *run, const struct selection *selection)
{
    json_t *selected = pool_pack(&run->project, "{}");

    run->read.services = selection->names;
    run->read.service_count = selection->count;
    project_read(&run->project, &run->read);
    if (!compose_find_cluster(run))
        return NULL;
    run->plan.closes_routes = true; /* No route is deployed. */
    plan_build(&run->plan, NULL);
    json_object_clear(run->project.notes); /* They are about `up`. */
    json_object_clear(run->project.warnings);
    for (size_t i = 0; i < selection->count; i++)
        select_service(run, selection->names[i], selection->with_dependencies, selected);
    foreach_service (service, &run->plan)
        if (selection->count == 0)
            set_add(selected, service->name);
    deploy_init(&run->deploy, &run->plan, run->contact, &run->options);
    return project_failed(&run->project) ? NULL : selected;
}

static void add_argument(struct project *project, json_t *arguments, const char *flag,
                         const char *value)
{
    if (value)
        json_array_append_new(arguments,
                              json_string_nocheck(pool_format(project, "%s=%s", flag, value)));
}

/* NAME without a value takes the project's variable. */
static void add_build_arg(struct project *project, json_t *arguments, const char *text)
{
    const char *value = strchr(text, '=') ? NULL : variable_get(project, NULL, text);

    add_argument(project, arguments, "--build-arg",
                 value ? pool_format(project, "%s=%s", text, value) : text);
}

int compose_build_main(int argc, char **argv)
{
    scope(compose_run_fini) struct compose_run run = {0};
    struct project *project = &run.project;
    struct selection selection = {0};
    const char *args[BUILD_ARGS_MAX], *memory = NULL, *ssh = NULL, *progress = NULL;
    size_t arg_count = 0;
    bool has_no_cache = false, pulls = false, is_quiet = false, pushes = false, is_ignored;
    const struct flag flags[] = {
        {"build-arg", "NAME=VALUE", "Set a build argument",
         FLAG_LIST(args, &arg_count, BUILD_ARGS_MAX)},
        {"no-cache", NULL, "Do not use the builder's cache", FLAG_AT(&has_no_cache)},
        {"pull", NULL, "Pull newer versions of the base images", FLAG_AT(&pulls)},
        {"push", NULL, "Also push each image to the registry in its service's `image`",
         FLAG_AT(&pushes)},
        {"with-dependencies", NULL, "Also build the services that these depend on",
         FLAG_AT(&selection.with_dependencies)},
        {"memory", "SIZE", "Limit the memory of the build", FLAG_AT(&memory), .letter = 'm'},
        {"ssh", "ID[=PATH]", "Give the build an SSH agent or key", FLAG_AT(&ssh)},
        {"quiet", NULL, "Hide the builder's progress", FLAG_AT(&is_quiet), .letter = 'q'},
        {"progress", "STYLE", "quiet is the same as --quiet; other styles are left to the builder",
         FLAG_AT(&progress)},
        /* Docker Compose accepts and ignores these too. */
        {"parallel", NULL, "", FLAG_AT(&is_ignored), .is_hidden = true},
        {"force-rm", NULL, "", FLAG_AT(&is_ignored), .is_hidden = true},
        {"compress", NULL, "", FLAG_AT(&is_ignored), .is_hidden = true},
        compose_timeout_flag(&run),
    };
    json_t *selected, *arguments;

    selection.count = compose_parse(
        &run, argc, argv,
        (struct arguments){
            flags, sizeof flags / sizeof *flags, .usage = "[SERVICE...]",
            .doc = "Build the services' images, and store them in the cluster for the next up.",
            .positional = selection.names, .max = COMPOSE_NAMES_MAX},
        true);
    selected = prepare(&run, &selection);
    if (!selected)
        return compose_finish_change(&run, NULL, NULL);
    arguments = pool_pack(project, "[]");
    for (size_t i = 0; i < arg_count; i++)
        add_build_arg(project, arguments, args[i]);
    add_argument(project, arguments, "--no-cache", has_no_cache ? "true" : NULL);
    add_argument(project, arguments, "--pull", pulls ? "true" : NULL);
    add_argument(project, arguments, "--quiet",
                 is_quiet || text_equals(progress, "quiet") ? "true" : NULL);
    add_argument(project, arguments, "--memory", memory);
    add_argument(project, arguments, "--ssh", ssh);
    images_build(&run.deploy, selected, arguments, pushes);
    return compose_finish_change(&run, NULL,
                                 json_array_size(run.deploy.changes) > 0 ? "is built."
                                                                         : "has nothing to build.");
}

/* Pull one service's image, and turn a failure into a warning. */
static void try_pull(struct deploy *deploy, const char *name)
{
    struct project *project = deploy->project;

    pins_pull(deploy, pool_pack(project, "{s:b}", name, true));
    foreach_member (error, project->errors)
        project_warn(project, name, "%s", error.key);
    json_object_clear(project->errors);
}

/* Return why the service's image is not pulled, or NULL. */
static const char *skip_reason(struct deploy *deploy, const struct plan_service *service,
                               const char *policy)
{
    if (service->build)
        return "its image is built";
    if (service->database)
        return "a replicated database keeps its image";
    if (!pin_applies(service))
        return "its image is named by a digest";
    if (text_equals(policy ? policy : service->pull_policy, "never"))
        return "its pull_policy is never";
    return text_equals(policy, "missing") && pin_of(deploy, service) ? "it has its image" : NULL;
}

int compose_pull_main(int argc, char **argv)
{
    scope(compose_run_fini) struct compose_run run = {0};
    struct selection selection = {0};
    const char *policy = NULL;
    bool ignores_failures = false, is_quiet = false, is_ignored;
    const struct flag flags[] = {
        {"include-deps", NULL, "Also pull the services that these depend on",
         FLAG_AT(&selection.with_dependencies)},
        {"policy", "POLICY", "always (the default), or missing: only images that have not run yet",
         FLAG_AT(&policy)},
        {"ignore-pull-failures", NULL, "Pull what can be pulled, and succeed",
         FLAG_AT(&ignores_failures)},
        {"ignore-buildable", NULL, "Skip images that are built (the default)",
         FLAG_AT(&is_ignored)},
        {"quiet", NULL, "Do not list the services that are skipped", FLAG_AT(&is_quiet),
         .letter = 'q'},
        {"parallel", NULL, "", FLAG_AT(&is_ignored), .is_hidden = true},
        {"no-parallel", NULL, "", FLAG_AT(&is_ignored), .is_hidden = true},
        compose_timeout_flag(&run),
    };
    json_t *selected;

    selection.count = compose_parse(
        &run, argc, argv,
        (struct arguments){flags, sizeof flags / sizeof *flags, .usage = "[SERVICE...]",
                           .doc = "Resolve the tags of the services' images again, so that the "
                                  "next up deploys what they now mean.",
                           .positional = selection.names, .max = COMPOSE_NAMES_MAX},
        true);
    if (policy && !text_equals(policy, "always") && !text_equals(policy, "missing"))
        return cli_misused(run.program, "--policy must be always or missing");
    selected = prepare(&run, &selection);
    if (project_failed(&run.project))
        return compose_finish_change(&run, NULL, NULL);
    foreach_service (service, &run.plan) {
        const char *reason = json_object_get(selected, service->name)
                                 ? skip_reason(&run.deploy, service, policy)
                                 : NULL;

        if (reason)
            json_object_del(selected, service->name);
        if (reason && !is_quiet)
            deploy_report(service->name, pool_format(&run.project, "skipped: %s", reason));
    }
    logins_apply(&run.deploy);
    if (!ignores_failures)
        pins_pull(&run.deploy, selected);
    foreach_member (service, ignores_failures && !project_failed(&run.project) ? selected : NULL)
        try_pull(&run.deploy, service.key);
    return compose_finish_change(&run, NULL,
                                 json_object_size(selected) == 0 ? "has nothing to pull."
                                 : ignores_failures              ? "is pulled, as far as possible."
                                                                 : "is pulled.");
}
