#include "server/worker/network/virtual/virtual_rules.h"

#include "server/base/text.h"
#include "server/model/network/cidr.h"
#include "server/model/network/virtual_address.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/container_names.h"

#define TABLE "ip " VIRTUAL_TABLE

/* The table is flushed, not deleted, so that its hooks see every packet.
 *
 * Nothing can listen on port 0, so the kernel refuses what is sent there as a host would; with
 * `reject`, sending UDP would fail with EPERM. A TCP segment without SYN belongs to a connection
 * whose task is gone. A packet for an unknown address is dropped, because the rules may be there
 * when it is sent again. */
static const char table[] = "table " TABLE " {\n"
                            "  map services { type ipv4_addr : verdict; }\n"
                            "  map targets { typeof ip daddr . numgen random mod 1 : ip daddr; }\n"
                            "}\n"
                            "flush table " TABLE "\n"
                            "flush map " TABLE " services\n"
                            "flush map " TABLE " targets\n"
                            "table " TABLE " {\n"
                            "  chain one-of-0 {\n"
                            "    meta l4proto { tcp, udp } dnat to 127.0.0.1:0\n"
                            "  }\n"
                            "  chain translate {\n"
                            "    type nat hook output priority -100\n"
                            "    ip daddr " VIRTUAL_BLOCK " tcp flags & syn == 0 goto one-of-0\n"
                            "    ip daddr vmap @services\n"
                            "  }\n"
                            "  chain untranslated {\n"
                            "    type filter hook output priority 0\n"
                            "    ip daddr " VIRTUAL_BLOCK " drop\n"
                            "  }\n"
                            "}\n";

struct addresses {
    const uint32_t *items;
    size_t count;
};

static bool contains(struct addresses addresses, uint32_t address)
{
    for (size_t i = 0; i < addresses.count; i++)
        if (addresses.items[i] == address)
            return true;
    return false;
}

/* The tasks that get a client's new flows: those of `tasks` that are not on an avoided machine. */
struct targets {
    struct addresses tasks;
    struct silent_machines avoided;
};

static bool is_target(struct targets targets, uint32_t address)
{
    return contains(targets.tasks, address) && !silent_machines_find(targets.avoided, address);
}

static bool has_target(struct targets targets)
{
    for (size_t i = 0; i < targets.tasks.count; i++)
        if (!silent_machines_find(targets.avoided, targets.tasks.items[i]))
            return true;
    return false;
}

/* A task that gets no flows from others reaches itself: its health check may call the service's
 * name, and must not pass because of another. */
static struct targets targets_of(const struct virtual_client *client,
                                 const Network__VirtualService *service)
{
    const struct addresses ready = {service->ready, service->n_ready};
    const struct addresses standby = {service->standby, service->n_standby};
    const struct addresses offered = ready.count > 0 ? ready : standby;

    if (service->address == client->service_address && !contains(offered, client->task_address))
        return (struct targets){.tasks = {&client->task_address, 1}};
    if (has_target((struct targets){ready, client->silent}))
        return (struct targets){ready, client->silent};
    if (has_target((struct targets){standby, client->silent}))
        return (struct targets){standby, client->silent};
    return (struct targets){.tasks = offered};
}

bool virtual_service_shares_group(const Network__VirtualService *service,
                                  const Network__Attachment *attachment)
{
    for (size_t i = 0; i < service->n_group_ids; i++)
        if (text_in_array(service->group_ids[i], attachment->group_ids, attachment->n_group_ids))
            return true;
    return false;
}

/* Return the name that is this fixed address for the client, and set *out to its service: the
 * oldest, if several have it. Return NULL if there is none. */
static const char *find_fixed(const struct virtual_client *client, uint32_t address,
                              const Network__VirtualService **out)
{
    for (size_t i = 0; client->attachment && i < client->layout->n_virtual_services; i++) {
        const Network__VirtualService *service = client->layout->virtual_services[i];

        for (size_t j = 0; j < service->n_container_names; j++) {
            uint32_t fixed;

            if (container_name_is_fixed_address(service->container_names[j], &fixed) &&
                fixed == address && virtual_service_shares_group(service, client->attachment)) {
                *out = service;
                return service->container_names[j];
            }
        }
    }
    return NULL;
}

