/* Workers in different pid namespaces may try the same control group at the same moment. */
#include "server/worker/runtime/cgroup.h"
#include "tests/unit/cases.h"

int __real_rmdir(const char *path);
int __wrap_rmdir(const char *path);

static bool has_rival;

int __wrap_rmdir(const char *path)
{
    if (has_rival)
        __real_rmdir(path);
    return __real_rmdir(path);
}

static bool finds_base(void)
{
    struct cgroup_base base;
    int r = cgroup_base_find(&base, true);

    cgroup_base_fini(&base);
    return r == 0;
}

TEST(a_trial_group_that_another_worker_removes_is_no_failure, .only_if = finds_base)
{
    has_rival = true;
    ck_assert(finds_base());
}
