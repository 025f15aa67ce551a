/* `cais volumes`: lists, moves, backs up, restores and removes shared volumes. */
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/past_time.h"
#include "server/cli/reply.h"
#include "server/cli/volumes/volume_history.h"
#include "server/cli/volumes/volume_job.h"
#include "server/cli/volumes/volume_print.h"
#include "server/cli/volumes/volume_remove.h"
#include "server/system/duration.h"

struct command {
    struct operate operate;
    struct volume_ref volume;
};

static struct flag cluster_flag(struct command *command)
{
    return (struct flag){"cluster", "NAME",
                         "The volume's cluster, if several have one of that name",
                         FLAG_AT(&command->volume.cluster), .letter = 'c'};
}

/* Like operate_parse(), with --json and the flags in command->operate.own. */
static void parse(int argc, char **argv, unsigned flags, const char *args, const char *doc,
                  struct command *command)
{
    operate_parse(argc, argv, OPERATE_JSON | flags, args, doc, &command->operate);
    command->volume.program = argv[0];
    command->volume.operate = &command->operate;
    command->volume.name = command->operate.names[0];
}

#define OWN_FLAGS(command, flags)                                                                  \
    ((command).operate.own = (flags), (command).operate.own_count = sizeof(flags) / sizeof *(flags))

/* ---- list, show, remove */

static int list_main(int argc, char **argv)
{
    struct command command = {0};
    const char *worker = NULL;
    const struct flag flags[] = {
        {"cluster", "NAME", "Only this cluster's volumes", FLAG_AT(&command.volume.cluster),
         .letter = 'c'},
        {"worker", "NAME", "Only the copies on this worker", FLAG_AT(&worker), .letter = 'w'},
    };
    json_auto_t *volumes = NULL;

    OWN_FLAGS(command, flags);
    parse(argc, argv, 0, NULL,
          "List the shared volumes, with a row for each worker that has a copy. States in "
          "capitals need attention.",
          &command);
    volumes = volumes_fetch(argv[0], &command.operate, command.volume.cluster, worker);
    if (volumes && command.operate.json)
        reply_print_and_free(json_pack("{s:O}", "volumes", volumes));
    else if (volumes)
        volumes_print(volumes);
    operate_fini(&command.operate);
    return volumes ? EXIT_DONE : EXIT_FAILED;
}

static int show_main(int argc, char **argv)
{
    struct command command = {0};
    const struct flag flags[] = {cluster_flag(&command)};
    json_auto_t *response = NULL;

    OWN_FLAGS(command, flags);
    parse(argc, argv, 0, "NAME",
          "Show a volume's copies, users, backups and jobs, and what to do if it is in trouble.",
          &command);
    response = operate_request(argv[0], &command.operate, "DescribeVolume",
                               volume_request(&command.volume, NULL));
    if (response && command.operate.json)
        reply_print(response);
    else if (response)
        volume_print(json_object_get(response, "volume"));
    operate_fini(&command.operate);
    return response ? EXIT_DONE : EXIT_FAILED;
}

static int history_main(int argc, char **argv)
{
    struct command command = {0};
    const struct flag flags[] = {cluster_flag(&command)};
    json_auto_t *response = NULL;
    json_t *request = json_object();

    OWN_FLAGS(command, flags);
    parse(argc, argv, 0, "[NAME]",
          "List the times to which a volume can return. Without NAME, list the volumes that have "
          "such states, including deleted ones.",
          &command);
    request_set_text(request, "name", command.volume.name);
    request_set_text(request, "cluster", command.volume.cluster);
    response = operate_request(argv[0], &command.operate, "ListVolumeStates", request);
    if (response && command.operate.json)
        reply_print(response);
    else if (response)
        volume_history_print(&command.volume, response);
    operate_fini(&command.operate);
    return response ? EXIT_DONE : EXIT_FAILED;
}

static int remove_main(int argc, char **argv)
{
    struct command command = {0};
    const char *worker = NULL;
    bool is_confirmed = false;
    const struct flag flags[] = {
        cluster_flag(&command),
        {"worker", "NAME", "Whose copy to delete, if there are several", FLAG_AT(&worker),
         .letter = 'w'},
        {"yes", NULL, "Do not ask for confirmation", FLAG_AT(&is_confirmed), .letter = 'y'},
    };
    int code;

    OWN_FLAGS(command, flags);
    parse(argc, argv, OPERATE_NO_WAIT, "NAME",
          "Delete one worker's copy of a volume, with all its data. No task may be using it. "
          "With the last copy, the backup settings go too. Its states stay for a week.",
          &command);
    code = volume_remove(&command.volume, worker, is_confirmed);
    operate_fini(&command.operate);
    return code;
}

/* ---- jobs */

