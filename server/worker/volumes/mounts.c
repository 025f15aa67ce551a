#include "server/worker/volumes/mounts.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "storage/files/file.h"

enum {
    LINKS_MAX = 40, /* The kernel's MAXSYMLINKS. */
    FIELDS = 5,     /* "36 35 98:0 ROOT POINT"; options follow, then "- TYPE SOURCE SUPER". */
};

struct mount {
    char *device; /* "98:0" */
    char *root;   /* The mounted directory within its file system; "" is its root. */
    char *point;  /* Mount point; "" is /. */
    char *type, *source;
    bool is_local; /* Not served by a network or a program, so reads cannot block forever. */
};

struct mounts {
    struct mount *items;
    size_t count;
};

/* ---- reading */

static bool is_octal(const char *text)
{
    return text[0] >= '0' && text[0] <= '3' && text[1] >= '0' && text[1] <= '7' && text[2] >= '0' &&
           text[2] <= '7';
}

/* Copy a path, decoding escapes such as "\040" and dropping a trailing slash. */
static char *copy_path(const char *from)
{
    char *path = mem_string(from), *to = path;

    while (*from)
        if (*from == '\\' && is_octal(from + 1)) {
            *to++ = (char)((from[1] - '0') * 64 + (from[2] - '0') * 8 + (from[3] - '0'));
            from += 4;
        } else {
            *to++ = *from++;
        }
    if (to > path && to[-1] == '/')
        to--;
    *to = '\0';
    return path;
}

static bool is_local(const char *device, const char *type)
{
    static const char *const types[] = {"tmpfs", "ramfs", "rootfs",  "overlay",
                                        "btrfs", "zfs",   "bcachefs"};
    bool local = !text_starts_with(device, "0:"); /* 0:N is not a block device. */

    for (size_t i = 0; i < sizeof types / sizeof *types && !local; i++)
        local = !strcmp(type, types[i]);
    return local;
}

static void read_line(struct mounts *mounts, char *line)
{
    char *rest = strstr(line, " - "), *save = NULL, *fields[FIELDS];
    const char *type, *source;

    if (!rest)
        return;
    *rest = '\0';
    type = strtok_r(rest + 3, " \n", &save);
    source = type ? strtok_r(NULL, " \n", &save) : NULL;
    for (int i = 0; i < FIELDS; i++) {
        fields[i] = strtok_r(i ? NULL : line, " ", &save);
        if (!fields[i] || !type)
            return;
    }
    mounts->items = mem_resize(mounts->items, mounts->count + 1, sizeof *mounts->items);
    mounts->items[mounts->count++] = (struct mount){
        .device = mem_string(fields[2]),
        .root = copy_path(fields[3]),
        .point = copy_path(fields[4]),
        .type = mem_string(type),
        .source = copy_path(source ? source : ""),
        .is_local = is_local(fields[2], type),
    };
}

struct mounts *mounts_read(const char *file)
{
    struct mounts *mounts = mem_new(struct mounts);
    scope(file_fclose) FILE *stream = fopen(file, "re");
    char *line = NULL;
    size_t capacity = 0;

    while (stream && getline(&line, &capacity, stream) > 0)
        read_line(mounts, line);
    free(line);
    return mounts;
}

void mounts_free(struct mounts *mounts)
{
    if (!mounts)
        return;
    for (size_t i = 0; i < mounts->count; i++) {
        free(mounts->items[i].device);
        free(mounts->items[i].root);
        free(mounts->items[i].point);
        free(mounts->items[i].type);
        free(mounts->items[i].source);
    }
    free(mounts->items);
    free(mounts);
}

/* ---- resolving a path */

static bool is_below(const char *path, const char *point)
{
    size_t len = strlen(point);

    return !strncmp(path, point, len) && (path[len] == '/' || path[len] == '\0');
}

