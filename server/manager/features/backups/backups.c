#include "server/manager/features/backups/backups.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/encryption/key_folder.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/backups/backup_directory.h"
#include "server/manager/features/backups/backup_job.h"
#include "server/manager/features/backups/backup_key.h"
#include "server/manager/features/backups/backup_target.h"
#include "server/manager/features/backups/interim_copy.h"
#include "server/manager/features/prometheus/exposition.h"
#include "server/system/disk_secret.h"
#include "server/system/log.h"
#include "server/system/program_path.h"
#include "server/system/random_bytes.h"

#define YEAR_MS                                                                                    \
    (UINT64_C(366) * 24 * 60 * 60 * 1000) /* How far back to search for a missed due time. */

enum { TWIN_RETRY_MS = 60000, TWIN_OVERDUE_MS = 10 * 60000, SOON_MS = 20000 };

struct backups {
    struct backups_config config;
    struct backup_plan plan;
    char *path;
    struct backup_directory directory;
    struct backup_target target;
    struct backup_job maker, copier;
    _Atomic uint64_t started_ms; /* A cluster's first backup is due after this time. */
    /* Creation time of the backup that is being copied; 0 if there is none. */
    _Atomic uint64_t copying_ms;
    struct interim_copy interim; /* Used only by `copier`. */

    /* Used only by `maker`. */
    /* A backup that is written but not yet accepted or rejected, or NULL. */
    State__Backup *pending;
    char stored_key[GENERATED_SECRET_CHARS + 1]; /* The last one for store_recovery_key(). */
    uint64_t twin_retry_ms;                      /* By the controller's clock. */
};

/* Return the time after which due times need a backup. If the cluster has no backup yet, a recorded
 * failure shows that one was due, possibly before this manager started. */
static uint64_t needed_after(const struct backups *backups, const State__Backups *known,
                             uint64_t now_ms)
{
    uint64_t done_ms = backups_done_until(known, now_ms);
    uint64_t started_ms = backups->started_ms, missed_ms = BACKUP_NEVER;

    if (done_ms)
        return done_ms;
    if (known->failure && known->failure->failed_ms > YEAR_MS)
        missed_ms = backup_plan_last(&backups->plan, known->failure->failed_ms - YEAR_MS,
                                     known->failure->failed_ms);
    return missed_ms <= started_ms ? missed_ms - 1 : started_ms;
}

/* Return whether copies have a new place, which gets no backup from before it was set. Such a state
 * could not find its data there. */
static bool awaits_new_backup(const struct backups *backups, const State__Backups *known)
{
    for (size_t i = 0; i < known->n_backups; i++)
        if (text_equals(backups->plan.copy, known->backups[i]->copy))
            return false;
    return backups->config.is_set_up && backups->plan.copy &&
           known->last_made_ms < backups->started_ms;
}

/* An older cluster would only lose its oldest backup to each new manager. */
static bool has_joined_young_cluster(const struct backups *backups, const State__Backups *known)
{
    for (size_t i = 0; i < known->n_backups; i++)
        if (text_equals(known->backups[i]->manager, backups->config.manager))
            return false;
    return backups->config.is_set_up && known->n_backups < backups->plan.keep;
}

/* Returns BACKUP_NEVER if no backup is due on this manager. */
static uint64_t due_now(const struct backups *backups, const State__Backups *known)
{
    const bool is_leader = backups->maker.controller.is_leader;
    const uint64_t now_ms = core_loop_wall_ms();
    const uint64_t due_ms =
        backup_plan_last(&backups->plan, needed_after(backups, known, now_ms), now_ms);

    if (due_ms != BACKUP_NEVER)
        return is_leader ? due_ms : BACKUP_NEVER;
    if (has_joined_young_cluster(backups, known) ||
        (is_leader && awaits_new_backup(backups, known)))
        return now_ms > backups_done_until(known, now_ms) ? now_ms : BACKUP_NEVER;
    return BACKUP_NEVER;
}

/* ---- taking backups */

/* The backup that is being copied is kept, or a target slower than the schedule would never get
 * one. */
