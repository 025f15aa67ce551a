#include "server/worker/images/image_paths.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"

enum {
    PATHS_MAX_BYTES = 256 << 20,
    NODE_BYTES = 100, /* Memory overhead per path. */
};

struct path {
    bool implied;
    char text[];
};

bool image_path_clean(const char *path, char out[PATH_MAX])
{
    size_t len = 0;

    while (*(path += strspn(path, "/"))) {
        size_t part = strcspn(path, "/");

        if (part == 2 && text_starts_with(path, ".."))
            return false;
        if (len + part + 2 > PATH_MAX)
            return false;
        if (part != 1 || *path != '.') {
            if (len)
                out[len++] = '/';
            memcpy(out + len, path, part);
            len += part;
        }
        path += part;
    }
    out[len] = '\0';
    return true;
}

static int compare(const void *a, const void *b)
{
    return strcmp(((const struct path *)a)->text, ((const struct path *)b)->text);
}

static struct path *new_path(const char *text, size_t len, bool implied)
{
    struct path *path = mem_zeroed(1, sizeof *path + len + 1);

    path->implied = implied;
    memcpy(path->text, text, len);
    return path;
}

static struct path *find(const struct image_paths *paths, const struct path *wanted)
{
    void *const *node = tfind(wanted, &paths->tree, compare);

    return node ? *node : NULL;
}

bool image_paths_contain(const struct image_paths *paths, const char *path)
{
    struct path *wanted = new_path(path, strlen(path), false);
    bool found = find(paths, wanted) != NULL;

    free(wanted);
    return found;
}

/* Return true if the path is new. */
static bool add(struct image_paths *paths, const char *text, size_t len, bool implied)
{
    struct path *path = new_path(text, len, implied), *found = find(paths, path);

    if (found) {
        found->implied &= implied;
        free(path);
        return false;
    }
    mem_must_have(tsearch(path, &paths->tree, compare));
    paths->bytes += len + NODE_BYTES;
    return true;
}

bool image_paths_add(struct image_paths *paths, const char *path, bool implied)
{
    size_t len = strlen(path);

    while (len && add(paths, path, len, implied)) {
        while (len && path[len - 1] != '/')
            len--;
        len -= len > 0; /* Drop the slash. */
        implied = true;
    }
    return paths->bytes <= PATHS_MAX_BYTES;
}

struct walk {
    void (*each)(void *context, const char *path, bool implied);
    void *context;
};

static void visit(const void *node, VISIT when, void *closure)
{
    const struct path *path = *(void *const *)node;
    const struct walk *walk = closure;

    if (when == postorder || when == leaf) /* twalk() visits inner nodes three times. */
        walk->each(walk->context, path->text, path->implied);
}

void image_paths_each(const struct image_paths *paths,
                      void (*each)(void *context, const char *path, bool implied), void *context)
{
    struct walk walk = {each, context};

    twalk_r(paths->tree, visit, &walk);
}

void image_paths_fini(struct image_paths *paths)
{
    tdestroy(paths->tree, free);
    *paths = (struct image_paths){0};
}
