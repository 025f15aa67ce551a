#include "server/worker/images/image_whiteout.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/images/image_xattrs.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/directory.h"

#define PREFIX   ".wh."
#define OPAQUE   ".wh..wh..opq"
#define RESERVED ".wh..wh." /* Prefix of aufs's own files. */

static const char *last_part(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash ? slash + 1 : path;
}

enum image_whiteout image_whiteout_of(const char *path)
{
    const char *name = last_part(path);

    if (!text_starts_with(name, PREFIX))
        return IMAGE_WHITEOUT_NONE;
    if (!strcmp(name, OPAQUE))
        return IMAGE_WHITEOUT_ALL;
    if (text_starts_with(name, RESERVED))
        return IMAGE_WHITEOUT_OTHER;
    name += strlen(PREFIX);
    return *name && strcmp(name, ".") != 0 && strcmp(name, "..") != 0 ? IMAGE_WHITEOUT_NAME
                                                                      : IMAGE_WHITEOUT_INVALID;
}

/* Return the directory that contains the path; the root is "". The caller frees the result. */
static char *parent_of(const char *path)
{
    const char *name = last_part(path);

    return mem_format("%.*s", name > path ? (int)(name - path) - 1 : 0, path);
}

/* Return the path that the whiteout hides. The caller frees the result. */
static char *hidden_by(const char *path)
{
    const char *name = last_part(path);

    return mem_format("%.*s%s", (int)(name - path), path, name + strlen(PREFIX));
}

/* ---- flattened layers */

static int hide(const char *path, const struct image_paths *own);

static int hide_within(const char *path, const struct image_paths *own)
{
    scope(directory_close) DIR *stream = opendir(*path ? path : ".");
    int r = 0;

    if (!stream)
        return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
    for (const char *entry; r == 0 && (entry = directory_read(stream, &r));) {
        scope(text_free) char *inner = mem_format("%s%s%s", path, *path ? "/" : "", entry);

        r = hide(inner, own);
    }
    return r;
}

static int hide(const char *path, const struct image_paths *own)
{
    struct stat st;

    if (!image_paths_contain(own, path))
        return tree_remove(path);
    if (lstat(path, &st) < 0 || !S_ISDIR(st.st_mode))
        return 0;
    return hide_within(path, own);
}

int image_whiteout_remove(const char *path, const struct image_paths *own)
{
    bool all = image_whiteout_of(path) == IMAGE_WHITEOUT_ALL;
    scope(text_free) char *hidden = all ? parent_of(path) : hidden_by(path);

    return all ? hide_within(hidden, own) : hide(hidden, own);
}

/* ---- a layer on its own */

/* Hide `path` in lower layers. A file of this layer already does that; a directory needs a mark, or
 * the contents would be merged. */
static int hide_below(const char *path, const char *parent, FILE *marks)
{
    struct stat st;

    if (lstat(path, &st) == 0) {
        if (S_ISDIR(st.st_mode))
            image_marks_add(marks, IMAGE_MARK_OPAQUE, path);
        return 0;
    }
    if (errno != ENOENT)
        return errno == ENOTDIR ? 0 : -errno;
    if (mknod(path, S_IFCHR, 0) < 0)
        return -errno;
    if (*parent)
        image_marks_add(marks, IMAGE_MARK_WHITEOUTS, parent);
    return 0;
}

int image_whiteout_convert(const char *path, FILE *marks)
{
    scope(text_free) char *parent = parent_of(path), *hidden = hidden_by(path);

    if (image_whiteout_of(path) != IMAGE_WHITEOUT_ALL)
        return hide_below(hidden, parent, marks);
    if (!*parent) /* overlayfs cannot mark a root directory as opaque. */
        return -EOPNOTSUPP;
    image_marks_add(marks, IMAGE_MARK_OPAQUE, parent);
    return 0;
}
