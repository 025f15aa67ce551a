/*
 * `cais restore data`: restores the volumes and DB instances whose workers were all removed. It
 * replaces no data that still exists, so it can be repeated.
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

static bool is_lost_volume(const json_t *volume)
{
    const json_t *copies = json_object_get(volume, "copies");

    for (size_t i = 0; i < json_array_size(copies); i++)
        if (!reply_has_text(json_array_get(copies, i), "workerState", "removed"))
            return false;
    return json_array_size(copies) > 0 && !json_object_get(volume, "job");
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

/* The managers cannot see whether the pool still has a volume's files. */
static void note_if_pooled(const struct volume_ref *ref, const json_t *volume)
{
    scope(text_free) char *command = volume_command(ref, "restore");

    if (reply_text(json_array_get(json_object_get(volume, "copies"), 0), "poolDirectory"))
        fprintf(stderr, "The volume %s is in the pool. If that was lost too, run `%s --replace`.\n",
                ref->name, command);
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
        json_auto_t *outcome = NULL;
        enum job_result result = JOB_FAILED;

        note_if_pooled(&ref, volume);
        if (!is_lost_volume(volume) || is_of_database(volume, databases))
            continue;
        if (json_object_get(volume, "backupPlan"))
            result = volume_job_run(&ref, "RestoreVolume", volume_request(&ref, NULL), &outcome);
        else
            cli_failed(program, "the volume %s is lost, and has no backups", ref.name);
        if (result == JOB_ABANDONED)
            exit(EXIT_FAILED);
        is_done &= result == JOB_SUCCEEDED;
    }
    return is_done;
}

int restore_data_main(int argc, char **argv)
{
    struct operate operate = {0};
    json_auto_t *started = json_object(), *databases = NULL;
    bool is_done;

    operate_parse(argc, argv, 0, NULL,
                  "Restore each volume and DB instance whose workers were all removed from its "
                  "newest backup, under the same name. Data that still exists is left alone, so "
                  "the command can be repeated.",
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
