/*
 * `cais compose stop`, `start` and `restart`. As in Docker, they apply no change of the files,
 * which only give the order. So they also work without files, or with invalid ones.
 */
#include <stdio.h>
#include <sys/param.h>

#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/commands/command.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/sidecars.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/deploy/stopping.h"
#include "server/cli/compose/deploy/tasks.h"
#include "server/cli/exec_session.h"

enum { STOP_TIMEOUT_MAX_S = 86400 };

struct lifecycle {
    struct compose_run run;
    json_t *models;  /* The files' services, or NULL. */
    json_t *named;   /* The set of the services on the command line. */
    json_t *targets; /* The set of those to act on. */
    const char *timeout;
    Ask__Control control; /* Has the timeout. */
};

static void lifecycle_fini_scoped(struct lifecycle *lifecycle)
{
    compose_run_fini_scoped(&lifecycle->run);
}

/* ---- the services to act on */

static json_t *find_in(struct lifecycle *lifecycle, const json_t *described, const char *service)
{
    return json_object_get(described, plan_ecs_name(&lifecycle->run.project, service));
}

static bool is_service(struct lifecycle *lifecycle, const char *service)
{
    return find_in(lifecycle, lifecycle->run.deploy.services, service) &&
           !find_in(lifecycle, lifecycle->run.deploy.databases, service);
}

/* Return the service in whose task this one is a sidecar, or NULL. */
static const char *owner_of(struct lifecycle *lifecycle, const char *service)
{
    struct project *project = &lifecycle->run.project;
    const char *owner =
        is_service(lifecycle, service)
            ? NULL
            : sidecar_owner(&lifecycle->run.deploy, plan_ecs_name(project, service));

    return owner ? owner + strlen(plan_ecs_name(project, "")) : NULL;
}

static json_t *dependencies_of(const struct lifecycle *lifecycle, const char *service)
{
    return value_at(json_object_get(lifecycle->models, service), "depends_on");
}

static void read_files(struct lifecycle *lifecycle)
{
    struct project *project = &lifecycle->run.project;
    struct read_options options = lifecycle->run.read;

    options.profiles[0] = "*";
    options.profile_count = 1;
    project_read(project, &options);
    json_object_clear(project->notes);
    json_object_clear(project->warnings);
    if (project_failed(project)) {
        json_object_clear(project->errors);
        json_object_clear(project->model);
        if (!project->name || options.name)
            project_read_name(project, &options);
    }
    lifecycle->models = value_at(project->model, "services");
}

/* Add what the cluster has but the files lack. */
static void add_unlisted(struct lifecycle *lifecycle, json_t *described)
{
    struct project *project = &lifecycle->run.project;
    json_t *unlisted = pool_keep(project, json_copy(described));

    foreach_member (model, lifecycle->models)
        json_object_del(unlisted, plan_ecs_name(project, model.key));
    foreach_member (service, unlisted)
        set_add(lifecycle->targets, service.key + strlen(plan_ecs_name(project, "")));
}

static void find_targets(struct lifecycle *lifecycle, const char *const *names, size_t count)
{
    struct project *project = &lifecycle->run.project;
    struct deploy *deploy = &lifecycle->run.deploy;

    for (size_t i = 0; i < count; i++) {
        const char *ecs_name = plan_ecs_name(project, names[i]);

        if (!deploy_running_name(deploy, ecs_name) && !definition_find(deploy, ecs_name) &&
            json_array_size(deploy_tasks(deploy, names[i])) == 0 && !project_failed(project))
            project_error(project, NULL, "%s has no service %s; `cais compose ps -p %s` lists them",
                          project->name, names[i], project->name);
        set_add(lifecycle->named, names[i]);
        set_add(lifecycle->targets, names[i]);
    }
    if (count > 0)
        return;
    foreach_member (model, lifecycle->models)
        set_add(lifecycle->targets, model.key);
    add_unlisted(lifecycle, deploy->services);
    add_unlisted(lifecycle, deploy->databases);
}

