#include "server/api/operator/doctor/open_groups.h"

#include "server/api/ec2/inventory/records.h"
#include "server/api/ec2/inventory/rules.h"
#include "server/base/bytes.h"
#include "server/model/task/task_network.h"

static void report_kept(const Vpc__Resource *group, const char *ids,
                        Operator__Inspection *inspection)
{
    scope(text_free) char *subject = mem_format("security group %s", group->name);
    scope(text_free) char *fix =
        same(group->id, KEPT_PORTS_GROUP_ID)
            ? mem_format("Admit the clients that you mean in the workers' groups. Then run `aws "
                         "ec2 delete-security-group --group-id %s`.",
                         group->id)
            : mem_format(
                  "Add rules for the clients that you mean. Then run `aws ec2 "
                  "revoke-security-group-ingress --group-id %s --security-group-rule-ids %s`.",
                  group->id, ids);

    inspection_add(inspection, &(struct finding_kind){SEVERITY_PROBLEM, "exposure", fix}, subject,
                   "an upgrade added rules to it, to keep admitting clients that no rule named");
}

static void inspect_group(const struct inventory *inventory, const Vpc__Resource *group,
                          Operator__Inspection *inspection)
{
    scope(buffer_fini) struct buffer ids = {0};

    inventory_each (rule, inventory, KIND_RULE)
        if (same(rule->group_id, group->id) && same(rule->description, KEPT_RULE))
            buffer_append_format(&ids, "%s%s", ids.len > 0 ? " " : "", rule->id);
    if (ids.len > 0)
        report_kept(group, buffer_text(&ids), inspection);
}

int inspect_open_groups(const struct render *render, Operator__Inspection *inspection)
{
    static const struct finding_kind open_default = {
        SEVERITY_RISK, "exposure",
        "Replace that rule with rules for its members, and for the ports and clients that you "
        "mean (docs/reference/security-groups.md)."};
    scope(inventory_fini) struct inventory inventory = {0};
    int r = inventory_read_records(&inventory, render->txn, render->settings);
    const Vpc__Resource *default_group = inventory_find(&inventory, DEFAULT_GROUP_ID);

    if (r < 0)
        return err_up(r);
    packed_rules_each (record, &inventory)
        if (memmem(record->bytes.base, record->bytes.len, KEPT_RULE, strlen(KEPT_RULE)))
            inventory_unpack_group(&inventory, record->group_id);
    inventory_each (group, &inventory, KIND_GROUP)
        inspect_group(&inventory, group, inspection);
    if (default_group && default_group->open_in)
        inspection_add_production(inspection, &open_default, "security group default",
                                  "it admits everyone to all ports of its members");
    return err_up(inventory_check(&inventory));
}
