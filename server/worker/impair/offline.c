#include "server/worker/impair/offline.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

static char *marker_path(const char *dir)
{
    return mem_format("%s/offline", dir);
}

int offline_set(const char *dir, bool is_offline)
{
    scope(text_free) char *mark = marker_path(dir);
    scope(file_close) int fd = -1;

    if (!is_offline)
        return unlink(mark) < 0 && errno != ENOENT ? err_new(-errno) : 0;
    fd = open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd < 0 ? err_new(-errno) : 0;
}

bool offline_is_set(const char *dir)
{
    scope(text_free) char *mark = marker_path(dir);

    return access(mark, F_OK) == 0;
}

void offline_clear_below(const char *dir)
{
    scope(directory_close) DIR *stream = opendir(dir);

    for (const char *entry; (entry = directory_read(stream, NULL));) {
        scope(text_free) char *worker = mem_format("%s/%s", dir, entry);

        if (entry[0] != '.')
            offline_set(worker, false);
    }
}
