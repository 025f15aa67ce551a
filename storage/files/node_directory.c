#include "storage/files/node_directory.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/directory.h"

static int make_one(const char *path, size_t len, mode_t mode)
{
    scope(text_free) char *prefix = mem_format("%.*s", (int)len, path);

    if (mkdir(prefix, mode) < 0)
        return errno == EEXIST ? 0 : err_new(-errno);
    return chmod(prefix, mode) < 0 ? err_new(-errno) : err_up(directory_sync_parent(prefix));
}

int node_directory_make(const char *path, mode_t mode)
{
    const char *at = path + strspn(path, "/");
    int r;

    do {
        const char *end = at + strcspn(at, "/");

        at = end + strspn(end, "/");
        r = make_one(path, (size_t)(end - path), *at ? 0755 : mode);
    } while (r == 0 && *at);
    return err_up(r);
}