/* Parse the command line, and find the project. Return false after an error. */
static bool lifecycle_init(struct lifecycle *lifecycle, int argc, char **argv,
                           struct arguments arguments)
{
    struct compose_run *run = &lifecycle->run;
    const char *names[COMPOSE_NAMES_MAX];
    size_t count;

    arguments.usage = "[SERVICE...]";
    arguments.positional = names;
    arguments.max = COMPOSE_NAMES_MAX;
    count = compose_parse(run, argc, argv, arguments, true);
    read_files(lifecycle);
    lifecycle->named = pool_pack(&run->project, "{}");
    lifecycle->targets = pool_pack(&run->project, "{}");
    ask__control__init(&lifecycle->control);
    lifecycle->control.has_stop_timeout = lifecycle->timeout != NULL;
    if (lifecycle->timeout && !number_parse_u32(lifecycle->timeout, 0, STOP_TIMEOUT_MAX_S,
                                                &lifecycle->control.stop_timeout_s))
        project_error(&run->project, "--timeout", "must be 0 to %d seconds", STOP_TIMEOUT_MAX_S);
    if (!compose_find_cluster(run))
        return false;
    if (!run->timeout)
        run->options.timeout_s += lifecycle->control.stop_timeout_s;
    deploy_init(&run->deploy, &run->plan, run->contact, &run->options);
    find_targets(lifecycle, names, count);
    return !project_failed(&run->project);
}

/* Return the length of the longest chain of dependencies. `depths` remembers the results. */
static size_t depth_of(const struct lifecycle *lifecycle, const char *service, json_t *depths)
{
    size_t depth = 0;

    if (json_object_get(depths, service))
        return (size_t)json_integer_value(json_object_get(depths, service));
    foreach_member (dependency, dependencies_of(lifecycle, service)) {
        const size_t below = depth_of(lifecycle, dependency.key, depths);

        depth = MAX(depth, below + 1);
    }
    json_object_set_new(depths, service, json_integer((json_int_t)depth));
    return depth;
}

/* Return the targets as a list of sets. A service depends only on those of earlier sets. */
static json_t *waves_of(struct lifecycle *lifecycle)
{
    json_t *waves = pool_pack(&lifecycle->run.project, "[]"),
           *depths = pool_pack(&lifecycle->run.project, "{}");

    foreach_member (target, lifecycle->targets) {
        const size_t depth = depth_of(lifecycle, target.key, depths);

        while (json_array_size(waves) <= depth)
            json_array_append_new(waves, json_object());
        set_add(json_array_get(waves, depth), target.key);
    }
    return waves;
}

/* Send the request to the supervisors of the service's running tasks. Return their number. */
static size_t control_tasks(struct lifecycle *lifecycle, const char *service)
{
    struct compose_run *run = &lifecycle->run;
    size_t count = 0;

    foreach_item (task, deploy_tasks(&run->deploy, service)) {
        if (!task_is_running(task) || project_failed(&run->project))
            continue;
        if (exec_session_run(&(struct exec_request){
                run->program, run->contact, text_at(task, "taskArn"),
                .container = deploy_container_name(&run->deploy, service),
                .control = &lifecycle->control, .ignores_input = true}) == EXIT_DONE)
            count++;
        else if (lifecycle->control.restart)
            project_error(
                &run->project, service,
                "was not restarted; `cais services restart %s` replaces its tasks instead",
                plan_ecs_name(&run->project, service));
        else
            project_error(&run->project, service, "cannot be stopped with --timeout");
    }
    return count;
}

static int finish_lifecycle(struct lifecycle *lifecycle, const char *command)
{
    struct compose_run *run = &lifecycle->run;

    if (!run->json && json_array_size(run->deploy.changes) > 0)
        return compose_finish(run);
    return compose_finish_change(run, NULL,
                                 pool_format(&run->project, "has nothing to %s.", command));
}

