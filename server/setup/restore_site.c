#include "server/setup/restore_site.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/find_manager.h"
#include "server/cli/machines/machines.h"
#include "server/cli/reply.h"
#include "server/manager/features/backups/backup_target.h"
#include "server/setup/invitation.h"
#include "server/system/program.h"
#include "server/system/settings.h"
#include "server/system/spawn.h"

#define RCLONE_CONFIG SETTINGS_DIR "/rclone.conf"
#define BACKUP_SUFFIX ".backup"
#define NO_TIMEOUT_MS (UINT64_C(1) << 40) /* The operator watches, and can interrupt. */

/* ---- the backup */

/* Return the cluster in the name of a scheduled backup, or NULL. The caller frees the result. */
static char *cluster_in_name(const char *name)
{
    const char *id = text_starts_with(name, "cais-") ? name + strlen("cais-") : NULL;

    return id && text_ends_with(name, BACKUP_SUFFIX) ? mem_format("%.*s", (int)strcspn(id, "-"), id)
                                                     : NULL;
}

/* The caller frees *out. */
static char *find_newest_copy(const struct backup_target *target, char **out)
{
    scope(buffer_fini) struct buffer listing = {0};
    char *problem = backup_target_list(target, &listing);
    scope(text_free) char *lines = mem_string(buffer_text(&listing)), *first = NULL;
    const char *newest = NULL;

    for (char *rest = lines; !problem && rest;) {
        const char *name = strsep(&rest, "\n");
        scope(text_free) char *cluster = cluster_in_name(name);

        if (cluster && first && !text_equals(cluster, first))
            return mem_format("%s has backups of several clusters: name one of its files",
                              target->place);
        if (cluster && (!newest || strcmp(name, newest) > 0))
            newest = name;
        if (!first)
            first = steal(cluster);
    }
    if (!problem && !newest)
        return mem_format("%s has no backup", target->place);
    *out = mem_string(newest);
    return problem;
}

/* Copy the backup to the local file `to`. The caller frees *out_name. */
static char *fetch_backup(const char *source, const char *to, char **out_name)
{
    static const atomic_bool never = false;
    scope(text_free) char *place = mem_string(source);
    const struct backup_target target = {
        .place = place,
        .rclone_config = access(RCLONE_CONFIG, F_OK) == 0 ? RCLONE_CONFIG : NULL,
        .timeout_ms = NO_TIMEOUT_MS,
        .is_closing = &never};
    const char *invalid = backup_target_validate(place);
    char *problem = invalid ? mem_string(invalid) : NULL;

    if (!problem && text_ends_with(place, BACKUP_SUFFIX)) {
        char *name = (strrchr(place, '/') ?: strchr(place, ':')) + 1;

        *out_name = mem_string(name);
        *name = '\0';
    } else if (!problem) {
        problem = find_newest_copy(&target, out_name);
    }
    return problem ? problem : backup_target_get(&target, *out_name, to);
}

/* ---- the state */

static char *run_restore(const struct setup_request *request, const char *file, const char *name)
{
    const char *dir = MANAGERS_DIR "/manager", *notes;
    scope(buffer_fini) struct buffer output = {0};
    json_auto_t *result = NULL;
    char *problem = NULL;
    int r;

    for (size_t i = 0; i < request->setting_count; i++)
        if (text_equals(request->settings[i].name, "dir"))
            dir = request->settings[i].value;
    r = program_run(
        &(struct program){.argv = (const char *[]){SPAWN_SELF, "restore", file, dir, "--json",
                                                   "--resume-copies",
                                                   request->recovery_key ? "--recovery-key" : NULL,
                                                   request->recovery_key, NULL},
                          .timeout_ms = NO_TIMEOUT_MS},
        &output, &problem);
    if (r != 0)
        return r < 0 ? mem_string(strerror(-r)) : problem;
    result = json_loads(buffer_text(&output), 0, NULL);
    notes = reply_text(result, "notes");
    if (!request->json)
        printf("The state is restored from %s.\n%s", name, notes ? notes : "");
    return NULL;
}

char *restore_site_state(const struct setup_request *request)
{
    char folder[] = "/var/tmp/cais-XXXXXX";
    scope(text_free) char *file = NULL, *name = NULL, *problem = NULL;

    if (!mkdtemp(folder))
        return mem_format("%s: %s", folder, strerror(errno));
    file = mem_format("%s/backup", folder);
    problem = fetch_backup(request->restore, file, &name);
    if (!problem)
        problem = run_restore(request, file, name);
    unlink(file);
    rmdir(folder);
    return problem ? mem_format("--restore: %s", problem) : NULL;
}

/* ---- the old machines */

static char *remove_old_worker(const struct setup_request *request, const char *dir,
                               const json_t *worker)
{
    const char *name = reply_text(worker, "name");
    scope(text_free) char *problem = NULL;
    json_auto_t *response = setup_call_manager(
        dir, "RemoveWorker",
        json_pack("{s:s?, s:b}", "name", reply_text(worker, "id"), "abandonVolumes", true),
        &problem);

    if (!response)
        return mem_format("%s\nRemove each old worker with `cais machines replace NAME --gone "
                          "--abandon-volumes`.",
                          problem);
    if (!request->json)
        printf("The old worker %s (zone %s) is removed.\n", name, reply_text(worker, "zone"));
    return NULL;
}

char *restore_site_remove_workers(const struct setup_request *request, const char *dir)
{
    char *problem = NULL;
    json_auto_t *listed = setup_call_manager(dir, "ListWorkers", json_object(), &problem);
    const json_t *workers = json_object_get(listed, "workers");

    for (size_t i = 0; !problem && i < json_array_size(workers); i++)
        if (listed_worker_is_member(json_array_get(workers, i)))
            problem = remove_old_worker(request, dir, json_array_get(workers, i));
    if (!problem && !request->json)
        printf("Set up new machines in the old zones, and then run `cais restore data`.\n");
    return problem;
}
