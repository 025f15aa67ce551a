/* `cais compose exec`: runs a command in one of a service's running tasks. */
#include <stdint.h>

#include "server/cli/compose/commands/one_command.h"
#include "server/cli/compose/deploy/tasks.h"
#include "server/cli/exec_session.h"

static int run_in(struct compose_run *run, const struct one_command *command, const json_t *task)
{
    const char *variables[ONE_COMMAND_VARIABLES_MAX];
    Ask__Process process = ASK__PROCESS__INIT;

    foreach_member (variable, command->environment)
        variables[process.n_environment++] =
            pool_format(&run->project, "%s=%s", variable.key, json_string_value(variable.value));
    process.environment = (char **)(uintptr_t)variables;
    process.argv = (char **)(uintptr_t)command->argv;
    process.n_argv = command->argc;
    process.user = (char *)(command->user ? command->user : "");
    process.directory = (char *)(command->directory ? command->directory : "");
    process.detach = command->is_detached;
    return exec_session_run(&(struct exec_request){
        run->program, run->contact, text_at(task, "taskArn"),
        .container = deploy_container_name(&run->deploy, command->service), .process = &process,
        .has_terminal = command->has_terminal, .ignores_input = command->is_detached});
}

int compose_exec_main(int argc, char **argv)
{
    scope(compose_run_fini) struct compose_run run = {0};
    struct one_command command = {0};
    unsigned index = 0;
    const struct flag flag = {"index", "N",
                              "Which of the service's tasks, from 1 for the oldest (the default)",
                              FLAG_AT(&index)};
    const json_t *task;

    one_command_parse(&run, argc, argv,
                      (struct arguments){&flag, 1, .usage = "SERVICE COMMAND [ARGUMENT...]",
                                         .doc = "Run a command in a running task of a service, and "
                                                "exit with its status. In a replicated database, "
                                                "the default is the primary.",
                                         .min = 2},
                      &command);
    project_read_name(&run.project, &run.read);
    if (!compose_find_cluster(&run))
        return compose_finish(&run);
    deploy_init(&run.deploy, &run.plan, run.contact, &run.options);
    task = deploy_task_find(&run.deploy, command.service, index);
    return task ? run_in(&run, &command, task) : compose_finish(&run);
}