/* Write the chain for services with this many targets, unless its count is in `written`. */
static void write_chain(uint32_t count, struct buffer *written, struct buffer *out)
{
    if (count == 0 ||
        contains((struct addresses){(void *)written->base, written->len / sizeof count}, count))
        return;
    buffer_append(written, &count, sizeof count);
    buffer_append_format(out,
                         "add chain " TABLE " one-of-%1$u\n"
                         "add rule " TABLE " one-of-%1$u"
                         " dnat to ip daddr . numgen random mod %1$u map @targets\n",
                         count);
}

static void write_elements(const char *map, struct buffer *elements, struct buffer *out)
{
    if (elements->len > 0)
        buffer_append_format(out, "add element " TABLE " %s {\n%s}\n", map, buffer_text(elements));
}

struct draft {
    struct buffer counts, verdicts, translations;
};

static void draft_fini_scoped(struct draft *draft)
{
    buffer_fini(&draft->counts);
    buffer_fini(&draft->verdicts);
    buffer_fini(&draft->translations);
}

static void add_address(struct draft *draft, uint32_t called, struct targets targets,
                        struct buffer *out)
{
    char address[CIDR_TEXT_BYTES], target[CIDR_TEXT_BYTES];
    uint32_t count = 0;

    ipv4_print(called, address);
    for (size_t i = 0; i < targets.tasks.count; i++)
        if (!silent_machines_find(targets.avoided, targets.tasks.items[i]))
            buffer_append_format(&draft->translations, "%s . %u : %s,\n", address, count++,
                                 ipv4_print(targets.tasks.items[i], target));
    write_chain(count, &draft->counts, out);
    buffer_append_format(&draft->verdicts, "%s : goto one-of-%u,\n", address, count);
}

void virtual_rules_write(const struct virtual_client *client, struct buffer *out)
{
    scope(draft_fini) struct draft draft = {0};

    buffer_append_text(out, table);
    for (size_t i = 0; i < client->layout->n_virtual_services; i++) {
        const Network__VirtualService *service = client->layout->virtual_services[i], *owner;
        const struct targets targets = targets_of(client, service);

        add_address(&draft, service->address, targets, out);
        for (size_t j = 0; client->attachment && j < service->n_container_names; j++) {
            const char *name = service->container_names[j];
            uint32_t fixed;

            if (container_name_is_fixed_address(name, &fixed) &&
                virtual_service_shares_group(service, client->attachment) &&
                find_fixed(client, fixed, &owner) == name)
                add_address(&draft, fixed, targets, out);
        }
    }
    write_elements("services", &draft.verdicts, out);
    write_elements("targets", &draft.translations, out);
}

/* A stopping task also keeps connections that it has not answered yet: it may do so before the
 * entry is deleted, and the request would then be reset. */
static bool keeps_connection(const struct virtual_client *client,
                             const Network__VirtualService *service,
                             const struct virtual_flow *flow)
{
    if (!flow->has_reply && silent_machines_find(client->silent, flow->reached))
        return false;
    if (flow->has_reply && !cluster_policies_of(client->layout).resets_connections)
        return true;
    return contains((struct addresses){service->ready, service->n_ready}, flow->reached) ||
           contains((struct addresses){service->excluded, service->n_excluded}, flow->reached) ||
           (flow->has_reply &&
            contains((struct addresses){service->standby, service->n_standby}, flow->reached));
}

bool virtual_flow_is_stale(const struct virtual_client *client, const struct virtual_flow *flow)
{
    const Network__VirtualService *service = NULL;

    if (!address_is_virtual(flow->called) &&
        (!address_can_be_fixed(flow->called) || !find_fixed(client, flow->called, &service)))
        return false;
    for (size_t i = 0; !service && i < client->layout->n_virtual_services; i++)
        if (client->layout->virtual_services[i]->address == flow->called)
            service = client->layout->virtual_services[i];
    return !service || (!is_target(targets_of(client, service), flow->reached) &&
                        !(flow->is_tcp && keeps_connection(client, service, flow)));
}