/* Takes ownership of `request`. Return the exit code. */
static int run_job(struct command *command, const char *action, json_t *request)
{
    json_auto_t *result = NULL;
    enum job_result outcome = volume_job_run(&command->volume, action, request, &result);

    if (result && command->operate.json)
        reply_print(result);
    operate_fini(&command->operate);
    return outcome == JOB_SUCCEEDED ? EXIT_DONE : EXIT_FAILED;
}

static void set_flag(json_t *request, const char *key, bool is_set)
{
    if (is_set)
        json_object_set_new(request, key, json_true());
}

static int move_main(int argc, char **argv)
{
    struct command command = {0};
    bool to_pool = false, creates = false;
    const struct flag flags[] = {
        cluster_flag(&command),
        {"to-pool", NULL, "Move it to the file system pool, which all workers reach",
         FLAG_AT(&to_pool)},
        {"create", NULL, "With --to-pool: create it there if it does not exist", FLAG_AT(&creates)},
    };
    json_t *request;

    OWN_FLAGS(command, flags);
    parse(argc, argv, OPERATE_NO_WAIT, "NAME [WORKER]",
          "Move a volume to another worker: copy it while its tasks run, stop them, copy the rest, "
          "and start them there. Without WORKER, the managers choose one. The move continues even "
          "if this command is interrupted.",
          &command);
    request = volume_request(&command.volume, command.operate.names[1]);
    set_flag(request, "toPool", to_pool);
    set_flag(request, "create", creates);
    return run_job(&command, "MoveVolume", request);
}

/* The flags that are members of operator.VolumeBackupPlan. */
struct plan_flags {
    const char *repository, *secret, *every, *keep, *before, *after, *container;
};

static struct flag repository_flag(struct plan_flags *plan)
{
    return (struct flag){"repository", "URL", "restic's repository [the volume's own]",
                         FLAG_AT(&plan->repository), .letter = 'r'};
}

static struct flag secret_flag(struct plan_flags *plan)
{
    return (struct flag){"secret", "NAME",
                         "The secret that has its password, or a JSON object of restic's variables",
                         FLAG_AT(&plan->secret), .letter = 's'};
}

/* Return the plan, which the caller frees, or NULL after printing an error. */
static json_t *plan_of(const char *program, const struct plan_flags *flags)
{
    int64_t every_seconds = flags->every ? duration_seconds(flags->every) : 0;
    uint32_t keep = 0;
    json_t *plan;

    if (flags->every && every_seconds == 0 && !text_equals(flags->every, "off")) {
        cli_failed(program, "--every: \"%s\" is neither a duration such as 30m, 6h or 1d, nor off",
                   flags->every);
        return NULL;
    }
    if (flags->keep && !text_equals(flags->keep, "all") &&
        !number_parse_u32(flags->keep, 1, INT32_MAX, &keep)) {
        cli_failed(program, "--keep: \"%s\" is neither a number from 1, nor all", flags->keep);
        return NULL;
    }
    plan = json_object();
    request_set_text(plan, "repository", flags->repository);
    request_set_text(plan, "secret", flags->secret);
    request_set_text(plan, "before", flags->before);
    request_set_text(plan, "after", flags->after);
    request_set_text(plan, "container", flags->container);
    if (flags->every)
        json_object_set_new(plan, "everySeconds", json_integer(every_seconds));
    if (flags->keep)
        json_object_set_new(plan, "keep", json_integer(keep));
    return plan;
}

static int backup_volume_main(int argc, char **argv)
{
    struct command command = {0};
    struct plan_flags given = {0};
    bool creates = false, is_plan_only = false;
    const struct flag flags[] = {
        cluster_flag(&command),
        repository_flag(&given),
        secret_flag(&given),
        {"create-repository", NULL, "Create the repository if it is missing", FLAG_AT(&creates)},
        {"every", "TIME", "Back up on a schedule: 30m, 6h, 1d, or off", FLAG_AT(&given.every)},
        {"keep", "N", "Keep only the newest N snapshots, or all", FLAG_AT(&given.keep)},
        {"before", "COMMAND", "Run this in the volume's task first", FLAG_AT(&given.before)},
        {"after", "COMMAND", "Run this in the volume's task afterwards", FLAG_AT(&given.after)},
        {"container", "NAME", "Where --before and --after run [the first that mounts the volume]",
         FLAG_AT(&given.container)},
        {"plan-only", NULL, "Change these settings without a backup; implied by --every off",
         FLAG_AT(&is_plan_only)},
    };
    json_auto_t *plan = NULL;
    json_t *request;

    OWN_FLAGS(command, flags);
    parse(argc, argv, OPERATE_NO_WAIT, "NAME",
          "Back up a volume with restic, while its tasks run. If the backup succeeds, the volume "
          "keeps these settings for later ones. The backup continues even if this command is "
          "interrupted.",
          &command);
    plan = plan_of(argv[0], &given);
    if (!plan) {
        operate_fini(&command.operate);
        return EXIT_USAGE;
    }
    /* A repository that fails must not keep its schedule from being turned off. */
    is_plan_only |= text_equals(given.every, "off") && json_object_size(plan) == 1;
    request = volume_request(&command.volume, NULL);
    if (json_object_size(plan) > 0)
        json_object_set(request, "plan", plan);
    set_flag(request, "createRepository", creates);
    set_flag(request, "planOnly", is_plan_only);
    if (!is_plan_only)
        return run_job(&command, "BackupVolume", request);
    return operate_finish(&command.operate,
                          operate_request(argv[0], &command.operate, "BackupVolume", request),
                          command.volume.name, "has new backup settings; no backup was started");
}

