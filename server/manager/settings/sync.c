#include "server/manager/settings/sync.h"

#include <inttypes.h>

#include "server/api/operator/settings/api.h"
#include "server/api/operator/settings/catalog.h"
#include "server/api/state/tables.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/components/lifecycle.h"
#include "server/manager/manager_internal.h"
#include "server/manager/settings/resolve.h"
#include "server/migrations/state/levels.h"
#include "server/system/log.h"

enum {
    POLL_MS = 250,
    RETRY_MS = 5000, /* After a problem, such as a file that the operator may still supply. */
};

/* Options that the manager has used. Its parts borrow them, so they stay until it exits. */
struct version {
    struct version *previous;
    struct manager_options options;
    Operator__StoredSettings *strings; /* What `options` borrows from. */
};

struct settings_sync {
    struct controller controller;
    struct manager *manager;
    struct manager_options flags; /* Without the cluster's settings. */
    struct version *_Atomic newest;
    const struct version *in_core; /* Used on the core's thread. */

    const struct version *active; /* The newest one that all parts use. */
    ProtobufCMessage *resolved;   /* The settings that `newest` results from; NULL at first. */
    bool awaits_level;            /* As in manager_options, when the state was last read. */
    char *problem;
    uint64_t retry_ms;
    bool is_reporting;
    /* The applied index at which nothing was left to apply or report, or 0. */
    uint64_t settled_index;
};

static struct settings_sync *sync_of(struct controller *controller)
{
    return list_entry(controller, struct settings_sync, controller);
}

static int read_stored(const struct settings_sync *sync, Operator__StoredSettings **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(sync->manager->store.env, &txn);

    return err_up(r < 0 ? r : stored_settings_get(txn, out));
}

/* A manager that has no state yet stays closed. */
static int read_level(struct settings_sync *sync)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = read_stale(sync->manager->store.env, &txn);

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r < 0)
        return err_up(r);
    sync->awaits_level = settings && settings_are_before(settings, LEVEL_CLOSED_TO_OUTSIDERS);
    return 0;
}

/* ---- reports */

static char *format_id(uint64_t id)
{
    return mem_format("%016" PRIx64, id);
}

static void add_member(void *context, const struct member *member, bool answers)
{
    Operator__ManagerSettings *report = context;

    (void)answers;
    ADD(report, members, format_id(member->id));
}

static Operator__Setting *new_setting(const struct manager_options *options, size_t index)
{
    Operator__Setting *setting = (Operator__Setting *)message_new(&operator__setting__descriptor);

    setting->name = mem_string(setting_catalog[index].name);
    setting->value = mem_string(options->values[index]);
    return setting;
}

/* The caller frees the result. */
static Operator__ManagerSettings *new_report(const struct settings_sync *sync)
{
    Operator__ManagerSettings *report =
        (Operator__ManagerSettings *)message_new(&operator__manager_settings__descriptor);

    report->id = format_id(sync->manager->startup.self.member.id);
    report->problem = mem_string(sync->problem);
    for (size_t i = 0; i < setting_count; i++) {
        if (sync->flags.values[i])
            ADD(report, flags, new_setting(&sync->flags, i));
        if (sync->active && sync->active->options.values[i])
            ADD(report, active, new_setting(&sync->active->options, i));
    }
    if (sync->manager->core)
        core_each_member(sync->manager->core, add_member, report);
    return report;
}

/* Return the record as it will be after this manager's report, so that a flag that was removed is
 * not inherited in the meantime. The caller frees the result. */
static Operator__StoredSettings *with_report(const struct settings_sync *sync,
                                             const Operator__StoredSettings *stored)
{
    Operator__StoredSettings *copy = (Operator__StoredSettings *)message_copy(&stored->base);
    Operator__ManagerSettings *report = new_report(sync);

    stored_settings_report(copy, report);
    message_free(&report->base);
    return copy;
}

static void report_done(struct controller *controller, struct submission *submission)
{
    (void)submission;
    sync_of(controller)->is_reporting = false;
}

static void report_changes(struct settings_sync *sync, const Operator__StoredSettings *stored)
{
    const struct core_status *status = &sync->controller.status;
    scope(stored_settings_free) Operator__StoredSettings *after = with_report(sync, stored);

    if (message_equals(&after->base, &stored->base)) {
        sync->settled_index = status->applied_index;
        return;
    }
    if (sync->is_reporting || !status->leader || status->role == MEMBER_SPARE)
        return;
    sync->is_reporting = true;
    controller_submit(&sync->controller, &report_settings_operation, &new_report(sync)->base,
                      report_done, NULL);
}

/* ---- applying */

/* Takes ownership of `problem`, which may be NULL. */
static void set_problem(struct settings_sync *sync, char *problem)
{
    if (problem && !text_equals(sync->problem, problem))
        log_warning("settings.unusable error=\"%s\" help=\"see cais settings list\"", problem);
    free(sync->problem);
    sync->problem = problem;
    sync->retry_ms = sync->controller.now_ms + RETRY_MS;
}

/* Log the settings that differ between two sets of options, and return whether there are any. */
static bool log_changes(const struct manager_options *before, const struct manager_options *after)
{
    bool has_changed = false;

    for (size_t i = 0; i < setting_count; i++)
        if (!setting_values_equal(before->values[i], after->values[i])) {
            log_info("settings.changed name=%s", setting_catalog[i].name);
            has_changed = true;
        }
    return has_changed;
}

