#include "server/worker/machine_access.h"

#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/machine_checks/inspect.h"
#include "server/migrations/worker/kept_access.h"
#include "server/migrations/worker/kept_exceptions.h"
#include "server/worker/images/image_files.h"
#include "server/worker/network/exceptions.h"
#include "server/worker/network/loopback.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/worker_options.h"

static bool has_containers(const struct worker_options *options)
{
    return text_in_list(options->runtime, (const char *const[]){"runc", "mixed", NULL});
}

static bool has_plain_processes(const struct worker_options *options)
{
    return text_in_list(options->runtime, (const char *const[]){"process", "mixed", NULL});
}

/* ---- defaults */

/* Takes ownership of `kept`, which may be NULL. */
static const char *kept_or(struct worker_options *options, const char *setting, char *kept,
                           const char *value)
{
    if (!kept)
        return value;
    options->kept_values[options->kept_count++] = kept;
    buffer_append_format(&options->kept_settings, "%s = %s\n", setting, kept);
    return kept;
}

static bool may_keep(const struct worker_options *options)
{
    return options->dir && !options->lab_power;
}

static void default_to(struct worker_options *options, const char *setting, const char *value,
                       const char **field)
{
    if (!*field)
        *field =
            kept_or(options, setting,
                    may_keep(options) ? kept_access_value(options->dir, setting) : NULL, value);
}

/* Leaves NULL if plain processes run as the worker's own user. */
static char *check_process_user(struct worker_options *options)
{
    const struct passwd *user = options->process_user ? getpwnam(options->process_user) : NULL;

    if (!options->process_user)
        return NULL;
    if (!has_plain_processes(options))
        return mem_string("--process-user: requires --runtime process or mixed");
    if (!user)
        return mem_format("--process-user: this machine has no user \"%s\"", options->process_user);
    if (user->pw_uid == geteuid())
        options->process_user = NULL;
    else if (geteuid() != 0)
        return mem_string("--process-user: only a worker that runs as root can change users");
    return NULL;
}

char *machine_access_set_defaults(struct worker_options *options)
{
    const bool in_lab = options->lab_power != NULL;

    default_to(options, "runtime", "runc", &options->runtime);
    if (has_plain_processes(options) && geteuid() == 0)
        default_to(options, "process-user", in_lab ? NULL : "nobody", &options->process_user);
    for (enum host_kind kind = 0; kind < HOST_KINDS && has_containers(options); kind++)
        default_to(options, host_access_setting(kind), in_lab ? "all" : "none",
                   &options->allow[kind]);
    if (has_containers(options))
        default_to(options, IMAGE_PATHS_SETTING, in_lab ? "all" : "none",
                   &options->images.allowed_paths);
    if (options->images.allowed_paths && !image_paths_are_valid(options->images.allowed_paths))
        return mem_format("--" IMAGE_PATHS_SETTING
                          ": \"%s\" is not a list of absolute paths without colons, all, or none",
                          options->images.allowed_paths);
    return check_process_user(options);
}

static char *read_overlay(struct worker_options *options)
{
    const char *mode = options->overlay_mode;

    if (!mode || text_equals(mode, "auto"))
        options->overlay = NETWORK__OVERLAY__OVERLAY_AUTO;
    else if (text_equals(mode, "always"))
        options->overlay = NETWORK__OVERLAY__OVERLAY_ALWAYS;
    else if (text_equals(mode, "never"))
        options->overlay = NETWORK__OVERLAY__OVERLAY_NEVER;
    else
        return mem_format("--overlay: \"%s\" is not auto, always or never", mode);
    return NULL;
}

static bool is_reachable(const struct worker_options *options)
{
    return options->address && !loopback_contains(options->address);
}

static char *kept_exceptions(const struct worker_options *options)
{
    if (!may_keep(options) || !is_reachable(options) ||
        !(has_containers(options) || options->balancer))
        return NULL;
    return kept_access_is_due(options->dir)
               ? exceptions_in_use(options->dir, options->security_groups, options->balancer)
               : kept_access_value(options->dir, EXCEPTIONS_SETTING);
}

char *machine_access_set_network(struct worker_options *options)
{
    if (is_reachable(options) && options->filter_impairment)
        default_to(options, "require-filter", "on", &options->require_filter);
    if (is_reachable(options) && text_equals(options->runtime, "process") && !options->balancer &&
        geteuid() == 0)
        default_to(options, "overlay", "auto", &options->overlay_mode);
    if (!options->exceptions)
        options->exceptions =
            kept_or(options, EXCEPTIONS_SETTING, kept_exceptions(options), "none");
    if (!exceptions_are_valid(options->exceptions))
        return mem_format("--" EXCEPTIONS_SETTING
                          ": \"%s\" is not none, or a list of further-addresses, nfs and routing",
                          options->exceptions);
    if (options->require_filter &&
        !text_in_list(options->require_filter, (const char *const[]){"on", "off", NULL}))
        return mem_format("--require-filter: \"%s\" is not on or off", options->require_filter);
    return read_overlay(options);
}

