#include "server/manager/settings/resolve.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/api/operator/settings/catalog.h"
#include "server/api/operator/settings/stored.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/components/lifecycle.h"
#include "server/manager/features/backups/backup_target.h"
#include "server/system/rclone.h"

/* Return the index after the group that starts at `first`. */
static size_t group_end(size_t first)
{
    size_t end = first + 1;

    while (end < setting_count && setting_catalog[end].is_part)
        end++;
    return end;
}

/* Return the cluster's value for a row of the group at `first`, or NULL if the manager's own
 * counts. A manager that names another server must not send it the adopted credentials. */
static const char *cluster_value(const struct manager_options *flags,
                                 const Operator__StoredSettings *stored, size_t first, size_t index)
{
    const Operator__StoredSetting *head = stored_settings_find(stored, setting_catalog[first].name);
    const Operator__StoredSetting *own = stored_settings_find(stored, setting_catalog[index].name);
    bool has_other_server = flags->values[first] && head && head->from_flags &&
                            !text_equals(head->value, flags->values[first]);

    if (!own || setting_catalog[index].kind == SETTING_FLAG_ONLY)
        return NULL;
    return own->from_flags && (flags->values[index] || has_other_server) ? NULL : own->value;
}

/* Some files are first read at a request. Reading anything but a regular file may block. */
static char *check_file(const struct setting *row, const char *path)
{
    struct stat status;

    if (stat(path, &status) < 0 || access(path, R_OK) < 0)
        return mem_format("--%s: %s: %s", row->name, path, strerror(errno));
    return S_ISREG(status.st_mode) ? NULL
                                   : mem_format("--%s: %s is not a regular file", row->name, path);
}

/* Apply the cluster's values of one group to *options, or return why they cannot be used. */
static char *resolve_group(const struct manager_options *flags,
                           const Operator__StoredSettings *stored, size_t first,
                           struct manager_options *options)
{
    struct manager_options trial = *options;
    bool has_changed = false;
    char *error = NULL;

    for (size_t i = first; i < group_end(first) && !error; i++) {
        const char *value = cluster_value(flags, stored, first, i);

        if (value && setting_catalog[i].is_path)
            error = check_file(&setting_catalog[i], value);
        if (value && !error)
            error = manager_options_set(&trial, &setting_catalog[i], value);
        has_changed |= value != NULL;
    }
    if (has_changed && !error)
        error = manager_options_check_settings(&trial);
    if (has_changed && !error)
        error = components_probe(setting_catalog[first].name, &trial);
    if (!error)
        *options = trial;
    return error;
}

char *settings_resolve(const struct manager_options *flags, const struct manager_options *running,
                       const Operator__StoredSettings *stored, struct manager_options *out)
{
    scope(buffer_fini) struct buffer errors = {0};

    *out = *flags;
    for (size_t first = 0; first < setting_count; first = group_end(first)) {
        const struct setting *row = &setting_catalog[first];
        scope(text_free) char *error = running && row->kind == SETTING_RESTART
                                           ? manager_options_set(out, row, running->values[first])
                                           : resolve_group(flags, stored, first, out);

        if (!error)
            continue;
        buffer_append_format(&errors, "%s%s", errors.len ? "; " : "", error);
        /* Without the key, backups would expose what the operator wants encrypted. */
        if (text_equals(row->name, "backup-key"))
            free(manager_options_set(out, setting_named("backup-schedule"), "off"));
    }
    return errors.len ? mem_string(buffer_text(&errors)) : NULL;
}

static bool changes_group(const Operator__UpdateSettingsRequest *request, size_t first)
{
    for (size_t i = first; i < group_end(first); i++)
        if (setting_value_in(request->set, request->n_set, setting_catalog[i].name) ||
            text_in_array(setting_catalog[i].name, request->unset, request->n_unset))
            return true;
    return false;
}

/* A stored remote is not checked like this, because each use of it is. Its copies then resume as
 * soon as its configuration is fixed. */
static char *check_backup_remote(const struct backup_options *backup)
{
    return backup->copy && backup_target_is_remote(backup->copy)
               ? rclone_check_host_keys(backup->copy, backup->rclone_config, NULL)
               : NULL;
}

char *settings_check_update(const struct manager_options *flags, Operator__StoredSettings *stored,
                            const Operator__UpdateSettingsRequest *request)
{
    struct manager_options options = *flags;

    stored_settings_update(stored, request);
    for (size_t first = 0; first < setting_count; first = group_end(first)) {
        scope(text_free) char *error = resolve_group(flags, stored, first, &options);

        if (!changes_group(request, first))
            continue;
        if (!error && text_equals(setting_catalog[first].name, "backup-copy"))
            error = check_backup_remote(&options.backup);
        if (error)
            return steal(error);
    }
    return setting_value_in(request->set, request->n_set, "backup-copy")
               ? backup_options_check_copy(&options.backup, options.dir)
               : NULL;
}
