#include "server/worker/runtime/names.h"

#include <errno.h>
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/directory.h"

int names_read(const char *path, struct names *out)
{
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(path, &dir);

    for (const char *entry; (entry = directory_read(dir, &r));) {
        out->list = mem_resize(out->list, out->count + 1, sizeof *out->list);
        out->list[out->count++] = mem_string(entry);
    }
    return err_up(r);
}

void names_free(struct names names)
{
    for (size_t i = 0; i < names.count; i++)
        free(names.list[i]);
    free(names.list);
}
