/* The form of UpdateSettings. */
#include "proto/limits/settings.h"
#include "server/api/operator/settings/api.h"
#include "server/api/operator/settings/catalog.h"
#include "server/base/text.h"

/* Returns NULL if the name is unknown. */
static const struct setting *check_setting_name(struct check *check, const char *name,
                                                bool seen[LIMIT_SETTINGS])
{
    const struct setting *row = setting_named(name);

    if (!row)
        check_parameter(check,
                        "\"%.64s\" is not a setting of the cluster: see `cais settings list`. What "
                        "belongs to one machine is in its manager.conf.",
                        name ? name : "");
    else if (seen[row - setting_catalog])
        check_parameter(check, "%s is named twice.", row->name);
    else
        seen[row - setting_catalog] = true;
    return row;
}

static bool is_one_line(const char *text)
{
    while ((unsigned char)*text >= ' ')
        text++;
    return !*text;
}

static void check_setting_value(struct check *check, const struct setting *row, const char *value)
{
    if (row->kind == SETTING_FLAG_ONLY)
        check_parameter(check, "%s can only be set on each machine, in its manager.conf.",
                        row->name);
    else if (!value || !*value || strlen(value) > LIMIT_SETTING_VALUE_BYTES || !is_one_line(value))
        check_parameter(check, "%s must be one line of 1 to %u bytes. To remove it, unset it.",
                        row->name, LIMIT_SETTING_VALUE_BYTES);
    else if (row->is_path && *value != '/')
        check_parameter(check, "%s must be the absolute path of a file on the managers.",
                        row->name);
}

void validate_update_settings(struct check *check, const void *message)
{
    const Operator__UpdateSettingsRequest *request = message;
    bool seen[LIMIT_SETTINGS] = {0};

    if (request->n_set + request->n_unset == 0)
        check_parameter(check, "Name at least one setting in set or unset.");
    for (size_t i = 0; i < request->n_unset; i++)
        check_setting_name(check, request->unset[i], seen);
    for (size_t i = 0; i < request->n_set; i++) {
        const struct setting *row = check_setting_name(check, request->set[i]->name, seen);

        if (row)
            check_setting_value(check, row, request->set[i]->value);
    }
}
