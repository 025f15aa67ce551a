#include "server/model/task/service_connect.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/scope.h"

/* HAProxy queries SRV records if a name starts with an underscore. */
char *connect_targets_name(uint64_t registry_seq, uint8_t share)
{
    return mem_format("_%" PRIx64 "-%x." CONNECT_DOMAIN, registry_seq, share);
}

bool connect_targets_parse(const char *name, uint64_t *out_registry_seq, uint8_t *out_share)
{
    scope(text_free) char *written = NULL;
    uint64_t registry_seq;
    uint8_t share;
    char *end;

    if (*name != '_')
        return false;
    registry_seq = strtoull(name + 1, &end, 16);
    share = *end == '-' ? (uint8_t)strtoul(end + 1, NULL, 16) : 0;
    written = connect_targets_name(registry_seq, share);
    if (strcasecmp(name, written) != 0)
        return false;
    *out_registry_seq = registry_seq;
    *out_share = share;
    return true;
}
