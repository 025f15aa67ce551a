/*
 * `cais restore data`: restores the volumes and DB instances whose workers were all removed, and
 * the volumes that the pool has lost. It replaces no data that still exists, so it can be repeated.
 */
#include <poll.h>
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/reply.h"
#include "server/cli/volumes/volume_job.h"

#define RDS "AmazonRDSv19."

enum { RDS_TIMEOUT_MS = 30000, RDS_POLL_MS = 1000 };

/* ---- DB instances */

/* The caller frees the result. */
static json_t *list_databases(const char *program, const struct operate *operate)
{
    json_auto_t *response = contact_request(program, operate->contact, RDS "DescribeDBInstances",
                                            json_object(), RDS_TIMEOUT_MS);

    return response ? json_incref(json_object_get(response, "DBInstances")) ?: json_array() : NULL;
}

/* Return the message of this type in the instance's StatusInfos, or NULL. */
static const char *status_info(const json_t *database, const char *type)
{
    const json_t *infos = json_object_get(database, "StatusInfos");

    for (size_t i = 0; i < json_array_size(infos); i++)
        if (reply_has_text(json_array_get(infos, i), "StatusType", type))
            return reply_text(json_array_get(infos, i), "Message");
    return NULL;
}

/* Add the names of the instances that are being restored to the set `started`. */
static bool start_databases(const char *program, const struct operate *operate,
                            const json_t *databases, json_t *started)
{
    bool is_done = true;

    for (size_t i = 0; i < json_array_size(databases); i++) {
        const json_t *database = json_array_get(databases, i);
        const char *name = reply_text(database, "DBInstanceIdentifier");
        json_auto_t *response = NULL;

        if (name && status_info(database, "lost")) {
            response = contact_request(
                program, operate->contact, RDS "RestoreDBInstanceToPointInTime",
                json_pack("{s:s, s:s, s:b}", "SourceDBInstanceIdentifier", name,
                          "TargetDBInstanceIdentifier", name, "UseLatestRestorableTime", true),
                RDS_TIMEOUT_MS);
            is_done &= response != NULL;
        }
        if (name && (response || reply_has_text(database, "DBInstanceStatus", "creating")))
            json_object_set(started, name, json_null());
    }
    return is_done;
}

/* Print each new problem. Return whether the instance is still on its way. */
static bool follow_database(const json_t *database, json_t *started, bool *out_has_failed)
{
    const char *name = reply_text(database, "DBInstanceIdentifier");
    const char *problem = status_info(database, "step") ?: status_info(database, "task");
    const bool has_failed = reply_has_text(database, "DBInstanceStatus", "failed");

    if (!name || !json_object_get(started, name))
        return false;
    if (problem && !reply_has_text(started, name, problem)) {
        fprintf(stderr, "DB instance %s: %s\n", name, problem);
        json_object_set_new(started, name, reply_string(problem));
    }
    if (!has_failed && !reply_has_text(database, "DBInstanceStatus", "available"))
        return true;
    *out_has_failed |= has_failed;
    printf("The DB instance %s %s. %s\n", name, has_failed ? "has failed" : "is available",
           has_failed ? "It keeps trying." : status_info(database, "restore") ?: "");
    json_object_del(started, name);
    return false;
}

static bool await_databases(const char *program, const struct operate *operate, json_t *started)
{
    bool has_failed = false;

    for (bool waits = json_object_size(started) > 0; waits;) {
        json_auto_t *databases = list_databases(program, operate);

        if (!databases)
            return false;
        waits = false;
        for (size_t i = 0; i < json_array_size(databases); i++)
            waits |= follow_database(json_array_get(databases, i), started, &has_failed);
        fflush(stdout);
        poll(NULL, 0, waits ? RDS_POLL_MS : 0);
    }
    return !has_failed;
}

/* ---- volumes */

static bool has_only_removed_copies(const json_t *volume)
{
    const json_t *copies = json_object_get(volume, "copies");

    for (size_t i = 0; i < json_array_size(copies); i++)
        if (!reply_has_text(json_array_get(copies, i), "workerState", "removed"))
            return false;
    return json_array_size(copies) > 0;
}

/* Return the volume's copy in the pool, if that has had data, or NULL. */
static const json_t *copy_in_pool(const json_t *volume)
{
    const json_t *copy = json_array_get(json_object_get(volume, "copies"), 0);

    return reply_text(copy, "poolDirectory") && reply_has_text(copy, "state", "present") ? copy
                                                                                         : NULL;
}

