#include "server/migrations/model/exit_codes.h"

#include <stdbool.h>

#include "server/base/mem.h"

static bool is_zero_interleaved(const int32_t *codes, size_t count)
{
    for (size_t i = 1; i < count; i += 2)
        if (codes[i] != 0)
            return false;
    return count > 1;
}

static void interleave_zeros(Ecs__ContainerRestartPolicy *policy)
{
    size_t count = policy->n_ignored_exit_codes;
    int32_t *codes = mem_new_array(int32_t, 2 * count);

    for (size_t i = 0; i < count; i++)
        codes[2 * i] = policy->ignored_exit_codes[i];
    free(policy->ignored_exit_codes);
    policy->ignored_exit_codes = codes;
    policy->n_ignored_exit_codes = 2 * count - 1;
}

void exit_codes_store(Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        Ecs__ContainerRestartPolicy *policy = spec->container_definitions[i]->restart_policy;

        if (policy && is_zero_interleaved(policy->ignored_exit_codes, policy->n_ignored_exit_codes))
            interleave_zeros(policy);
    }
}

size_t exit_codes_read(int32_t *codes, size_t count)
{
    if (!is_zero_interleaved(codes, count))
        return count;
    for (size_t i = 0; 2 * i < count; i++)
        codes[i] = codes[2 * i];
    return (count + 1) / 2;
}
