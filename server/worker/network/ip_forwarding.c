#include "server/worker/network/ip_forwarding.h"

#include <errno.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/worker/network/nft.h"
#include "server/worker/network/public/sysctl.h"

/* %1$s is the family. Docker, Podman and libvirt may start later, and all use bridges. */
static const char table[] = "table %1$s cais_forwarding\n"
                            "delete table %1$s cais_forwarding\n"
                            "table %1$s cais_forwarding {\n"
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

int ip_forwarding_enable(bool is_ipv6)
{
    const char *group = is_ipv6 ? "ipv6/conf" : "ipv4/conf";
    scope(buffer_fini) struct buffer commands = {0};
    scope(text_free) char *problem = NULL;
    int r;

    if (sysctl_is(group, "all", "forwarding", 1))
        return 0;
    buffer_append_format(&commands, table, is_ipv6 ? "ip6" : "ip");
    r = nft_apply(&commands, 0, &problem);
    if (r == NFT_REFUSED) {
        log_error("network.forwarding_refused error=\"%s\"", problem);
        return err_new(-EOPNOTSUPP);
    }
    return err_up(r < 0 ? r : sysctl_set(group, "all", "forwarding", 1));
}