static bool may_be_lost(const json_t *volume)
{
    return copy_in_pool(volume) || has_only_removed_copies(volume) ||
           reply_has_text(json_object_get(volume, "job"), "kind", "restore");
}

/* An instance's message about its engine ends with the name of its service. */
static bool is_of_database(const json_t *volume, const json_t *databases)
{
    const char *service =
        reply_text(json_array_get(json_object_get(volume, "copies"), 0), "lastService");

    for (size_t i = 0; service && i < json_array_size(databases); i++) {
        const char *last_word =
            strrchr(status_info(json_array_get(databases, i), "engine") ?: "", ' ');

        if (last_word && text_equals(last_word + 1, service))
            return true;
    }
    return false;
}

static bool has_no_job(void *context, const json_t *volume)
{
    (void)context;
    return !json_object_get(volume, "job");
}

static bool run_restore(const struct volume_ref *ref, bool is_pooled)
{
    json_t *request = volume_request(ref, NULL);
    json_auto_t *outcome = NULL;
    enum job_result result;

    if (is_pooled)
        json_object_set_new(request, "ifMissing", json_true());
    result = volume_job_run(ref, "RestoreVolume", request, &outcome);
    if (result == JOB_ABANDONED)
        exit(EXIT_FAILED);
    return result == JOB_SUCCEEDED;
}

/* Only a worker can see whether the pool still has a volume's files, so the job decides that. */
static bool restore_in_pool(const struct volume_ref *ref, const json_t *volume)
{
    scope(text_free) char *command = volume_command(ref, "restore");

    if (!json_object_get(volume, "backupPlan")) {
        fprintf(stderr, "The volume %s has no backups, so it is lost if the pool was.\n",
                ref->name);
        return true;
    }
    if (!reply_has_text(copy_in_pool(volume), "workerState", "no-pool"))
        return run_restore(ref, true);
    cli_failed(
        ref->program,
        "the volume %s is in the pool, which no connected worker has: give the workers the "
        "old pool or an empty one (docs/guides/replicated-pool.md), and repeat this command. "
        "To give up the pool's copy and use a worker's disk, run `%s WORKER --replace`",
        ref->name, command);
    return false;
}

/* Its job may be a backup that is about to fail, or the restore of an earlier run. */
static bool restore_volume(const struct volume_ref *ref, const json_t *listed)
{
    json_auto_t *volume = NULL;

    if (!has_no_job(NULL, listed)) {
        printf("%s: waiting for its %s\n", ref->name,
               reply_text(json_object_get(listed, "job"), "kind") ?: "job");
        fflush(stdout);
    }
    if (volume_watch(ref, has_no_job, NULL, &volume) != WATCH_DONE)
        exit(EXIT_FAILED);
    if (copy_in_pool(volume))
        return restore_in_pool(ref, volume);
    if (!has_only_removed_copies(volume))
        return true;
    if (json_object_get(volume, "backupPlan"))
        return run_restore(ref, false);
    cli_failed(ref->program, "the volume %s is lost, and has no backups", ref->name);
    return false;
}

static bool restore_volumes(const char *program, const struct operate *operate,
                            const json_t *databases)
{
    json_auto_t *volumes = volumes_fetch(program, operate, NULL, NULL);
    bool is_done = volumes != NULL;

    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        const struct volume_ref ref = {program, operate, reply_text(volume, "name"),
                                       reply_text(volume, "cluster")};

        if (may_be_lost(volume) && !is_of_database(volume, databases))
            is_done &= restore_volume(&ref, volume);
    }
    return is_done;
}

int restore_data_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_auto_t *started = json_object(), *databases = NULL;
    bool is_done;

    operate_parse(argc, argv, 0, NULL,
                  "Restore each volume and DB instance whose workers were all removed, and "
                  "each volume that the pool has lost, from its newest backup and under the same "
                  "name. Data that still exists is left alone, so the command can be repeated.",
                  &operate);
    databases = list_databases(argv[0], &operate);
    is_done = databases && start_databases(argv[0], &operate, databases, started);
    is_done &= databases && restore_volumes(argv[0], &operate, databases);
    is_done &= await_databases(argv[0], &operate, started);
    if (is_done)
        printf("No removed worker's data is left to restore.\n");
    operate_fini(&operate);
    return is_done ? EXIT_DONE : EXIT_FAILED;
}
