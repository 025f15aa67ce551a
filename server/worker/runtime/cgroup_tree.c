#include "server/worker/runtime/cgroup_tree.h"

#include <errno.h>
#include <mntent.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/runtime/cgroup.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { DEPTH_MAX = 32 }; /* Containers may create groups within their own. */

struct walk {
    /* Called for each group after its children. */
    void (*visit)(struct walk *walk, const char *dir);
    size_t killed;
    uint64_t oom_kills;
    int r;
};

static void visit_below(struct walk *walk, const char *dir, int depth)
{
    scope(directory_close) DIR *entries = opendir(dir);
    struct dirent *entry;

    while (entries && depth > 0 && (entry = readdir(entries))) {
        scope(text_free) char *inner = NULL;

        if (entry->d_type != DT_DIR || entry->d_name[0] == '.')
            continue;
        inner = mem_format("%s/%s", dir, entry->d_name);
        visit_below(walk, inner, depth - 1);
    }
    if (entries)
        walk->visit(walk, dir);
}

/* Reject "" and "/", which name the root group with every process on the host. */
static bool is_task_path(const char *path)
{
    return path[0] == '/' && path[strspn(path, "/")] != '\0';
}

static void visit_all(struct walk *walk, const char *path)
{
    scope(file_fclose) FILE *mounts = NULL;
    struct mntent *mount;

    if (!is_task_path(path))
        return;
    mounts = setmntent("/proc/self/mounts", "re");
    while (mounts && (mount = getmntent(mounts))) {
        scope(text_free) char *dir = mem_format("%s%s", mount->mnt_dir, path);

        if (!strcmp(mount->mnt_type, "cgroup") || !strcmp(mount->mnt_type, "cgroup2"))
            visit_below(walk, dir, DEPTH_MAX);
    }
}

static void kill_in(struct walk *walk, const char *dir)
{
    walk->killed += cgroup_kill(dir);
}

size_t cgroup_tree_kill(const char *path)
{
    struct walk walk = {.visit = kill_in};

    visit_all(&walk, path);
    return walk.killed;
}

static void count_oom_kills(struct walk *walk, const char *dir)
{
    walk->oom_kills += cgroup_oom_kills(dir);
}

uint64_t cgroup_tree_oom_kills(const char *path)
{
    struct walk walk = {.visit = count_oom_kills};

    visit_all(&walk, path);
    return walk.oom_kills;
}

static void remove_dir(struct walk *walk, const char *dir)
{
    int r = cgroup_remove(dir);

    if (r < 0)
        walk->r = r;
}

int cgroup_tree_remove(const char *path)
{
    struct walk walk = {.visit = remove_dir};

    visit_all(&walk, path);
    return err_up(walk.r);
}
