#include "server/worker/network/interface_forwarding.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <net/if.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/log.h"
#include "server/worker/network/nft.h"
#include "server/worker/network/public/sysctl.h"
#include "storage/files/directory.h"

/* The value of net.ipv4.conf.NAME.tag, a number that the kernel stores for programs, if the
 * interface must have a table. */
enum { TAG_CONFINED = 4510 };

static const char conf[] = "ipv4/conf";

/* %1$s is its name, and %2$u the interface. With br_netfilter, the hook also sees the frames that a
 * bridge passes between its ports. */
static const char table[] = "table ip %1$s\n"
                            "delete table ip %1$s\n"
                            "table ip %1$s {\n"
                            "  chain through_machine {\n"
                            "    type filter hook forward priority 0\n"
                            "    meta iif != %2$u accept\n"
                            "    meta oif %2$u meta oifkind \"bridge\" accept\n"
                            "    oifname \"cais*\" accept\n"
                            "    oifname \"wgcais*\" accept\n"
                            "    drop\n"
                            "  }\n"
                            "}\n";

static char *table_name(unsigned device)
{
    return mem_format("cais_forwarding_%u", device);
}

static bool lacks_table(const char *interface)
{
    scope(text_free) char *name = NULL;

    if (!sysctl_is(conf, interface, "tag", TAG_CONFINED))
        return false;
    name = table_name(if_nametoindex(interface));
    return !nft_has_table(NFPROTO_IPV4, name);
}

/* Tasks' interfaces are ports of the bridge, whose switch counts for them. */
static bool has_drifted(const char *interface)
{
    static const char *const others[] = {"all", "default", "lo", NULL};

    return !text_in_list(interface, others) && !text_starts_with(interface, "vethcais") &&
           (sysctl_is(conf, interface, "forwarding", 0) || lacks_table(interface));
}

static DIR *open_interfaces(void)
{
    return opendir("/proc/sys/net/ipv4/conf");
}

bool interface_forwarding_has_drifted(void)
{
    scope(directory_close) DIR *dir = open_interfaces();

    for (const char *interface; (interface = directory_read(dir, NULL));)
        if (has_drifted(interface))
            return true;
    return false;
}

static int confine(const char *interface, unsigned device)
{
    scope(text_free) char *name = table_name(device), *problem = NULL;
    scope(buffer_fini) struct buffer commands = {0};
    int r;

    buffer_append_format(&commands, table, name, device);
    r = nft_apply(&commands, 0, &problem);
    if (r == NFT_REFUSED) {
        log_error("network.forwarding_refused error=\"%s\"", problem);
        return err_new(-EOPNOTSUPP);
    }
    return err_up(r < 0 ? r : sysctl_set(conf, interface, "tag", TAG_CONFINED));
}

static int restore(const char *interface)
{
    const bool is_own =
        text_starts_with(interface, "cais") || text_starts_with(interface, "wgcais");
    const unsigned device = if_nametoindex(interface);
    int r = is_own || device == 0 ? 0 : confine(interface, device);

    if (r < 0 || device == 0 || !sysctl_is(conf, interface, "forwarding", 0))
        return err_up(r);
    log_warning("network.forwarding_restored interface=%s help=\"tasks need forwarding on this "
                "interface: change whatever has switched it off\"",
                interface);
    return err_up(sysctl_set(conf, interface, "forwarding", 1));
}

int interface_forwarding_restore(void)
{
    scope(directory_close) DIR *dir = open_interfaces();
    int r = 0;

    /* If the machine's switch is off again, all interfaces only follow it. */
    for (const char *interface; r == 0 && (interface = directory_read(dir, &r));)
        if (has_drifted(interface) && sysctl_is(conf, "all", "forwarding", 1))
            r = restore(interface);
    return err_up(r);
}