static char *prune(struct backups *backups, const char *newest)
{
    const struct backup_directory *directory = &backups->directory;
    uint64_t copying_ms = backups->copying_ms;
    scope(text_free) char *spared =
        copying_ms ? backup_name(directory->cluster, directory->manager, copying_ms) : NULL;
    scope(backup_names_fini) struct backup_names kept = {0};
    char *problem = backup_directory_prune(directory, newest, spared, backups->plan.keep, &kept);

    if (kept.complete.count > 0) /* If this report is lost, the next backup's report replaces it. */
        backup_job_report_files(&backups->maker, COMMAND__REPORT_BACKUP__WHAT_KEPT, backups->path,
                                &kept.complete);
    return problem;
}

/* Find out whether the cluster accepts the backup. It stays pending while that is unknown, for
 * example without a leader. */
static char *resolve_pending(struct backups *backups, const State__Backups *known)
{
    State__Backup *made = backups->pending;
    bool is_accepted = backups_find(known, made->name) != NULL;
    bool is_superseded =
        !is_accepted && made->due_ms <= backups_done_until(known, core_loop_wall_ms());
    char *problem;

    if (!is_accepted && !is_superseded && !backup_job_report_made(&backups->maker, made))
        return NULL;
    if (is_superseded) {
        log_info("backup.superseded name=%s", made->name);
        problem = backup_directory_remove(&backups->directory, made->name);
    } else {
        log_info("backup.made name=%s bytes=%" PRIu64 " index=%" PRIu64, made->name, made->bytes,
                 made->index);
        problem = prune(backups, made->name);
    }
    message_free(&steal(backups->pending)->base);
    return problem;
}

static bool create_recovery_key(struct backups *backups)
{
    char key[GENERATED_SECRET_CHARS + 1];
    bool is_created = generated_secret_create(random_bytes, key) == 0 &&
                      backup_job_offer_key(&backups->maker, key);

    explicit_bzero(key, sizeof key);
    return is_created && backup_job_catch_up(&backups->maker);
}

static char *choose_key(struct backups *backups, struct backup_key *out)
{
    const struct backups_config *config = &backups->config;
    char *problem = backup_key_scheduled(config->options->key, config->env, config->disk_key, out);

    if (!problem && out->is_recovery_key && !out->kek && create_recovery_key(backups))
        problem = backup_key_scheduled(NULL, config->env, config->disk_key, out);
    if (problem)
        return problem;
    return out->is_recovery_key && !out->kek ? mem_string("cannot create the recovery key") : NULL;
}

static char *take_backup(struct backups *backups, uint64_t due_ms)
{
    scope(backup_key_fini) struct backup_key key = {0};
    char *problem = choose_key(backups, &key);
    uint64_t now_ms = core_loop_wall_ms();

    if (!problem)
        problem = backup_directory_write(&backups->directory, backups->config.env, key.kek,
                                         now_ms > due_ms ? now_ms : due_ms, &backups->pending);
    if (problem)
        return problem;
    backups->pending->due_ms = due_ms;
    backups->pending->uses_recovery_key = key.is_recovery_key;
    return NULL;
}

/* Store the recovery key beside the manager's own, where `cais restore` finds it if no state is
 * left to export it from. An operator who supplies the disk key wants no key on this disk. */
static void store_recovery_key(struct backups *backups, const char *key)
{
    const struct backups_config *config = &backups->config;
    scope(text_free) char *name = key_folder_recovery_name(config->manager_id);
    int r = config->disk_key
                ? key_folder_erase(config->manager_dir, KEY_FOLDER_MACHINE, name)
                : key_folder_write(config->manager_dir, config->is_set_up, name, text_bytes(key));

    if (r < 0)
        log_warning("backup.key_unstored error=\"%s\"", strerror(-r));
    snprintf(backups->stored_key, sizeof backups->stored_key, "%s", key);
}

/* Remove this manager's plain backups once the cluster has an encrypted one. Otherwise a manager
 * that never leads again would keep them. */
static char *remove_plain(struct backups *backups, const State__Backups *known)
{
    scope(backup_names_fini) struct backup_names kept = {.cluster = backups->directory.cluster};
    bool has_removed = false;
    char *problem = NULL;

    if (!*known->recovery_key || known->n_backups == 0 ||
        !known->backups[known->n_backups - 1]->enciphered)
        return NULL;
    for (size_t i = 0; !problem && i < known->n_backups; i++) {
        const State__Backup *backup = known->backups[i];

        if (!text_equals(backup->manager, backups->directory.manager) ||
            !text_equals(backup->directory, backups->path))
            continue;
        if (backup->enciphered)
            backup_names_add(&kept, backup->name);
        else
            problem = backup_directory_remove(&backups->directory, backup->name);
        has_removed |= !backup->enciphered;
    }
    if (has_removed && !problem)
        backup_job_report_files(&backups->maker, COMMAND__REPORT_BACKUP__WHAT_KEPT, backups->path,
                                &kept.complete);
    return problem;
}

