#include "server/api/operator/doctor/upgrade.h"

#include "server/migrations/state/host_access_users.h"
#include "server/migrations/state/lacking_rights.h"

void upgrade_report(const struct upgrade_search *search, char *subject)
{
    const struct finding_kind kind = {SEVERITY_RISK, "upgrade", search->change->fix};

    inspection_add(search->inspection, &kind, subject, "after the upgrade, %s",
                   search->change->text);
    free(subject);
}

int inspect_upgrade(const struct render *render, Operator__Inspection *inspection)
{
    int r = inspect_host_access_users(render->txn, inspection)
                ?: inspect_unchecked_roles(render, inspection);

    for (const struct upgrade_change *change = upgrade_changes; change->find && r == 0; change++)
        if (settings_are_before(render->settings, change->level))
            r = change->find(&(struct upgrade_search){render, change, inspection});
    return err_up(r);
}
