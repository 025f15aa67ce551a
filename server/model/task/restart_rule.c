#include "server/model/task/restart_rule.h"

#include <string.h>

#include "server/base/number.h"
#include "server/base/text.h"

struct restart_rule restart_rule_parse(const char *text)
{
    static const char *const names[] = {
        [RESTART_ON_FAILURE] = "on-failure", [RESTART_ALWAYS] = "always"};

    if (text_equals(text, "no"))
        return (struct restart_rule){.when = RESTART_NEVER};
    for (enum restart_when when = RESTART_ON_FAILURE; text && when <= RESTART_ALWAYS; when++) {
        const char *rest = text_starts_with(text, names[when]) ? text + strlen(names[when]) : NULL;
        uint32_t max = 0;

        if (rest && (!*rest || (*rest == ':' && number_parse_u32(rest + 1, 0, INT32_MAX, &max))))
            return (struct restart_rule){when, max};
    }
    return (struct restart_rule){.when = RESTART_UNSET};
}

bool restart_rule_repeats(struct restart_rule rule, int exit_code, uint32_t restart_count)
{
    if (rule.max_restarts != 0 && restart_count >= rule.max_restarts)
        return false;
    return rule.when == RESTART_ALWAYS || (rule.when == RESTART_ON_FAILURE && exit_code != 0);
}