bool machine_access_waives_filter(const struct worker_options *options)
{
    return options->filter_impairment && text_equals(options->require_filter, "off");
}

/* ---- the doctor */

/* Return whether `path` is the directory, or below it. */
static bool is_at_or_below(const char *path, const char *dir)
{
    return strcmp(dir, "/") == 0 ||
           (text_starts_with(path, dir) && (!path[strlen(dir)] || path[strlen(dir)] == '/'));
}

/* These are the well-known ways; no list can be complete. */
static bool amounts_to_root(const struct host_item *item, const char *worker_dir)
{
    static const char *const capabilities[] = {"SYS_ADMIN", "SYS_MODULE", "SYS_RAWIO",
                                               "DAC_READ_SEARCH", NULL};
    const char *const paths[] = {
        worker_dir, "/etc", "/root", "/dev", "/proc", "/run/docker.sock", "/var/run/docker.sock"};

    if (item->kind == HOST_CAPABILITY)
        return text_in_list(item->name, capabilities);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (is_at_or_below(paths[i], item->name))
            return true;
    return item->kind == HOST_PATH && !item->read_only &&
           (is_at_or_below(item->name, "/etc") || is_at_or_below(item->name, "/usr"));
}

static void report_setting(Operator__Inspection *inspection, const char *setting, const char *value)
{
    scope(text_free) char *text =
        mem_format("its tasks can become root, because %s includes %s", setting, value);

    inspect_report_flag(inspection, "worker", "access", setting, text);
}

static void inspect_containers(const struct worker_options *options,
                               Operator__Inspection *inspection)
{
    const struct host_items *allowed = &options->host_policy.allowed;
    scope(text_free) char *dir = task_dir_nearest(options->dir);

    if (options->privileged)
        inspect_report_flag(inspection, "worker", "access", "privileged",
                            "its tasks can become root, because it runs privileged containers");
    for (enum host_kind kind = 0; kind < HOST_KINDS; kind++)
        if (!options->host_policy.restricts[kind])
            report_setting(inspection, host_access_setting(kind), "all");
    for (size_t i = 0; i < allowed->count; i++)
        if (amounts_to_root(&allowed->items[i], dir))
            report_setting(inspection, host_access_setting(allowed->items[i].kind),
                           allowed->items[i].name);
}

static void inspect_kept(const struct worker_options *options, Operator__Inspection *inspection)
{
    scope(text_free) char *fix =
        mem_format("Copy the settings that its services need to the worker's own, delete "
                   "%s/" KEPT_ACCESS_FILE ", and restart the worker.",
                   options->dir);
    const char *line = options->kept_settings.len ? (const char *)options->kept_settings.base : "";

    for (size_t i = 0; i < options->kept_count; i++, line = strchr(line, '\n') + 1)
        inspection_add(inspection, &(struct finding_kind){SEVERITY_PROBLEM, "access", fix}, NULL,
                       "an upgrade has kept the setting %.*s", (int)(strchr(line, '\n') - line),
                       line);
}

/* Routing gives tasks nothing, and is not reported. */
static void inspect_exceptions(const char *list, Operator__Inspection *inspection)
{
    if (exceptions_list_has(list, EXCEPTION_FURTHER_ADDRESSES))
        inspect_report_flag(
            inspection, "worker", "access", EXCEPTIONS_SETTING,
            "at its further addresses, tasks pass security groups as their machine");
    if (exceptions_list_has(list, EXCEPTION_NFS))
        inspect_report_flag(inspection, "worker", "access", EXCEPTIONS_SETTING,
                            "its tasks can call NFS servers as the machine's root");
}

void machine_access_inspect(const struct worker_options *options, Operator__Inspection *inspection)
{
    static const struct finding_kind as_worker = {
        SEVERITY_RISK, "access",
        "Run the worker as root, with containers or an unprivileged process-user "
        "(docs/reference/containers.md)."};
    static const struct finding_kind unfiltered = {
        SEVERITY_PROBLEM, "access",
        "Fix what `cais worker --check` reports there, and restart the worker."};

    if (options->lab_power) /* Its managers report that it is a lab. */
        return;
    inspect_kept(options, inspection);
    inspect_exceptions(options->exceptions, inspection);
    if (machine_access_waives_filter(options))
        inspection_add(
            inspection, &unfiltered, NULL,
            "it serves without enforcing security groups, because require-filter is off");
    if (has_containers(options))
        inspect_containers(options, inspection);
    if (has_plain_processes(options) && !options->process_user)
        inspection_add_production(inspection, &as_worker, NULL, "it runs plain processes as %s",
                                  geteuid() == 0 ? "root" : "its own user, who can read its key");
}
