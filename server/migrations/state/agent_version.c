#include "server/migrations/state/agent_version.h"

#include <stddef.h>

#include "server/base/number.h"

enum { STATEFUL_MINOR = 3, ARCHIVE_MINOR = 4, POOL_MINOR = 4 };

static bool is_from(const char *version, uint64_t first_minor)
{
    uint64_t major, minor;
    const char *rest = version ? number_scan(version, 0, UINT32_MAX, &major) : NULL;

    if (!rest || *rest != '.' || !number_scan(rest + 1, 0, UINT32_MAX, &minor))
        return false;
    return major > 0 || minor >= first_minor;
}

bool agent_is_stateful(const char *version)
{
    return is_from(version, STATEFUL_MINOR);
}

bool agent_archives(const char *version)
{
    return is_from(version, ARCHIVE_MINOR);
}

bool agent_pools_volumes(const char *version)
{
    return is_from(version, POOL_MINOR);
}