/* Return the mount that a path is on. Of several at one mount point, the last is visible. */
static const struct mount *mount_of(const struct mounts *mounts, const char *path)
{
    const struct mount *found = NULL;

    for (size_t i = 0; i < mounts->count; i++) {
        const struct mount *mount = &mounts->items[i];

        if (is_below(path, mount->point) &&
            (!found || strlen(mount->point) >= strlen(found->point)))
            found = mount;
    }
    return found;
}

/* State of a path's resolution. */
struct walk {
    const struct mounts *mounts;
    char *at; /* "" is /. */
    unsigned links;
    struct locations *stored; /* Gets the links into the store that are followed. May be NULL. */
};

static bool may_access(const struct walk *walk, const char *path)
{
    const struct mount *mount = mount_of(walk->mounts, path);

    return mount && mount->is_local;
}

static void walk_along(struct walk *walk, const char *path);

static void walk_to(struct walk *walk, const char *name, size_t len)
{
    char target[PATH_MAX], *parent = strrchr(walk->at, '/'), *next;
    ssize_t n = -1;

    if (len == 1 && *name == '.')
        return;
    if (len == 2 && text_starts_with(name, "..")) {
        if (parent)
            *parent = '\0';
        return;
    }
    next = mem_format("%s/%.*s", walk->at, (int)len, name);
    if (walk->links < LINKS_MAX && may_access(walk, next))
        n = readlink(next, target, sizeof target - 1);
    if (n < 0) {
        free(walk->at);
        walk->at = next;
        return;
    }
    target[n] = '\0';
    if (walk->stored && text_starts_with(target, SNAPSHOT_STORE_LINK))
        locations_add(walk->stored, mem_format("%s/", next));
    free(next);
    walk->links++;
    walk_along(walk, target);
}

static void walk_along(struct walk *walk, const char *path)
{
    if (*path == '/')
        *walk->at = '\0';
    while (*(path += strspn(path, "/"))) {
        size_t len = strcspn(path, "/");

        walk_to(walk, path, len);
        path += len;
    }
}

bool mounts_find(const struct mounts *mounts, const char *path, struct mount_info *out)
{
    struct walk walk = {.mounts = mounts, .at = mem_string("")};
    const struct mount *mount;

    walk_along(&walk, path);
    mount = mount_of(mounts, walk.at);
    if (mount)
        *out = (struct mount_info){mount->type, mount->source, mount->is_local,
                                   text_equals(walk.at, mount->point)};
    free(walk.at);
    return mount != NULL;
}

bool mounts_are_within(const struct mounts *mounts, const char *path)
{
    struct walk walk = {.mounts = mounts, .at = mem_string("")};
    bool is_found = false;

    walk_along(&walk, path);
    for (size_t i = 0; i < mounts->count && !is_found; i++)
        is_found = is_below(mounts->items[i].point, walk.at);
    free(walk.at);
    return is_found;
}

/* ---- locations */

static bool can_hold_data(const struct walk *walk)
{
    struct stat st;

    return !may_access(walk, walk->at) || lstat(*walk->at ? walk->at : "/", &st) < 0 ||
           S_ISDIR(st.st_mode) || S_ISREG(st.st_mode);
}

static void add_mounted(const struct mounts *mounts, const char *path, struct locations *out)
{
    const struct mount *mount = mount_of(mounts, path);

    if (mount)
        locations_add(
            out, mem_format("%s%s%s/", mount->device, mount->root, path + strlen(mount->point)));
    for (size_t i = 0; *path && i < mounts->count; i++) /* Skip /, which all mounts are below. */
        if (is_below(mounts->items[i].point, path) && strcmp(mounts->items[i].point, path) != 0)
            locations_add(out, mem_format("%s%s/", mounts->items[i].device, mounts->items[i].root));
}

void mounts_locations(const struct mounts *mounts, const char *path, struct locations *out)
{
    struct walk walk = {.mounts = mounts, .at = mem_string(""), .stored = out};

    walk_along(&walk, path);
    if (can_hold_data(&walk)) {
        locations_add(out, mem_format("%s/", walk.at));
        add_mounted(mounts, walk.at, out);
    }
    free(walk.at);
}
