#include "server/api/ec2/inventory/rules.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <strings.h>

#include "server/api/ec2/inventory/defaults.h"
#include "server/api/ec2/inventory/records.h"
#include "server/base/must.h"

static const struct {
    const char *name;
    int32_t number;
} protocols[] = {
    {"-1", PROTOCOL_ALL}, {"all", PROTOCOL_ALL},  {"tcp", IPPROTO_TCP},
    {"udp", IPPROTO_UDP}, {"icmp", IPPROTO_ICMP}, {"icmpv6", IPPROTO_ICMPV6},
};

bool protocol_parse(const char *text, int32_t *out)
{
    size_t digits = strspn(text, "0123456789");

    for (size_t i = 0; i < sizeof protocols / sizeof *protocols; i++) {
        if (strcasecmp(text, protocols[i].name) == 0) {
            *out = protocols[i].number;
            return true;
        }
    }
    if (digits == 0 || digits > 3 || text[digits] || strtol(text, NULL, 10) > UINT8_MAX)
        return false;
    *out = (int32_t)strtol(text, NULL, 10);
    return true;
}

char *protocol_name(struct inventory *inventory, int32_t protocol)
{
    for (size_t i = 0; i < sizeof protocols / sizeof *protocols; i++)
        if (protocols[i].number == protocol)
            return UNCONST(protocols[i].name);
    return inventory_text(inventory, "%d", protocol);
}

bool protocol_has_ports(int32_t protocol)
{
    return protocol == IPPROTO_TCP || protocol == IPPROTO_UDP;
}

bool protocol_has_types(int32_t protocol)
{
    return protocol == IPPROTO_ICMP || protocol == IPPROTO_ICMPV6;
}

char *block_text(struct inventory *inventory, const char *text)
{
    char printed[CIDR_TEXT_BYTES];
    struct cidr cidr;
    bool is_block = cidr_parse(text, &cidr);

    must(is_block);
    return inventory_text(inventory, "%s", cidr_print(&cidr, printed));
}

bool block_is_ipv6(const char *text)
{
    struct cidr cidr;

    return cidr_parse(text, &cidr) && cidr.is_ipv6;
}

bool block_covers(const char *outer, const char *inner)
{
    struct cidr a, b;

    return cidr_parse(outer, &a) && cidr_parse(inner, &b) && cidr_covers(&a, &b);
}

bool blocks_overlap(const char *one, const char *other)
{
    return block_covers(one, other) || block_covers(other, one);
}

static bool passes_all(const Network__Rule *rule, const char *all)
{
    return !rule->deny && rule->protocol == PROTOCOL_ALL && same(rule->cidr, all);
}

/* The first entry for the address family decides. */
static bool acl_direction_is_open(const Vpc__Resource *acl, bool egress, const char *all)
{
    for (size_t i = 0; i < acl->n_entries; i++) {
        const Network__Rule *rule = acl->entries[i]->rule;

        if (acl->entries[i]->egress == egress &&
            (same(all, rule->cidr) || block_covers(all, rule->cidr)))
            return passes_all(rule, all);
    }
    return false;
}

bool acl_is_open(const Vpc__Resource *acl, const char *all)
{
    return acl_direction_is_open(acl, false, all) && acl_direction_is_open(acl, true, all);
}

void groups_update_openness(struct inventory *inventory)
{
    for (size_t i = 0; i < inventory->record_count; i++) {
        const struct resource_record *record = &inventory->records[i];
        bool is_unpacked_rule = record->terms.base && !record->is_packed;
        Vpc__Resource *group =
            is_unpacked_rule ? inventory_find(inventory, record->group_id) : NULL;

        if (group)
            group->open_in = group->open_out = false;
    }
    inventory_each (rule, inventory, KIND_RULE) {
        Vpc__Resource *group = inventory_find(inventory, rule->group_id);

        if (passes_all(rule->rule, ALL_IPV4))
            *(rule->egress ? &group->open_out : &group->open_in) = true;
    }
}

Network__Rule *rule_new(struct inventory *inventory, const char *protocol, const int32_t *from_port,
                        const int32_t *to_port)
{
    Network__Rule *rule = inventory_message(inventory, &network__rule__descriptor);
    bool is_protocol = protocol_parse(protocol, &rule->protocol);
    bool has_ports = protocol_has_ports(rule->protocol) || protocol_has_types(rule->protocol);

    must(is_protocol);
    rule->from_port = has_ports && from_port ? *from_port : PORT_ANY;
    rule->to_port = has_ports && to_port ? *to_port : PORT_ANY;
    return rule;
}