static struct flag stop_timeout_flag(struct lifecycle *lifecycle)
{
    return (struct flag){"timeout", "SECONDS",
                         "How long until a program is killed (default: its stop_grace_period)",
                         FLAG_AT(&lifecycle->timeout), .letter = 't'};
}

/* ---- stop */

static void check_stop(struct lifecycle *lifecycle, const char *service)
{
    static const char reason[] = "is a replicated database, which RDS cannot stop";
    struct compose_run *run = &lifecycle->run;
    const char *owner = owner_of(lifecycle, service);

    if (is_service(lifecycle, service))
        service_check_stop(&run->deploy, service);
    else if (owner && json_object_get(lifecycle->named, service) &&
             !json_object_get(lifecycle->named, owner))
        project_error(&run->project, service, "runs in the task of %s, and stops only with it",
                      owner);
    else if (!find_in(lifecycle, run->deploy.databases, service))
        return;
    else if (json_object_get(lifecycle->named, service))
        project_error(&run->project, service, "%s", reason);
    else
        project_warn(&run->project, service, "%s: it keeps running", reason);
}

static void stop_job(struct deploy *deploy, const char *service)
{
    foreach_item (task, deploy_tasks(deploy, service)) {
        call(deploy, ECS "StopTask", "{s:s, s:s}", "task", text_at(task, "taskArn"), "reason",
             "cais compose stop");
        task_await_end(deploy, text_at(task, "taskArn"));
        deploy_changed(deploy, service, "stopped");
    }
}

/* Also wait for the tasks that an interrupted `stop` has left. */
static void stop_wave(struct lifecycle *lifecycle, json_t *wave)
{
    struct deploy *deploy = &lifecycle->run.deploy;
    json_t *stopping = pool_pack(deploy->project, "{}");

    foreach_member (target, wave) {
        if (find_in(lifecycle, deploy->databases, target.key) || owner_of(lifecycle, target.key))
            continue;
        if (lifecycle->timeout)
            control_tasks(lifecycle, target.key);
        if (is_service(lifecycle, target.key))
            json_object_set(stopping, target.key, json_boolean(service_stop(deploy, target.key)));
        else
            stop_job(deploy, target.key);
    }
    foreach_member (target, stopping) {
        tasks_await_end(deploy, plan_ecs_name(deploy->project, target.key));
        if (json_is_true(target.value))
            deploy_changed(deploy, target.key, "stopped");
    }
}

int compose_stop_main(int argc, char **argv)
{
    scope(lifecycle_fini) struct lifecycle lifecycle = {0};
    const struct flag flags[] = {stop_timeout_flag(&lifecycle),
                                 compose_timeout_flag(&lifecycle.run)};
    json_t *waves;

    if (!lifecycle_init(&lifecycle, argc, argv,
                        (struct arguments){flags, sizeof flags / sizeof *flags,
                                           .doc =
                                               "Stop the services' tasks, until `start` or `up`. "
                                               "Only the files in volumes are kept."}))
        return finish_lifecycle(&lifecycle, "stop");
    foreach_member (target, lifecycle.targets)
        check_stop(&lifecycle, target.key);
    waves = waves_of(&lifecycle);
    for (size_t i = json_array_size(waves); i-- > 0;)
        stop_wave(&lifecycle, json_array_get(waves, i));
    return finish_lifecycle(&lifecycle, "stop");
}

/* ---- start and restart */

/* Docker would repeat a migration with every `start` of its project. */
static void refuse_jobs(struct lifecycle *lifecycle)
{
    struct compose_run *run = &lifecycle->run;

    foreach_member (name, lifecycle->named)
        if (!deploy_running_name(&run->deploy, plan_ecs_name(&run->project, name.key)))
            project_error(&run->project, name.key, "is a job; `cais compose run %s` runs it again",
                          name.key);
}

static bool must_be_healthy(const struct lifecycle *lifecycle, const char *service)
{
    foreach_member (target, lifecycle->targets)
        if (text_equals(text_at(json_object_get(dependencies_of(lifecycle, target.key), service),
                                "condition"),
                        "service_healthy"))
            return true;
    return false;
}

