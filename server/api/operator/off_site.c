#include "server/api/operator/off_site.h"

#include "proto/codec/message.h"
#include "server/api/operator/backups.h"
#include "server/api/operator/settings/stored.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/migrations/state/levels.h"
#include "server/model/task/repository.h"

enum { TAG_CHARS = 8 };

/* With backup-key, the operator finds the recovery key in a backup of the state. */
int off_site_read(struct txn *txn, struct off_site *out)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(backups_record_free) State__Backups *backups = NULL;
    int r = stored_settings_get(txn, &stored);

    if (r < 0 || !stored_settings_value(stored, "backup-copy"))
        return err_up(r);
    r = table_settings(txn, &settings);
    if (r == 0)
        r = table_backups(txn, &backups);
    if (r != 0 || settings_are_before(settings, LEVEL_DEFAULT_BACKUPS) || !*backups->recovery_key ||
        (!backups->is_key_exported && !stored_settings_value(stored, "backup-key")))
        return r < 0 ? err_up(r) : 0;
    out->place = mem_string(stored_settings_value(stored, "backup-copy"));
    out->rclone_config = mem_string(stored_settings_value(stored, "backup-rclone-config"));
    out->password = repository_derive(backups->recovery_key, "password");
    out->tag = repository_derive(backups->recovery_key, "tag");
    out->tag[TAG_CHARS] = '\0';
    return 0;
}

void off_site_fini(struct off_site *site)
{
    free(site->place);
    free(site->rclone_config);
    free(site->tag);
    free(site->password);
}

static bool is_directory_place(const struct off_site *site)
{
    return *site->place == '/';
}

/* "NAME:" is a remote's default directory, while "NAME:/" may be its root. */
char *off_site_path(const struct off_site *site, const char *kind)
{
    const bool is_bare = !is_directory_place(site) && text_equals(strchr(site->place, ':'), ":");

    return mem_format("%s%s%s-%s", site->place,
                      is_bare || text_ends_with(site->place, "/") ? "" : "/", kind, site->tag);
}

char *off_site_repository(const struct off_site *site, const char *kind)
{
    scope(text_free) char *path = off_site_path(site, kind);

    return mem_format("%s%s", is_directory_place(site) ? "" : "rclone:", path);
}

bool off_site_has(const struct off_site *site, const char *kind, const char *repository)
{
    scope(text_free) char *top = site->place ? off_site_repository(site, kind) : NULL;
    const char *rest =
        top && repository && text_starts_with(repository, top) ? repository + strlen(top) : NULL;

    return rest && (!*rest || *rest == '/') && !strstr(rest, "/../");
}

int off_site_complete_order(struct txn *txn, Volume__Order *order)
{
    scope(off_site_fini) struct off_site site = {0};
    const char *repository = order->plan->repository;
    int r = off_site_read(txn, &site);
    const bool is_of_volume = off_site_has(&site, "volumes", repository);

    if (r < 0 || (!is_of_volume && !off_site_has(&site, "databases", repository)))
        return err_up(r);
    if (is_directory_place(&site))
        order->off_site_directory = mem_string(site.place);
    else if (site.rclone_config)
        order->rclone_config = steal(site.rclone_config);
    if (is_of_volume && text_equals(order->plan->secret, OFF_SITE_SECRET)) {
        message_set_text(&order->secret_value, steal(site.password));
        order->creates_repository = true;
    }
    return 0;
}
