#include "server/services/rds/member/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/statvfs.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/channel.h"
#include "server/system/random_bytes.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { ID_BYTES = 6 };

static void sync_dir(const char *path)
{
    require(directory_sync(path), "sync", path);
}

void volume_store(const char *dir, const char *name, const char *text)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    require(file_replace(path, text_bytes(text), 0600, FILE_FSYNC), "write", path);
}

/* Return whether the file exists. */
static bool read_kept(const struct setup *setup, const char *name, char *out, size_t size)
{
    scope(text_free) char *path = mem_format("%s/%s", setup->kept, name);
    ssize_t r = file_read_text(path, out, size);

    if (r != -ENOENT)
        require((int)r, "read", path);
    return r >= 0;
}

/* A snapshot has a consistent copy instead. */
static void exclude_from_backups(const char *dir)
{
    scope(text_free) char *path = mem_format("%s/.cais-no-backup", dir);

    if (access(path, F_OK) < 0)
        require(file_write(path, O_CREAT, 0644, text_bytes("")), "create", path);
}

void volume_load(const struct setup *setup, struct member *member)
{
    char line[CHANNEL_LINE_BYTES + 1];
    uint8_t id[ID_BYTES];

    require(chmod(setup->home, 0711), "protect", setup->home);
    exclude_from_backups(setup->kept);
    sync_dir(setup->kept); /* An earlier task may have ended between a rename and its sync. */
    sync_dir(setup->home);
    if (!read_kept(setup, "id", member->id, sizeof member->id)) {
        require(random_bytes(id, sizeof id), "choose", "an id");
        volume_store(setup->kept, "id", hex_put(id, sizeof id, member->id));
    }
    member->has_order = read_kept(setup, "order", line, sizeof line);
    if (!*member->id || (member->has_order && !db_order_parse(line, &member->order)))
        die("the files in %s are damaged: replace this member's volume", setup->kept);
}

/* ---- repairs */

bool volume_has_data(const struct setup *setup)
{
    int r = access(setup->data, F_OK);

    if (r < 0 && errno != ENOENT)
        require(r, "read", setup->data);
    return r == 0;
}

enum member_repair volume_repair(const struct setup *setup)
{
    char text[16];

    if (!read_kept(setup, "repair", text, sizeof text))
        return MEMBER_IS_WHOLE;
    return text_equals(text, "rewinding") ? MEMBER_WAS_REWOUND : MEMBER_WAS_COPIED;
}

void volume_set_repair(const struct setup *setup, enum member_repair repair)
{
    scope(text_free) char *path = mem_format("%s/repair", setup->kept);

    if (repair != MEMBER_IS_WHOLE) {
        volume_store(setup->kept, "repair", repair == MEMBER_WAS_REWOUND ? "rewinding" : "copying");
        return;
    }
    require(unlink(path), "remove", path);
    sync_dir(setup->kept);
}

static void move(const struct setup *setup, const char *from, const char *to)
{
    require(rename(from, to), "move", from);
    sync_dir(setup->home);
}

void volume_withdraw(const struct setup *setup)
{
    move(setup, setup->live, setup->staged);
}

void volume_publish(const struct setup *setup)
{
    exclude_from_backups(setup->staged);
    sync_dir(setup->staged);
    move(setup, setup->staged, setup->live);
}

/* ---- the trash */

bool volume_discard(const struct setup *setup, const char *path)
{
    scope(text_free) char *target = NULL;
    char name[2 * ID_BYTES + 1];
    uint8_t id[ID_BYTES];

    if (access(path, F_OK) < 0)
        return false;
    require(random_bytes(id, sizeof id), "choose", "a name");
    target = mem_format("%s/%s", setup->trash, hex_put(id, sizeof id, name));
    move(setup, path, target);
    return true;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *walk)
{
    (void)st, (void)type, (void)walk;
    (void)remove(path);
    return 0;
}

void volume_remove_tree(const char *path)
{
    enum { OPEN_DIRS = 16 };

    (void)nftw(path, remove_entry, OPEN_DIRS, FTW_DEPTH | FTW_PHYS);
}

void volume_empty_trash(const struct setup *setup)
{
    scope(directory_close) DIR *dir = opendir(setup->trash);

    for (const char *name; (name = directory_read(dir, NULL));) {
        scope(text_free) char *path = mem_format("%s/%s", setup->trash, name);

        volume_remove_tree(path);
    }
}

struct volume_usage volume_usage(const struct setup *setup)
{
    struct statvfs fs;
    uint64_t used, usable;

    require(statvfs(setup->home, &fs), "measure", setup->home);
    used = fs.f_blocks - fs.f_bfree;
    usable = used + fs.f_bavail;
    return (struct volume_usage){
        .size_mb = fs.f_blocks * fs.f_frsize >> 20,
        .percent = usable ? (unsigned)((100 * used + usable - 1) / usable) : 0,
    };
}