static void start_wave(struct lifecycle *lifecycle, json_t *wave)
{
    struct deploy *deploy = &lifecycle->run.deploy;
    const bool restarts = lifecycle->control.restart;
    json_t *starting = pool_pack(deploy->project, "{}");

    foreach_member (target, wave) {
        const json_t *database = find_in(lifecycle, deploy->databases, target.key);

        if (database && restarts) {
            deploy_report(target.key, "restarting its members one at a time");
            database_restart(deploy, database);
            deploy_changed(deploy, target.key, "restarted");
        } else if (!is_service(lifecycle, target.key) && !owner_of(lifecycle, target.key)) {
            continue;
        } else if (is_service(lifecycle, target.key) &&
                   service_start(deploy, target.key,
                                 json_object_get(lifecycle->named, target.key))) {
            set_add(starting, target.key);
        } else if (restarts && control_tasks(lifecycle, target.key) > 0) {
            deploy_changed(deploy, target.key, "restarted");
        }
    }
    foreach_member (target, starting) {
        service_await_start(deploy, target.key, must_be_healthy(lifecycle, target.key));
        deploy_changed(deploy, target.key, "started");
    }
}

static int start_all(struct lifecycle *lifecycle, const char *command)
{
    refuse_jobs(lifecycle);
    foreach_item (wave, waves_of(lifecycle))
        start_wave(lifecycle, wave);
    return finish_lifecycle(lifecycle, command);
}

static void add_dependencies(struct lifecycle *lifecycle, const char *service)
{
    foreach_member (dependency, dependencies_of(lifecycle, service)) {
        if (json_object_get(lifecycle->targets, dependency.key))
            continue;
        set_add(lifecycle->targets, dependency.key);
        add_dependencies(lifecycle, dependency.key);
    }
}

int compose_start_main(int argc, char **argv)
{
    scope(lifecycle_fini) struct lifecycle lifecycle = {0};
    const struct flag flag = compose_timeout_flag(&lifecycle.run);

    if (!lifecycle_init(&lifecycle, argc, argv,
                        (struct arguments){&flag, 1,
                                           .doc = "Start the services that were stopped, and those "
                                                  "on which they depend. A program that has ended "
                                                  "runs again only if it is named."}))
        return finish_lifecycle(&lifecycle, "start");
    foreach_member (name, lifecycle.named)
        add_dependencies(&lifecycle, name.key);
    return start_all(&lifecycle, "start");
}

/* Add the services that ask to be restarted with this one. */
static void add_dependents(struct lifecycle *lifecycle, const char *service)
{
    foreach_member (model, lifecycle->models) {
        const json_t *dependency = json_object_get(value_at(model.value, "depends_on"), service);

        if (!json_is_true(value_at(dependency, "restart")) ||
            json_object_get(lifecycle->targets, model.key))
            continue;
        set_add(lifecycle->targets, model.key);
        add_dependents(lifecycle, model.key);
    }
}

int compose_restart_main(int argc, char **argv)
{
    scope(lifecycle_fini) struct lifecycle lifecycle = {0};
    bool omits_dependents = false;
    const struct flag flags[] = {
        stop_timeout_flag(&lifecycle),
        {"no-deps", NULL, "Omit the services whose depends_on has `restart: true`",
         FLAG_AT(&omits_dependents)},
        compose_timeout_flag(&lifecycle.run),
    };

    if (!lifecycle_init(&lifecycle, argc, argv,
                        (struct arguments){flags, sizeof flags / sizeof *flags,
                                           .doc = "Restart the services' programs in their "
                                                  "containers, whose files stay. Changes of the "
                                                  "compose files need `up`."}))
        return finish_lifecycle(&lifecycle, "restart");
    lifecycle.control.restart = true;
    foreach_member (name, omits_dependents ? NULL : lifecycle.named)
        add_dependents(&lifecycle, name.key);
    return start_all(&lifecycle, "restart");
}
