/*
 * `cais compose run`: runs a command in a new task of a service.
 *
 * The service is planned as a job with the flags' changes, and its dependencies are deployed. The
 * task gets a definition in a family of its own, which is discarded afterwards. Its container
 * starts when this process has attached to it (server/model/task/attach.h).
 */
#include <stdio.h>

#include "server/base/text.h"
#include "server/cli/compose/commands/one_command.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/deploy/tasks.h"
#include "server/cli/compose/read/files.h"
#include "server/cli/compose/read/short_forms.h"
#include "server/cli/compose/read/variables.h"
#include "server/cli/exec_session.h"
#include "server/cli/reply.h"
#include "server/model/task/attach.h"

/* Docker's exit codes for a command that has not run. */
enum { EXIT_NOT_RUN = 125, EXIT_NOT_EXECUTABLE = 126, EXIT_NOT_FOUND = 127 };

enum { REPEATS_MAX = 32 };

struct repeated {
    const char *items[REPEATS_MAX];
    size_t count;
};

struct one_off {
    struct one_command command;
    const char *entrypoint, *name;
    struct repeated labels, mounts, ports, env_files, added, dropped;
    bool omits_dependencies, has_service_ports;
};

/* ---- the plan */

static void drop_routes(json_t *labels)
{
    foreach_member (label, labels)
        if (text_starts_with(label.key, "traefik."))
            json_object_del(labels, label.key);
}

/* As in Docker, it is not restarted. Nothing waits for its health. */
static void make_job(json_t *model)
{
    static const char *const keys[] = {"restart", "scale", "replicas", "restart_policy", NULL};
    json_t *deploy = ensure_object(model, "deploy");

    for (const char *const *key = keys; *key; key++) {
        json_object_del(model, *key);
        json_object_del(deploy, *key);
    }
    set_text(deploy, "mode", "replicated-job");
    json_object_set_new(model, "healthcheck", json_pack("{s:b}", "disable", true));
    drop_routes(value_at(model, "labels"));
    drop_routes(value_at(deploy, "labels"));
}

static void set_program(struct project *project, json_t *model, const struct one_off *one_off)
{
    const struct one_command *command = &one_off->command;
    json_t *words = pool_pack(project, "[]");

    for (size_t i = 0; i < command->argc; i++)
        if (json_array_append_new(words, json_string(command->argv[i])) < 0)
            project_error(project, NULL, "the command must be UTF-8");
    if (one_off->entrypoint)
        json_object_set(model, "entrypoint",
                        parse_command(project, "--entrypoint", one_off->entrypoint));
    if (one_off->entrypoint || command->argc > 0)
        json_object_set(model, "command", words);
    set_text(model, "user", command->user);
    set_text(model, "working_dir", command->directory);
    json_object_set(model, "tty", json_boolean(command->has_terminal));
}

/* No load balancer forwards to a task without a service, so its ports are on its worker. */
static void set_ports(struct project *project, json_t *model, const struct one_off *one_off)
{
    json_t *ports =
        one_off->has_service_ports ? ensure_array(model, "ports") : pool_pack(project, "[]");

    for (size_t i = 0; i < one_off->ports.count; i++)
        foreach_item (port, parse_ports(project, "--publish", one_off->ports.items[i])) {
            project_set_origin(project, port, NULL, "--publish");
            json_array_append(ports, port);
        }
    foreach_item (port, ports)
        set_text(port, "mode", "host");
    if (json_array_size(ports) > 0)
        json_object_set(model, "ports", ports);
    else
        json_object_del(model, "ports");
}

/* As in Docker, relative paths start at the current directory. */
static json_t *read_mounts(struct project *project, const struct repeated *texts)
{
    json_t *mounts = pool_pack(project, "[]");
    struct project from_here = *project; /* It shares the pool and the messages. */

    from_here.dir = path_absolute(project, ".");
    for (size_t i = 0; i < texts->count; i++) {
        json_t *mount = parse_text(project, "--volume", texts->items[i])
                            ? parse_mount(project, "--volume", texts->items[i])
                            : NULL;
        const char *source = text_at(mount, "source");

        if (!mount)
            continue;
        if (text_equals(text_at(mount, "type"), "bind"))
            json_object_set(mount, "source", parse_path(&from_here, "--volume", source));
        else if (source)
            model_use_volume(project, source);
        set_text(mount, "target", path_clean(project, text_at(mount, "target")));
        project_set_origin(project, mount, NULL, "--volume");
        json_array_append(mounts, mount);
    }
    return mounts;
}

static void add_capabilities(struct project *project, json_t *model, const char *key,
                             const struct repeated *names)
{
    for (size_t i = 0; i < names->count; i++)
        json_array_append(ensure_array(model, key), parse_text(project, key, names->items[i]));
}

/* As with env_file, the values of files are stored as secrets. */
static void set_variables(struct project *project, json_t *model, const struct one_off *one_off)
{
    const struct one_command *command = &one_off->command;
    json_t *secret = ensure_object(project->secret_variables, command->service),
           *found = pool_pack(project, "{}");

    for (size_t i = 0; i < one_off->env_files.count; i++)
        variables_read(project, "--env-from-file", one_off->env_files.items[i], false, found);
    foreach_member (variable, found)
        set_add(secret, variable.key);
    foreach_member (variable, command->environment)
        json_object_del(secret, variable.key);
    json_object_update(found, command->environment);
    json_object_update(ensure_object(model, "environment"), found);
}

