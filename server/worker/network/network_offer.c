/* Tests whether this machine can create task networks. */
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_bridge.h"
#include "server/worker/network/network_conntrack.h"
#include "server/worker/network/network_rules.h"

static bool has_privileges(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {0};
    const uint32_t needed = 1U << CAP_NET_ADMIN | 1U << CAP_SYS_ADMIN;

    return syscall(SYS_capget, &header, data) == 0 && (data[0].effective & needed) == needed;
}

bool network_offers(Ecs__NetworkMode__Value mode, char **out_reason)
{
    static const struct {
        const char *program, *package;
    } needed[] = {
        {NFT_PROGRAM, "nftables"},
        {ADDRESS_PLUGIN, "containernetworking-plugins"},
        {FLOWS_PROGRAM, "conntrack"},
    };

    if (mode == ECS__NETWORK_MODE__VALUE__host)
        return true;
    if (!has_privileges()) {
        *out_reason = mem_string("task networks need root");
        return false;
    }
    for (size_t i = 0; i < sizeof needed / sizeof *needed; i++) {
        if (access(needed[i].program, X_OK) == 0)
            continue;
        *out_reason =
            mem_format("task networks need %s: install %s", needed[i].program, needed[i].package);
        return false;
    }
    return true;
}

bool network_offers_routes(char **out_reason)
{
    if (has_privileges() && access(NFT_PROGRAM, X_OK) == 0)
        return true;
    *out_reason = mem_format("routes to the tasks of other machines need %s",
                             has_privileges() ? NFT_PROGRAM ": install nftables" : "root");
    return false;
}
