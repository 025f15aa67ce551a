#include "server/worker/images/image_xattrs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/images/overlay.h"
#include "server/worker/supervisor/root.h"
#include "storage/files/file.h"

enum { IMPLIED_MODE = 0755 };

void image_marks_add(FILE *marks, enum image_mark mark, const char *path)
{
    fprintf(marks, "%c%s", mark, path);
    fputc('\0', marks);
}

/* Read the next mark into *line: its type, then the path. */
static bool read_mark(FILE *marks, char **line, size_t *size)
{
    return getdelim(line, size, '\0', marks) > 1;
}

static int apply(const char *root, char mark, const char *path)
{
    scope(file_close) int fd = root_open(root, path, O_RDONLY | O_DIRECTORY);

    if (fd < 0) /* The path may not be a directory in this layer. */
        return fd == -ENOENT || fd == -ENOTDIR ? 0 : err_new(fd);
    return err_up(mark == IMAGE_MARK_OPAQUE ? overlay_mark_opaque(fd) : overlay_mark_copied(fd));
}

int image_marks_apply(FILE *marks, const char *root)
{
    scope(text_free) char *line = NULL;
    size_t size = 0;
    int r = 0;

    rewind(marks);
    while (r == 0 && read_mark(marks, &line, &size))
        if (*line != IMAGE_MARK_IMPLIED)
            r = apply(root, *line, line + 1);
    return err_up(r);
}

/* Return whether the directory has a non-default mode or owner in the highest layer that contains
 * it. If it is implied there too, the lower layers were already checked for that layer. */
static bool differs(const char *path, char *const *below, size_t count)
{
    for (size_t i = count; i-- > 0;) {
        scope(file_close) int fd = root_open(below[i], path, O_PATH | O_DIRECTORY | O_NOFOLLOW);
        struct stat st;

        if (fd >= 0 && fstat(fd, &st) == 0)
            return (st.st_mode & 07777) != IMPLIED_MODE || st.st_uid != 0 || st.st_gid != 0;
    }
    return false;
}

bool image_marks_need_lower(FILE *marks, char *const *below, size_t count)
{
    scope(text_free) char *line = NULL;
    bool needs_lower = false;
    size_t size = 0;

    rewind(marks);
    while (!needs_lower && read_mark(marks, &line, &size))
        needs_lower = *line == IMAGE_MARK_IMPLIED && differs(line + 1, below, count);
    return needs_lower;
}