/* A new cluster has a leader before it has a state, and a level that asks for a recovery key. */
static int check_bootstrapped(struct env *env, bool *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings = NULL;
    int r = read_stale(env, &txn);

    if (r >= 0)
        r = table_settings(txn, &settings);
    *out = settings != NULL;
    state__settings__free_unpacked(settings, NULL);
    return r < 0 ? err_up(r) : 0;
}

/* Another leader may have taken it a moment ago. */
static char *take_if_still_due(struct backups *backups)
{
    scope(backups_record_free) State__Backups *known = NULL;
    uint64_t due_ms;
    bool is_bootstrapped;
    char *problem;
    int r;

    if (!backup_job_catch_up(&backups->maker))
        return NULL;
    r = check_bootstrapped(backups->config.env, &is_bootstrapped);
    if (r == 0)
        r = backups_read(backups->config.env, &known);
    if (r < 0)
        return mem_format("cannot read the state: %s", strerror(-r));
    due_ms = due_now(backups, known);
    if (due_ms == BACKUP_NEVER || !is_bootstrapped)
        return NULL;
    /* Off-site data needs that key even if this backup has another, so the backup must contain it.
     * An earlier level refuses it. */
    if (backups->plan.copy && backups->config.options->key && !*known->recovery_key)
        (void)create_recovery_key(backups);
    problem = take_backup(backups, due_ms);
    return problem ? problem : resolve_pending(backups, known);
}

/* ---- twins */

/* No manager spreads a plain backup. */
static bool needs_twin(const struct backup_directory *directory, const State__Backups *known)
{
    const State__Backup *newest = known->n_backups ? known->backups[known->n_backups - 1] : NULL;
    scope(text_free) char *problem = NULL;
    uint64_t own_ms;

    if (!newest || !newest->enciphered || text_equals(newest->manager, directory->manager))
        return false;
    problem = backup_directory_newest(directory, &own_ms);
    return problem || own_ms / 1000 < newest->made_ms / 1000;
}

static char *take_twin(struct backups *backups, const State__Backups *known)
{
    scope(backup_key_fini) struct backup_key key = {0};
    State__Backup *twin = NULL;
    char *problem = choose_key(backups, &key);

    if (!problem && key.kek)
        problem = backup_directory_write(&backups->directory, backups->config.env, key.kek,
                                         MAX(core_loop_wall_ms(), known->last_made_ms), &twin);
    if (!twin)
        return problem;
    log_info("backup.twin_made name=%s bytes=%" PRIu64, twin->name, twin->bytes);
    problem = prune(backups, twin->name);
    message_free(&twin->base);
    return problem;
}

/* A failure is not recorded, because the cluster's backup has not failed. `cais doctor` finds the
 * missing file instead. */
static void provide_twin(struct backups *backups, const State__Backups *stale)
{
    scope(backups_record_free) State__Backups *known = NULL;
    scope(text_free) char *problem = NULL;
    const uint64_t now_ms = backups->maker.controller.now_ms;

    if (now_ms < backups->twin_retry_ms || !needs_twin(&backups->directory, stale) ||
        !backup_job_catch_up(&backups->maker) || backups_read(backups->config.env, &known) < 0 ||
        !needs_twin(&backups->directory, known))
        return;
    problem = take_twin(backups, known);
    if (!problem)
        return;
    log_error("backup.twin_failed error=\"%s\" again_in_ms=%d", problem, TWIN_RETRY_MS);
    backups->twin_retry_ms = now_ms + TWIN_RETRY_MS;
}

static char *maker_step(struct backup_job *job, const State__Backups *known)
{
    struct backups *backups = list_entry(job, struct backups, maker);
    uint64_t now_ms = job->controller.wall_ms;

    if (now_ms < backups->started_ms) /* The clock was set back. */
        backups->started_ms = now_ms;
    if (backups->config.manager_dir && *known->recovery_key &&
        !text_equals(known->recovery_key, backups->stored_key))
        store_recovery_key(backups, known->recovery_key);
    if (backups->pending)
        return resolve_pending(backups, known);
    if (due_now(backups, known) != BACKUP_NEVER)
        return take_if_still_due(backups);
    provide_twin(backups, known);
    return remove_plain(backups, known);
}

