/*
 * The `cais` binary and its table of commands.
 */
#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/lab/lab.h"
#include "server/lab/offline.h"
#include "server/manager/manager.h"
#include "server/net/web/proxy.h"
#include "server/setup/setup.h"
#include "server/system/heap.h"
#include "server/system/output.h"
#include "server/system/settings.h"
#include "server/worker/balancer/udp/udp_relay_server.h"
#include "server/worker/images/images_main.h"
#include "server/worker/images/prefetch_job.h"
#include "server/worker/impair/fault_process.h"
#include "server/worker/lease/watchdog.h"
#include "server/worker/network/names/name_server.h"
#include "server/worker/oci/pause_process.h"
#include "server/worker/oci/task_setup.h"
#include "server/worker/remote/enter_main.h"
#include "server/worker/remote/exec_process.h"
#include "server/worker/supervisor/shim.h"
#include "server/worker/volumes/jobs/move/move.h"
#include "server/worker/volumes/jobs/steps.h"
#include "server/worker/volumes/standby/service.h"
#include "server/worker/volumes/sync/erasure.h"
#include "server/worker/volumes/sync/trash.h"
#include "server/worker/worker_main.h"

static int images_main(int argc, char **argv)
{
    static const struct cli_command images[] = {
        {"list", "--dir DIR", "list images and how many tasks use each", images_list_main},
        {"pull", "--dir DIR IMAGE…", "fetch images before tasks need them", images_pull_main},
        {"remove", "--dir DIR IMAGE…", "remove images that no task uses", images_remove_main},
    };

    return cli_dispatch("cais images", "The container images of the worker on this machine.",
                        images, sizeof images / sizeof *images, argc, argv);
}

static const struct cli_command commands[] = {
    {"setup", "manager|worker …", "make this machine a member of a cluster", setup_main},
    {"manager", "--dir DIR --name NAME …", "run a manager", manager_main},
    {"worker", "--dir DIR --name NAME …", "run a worker", worker_main},
    {"lab", "COMMAND …", "run a test cluster on this machine and inject faults", lab_main},
    {"run", "IMAGE", "run an image as a web service, at one address", run_image_main},
    {"compose", "COMMAND …", "run an application from compose files", compose_main},
    {"services", "[COMMAND …]", "list services; show, scale, restart, rollback, remove",
     services_main},
    {"status", "[--endpoint URL]", "show the leader and each manager's progress", status_main},
    {"doctor", NULL, "check the whole cluster, and show what to do", doctor_main},
    {"workers", "COMMAND …", "manage workers: list, drain, activate", workers_main},
    {"machines", "COMMAND …", "manage machines: reboot, replace", machines_main},
    {"zone", "COMMAND …", "manage zones: list, evacuate, fence, return", zone_main},
    {"volumes", "COMMAND …", "manage volumes: list, move, backup, restore", volumes_main},
    {"addresses", "COMMAND …", "manage floating addresses: add, list, remove", addresses_main},
    {"managers", "COMMAND …", "manage managers: list, remove, promote, demote, transfer",
     managers_main},
    {"settings", "COMMAND …", "manage the cluster's settings: list, get, set", settings_main},
    {"token", "COMMAND …", "manage join tokens: create, rotate, revoke, list", token_main},
    {"keys", "COMMAND …", "manage API access keys: create, delete, list", keys_main},
    {"logs", "TASK", "show the output of a task's containers", logs_main},
    {"exec", "TASK COMMAND …", "run a command in a task's container", exec_main},
    {"top", "[SERVICE]", "show the tasks that use the most resources", top_main},
    {"cost", "[COMMAND] …", "show reservations, usage, cost and sizing advice", cost_main},
    {"images", "COMMAND …", "manage a worker's container images: list, pull, remove", images_main},
    {"storage", "check DIR", "inspect a manager's data on disk", storage_main},
    {"events", "[-f]", "show task, worker, service and deployment events", events_main},
    {"audit", "[--user NAME]", "show who changed what, from where, and the result", audit_main},
    {"backup", "[verify] FILE", "save the cluster's state to a file, or verify one", backup_main},
    {"backups", NULL, "list scheduled backups", backup_list_main},
    {"recovery-key", "FILE", "save the key that encrypts backups to a file", recovery_key_main},
    {"restore", "FILE DIR", "restore a manager's directory from a backup", restore_main},
    {"shim", NULL, NULL, shim_main},
    {"task", NULL, NULL, task_main},
    {"beside", NULL, NULL, exec_process_main},
    {"enter", NULL, NULL, enter_main},
    {"hold", NULL, NULL, pause_process_main},
    {"names", NULL, NULL, name_server_main},
    {"watchdog", NULL, NULL, watchdog_main},
    {"relay", NULL, NULL, udp_relay_main},
    {OFFLINE_COMMAND, NULL, NULL, offline_main},
    {"sabotage", NULL, NULL, fault_process_main},
    {PREFETCH_COMMAND, NULL, NULL, prefetch_job_main},
    {STEP_COMMAND, NULL, NULL, steps_main},
    {MOVE_LINK_COMMAND, NULL, NULL, move_link_main},
    {STANDBY_COMMAND, NULL, NULL, standby_service_main},
    {TRASH_COMMAND, NULL, NULL, trash_main},
    {ERASURE_COMMAND, NULL, NULL, erasure_main},
    {"version", "[--check]", "print the version; compare it with the cluster's", version_main},
};

/* Consume a --config option that precedes the command. */
static void parse_config_option(int *argc, char ***argv)
{
    int last = 1;
    const char *file = *argc > 1 ? settings_config_at(*argc, *argv, &last) : NULL;

    if (!file)
        return;
    if (settings_choose(file) < 0)
        exit(EXIT_USAGE);
    *argc -= last;
    *argv += last;
}

/* Nodes and their helpers only write logs, which do their own escaping (server/system/log.h). */
static bool prints_for_people(const char *name)
{
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        if (strcmp(commands[i].name, name) == 0)
            return commands[i].summary && commands[i].main != manager_main &&
                   commands[i].main != worker_main;
    return true;
}

/* Commands take the proxy only from variables. A machine's files name it for that machine's nodes.
 */
static void export_proxy(void)
{
    const struct proxy_options options = {getenv("CAIS_OUTGOING_PROXY"), getenv("CAIS_NO_PROXY")};
    scope(text_free) char *problem = proxy_options_check(&options);

    if (problem) {
        fprintf(stderr, "cais: %s (from CAIS_OUTGOING_PROXY and CAIS_NO_PROXY)\n", problem);
        exit(EXIT_USAGE);
    }
    if (options.url)
        proxy_export(&options, NULL, 0);
}

int main(int argc, char **argv)
{
    static const char what[] = "Amazon ECS for your own machines: replicated managers, workers in "
                               "zones, and a\nlaboratory that breaks them on purpose.";

    heap_abort_on_oom();
    heap_release_empty_pages();
    argp_err_exit_status = EXIT_USAGE;
    parse_config_option(&argc, &argv);
    if (argc < 2 || prints_for_people(argv[1])) {
        output_guard();
        export_proxy();
    }
    if (argc == 2 && (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "-V") == 0))
        return version_main(1, argv);
    return cli_dispatch("cais", what, commands, sizeof commands / sizeof *commands, argc, argv);
}
