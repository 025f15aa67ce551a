#include "server/system/program_path.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/scope.h"

char *program_path(const char *name)
{
    const char *path = getenv("PATH");
    scope(text_free) char *dirs =
        mem_format("%s:/usr/sbin:/usr/local/sbin", path ? path : "/usr/bin");
    char *rest = dirs;

    for (const char *dir; (dir = strsep(&rest, ":"));) {
        scope(text_free) char *file = mem_format("%s/%s", dir, name);

        if (*dir == '/' && access(file, X_OK) == 0)
            return steal(file);
    }
    return NULL;
}
