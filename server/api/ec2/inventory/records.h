/*
 * The records that an inventory was read from. Those of security groups' rules are unpacked on
 * demand, so that a request does not pay for the rules of groups that it does not touch.
 *
 * Whoever changes a rule has to unpack its whole group. Whoever unpacks any has to call
 * inventory_check() before relying on the result.
 */
#pragma once

#include "proto/base/bytes.h"
#include "server/api/ec2/inventory/inventory.h"

/* All of it is in the inventory's arena. */
struct resource_record {
    struct bytes bytes;
    const char *id;
    bool is_packed; /* It has not become an item. */

    /* Of a rule. */
    const char *group_id;
    struct bytes terms; /* A packed network.Rule. */
    bool egress;
};

/* A loop over the rules that are still packed, by their ids. */
#define packed_rules_each(name, inventory)                                                         \
    for (size_t name##_at = 0; name##_at < (inventory)->record_count; name##_at++)                 \
        for (struct resource_record * (name) = &(inventory)->records[name##_at];                   \
             (name) && (name)->is_packed; (name) = NULL)

/* Each makes items of packed rules: of one, of those of a group, of all. */
void inventory_unpack(struct inventory *inventory, struct resource_record *record);
void inventory_unpack_group(struct inventory *inventory, const char *group_id);
void inventory_unpack_all(struct inventory *inventory);

bool inventory_has_packed(const struct inventory *inventory, const char *id);
/* As inventory_find(), but unpacks a rule with its group. */
Vpc__Resource *inventory_get(struct inventory *inventory, const char *id);

/* -EUCLEAN: a record could not be unpacked. */
int inventory_check(const struct inventory *inventory);

/* Fills an empty inventory with what another has unpacked so far, as the table has it. */
int inventory_as_stored(const struct inventory *changed, struct inventory *out);
