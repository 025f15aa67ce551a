#include "server/worker/network/public/public_settings.h"

#include <netinet/in.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/network/cidr.h"
#include "server/model/task/task_network.h"
#include "server/worker/supervisor/message_file.h"

static const char file_name[] = "public";

static bool can_be_public(uint32_t address)
{
    uint32_t first = address >> 24;

    return first != 0 && first != IN_LOOPBACKNET && first < 224 && !vpc_has_address(address);
}

char *public_pool_problem(const char *pool, const char *worker_address)
{
    uint32_t count = strchr(pool, '+') ? 0 : node_addresses_count(pool);

    if (count == 0)
        return mem_format("\"%s\" is not a list of at most %d IPv4 addresses, such as "
                          "192.0.2.7,192.0.2.100-192.0.2.120",
                          pool, NODE_ADDRESSES_MAX);
    for (uint32_t i = 0; i < count; i++) {
        char text[NODE_ADDRESS_CHARS + 1];
        uint32_t address;

        if (!node_address_at(pool, i, text) || !ipv4_parse(text, &address) ||
            !can_be_public(address))
            return mem_format("%s cannot be a task's public address: it must not be loopback, "
                              "multicast or in " VPC_ADDRESSES,
                              text);
        if (!strcmp(text, worker_address))
            return mem_format("%s is the worker's own --address: use addresses that no machine has",
                              text);
    }
    return NULL;
}

int public_settings_write(const char *dir, const char *pool, const char *balancer)
{
    Supervise__PublicSettings settings = SUPERVISE__PUBLIC_SETTINGS__INIT;
    scope(public_settings_free) Supervise__PublicSettings *before = NULL;
    int r = public_settings_read(dir, &before);

    if (r < 0)
        return err_up(r);
    settings.pool = (char *)(pool ? pool : "");
    settings.balancer = (char *)(balancer ? balancer : "");
    /* Skipping the write lets a worker start on a full disk. */
    if (message_equals(&before->base, &settings.base))
        return 0;
    return err_up(message_file_write(dir, file_name, &settings.base));
}

int public_settings_read(const char *dir, Supervise__PublicSettings **out)
{
    const ProtobufCMessageDescriptor *type = &supervise__public_settings__descriptor;
    ProtobufCMessage *message;
    int r = message_file_read(dir, file_name, type, &message);

    if (r < 0)
        return err_up(r);
    *out = (Supervise__PublicSettings *)(r == 0 ? message : message_new(type));
    return 0;
}

void public_settings_free(Supervise__PublicSettings *settings)
{
    message_free((ProtobufCMessage *)settings);
}
