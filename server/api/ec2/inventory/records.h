/*
 * The stored records behind an inventory. Security group rules are unpacked on demand, so that a
 * request does not pay for the rules of groups that it does not touch.
 *
 * To change a rule, unpack its whole group. After unpacking anything, call inventory_check() before
 * relying on the result.
 */
#pragma once

#include "server/api/ec2/inventory/inventory.h"
#include "server/base/bytes.h"

/* Everything here is in the inventory's arena. */
struct resource_record {
    struct bytes bytes;
    const char *id;
    bool is_packed; /* Not yet unpacked into the inventory's items. */

    /* The remaining fields are only for rules. */
    const char *group_id;
    struct bytes terms; /* A packed network.Rule. */
    bool egress;
};

/* Loop over the rules that are still packed, in order of id. */
#define packed_rules_each(name, inventory)                                                         \
    for (size_t name##_at = 0; name##_at < (inventory)->record_count; name##_at++)                 \
        for (struct resource_record * (name) = &(inventory)->records[name##_at];                   \
             (name) && (name)->is_packed; (name) = NULL)

/* Unpack rules into items: one rule, one group's rules, or all rules. */
void inventory_unpack(struct inventory *inventory, struct resource_record *record);
void inventory_unpack_group(struct inventory *inventory, const char *group_id);
void inventory_unpack_all(struct inventory *inventory);

bool inventory_has_packed(const struct inventory *inventory, const char *id);
/* Like inventory_find(), but unpacks a rule together with its group. */
Vpc__Resource *inventory_get(struct inventory *inventory, const char *id);

/* Return -EUCLEAN if a record could not be unpacked. */
int inventory_check(const struct inventory *inventory);

/* Fill an empty inventory with the stored version of everything that `changed` has unpacked so
 * far. Unchanged resources are shared with `changed`, so comparing pointers finds the changes. */
int inventory_as_stored(const struct inventory *changed, struct inventory *out);
