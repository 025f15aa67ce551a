#include "server/api/operator/settings/restore.h"

#include "server/api/kit/tables_write.h"
#include "server/api/operator/settings/catalog.h"
#include "server/api/operator/settings/stored.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"

static bool is_dropped(const struct setting *row, const struct restore_options *options)
{
    while (row->is_part)
        row--;
    return row->kind == SETTING_FLAG_ONLY || (row->is_server && !options->resumes_copies);
}

static void add_line(struct buffer *out, const char *heading, struct buffer *names)
{
    if (names->len > 0)
        buffer_append_format(out, "%s:%s\n", heading, buffer_text(names));
}

/* Return the notes. They omit values, because a URL may contain a password. */
static char *drop_settings(Operator__StoredSettings *stored, const struct restore_options *options)
{
    scope(buffer_fini) struct buffer notes = {0}, kept = {0}, files = {0}, lost = {0};

    for (const struct setting *row = setting_catalog; row < setting_catalog + setting_count;
         row++) {
        bool is_stored = stored_settings_find(stored, row->name) != NULL;

        if (is_stored && !is_dropped(row, options)) {
            buffer_append_format(row->is_path ? &files : &kept, " %s", row->name);
        } else if (stored_settings_mention(stored, row->name)) {
            buffer_append_format(&lost, " %s", row->name);
            stored_settings_unset(stored, row->name);
        }
    }
    add_line(&notes, "Restored settings", &kept);
    add_line(&notes, "Restored settings whose files must be copied to each manager", &files);
    add_line(&notes, "Settings that are not restored (see `cais restore --help`)", &lost);
    return mem_string(buffer_text(&notes));
}

int settings_restore(struct txn *txn, const struct restore_options *options, char **out_notes)
{
    const struct key key = key_text(STORED_SETTINGS_KEY);
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    scope(text_free) char *notes = NULL;
    int r = table_get(txn, &stored_settings_table, key, &stored);

    if (r == 0) {
        notes = drop_settings(stored, options);
        r = table_put_at(txn, &stored_settings_table, key, stored);
    }
    if (r < 0)
        return err_up(r);
    *out_notes = notes ? steal(notes)
                       : mem_string("This backup has no settings: give the managers their flags "
                                    "again, such as --api-names.\n");
    return 0;
}