static void change_model(struct project *project, json_t *model, const struct one_off *one_off)
{
    const struct one_command *command = &one_off->command;
    json_t *labels = ensure_object(model, "labels");

    if (json_is_true(value_at(model, DATABASE_KEY)))
        project_error(project, project_origin(project, model, DATABASE_KEY),
                      "only RDS starts the tasks of a replicated database: use exec");
    for (size_t i = 0; i < one_off->labels.count; i++) {
        const char *label = one_off->labels.items[i], *value = strchrnul(label, '=');

        set_text(labels, pool_format(project, "%.*s", (int)(value - label), label),
                 *value ? value + 1 : "");
    }
    if (!command->is_detached)
        set_text(labels, ATTACH_LABEL, "true");
    set_variables(project, model, one_off);
    set_ports(project, model, one_off);
    add_capabilities(project, model, "cap_add", &one_off->added);
    add_capabilities(project, model, "cap_drop", &one_off->dropped);
    set_program(project, model, one_off);
    make_job(model);
}

/* Return NULL after adding an error. */
static struct plan_service *plan_one_off(struct compose_run *run, const struct one_off *one_off)
{
    struct project *project = &run->project;
    const char *name = one_off->command.service;
    struct plan_service *service;

    change_model(project, json_object_get(value_at(project->model, "services"), name), one_off);
    run->plan.one_off = name;
    run->plan.one_off_mounts = read_mounts(project, &one_off->mounts);
    if (project_failed(project))
        return NULL;
    plan_select(&run->plan, name, !one_off->omits_dependencies);
    plan_build(&run->plan, NULL);
    service = plan_find(&run->plan, name);
    if (project_failed(project))
        return NULL;
    set_text(service->definition, "family",
             pool_format(project, "%s" ONE_OFF_SUFFIX, service->ecs_name));
    return service;
}

/* deploy_tasks() finds the task by its family. */
static void set_container_name(struct deploy *deploy, const struct plan_service *service,
                               const char *name)
{
    struct project *project = deploy->project;
    const char *ecs_name = plan_ecs_name(project, name);

    if (json_object_get(value_at(project->model, "services"), name) ||
        deploy_running_name(deploy, ecs_name) || json_array_size(deploy_tasks(deploy, name)) > 0)
        project_error(project, "--name", "%s is in use by a service or a running task", name);
    set_text(service->definition, "family", pool_format(project, "%s" NAMED_SUFFIX, ecs_name));
    set_text(service->container, "name", deploy_container_name(deploy, name));
}

/* ---- the task */

static bool awaits_client(const json_t *task)
{
    return text_equals(text_at(task, "containers.0.reason"), ATTACH_REASON) ||
           task_has_started(task);
}

static void report_ports(struct project *project, const json_t *task)
{
    foreach_item (binding, value_at(task, "containers.0.networkBindings"))
        deploy_report(pool_format(project, "port %lld", reply_number(binding, "containerPort")),
                      pool_format(project, "published at %s:%lld", text_at(binding, "bindIP"),
                                  reply_number(binding, "hostPort")));
}

/* Return the exit code of a task that has stopped. If it has none, add an error. */
static int exit_code_of(struct project *project, const json_t *task)
{
    const json_t *code = value_at(task, "containers.0.exitCode");
    const char *reason = text_at(task, "stoppedReason");

    if (code)
        return (int)json_integer_value(code);
    if (!task)
        return EXIT_NOT_RUN;
    project_error(project, NULL, "the command has no exit status: %s", reason ? reason : "");
    if (!reason || !strstr(reason, "executable"))
        return EXIT_NOT_RUN;
    return strcasestr(reason, "permission denied") || strcasestr(reason, "not permitted")
               ? EXIT_NOT_EXECUTABLE
               : EXIT_NOT_FOUND;
}

static int run_attached(struct compose_run *run, const struct one_command *command, const char *arn)
{
    struct deploy *deploy = &run->deploy;
    const json_t *task = task_await(deploy, arn, awaits_client, "start");
    Ask__Control control = ASK__CONTROL__INIT;

    report_ports(&run->project, task);
    control.attach = true;
    if (task && !task_has_stopped(task) &&
        exec_session_run(&(struct exec_request){
            run->program, run->contact, arn, .container = text_at(task, "containers.0.name"),
            .control = &control, .has_terminal = command->has_terminal}) != EXIT_DONE) {
        call_unless(deploy, "*", ECS "StopTask", "{s:s, s:s}", "task", arn, "reason",
                    "The client has lost its session");
        return EXIT_NOT_RUN;
    }
    return exit_code_of(&run->project, task_await(deploy, arn, task_has_stopped, "stop"));
}

