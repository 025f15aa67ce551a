#include "server/cli/logs/task_files.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/scope.h"
#include "server/model/arn/arn.h"
#include "storage/files/directory.h"

char *task_files_lab_dir(void)
{
    const char *own = getenv("CAIS_LAB_DIR");
    const char *state = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");

    if (own && *own)
        return mem_string(own);
    if (state && *state == '/')
        return mem_format("%s/cais/lab", state);
    if (home && *home == '/')
        return mem_format("%s/.local/state/cais/lab", home);
    return NULL;
}

int task_files_each(const char *worker_dir, void (*each)(void *context, const char *path),
                    void *context)
{
    scope(text_free) char *path = mem_format("%s/tasks", worker_dir);
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(path, &dir);

    for (const char *entry; (entry = directory_read(dir, &r));) {
        scope(text_free) char *task = mem_format("%s/%s", path, entry);

        if (id_is_valid(entry))
            each(context, task);
    }
    return err_up(r);
}

pid_t task_files_supervisor(const char *path)
{
    scope(text_free) char *file = mem_format("%s/lock", path);
    struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    int r;

    if (fd < 0)
        return 0;
    r = fcntl(fd, F_GETLK, &lock);
    close(fd);
    return r == 0 && lock.l_type != F_UNLCK ? lock.l_pid : 0;
}
