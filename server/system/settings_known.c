/* The names of all settings. All programs share one file and one environment. */
#include <ctype.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/suggest.h"
#include "server/base/text.h"
#include "server/system/flags.h"
#include "server/system/settings.h"

/* The other settings of the operator commands are also flags of the manager or the worker. */
static const struct flag operator_flags[] = {
    {.name = "authority"},
    {.name = "endpoint"},
    {.name = "profile"},
    {0},
};
FLAGS_ARE_SETTINGS(operator_flags, NULL);

/* The linker defines the bounds of the section that FLAGS_ARE_SETTINGS() fills. */
extern const struct settings_table *const tables_begin[] __asm__("__start_settings");
extern const struct settings_table *const tables_end[] __asm__("__stop_settings");

/* Other CAIS_* variables, used by tasks, the lab and the project's tests. */
static const char *const variables[] = {
    "CAIS_BROWSER_TOOLS",
    SETTINGS_BY_SETUP,
    "CAIS_CLOCK_AHEAD_S",
    "CAIS_CONTAINER",
    "CAIS_HISTORIES",
    "CAIS_INJECT",
    "CAIS_INJECT_ON",
    "CAIS_INJECT_TOLD",
    "CAIS_INJECT_UNDER",
    "CAIS_INJECT_WHEN",
    "CAIS_JAVASCRIPT",
    "CAIS_KILL_ROUNDS",
    "CAIS_LAB_DIR",
    "CAIS_LAB_KEEPS_IDLE",
    "CAIS_LAB_KEEP_LOGS",
    "CAIS_LAB_MEMBER",
    "CAIS_LAB_WEED",
    "CAIS_LOGS",
    "CAIS_MEMBER",
    "CAIS_MEMBER_HOSTS",
    "CAIS_MODE",
    "CAIS_NEW_PYTHON",
    "CAIS_PATIENCE",
    "CAIS_PROXY_IS_EXPORTED",
    "CAIS_RECORD_TO",
    "CAIS_RECORD_UNDER",
    "CAIS_REQUESTS",
    "CAIS_REQUESTS_OF",
    "CAIS_REQUESTS_PAGES",
    "CAIS_REQUESTS_TRANSCRIPT",
    "CAIS_REQUESTS_TOLD",
    "CAIS_SEAWEEDFS",
    "CAIS_SEED",
    "CAIS_SERVICE",
    "CAIS_SIM_BUILD",
    "CAIS_TASK_ARN",
    "CAIS_TASK_ID",
    "CAIS_TERRAFORM",
    "CAIS_USER",
    "CAIS_VM_ALONE",
    NULL,
};

bool settings_is_known(const char *name, const char *role)
{
    for (const struct settings_table *const *table = tables_begin; table < tables_end; table++)
        if ((!role || !(*table)->role || strcmp((*table)->role, role) == 0) &&
            flags_find((*table)->flags, name))
            return true;
    return false;
}

const char *settings_nearest(const char *name)
{
    const char **names = NULL, *nearest;
    size_t count = 0;

    for (const struct settings_table *const *table = tables_begin; table < tables_end; table++)
        for (const struct flag *flag = (*table)->flags; flag->name; flag++) {
            names = mem_resize(names, count + 1, sizeof *names);
            names[count++] = flag->is_hidden ? NULL : flag->name;
        }
    nearest = suggest_nearest(name + strspn(name, "-"), names, count);
    free(names);
    return nearest;
}

char *settings_variable(const char *name)
{
    char *variable = mem_format("CAIS_%s", name);

    for (char *c = variable; *c; c++)
        *c = *c == '-' ? '_' : (char)toupper((unsigned char)*c);
    return variable;
}

bool settings_is_known_variable(const char *variable)
{
    for (const struct settings_table *const *table = tables_begin; table < tables_end; table++)
        for (const struct flag *flag = (*table)->flags; flag->name; flag++) {
            scope(text_free) char *known = settings_variable(flag->name);

            if (strcmp(known, variable) == 0)
                return true;
        }
    return text_in_list(variable, variables);
}
