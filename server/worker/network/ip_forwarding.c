#include "server/worker/network/ip_forwarding.h"

#include <errno.h>
#include <linux/netfilter.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/worker/network/nft.h"
#include "server/worker/network/public/sysctl.h"

#define TABLE "cais_forwarding"

/* The families whose forwarding a worker has switched on are recorded in net.ipv4.conf.lo.tag, a
 * number that the kernel stores for programs. Like the switch, and unlike a file, it belongs to the
 * network namespace, and is gone after a boot. */
enum { TAG_FIRST = 4510, IPV4 = 1, IPV6 = 2 };

/* %1$s is the family. Docker, Podman and libvirt may start later, and all use bridges. */
static const char removal[] = "table %1$s " TABLE "\ndelete table %1$s " TABLE "\n";
static const char table[] = "table %1$s " TABLE " {\n"
                            "  chain through_machine {\n"
                            "    type filter hook forward priority 0\n"
                            "    meta iifkind \"bridge\" accept\n"
                            "    meta oifkind \"bridge\" accept\n"
                            "    iifname \"wgcais*\" accept\n"
                            "    oifname \"wgcais*\" accept\n"
                            "    ct status dnat accept\n"
                            "    drop\n"
                            "  }\n"
                            "}\n";

static int confined_families(void)
{
    for (int families = IPV4; families <= (IPV4 | IPV6); families++)
        if (sysctl_is("ipv4/conf", "lo", "tag", TAG_FIRST + families))
            return families;
    return 0;
}

static int families_without_table(void)
{
    int families = confined_families();

    if (families & IPV4 && nft_has_table(NFPROTO_IPV4, TABLE))
        families &= ~IPV4;
    if (families & IPV6 && nft_has_table(NFPROTO_IPV6, TABLE))
        families &= ~IPV6;
    return families;
}

static int set_tables(int families, bool are_wanted)
{
    scope(buffer_fini) struct buffer commands = {0};
    scope(text_free) char *problem = NULL;
    int r;

    for (int family = IPV4; family <= IPV6; family <<= 1) {
        if (families & family)
            buffer_append_format(&commands, removal, family == IPV6 ? "ip6" : "ip");
        if (families & family && are_wanted)
            buffer_append_format(&commands, table, family == IPV6 ? "ip6" : "ip");
    }
    r = families ? nft_apply(&commands, 0, &problem) : 0;
    if (r != NFT_REFUSED)
        return err_up(r);
    log_error("network.forwarding_refused error=\"%s\"", problem);
    return err_new(-EOPNOTSUPP);
}

int ip_forwarding_enable(bool is_ipv6)
{
    const char *group = is_ipv6 ? "ipv6/conf" : "ipv4/conf";
    const int family = is_ipv6 ? IPV6 : IPV4;

    if (sysctl_is(group, "all", "forwarding", 1))
        return 0;
    return err_up(set_tables(family, true)
        ?: sysctl_set("ipv4/conf", "lo", "tag", TAG_FIRST + (confined_families() | family))
        ?: sysctl_set(group, "all", "forwarding", 1));
}

bool ip_forwarding_is_confined(void)
{
    return confined_families() != 0;
}

bool ip_forwarding_lacks_table(void)
{
    return families_without_table() != 0;
}

int ip_forwarding_restore(void)
{
    return err_up(set_tables(families_without_table(), true));
}

int ip_forwarding_release(void)
{
    const int families = confined_families();

    return families ? err_up(set_tables(families, false) ?: sysctl_set("ipv4/conf", "lo", "tag", 0))
                    : 0;
}