/* ---- copying */

static char *copy(struct backups *backups, const State__Backup *backup)
{
    scope(backup_names_fini) struct backup_names copies = {0};
    char *problem = backup_options_check_copy(backups->config.options, backups->config.manager_dir);

    if (!problem)
        problem = backup_target_put(&backups->target, backup);
    if (problem)
        return problem;
    log_info("backup.copied name=%s to=\"%s\"", backup->name, backups->plan.copy);
    problem = backup_target_prune(&backups->target, backup->name, backups->plan.keep, &copies);
    if (copies.complete.count == 0)
        return problem;
    if (!backup_job_report_files(&backups->copier, COMMAND__REPORT_BACKUP__WHAT_COPIES,
                                 backups->plan.copy, &copies.complete) &&
        !problem)
        return mem_string("the copy was made, but no leader has recorded it");
    /* Otherwise the next check might see it as not copied. */
    backup_job_catch_up(&backups->copier);
    return problem;
}

/* Report this only once, so that the job does not back off, and copies as soon as it may. */
static char *refuse_unexported(const State__Backups *known)
{
    static const char reason[] = "nobody could open it, because the recovery key has not been "
                                 "exported: run `cais recovery-key FILE`";

    return known->copy_failure && text_equals(known->copy_failure->reason, reason)
               ? NULL
               : mem_string(reason);
}

/* A scheduled backup that is this near makes an interim copy needless. */
static bool is_due_soon(const struct backups *backups)
{
    const uint64_t now_ms = core_loop_wall_ms();

    return backup_plan_next(&backups->plan, now_ms) <= now_ms + SOON_MS;
}

static char *copier_step(struct backup_job *job, const State__Backups *known)
{
    struct backups *backups = list_entry(job, struct backups, copier);
    const State__Backup *newest = known->n_backups ? known->backups[known->n_backups - 1] : NULL;
    char *problem;

    if (!newest || strcmp(newest->manager, job->manager) != 0 || !*newest->directory ||
        strcmp(newest->copy, backups->plan.copy) == 0)
        return is_due_soon(backups) ? NULL : interim_copy_step(&backups->interim, job, known);
    if (newest->uses_recovery_key && !known->is_key_exported)
        return refuse_unexported(known);
    if (awaits_new_backup(backups, known))
        return NULL;
    backups->copying_ms = newest->made_ms;
    problem = copy(backups, newest);
    backups->copying_ms = 0;
    return problem;
}

/* ---- lifecycle */

/* Return an absolute path, because operators read it from other directories and machines. The
 * caller frees the result. */
static char *directory_path(const struct backups_config *config)
{
    const char *dir = config->options->dir ? config->options->dir : config->manager_dir;
    scope(text_free) char *here = *dir == '/' ? NULL : getcwd(NULL, 0);
    size_t len = strlen(dir);

    while (len > 1 && dir[len - 1] == '/')
        len--;
    return mem_format("%s%s%.*s%s", here ? here : "", here ? "/" : "", (int)len, dir,
                      config->options->dir ? "" : "/backups");
}

/* Report configuration errors at startup, not when the first backup is due. */
static char *check_prerequisites(const struct backups_config *config)
{
    const struct backup_options *options = config->options;
    scope(backup_key_fini) struct backup_key key = {0};
    scope(text_free) char *rclone = program_path("rclone");
    scope(text_free) char *path = directory_path(config);

    if (strlen(path) > BACKUP_TEXT_CHARS)
        return mem_string("the path of the backup directory is too long: set --backup-dir");
    if (options->copy && backup_target_is_remote(options->copy) && !rclone)
        return mem_string("--backup-copy: a remote needs the program rclone: apt install rclone");
    if (options->rclone_config && access(options->rclone_config, R_OK) < 0)
        return mem_format("--backup-rclone-config: %s: %s", options->rclone_config,
                          strerror(errno));
    return options->key ? backup_key_scheduled(options->key, NULL, NULL, &key) : NULL;
}

