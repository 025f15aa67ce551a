#include "server/base/descriptors.h"

#include <sys/resource.h>

enum { USUAL = 1024 };

void descriptors_set(uint64_t most)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
        return;
    limit.rlim_cur = most < limit.rlim_max ? most : limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

void descriptors_raise(void)
{
    descriptors_set(RLIM_INFINITY);
}

void descriptors_lower(void)
{
    descriptors_set(USUAL);
}