static int restore_volume_main(int argc, char **argv)
{
    struct command command = {0};
    struct plan_flags given = {0};
    const char *snapshot = NULL, *time = NULL;
    bool replaces = false, is_alone = false, is_gone = false;
    int64_t time_ms = 0;
    const struct flag flags[] = {
        cluster_flag(&command),
        {"to", "TIME", "Return to its state of 2h ago, or of 2026-12-24T08:00:00Z", FLAG_AT(&time)},
        {"alone", NULL, "With --to: not the other volumes of its tasks", FLAG_AT(&is_alone)},
        {"snapshot", "ID", "restic's snapshot [the newest]", FLAG_AT(&snapshot)},
        repository_flag(&given),
        secret_flag(&given),
        {"replace", NULL, "Replace the volume's data even if its worker is connected",
         FLAG_AT(&replaces)},
        {"gone", NULL, "Confirm that its lost worker is switched off or destroyed",
         FLAG_AT(&is_gone)},
    };
    json_t *request;

    OWN_FLAGS(command, flags);
    parse(
        argc, argv, OPERATE_NO_WAIT, "NAME [WORKER]",
        "Restore a volume, and run its tasks on the result. If its own copy is out of reach, that "
        "is its standby copy, and otherwise its backup. Later writes are not in it. Without "
        "WORKER, the managers choose one. The restore "
        "continues even if this command is interrupted.",
        &command);
    if (time && !past_time_read(time, &time_ms)) {
        cli_failed(argv[0], "--to %s: " PAST_TIME_EXPECTED, time);
        operate_fini(&command.operate);
        return EXIT_USAGE;
    }
    request = volume_request(&command.volume, command.operate.names[1]);
    if (time && !strchr(time, '.')) /* A whole second includes the states within it. */
        time_ms += 999 - time_ms % 1000;
    if (time)
        json_object_set_new(request, "time", json_real((double)time_ms / 1000));
    set_flag(request, "alone", is_alone);
    request_set_text(request, "snapshot", snapshot);
    set_flag(request, "replace", replaces);
    set_flag(request, "gone", is_gone);
    if (given.repository || given.secret)
        json_object_set_new(request, "plan", plan_of(argv[0], &given));
    return run_job(&command, "RestoreVolume", request);
}

static void print_cancelled(const struct command *command, const json_t *job)
{
    json_auto_t *response =
        operate_try(&command->operate, "DescribeVolume", volume_request(&command->volume, NULL));
    scope(text_free) char *location = volume_location(json_object_get(response, "volume"));
    const char *kind = reply_text(job, "kind");

    printf("The %s of %s is cancelled.\n", kind ? kind : "job", command->volume.name);
    if (response)
        printf("%s\n", location);
}

static int cancel_main(int argc, char **argv)
{
    struct command command = {0};
    const struct flag flags[] = {cluster_flag(&command)};
    json_auto_t *response = NULL;

    OWN_FLAGS(command, flags);
    parse(argc, argv, 0, "NAME",
          "Cancel a volume's move, backup or restore. The volume stays where it was.", &command);
    response = operate_request(argv[0], &command.operate, "CancelVolumeJob",
                               volume_request(&command.volume, NULL));
    if (response && command.operate.json)
        reply_print(response);
    else if (response)
        print_cancelled(&command, json_object_get(response, "job"));
    operate_fini(&command.operate);
    return response ? EXIT_DONE : EXIT_FAILED;
}

int volumes_main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"list", "[--worker NAME]", "list the volumes, their workers and users", list_main},
        {"show", "NAME", "show a volume in detail, and what to do", show_main},
        {"move", "NAME [WORKER]", "move a volume and its tasks to another worker", move_main},
        {"backup", "NAME [--every TIME]", "back up a volume with restic", backup_volume_main},
        {"history", "[NAME]", "list the earlier states of volumes", history_main},
        {"restore", "NAME [--to TIME]", "continue from a copy, a state or a backup",
         restore_volume_main},
        {"cancel", "NAME", "cancel a move, backup or restore", cancel_main},
        {"remove", "NAME [--worker NAME]", "delete a worker's copy of a volume", remove_main},
    };

    return cli_dispatch("cais volumes", "Manage the shared volumes that tasks keep on workers.",
                        commands, sizeof commands / sizeof *commands, argc, argv);
}
