#include "server/migrations/state/agent_version.h"

#include <stddef.h>

#include "server/base/number.h"

/* Return MAJOR.MINOR as one number, or 0 if the version does not start with them. */
static uint64_t rank_of(const char *version)
{
    uint64_t major, minor;
    const char *rest = version ? number_scan(version, 0, UINT32_MAX, &major) : NULL;

    if (!rest || *rest != '.' || !number_scan(rest + 1, 0, UINT32_MAX, &minor))
        return 0;
    return major << 32 | minor;
}

bool version_is_before(const char *version, const char *release)
{
    return rank_of(version) != 0 && rank_of(version) < rank_of(release);
}

bool agent_is_stateful(const char *version)
{
    return rank_of(version) >= rank_of(AGENT_STATEFUL_RELEASE);
}

bool agent_archives(const char *version)
{
    return rank_of(version) >= rank_of(AGENT_ARCHIVE_RELEASE);
}

bool agent_pools_volumes(const char *version)
{
    return rank_of(version) >= rank_of(AGENT_POOL_RELEASE);
}

bool agent_tries_tunnels(const char *version)
{
    return rank_of(version) >= rank_of("0.5.0");
}
