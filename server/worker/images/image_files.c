#include "server/worker/images/image_files.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/directory.h"

static bool is_below(const char *real_path, const char *directory)
{
    scope(text_free) char *real = realpath(directory, NULL);

    return real && text_starts_with(real_path, real) &&
           (!real[1] || strchr("/", real_path[strlen(real)]));
}

/* ---- the files of the worker and its tasks */

static bool is_workers(const struct image_store *store, const char *path)
{
    scope(text_free) char *real = realpath(path, NULL);
    scope(text_free) char *volumes = mem_format("%s/volumes", store->dir);
    scope(text_free) char *tasks = mem_format("%s/tasks", store->dir);

    return real && (is_below(real, store->path) || is_below(real, volumes) ||
                    is_below(real, tasks) || is_below(real, "/proc"));
}

/* Links in such a layout could give it the blobs of any stored image. Each step is checked, because
 * a link that a task has made may lead out again, and may change. */
static bool leads_through_workers(const struct image_store *store, const char *path)
{
    for (const char *end = path; *end;) {
        scope(text_free) char *prefix = NULL;

        end = strchrnul(end + 1, '/');
        prefix = mem_format("%.*s", (int)(end - path), path);
        if (is_workers(store, prefix))
            return true;
    }
    return false;
}

/* ---- public files */

/* Links are followed. If nothing is at `path`, its nearest ancestor decides. */
static bool is_public(const char *path)
{
    scope(text_free) char *real = task_dir_nearest(path);

    for (struct stat file; *real; *strrchr(real, '/') = '\0')
        if (stat(real, &file) < 0 || !(file.st_mode & (S_ISDIR(file.st_mode) ? S_IXOTH : S_IROTH)))
            return false;
    return true;
}

/* Check `directory`/`name`, and what it contains down to `depth` levels. */
static bool is_public_tree(const char *directory, const char *name, unsigned depth)
{
    scope(text_free) char *path = mem_format("%s/%s", directory, name);
    scope(directory_close) DIR *listing = NULL;
    int r = 0;

    if (!is_public(path))
        return false;
    listing = depth > 0 ? opendir(path) : NULL;
    for (const char *entry; (entry = directory_read(listing, &r));)
        if (!is_public_tree(path, entry, depth - 1))
            return false;
    return r == 0;
}

bool image_file_is_public(const char *path)
{
    return is_public(path) && is_public_tree(path, "index.json", 0) &&
           is_public_tree(path, "blobs", 2); /* blobs/ALGORITHM/DIGEST */
}

/* ---- the setting */

static char *next_path(char **rest)
{
    char *word = strsep(rest, ",");

    return word ? word + strspn(word, " ") : NULL;
}

bool image_paths_are_valid(const char *setting)
{
    scope(text_free) char *list = mem_string(setting);
    char *rest = list;

    if (text_equals(setting, "all") || text_equals(setting, "none"))
        return true;
    for (const char *path; (path = next_path(&rest));)
        if (*path != '/' || strchr(path, ':'))
            return false;
    return true;
}

static bool is_allowed(const char *setting, const char *path)
{
    scope(text_free) char *list = mem_string(setting), *real = task_dir_nearest(path);
    char *rest = list;

    for (const char *allowed; (allowed = next_path(&rest));)
        if (*allowed == '/' && (text_equals(path, allowed) || is_below(real, allowed)))
            return true;
    return !*setting || text_equals(setting, "all");
}

char *image_file_refusal(const struct image_store *store, const char *path)
{
    if (leads_through_workers(store, path))
        return mem_format("%s is among the files of the worker or its tasks: copy it elsewhere",
                          path);
    if (is_allowed(store->settings->allowed_paths, path) || image_file_is_public(path))
        return NULL;
    return mem_format("not every user of the worker's machine may read %s: allow that with chmod, "
                      "or add the path to the worker's setting " IMAGE_PATHS_SETTING,
                      path);
}
