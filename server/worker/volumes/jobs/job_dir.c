#include "server/worker/volumes/jobs/job_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

char *job_dir_path(const char *home, uint64_t job_id)
{
    return mem_format("%s/volumes/.jobs/%" PRIu64, home, job_id);
}

int job_dir_lock(const char *path, int *out_fd)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return err_new(-errno);
    if (flock(fd, LOCK_EX | LOCK_NB) < 0)
        return errno == EWOULDBLOCK ? JOB_DIR_HELD : err_new(-errno);
    *out_fd = fd;
    fd = -1;
    return 0;
}

static int visit_home(const char *home, job_dir_visitor *each, void *context)
{
    scope(text_free) char *path = mem_format("%s/volumes/.jobs", home);
    scope(directory_close) DIR *jobs = NULL;
    int r = directory_open(path, &jobs);
    uint64_t id;

    for (const char *name; (name = directory_read(jobs, &r));) {
        scope(text_free) char *job_path = mem_format("%s/%s", path, name);

        if (number_parse(name, 0, UINT64_MAX, &id))
            each(context, id, job_path);
    }
    return err_up(r);
}

int job_dir_each(const char *dir, job_dir_visitor *each, void *context)
{
    scope(text_free) char *encrypted = volume_home(dir, true);
    int r = visit_home(dir, each, context);

    return err_up(r < 0 ? r : visit_home(encrypted, each, context));
}
