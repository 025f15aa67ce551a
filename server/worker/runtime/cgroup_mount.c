#include "server/worker/runtime/cgroup_mount.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/file.h"

enum { LINE_BYTES = 4096 };

/* Whether a comma-separated list holds a word. */
static bool list_contains(const char *list, const char *word)
{
    size_t len = strlen(word);

    for (const char *at = list; at; at = strchr(at, ',')) {
        at += *at == ',';
        if (!strncmp(at, word, len) && (at[len] == ',' || at[len] == '\0'))
            return true;
    }
    return false;
}

/* Return this process's group: PATH from the line "N:CONTROLLERS:PATH" in /proc/self/cgroup, or
 * NULL. `controller` is "" for v2. The caller frees the result. */
static char *own_group(const char *controller)
{
    scope(file_fclose) FILE *file = fopen("/proc/self/cgroup", "re");
    char line[LINE_BYTES];

    while (file && fgets(line, sizeof line, file)) {
        char *list = strchr(line, ':');
        char *path = list ? strchr(list + 1, ':') : NULL;

        if (!path || path[1] != '/')
            continue;
        *path++ = '\0';
        path[strcspn(path, "\n")] = '\0';
        if (*controller ? list_contains(list + 1, controller) : list[1] == '\0')
            return mem_string(path);
    }
    return NULL;
}

/* The fields of a line of /proc/self/mountinfo: "36 35 98:0 ROOT POINT OPTIONS ... - TYPE SOURCE
 * SUPER". */
struct mount {
    char *root, *point, *type, *super;
};

static bool mount_parse(char *line, struct mount *out)
{
    char *rest = strstr(line, " - ");
    char *save = NULL, *field;

    if (!rest)
        return false;
    *rest = '\0';
    field = strtok_r(line, " ", &save);
    for (int i = 1; field && i < 4; i++)
        field = strtok_r(NULL, " ", &save);
    out->root = field;
    out->point = strtok_r(NULL, " ", &save);
    out->type = strtok_r(rest + 3, " \n", &save);
    strtok_r(NULL, " \n", &save);
    out->super = strtok_r(NULL, " \n", &save);
    return out->root && out->point && out->type && out->super;
}

int cgroup_mount_find(const char *controller, char **out_point, char **out_own)
{
    scope(file_fclose) FILE *file = fopen("/proc/self/mountinfo", "re");
    scope(text_free) char *group = own_group(controller);
    char line[LINE_BYTES];

    while (file && group && fgets(line, sizeof line, file)) {
        struct mount mount;
        const char *below = group;

        if (!mount_parse(line, &mount))
            continue;
        if (*controller ? strcmp(mount.type, "cgroup") || !list_contains(mount.super, controller)
                        : strcmp(mount.type, "cgroup2"))
            continue;
        if (text_starts_with(group, mount.root) && strchr("/", group[strlen(mount.root)]))
            below += strlen(mount.root);
        *out_point = mem_string(mount.point);
        *out_own = mem_format("%s%s", mount.point, strcmp(below, "/") ? below : "");
        return 0;
    }
    return err_new(-ENOENT);
}