/* Warn early: the first backup may be half a day away, and this manager may not lead for months. */
static void warn_of_directory(const struct backup_directory *directory)
{
    scope(text_free) char *problem = backup_directory_check(directory);

    if (problem)
        log_warning("backup.no_directory error=\"%s\" help=\"backups will fail while this manager "
                    "leads: fix the directory, or set another backup-dir\"",
                    problem);
}

static void add_maker(struct backups *backups)
{
    const struct backups_config *config = &backups->config;

    backups->path = directory_path(config);
    backups->directory = (struct backup_directory){backups->path, config->cluster, config->manager,
                                                   &backups->maker.controller.is_stopping};
    if (config->options->dir)
        warn_of_directory(&backups->directory);
    backups->maker = (struct backup_job){.controller.type = &backup_job_type,
                                         .manager = config->manager,
                                         .failure = COMMAND__REPORT_BACKUP__WHAT_FAILED,
                                         .step = maker_step};
    runner_add(config->runner, &backups->maker.controller);
}

static void add_copier(struct backups *backups)
{
    const struct backups_config *config = &backups->config;
    const struct backup_options *options = config->options;

    backups->target = (struct backup_target){.place = options->copy,
                                             .rclone_config = options->rclone_config,
                                             .cluster = config->cluster,
                                             .timeout_ms = (uint64_t)options->copy_timeout_s * 1000,
                                             .is_closing = &backups->copier.controller.is_stopping};
    backups->interim = (struct interim_copy){
        .config = config, .directory = &backups->directory, .target = &backups->target};
    backups->copier = (struct backup_job){.controller.type = &backup_job_type,
                                          .manager = config->manager,
                                          .failure = COMMAND__REPORT_BACKUP__WHAT_COPY_FAILED,
                                          .step = copier_step};
    runner_add(config->runner, &backups->copier.controller);
}

char *backups_check(const struct backups_config *config)
{
    struct backup_plan plan;
    char *problem = backup_options_plan(config->options, &plan);

    return !problem && plan.text ? check_prerequisites(config) : problem;
}

struct backups *backups_open(const struct backups_config *config)
{
    struct backups *backups = mem_new(struct backups);
    const char *problem = backup_options_plan(config->options, &backups->plan);

    must(!problem);
    backups->config = *config;
    backups->started_ms = core_loop_wall_ms();
    if (backups->plan.text)
        add_maker(backups);
    if (backups->plan.text && backups->plan.copy)
        add_copier(backups);
    return backups;
}

void backups_close(struct backups *backups)
{
    if (!backups)
        return;
    message_free((ProtobufCMessage *)backups->pending);
    free(backups->path);
    free(backups);
}

/* ---- queries */

bool backups_lack_twin(const struct backups_config *config, const State__Backups *known)
{
    scope(text_free) char *path = directory_path(config);

    return core_loop_wall_ms() > known->last_made_ms + TWIN_OVERDUE_MS &&
           needs_twin(&(struct backup_directory){path, config->cluster, config->manager, NULL},
                      known);
}

const struct backup_plan *backups_plan(const struct backups *backups)
{
    return backups ? &backups->plan : NULL;
}

void backups_print(const struct backups *backups, struct buffer *out)
{
    scope(backups_record_free) State__Backups *known = NULL;
    uint64_t due_ms;

    if (!backups || backups_read(backups->config.env, &known) < 0)
        return;
    exposition_gauge(out, "cais_backup_last_success_timestamp_seconds",
                     "When the newest scheduled backup was made; 0 if none was.",
                     known->last_made_ms / 1000);
    if (!backups->plan.text)
        return;
    exposition_gauge(out, "cais_backup_failing", "1 if the last attempt at a backup has failed.",
                     known->failure != NULL);
    due_ms = backup_plan_next(&backups->plan, needed_after(backups, known, core_loop_wall_ms()));
    if (due_ms != BACKUP_NEVER)
        exposition_gauge(out, "cais_backup_due_timestamp_seconds",
                         "When the next backup is due; in the past while it is late.",
                         due_ms / 1000);
    if (!backups->plan.copy)
        return;
    exposition_gauge(out, "cais_backup_last_copy_timestamp_seconds",
                     "When the newest backup that has a copy was made; 0 if none has.",
                     known->last_copied_ms / 1000);
    exposition_gauge(out, "cais_backup_copy_failing", "1 if the last attempt at a copy has failed.",
                     known->copy_failure != NULL);
}