static int run_detached(struct compose_run *run, const char *arn)
{
    const json_t *task = task_await(&run->deploy, arn, task_has_started, "start");

    if (!value_at(task, "startedAt"))
        return exit_code_of(&run->project, task);
    report_ports(&run->project, task);
    printf("%s\n", strrchr(arn, '/') + 1);
    return EXIT_DONE;
}

static int run_one_off(struct compose_run *run, const struct one_off *one_off)
{
    const struct plan_service *service = plan_one_off(run, one_off);
    const char *definition, *task;
    int code = EXIT_FAILED;

    if (!service)
        return code;
    deploy_init(&run->deploy, &run->plan, run->contact, &run->options);
    if (one_off->name)
        set_container_name(&run->deploy, service, one_off->name);
    deploy_up(&run->deploy);
    if (project_failed(&run->project))
        return code;
    definition = text_at(definition_ensure_pinned(&run->deploy, service),
                         "taskDefinition.taskDefinitionArn");
    if (!definition)
        return code;
    task = job_run(&run->deploy, service, definition);
    if (task)
        code = one_off->command.is_detached ? run_detached(run, task)
                                            : run_attached(run, &one_off->command, task);
    definition_discard(&run->deploy, definition);
    return code;
}

/* ---- the command line */

static void refuse_aliases(struct argp_state *state, const char *value)
{
    (void)value;
    argp_error(state,
               "--use-aliases is not supported, because names lead only to a service's tasks");
}

int compose_run_main(int argc, char **argv)
{
    scope(compose_run_fini) struct compose_run run = {0};
    struct one_off one_off = {0};
    bool is_default;
    const struct flag flags[] = {
        {"rm", NULL, "Discard the container when it exits (the default)", FLAG_AT(&is_default)},
        {"entrypoint", "COMMAND", "Replace the entry point", FLAG_AT(&one_off.entrypoint)},
        {"label", "NAME=VALUE", "Add a label",
         FLAG_LIST(one_off.labels.items, &one_off.labels.count, REPEATS_MAX), .letter = 'l'},
        {"no-deps", NULL, "Do not start the services on which it depends",
         FLAG_AT(&one_off.omits_dependencies)},
        {"build", NULL, "Build images again", FLAG_AT(&run.options.rebuilds)},
        {"pull", "POLICY", "always, missing or never: override each service's pull_policy",
         FLAG_AT(&run.options.pull_policy)},
        {"remove-orphans", NULL, "Remove the project's services that are not in the file",
         FLAG_AT(&run.options.removes_orphans)},
        {"name", "NAME", "Name the task, for exec, cp and stop", FLAG_AT(&one_off.name)},
        {"volume", "MOUNT", "Also mount a volume, or a local path with :ro",
         FLAG_LIST(one_off.mounts.items, &one_off.mounts.count, REPEATS_MAX), .letter = 'v'},
        {"publish", "PORT", "Publish a port at the task's worker",
         FLAG_LIST(one_off.ports.items, &one_off.ports.count, REPEATS_MAX), .letter = 'p'},
        {"service-ports", NULL, "Publish the service's ports there",
         FLAG_AT(&one_off.has_service_ports), .letter = 'P'},
        {"cap-add", "NAME", "Add a capability",
         FLAG_LIST(one_off.added.items, &one_off.added.count, REPEATS_MAX)},
        {"cap-drop", "NAME", "Drop a capability",
         FLAG_LIST(one_off.dropped.items, &one_off.dropped.count, REPEATS_MAX)},
        {"env-from-file", "FILE", "Set the variables of an environment file",
         FLAG_LIST(one_off.env_files.items, &one_off.env_files.count, REPEATS_MAX)},
        {"use-aliases", NULL, "", .set = refuse_aliases, .is_hidden = true},
        compose_quiet_pull_flag(&is_default),
        compose_routes_flag(&run),
        compose_timeout_flag(&run),
    };
    int code = EXIT_FAILED;

    one_command_parse(&run, argc, argv,
                      (struct arguments){
                          flags, sizeof flags / sizeof *flags,
                          .usage = "SERVICE [COMMAND [ARGUMENT...]]",
                          .doc = "Start a service's dependencies, run a command in a new task with "
                                 "the service's image, variables, volumes and networks, and exit "
                                 "with its status. With --detach, print the task's id.",
                          .min = 1},
                      &one_off.command);
    if (text_equals(run.options.pull_policy, "policy"))
        run.options.pull_policy = NULL;
    if (plan_pull_period(run.options.pull_policy) < 0)
        return cli_misused(run.program, "--pull must be always, missing or never");
    if (one_off.has_service_ports && one_off.ports.count > 0)
        return cli_misused(run.program, "--service-ports and --publish exclude each other");
    if (one_off.name && (!*one_off.name || one_off.name[strspn(one_off.name, SERVICE_NAME_CHARS)]))
        return cli_misused(run.program, "--name must consist of letters, digits and ._-");
    run.read.services = &one_off.command.service;
    run.read.service_count = 1;
    project_read(&run.project, &run.read);
    if (compose_find_cluster(&run))
        code = run_one_off(&run, &one_off);
    json_object_clear(
        run.project.notes); /* `up` shows them, for the service as the files have it. */
    json_object_clear(run.project.warnings);
    compose_finish(&run);
    return code;
}
