/*
 * `cais compose run`: runs a command in a new task of a service.
 *
 * The service is planned as a job with the flags' changes, and its dependencies are deployed. The
 * task gets a definition in a family of its own, which is deleted afterwards. Its container starts
 * when this process has attached to it (proto/task/attach.h).
 */
#include <stdio.h>

#include "base/text.h"
#include "proto/task/attach.h"
#include "proto/task/short_id.h"
#include "server/cli/compose/commands/one_command.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/read/short_forms.h"
#include "server/cli/exec_session.h"
#include "server/system/clock.h"

/* Docker's exit codes for a command that has not run. */
enum { EXIT_NOT_RUN = 125, EXIT_NOT_EXECUTABLE = 126, EXIT_NOT_FOUND = 127 };

enum { LABELS_MAX = 32 };

struct one_off {
    struct one_command command;
    const char *entrypoint;
    const char *labels[LABELS_MAX];
    size_t label_count;
    bool omits_dependencies;
};

/* ---- the plan */

static void drop_routes(json_t *labels)
{
    foreach_member (label, labels)
        if (text_starts_with(label.key, "traefik."))
            json_object_del(labels, label.key);
}

/* As in Docker, it publishes no ports and is not restarted. Nothing waits for its health. */
static void make_job(json_t *model)
{
    static const char *const keys[] = {"ports",    "restart",        "scale",
                                       "replicas", "restart_policy", NULL};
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

static void change_model(struct project *project, json_t *model, const struct one_off *one_off)
{
    const struct one_command *command = &one_off->command;
    json_t *labels = ensure_object(model, "labels");

    if (json_is_true(value_at(model, DATABASE_KEY)))
        project_error(project, project_origin(project, model, DATABASE_KEY),
                      "only RDS starts the tasks of a replicated database: use exec");
    for (size_t i = 0; i < one_off->label_count; i++) {
        const char *label = one_off->labels[i], *value = strchrnul(label, '=');

        set_text(labels, pool_format(project, "%.*s", (int)(value - label), label),
                 *value ? value + 1 : "");
    }
    if (!command->is_detached)
        set_text(labels, ATTACH_LABEL, "true");
    json_object_update(ensure_object(model, "environment"), command->environment);
    foreach_member (variable, command->environment)
        json_object_del(json_object_get(project->secret_variables, command->service), variable.key);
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
    if (project_failed(project))
        return NULL;
    plan_select(&run->plan, name, !one_off->omits_dependencies);
    deploy_build_plan(&run->plan, run->contact, &run->options, NULL);
    service = plan_find(&run->plan, name);
    if (project_failed(project))
        return NULL;
    service->is_one_off = true;
    set_text(service->definition, "family", pool_format(project, "%s__run", service->ecs_name));
    if (!one_off->command.is_detached)
        json_array_append_new(value_at(service->request, "placementConstraints"),
                              json_pack("{s:s, s:s}", "type", "memberOf", "expression",
                                        "attribute:" ATTACH_ATTRIBUTE " exists"));
    return service;
}

/* ---- the task */

static bool has_stopped(const json_t *task)
{
    return text_equals(text_at(task, "lastStatus"), "STOPPED");
}

static bool has_started(const json_t *task)
{
    return value_at(task, "startedAt") || has_stopped(task);
}

static bool awaits_client(const json_t *task)
{
    return text_equals(text_at(task, "containers.0.reason"), ATTACH_REASON) || has_started(task);
}

/* Return the task's description once it meets the condition, or NULL after adding an error. */
static const json_t *await_task(struct deploy *deploy, const char *arn,
                                bool (*condition)(const json_t *task), const char *what)
{
    const char *awaited = pool_format(deploy->project, "the task %s to %s", short_id(arn), what);

    for (const uint64_t start_ms = clock_steady_ms();;) {
        json_auto_t *response =
            call_send(deploy, ECS "DescribeTasks", NULL, json_pack("{s:[s]}", "tasks", arn));

        if (condition(value_at(response, "tasks.0")))
            return value_at(pool_keep(deploy->project, steal(response)), "tasks.0");
        if (deploy->may_retry) /* Another manager will respond. */
            json_object_clear(deploy->project->errors);
        if (!deploy_pause(deploy, start_ms, awaited))
            return NULL;
    }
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
    const json_t *task = await_task(deploy, arn, awaits_client, "start");
    Ask__Control control = ASK__CONTROL__INIT;

    control.attach = true;
    if (task && !has_stopped(task) &&
        exec_session_run(&(struct exec_request){
            run->program, run->contact, arn, .container = text_at(task, "containers.0.name"),
            .control = &control, .has_terminal = command->has_terminal}) != EXIT_DONE) {
        call_unless(deploy, "*", ECS "StopTask", "{s:s, s:s}", "task", arn, "reason",
                    "The client has lost its session");
        return EXIT_NOT_RUN;
    }
    return exit_code_of(&run->project, await_task(deploy, arn, has_stopped, "stop"));
}

static int run_detached(struct compose_run *run, const char *arn)
{
    const json_t *task = await_task(&run->deploy, arn, has_started, "start");

    if (!value_at(task, "startedAt"))
        return exit_code_of(&run->project, task);
    printf("%s\n", strrchr(arn, '/') + 1);
    return EXIT_DONE;
}

/* The command's result counts even if this fails, and the next `up` or `down` makes up for it. */
static void delete_definition(struct deploy *deploy, const char *arn)
{
    json_t *errors = deploy->project->errors;

    deploy->project->errors = pool_pack(deploy->project, "{}");
    definition_delete(deploy, arn);
    deploy->project->errors = errors;
}

static int run_one_off(struct compose_run *run, const struct one_off *one_off)
{
    const struct plan_service *service = plan_one_off(run, one_off);
    const char *definition, *task;
    int code = EXIT_FAILED;

    if (!service)
        return code;
    deploy_init(&run->deploy, &run->plan, run->contact, &run->options);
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
    delete_definition(&run->deploy, definition);
    return code;
}

/* ---- the command line */

static void refuse_ports(struct argp_state *state, const char *value)
{
    (void)value;
    argp_error(state, "--publish (-p), --service-ports (-P) and --use-aliases are not supported, "
                      "because only a service's tasks receive traffic. A project's -p comes before "
                      "`run`");
}

static void refuse_volume(struct argp_state *state, const char *value)
{
    (void)value;
    argp_error(state, "--volume (-v) is not supported: add the mount to a file that -f names, or "
                      "pass the data through standard input and output");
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
         FLAG_LIST(one_off.labels, &one_off.label_count, LABELS_MAX), .letter = 'l'},
        {"no-deps", NULL, "Do not start the services on which it depends",
         FLAG_AT(&one_off.omits_dependencies)},
        {"build", NULL, "Build images again", FLAG_AT(&run.options.rebuilds)},
        {"pull", "POLICY", "always, missing or never: override each service's pull_policy",
         FLAG_AT(&run.options.pull_policy)},
        {"remove-orphans", NULL, "Remove the project's services that are not in the file",
         FLAG_AT(&run.options.removes_orphans)},
        {"publish", "PORTS", "", .set = refuse_ports, .letter = 'p', .is_hidden = true},
        {"service-ports", NULL, "", .set = refuse_ports, .letter = 'P', .is_hidden = true},
        {"use-aliases", NULL, "", .set = refuse_ports, .is_hidden = true},
        {"volume", "MOUNT", "", .set = refuse_volume, .letter = 'v', .is_hidden = true},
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
