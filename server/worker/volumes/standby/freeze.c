#include "server/worker/volumes/standby/freeze.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/worker/runtime/cgroup_mount.h"
#include "server/worker/volumes/sync/local_users.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define FROZEN "%s/frozen" /* Its links are named PID.SINCE.INDEX. */

/* A thread that takes longer is in a system call, and stops before it can act on the result. */
enum { SETTLE_MS = 20 };

/* cgroup v2 comes first: under v1, an OCI runtime refuses to start a process in a frozen group. */
static const struct freezer {
    const char *controller;
    const char *control, *frozen, *thawed;
    const char *request; /* Reads 1 if the group itself was told to freeze. */
    const char *status, *settled;
} freezers[] = {
    {"", "cgroup.freeze", "1", "0", "cgroup.freeze", "cgroup.events", "frozen 1"},
    {"freezer", "freezer.state", "FROZEN", "THAWED", "freezer.self_freezing", "freezer.state",
     "FROZEN"},
};

enum { FREEZERS = sizeof freezers / sizeof *freezers };

struct user {
    char *group;
    const struct freezer *freezer;
    char *link; /* NULL unless this process has frozen it. */
};

struct users {
    char *mounts[FREEZERS]; /* NULL: not mounted. */
    struct user *items;
    size_t count;
    bool has_unfrozen;
};

static bool file_has(const char *group, const char *name, const char *expected)
{
    scope(text_free) char *path = mem_format("%s/%s", group, name);
    char text[128];

    return file_read_text(path, text, sizeof text) >= 0 && strstr(text, expected);
}

/* ---- finding the groups */

/* Return whether the group exists. Takes ownership of `group`. */
static bool add_group(struct users *users, const struct freezer *freezer, char *group)
{
    scope(text_free) char *owned = group;

    if (!file_has(group, freezer->control, ""))
        return false;
    for (size_t i = 0; i < users->count; i++)
        if (strcmp(users->items[i].group, group) == 0)
            return true;
    users->items = mem_grow(users->items, users->count, sizeof *users->items);
    users->items[users->count++] = (struct user){steal(owned), freezer, NULL};
    return true;
}

/* A task in containers has no process as long as it has no group. */
static void add_user(void *context, const Supervise__Spec *spec)
{
    struct users *users = context;

    if (!*spec->cgroup_path) {
        users->has_unfrozen |=
            spec->n_cgroups == 0 || !add_group(users, freezers, mem_string(spec->cgroups[0]));
        return;
    }
    for (size_t i = 0; i < FREEZERS; i++)
        if (users->mounts[i] &&
            add_group(users, &freezers[i], mem_format("%s%s", users->mounts[i], spec->cgroup_path)))
            return;
    users->has_unfrozen |= !users->mounts[0] && !users->mounts[1];
}

static void find_users(struct users *users, const char *dir, char *const *names, size_t count)
{
    if (!volume_each_user(dir, names, count, add_user, users))
        users->has_unfrozen = true;
}

/* ---- freezing and thawing */

static bool freeze(struct user *user, const char *link)
{
    scope(text_free) char *control = mem_format("%s/%s", user->group, user->freezer->control);

    if (file_has(user->group, user->freezer->request, "1"))
        return true;
    if (symlink(control, link) < 0)
        return false;
    user->link = mem_string(link);
    return file_write_setting(control, user->freezer->frozen) == 0;
}

static void freeze_all(struct users *users, const char *dir, uint64_t since_ms)
{
    scope(text_free) char *links = mem_format(FROZEN, dir);

    (void)mkdir(links, 0700);
    for (size_t i = 0; i < users->count; i++) {
        scope(text_free) char *link =
            mem_format("%s/%d.%" PRIu64 ".%zu", links, (int)getpid(), since_ms, i);

        users->has_unfrozen |= !freeze(&users->items[i], link);
    }
    for (size_t i = 0; i < users->count; i++) {
        const struct user *user = &users->items[i];

        while (!file_has(user->group, user->freezer->status, user->freezer->settled) &&
               clock_steady_ms() - since_ms < SETTLE_MS)
            poll(NULL, 0, 1);
    }
}

static void thaw(const char *link)
{
    char control[PATH_MAX] = "";
    int r = 0;

    if (readlink(link, control, sizeof control - 1) < 0)
        return;
    for (size_t i = 0; i < FREEZERS; i++)
        if (text_ends_with(control, freezers[i].control))
            r = file_write_setting(control, freezers[i].thawed);
    if (r == 0 || access(control, F_OK) < 0)
        (void)unlink(link);
}

char *freeze_during(const char *dir, char *const *names, size_t count,
                    char *(*run)(const void *context), const void *context, bool *out_was_still)
{
    struct users users = {0};
    sigset_t term, before;
    uint64_t since_ms;
    size_t known_count;
    char *problem;

    for (size_t i = 0; i < FREEZERS; i++) {
        scope(text_free) char *own = NULL;

        (void)cgroup_mount_find(freezers[i].controller, &users.mounts[i], &own);
    }
    freeze_sweep(dir);
    find_users(&users, dir, names, count);
    known_count = users.count;

    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    sigprocmask(SIG_BLOCK, &term, &before);
    since_ms = clock_steady_ms();
    freeze_all(&users, dir, since_ms);
    problem = run(context);
    users.has_unfrozen |= clock_steady_ms() - since_ms >= FREEZE_MAX_MS;
    for (size_t i = 0; i < users.count; i++)
        if (users.items[i].link)
            thaw(users.items[i].link);
    sigprocmask(SIG_SETMASK, &before, NULL);

    find_users(&users, dir, names, count); /* A task may have started meanwhile. */
    *out_was_still = !users.has_unfrozen && users.count == known_count;
    for (size_t i = 0; i < users.count; i++) {
        free(users.items[i].group);
        free(users.items[i].link);
    }
    for (size_t i = 0; i < FREEZERS; i++)
        free(users.mounts[i]);
    free(users.items);
    return problem;
}

static bool is_abandoned(const char *name)
{
    uint64_t pid;
    const char *rest = number_scan(name, 1, INT_MAX, &pid);

    return !rest || *rest != '.' || (kill((pid_t)pid, 0) < 0 && errno == ESRCH) ||
           clock_steady_ms() - number_prefix(rest + 1) >= FREEZE_MAX_MS;
}

void freeze_sweep(const char *dir)
{
    scope(text_free) char *path = mem_format(FROZEN, dir);
    scope(directory_close) DIR *links = opendir(path);

    for (const char *name; (name = directory_read(links, NULL));) {
        scope(text_free) char *link = mem_format("%s/%s", path, name);

        if (is_abandoned(name))
            thaw(link);
    }
}