/* Add a version if `stored` results in other options. Returns as settings_resolve() does. */
static char *resolve(struct settings_sync *sync, const Operator__StoredSettings *stored)
{
    struct version *version = mem_new(struct version), *previous = sync->newest;
    const struct manager_options *running = previous ? &previous->options : NULL;
    char *problem;

    version->previous = previous;
    version->strings = (Operator__StoredSettings *)message_copy(&stored->base);
    problem = settings_resolve(&sync->flags, running, version->strings, &version->options);
    version->options.awaits_level = sync->awaits_level;
    if ((sync->awaits_level || sync->flags.any_key) &&
        !manager_options_is_set(&version->options, "https-only"))
        version->options.https_only = false;
    if (log_changes(running ? running : &sync->flags, &version->options) || !previous ||
        running->awaits_level != sync->awaits_level) {
        sync->newest = version;
    } else {
        stored_settings_free(version->strings);
        free(version);
    }
    return problem;
}

/* Return NULL, or an error message that the caller frees. */
static char *reconfigure(struct settings_sync *sync)
{
    struct manager *manager = sync->manager;
    const struct version *version = sync->newest;
    char *error = components_configure(manager->components, &version->options);
    int r = runner_start(manager->runner);

    api_set_settings(manager->api, components_api_settings(manager->components));
    api_set_settings(manager->operators, components_api_settings(manager->components));
    core_loop_wake(&manager->core_loop);
    if (!error && r < 0)
        error = mem_format("cannot start a thread: %s", strerror(-r));
    if (!error)
        sync->active = version;
    return error;
}

static void apply_changes(struct settings_sync *sync, const Operator__StoredSettings *stored)
{
    scope(stored_settings_free) Operator__StoredSettings *expected = with_report(sync, stored);
    Operator__StoredSettings settings = *expected;
    bool retries = sync->problem && sync->controller.now_ms >= sync->retry_ms;
    scope(text_free) char *problem = NULL;
    char *error;

    settings.n_managers = 0;
    if (!retries && sync->resolved && message_equals(sync->resolved, &settings.base) &&
        settings_sync_options(sync)->awaits_level == sync->awaits_level)
        return;
    message_free(sync->resolved);
    sync->resolved = message_copy(&settings.base);
    problem = resolve(sync, &settings);
    error = sync->active == sync->newest ? NULL : reconfigure(sync);
    set_problem(sync, error ? error : steal(problem));
}

static uint64_t sync_run(struct controller *controller)
{
    struct settings_sync *sync = sync_of(controller);
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    int r;

    if (!sync->problem && sync->settled_index != 0 &&
        sync->settled_index == controller->status.applied_index)
        return controller->now_ms + POLL_MS;
    sync->settled_index = 0;
    r = read_level(sync) ?: read_stored(sync, &stored);
    if (r < 0) {
        set_problem(sync, mem_format("cannot read the state: %s", strerror(-r)));
    } else {
        apply_changes(sync, stored);
        report_changes(sync, stored);
    }
    return controller->now_ms + POLL_MS;
}

/* report_done() is not called for a report of an earlier term. */
static void sync_stop(struct controller *controller)
{
    sync_of(controller)->is_reporting = false;
}

/* ---- the interface */

int settings_sync_open(struct manager *manager, struct settings_sync **out)
{
    static const struct controller_type type = {
        .name = "settings", .runs_on_followers = true, .run = sync_run, .stop = sync_stop};
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL, *expected = NULL;
    struct settings_sync *sync = mem_new(struct settings_sync);
    int r;

    sync->controller.type = &type;
    sync->manager = manager;
    sync->flags = manager->options;
    r = read_level(sync) ?: read_stored(sync, &stored);
    if (r < 0) {
        free(sync);
        return err_up(r);
    }
    expected = with_report(sync, stored);
    set_problem(sync, resolve(sync, expected));
    sync->active = sync->in_core = sync->newest;
    manager->options = sync->active->options;
    *out = sync;
    return 0;
}

void settings_sync_free(struct settings_sync *sync)
{
    if (!sync)
        return;
    while (sync->newest) {
        struct version *version = sync->newest;

        sync->newest = version->previous;
        stored_settings_free(version->strings);
        free(version);
    }
    message_free(sync->resolved);
    free(sync->problem);
    free(sync);
}

struct controller *settings_sync_controller(struct settings_sync *sync)
{
    return &sync->controller;
}

const struct manager_options *settings_sync_options(const struct settings_sync *sync)
{
    const struct version *newest = sync->newest;

    return &newest->options;
}

void settings_sync_core(struct settings_sync *sync)
{
    const struct version *version = sync->newest;
    const struct manager_options *options = &version->options;

    if (version == sync->in_core)
        return;
    sync->in_core = version;
    core_reconfigure(sync->manager->core,
                     &(struct core_config){.registry = options->registry_name,
                                           .has_store = options->s3 != NULL,
                                           .worker_grace_ms = options->worker_grace_ms,
                                           .healthy_after_ms = options->healthy_after_ms,
                                           .manager_lost_ms = options->manager_lost_ms,
                                           .worker_flapping_ms = options->worker_flapping_ms,
                                           .voters = options->voters});
}

char *settings_sync_check(void *context, const Operator__UpdateSettingsRequest *request)
{
    const struct settings_sync *sync = context;
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    int r = read_stored(sync, &stored);

    if (r < 0)
        return mem_format("cannot read the state: %s", strerror(-r));
    return settings_check_update(&sync->flags, stored, request);
}
