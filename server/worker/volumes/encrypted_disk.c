#include "server/worker/volumes/encrypted_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/random_bytes.h"
#include "server/worker/volumes/disk_image.h"
#include "server/worker/volumes/fscrypt.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define KEY_FILE "storage.key"

/* ---- the key */

static bool is_possible(void)
{
    return !disk_image_lacks() && access("/sys/fs/ext4/features/encryption", F_OK) == 0;
}

int encrypted_disk_create_key(const char *lab)
{
    scope(text_free) char *path = mem_format("%s/" KEY_FILE, lab);
    uint8_t key[FSCRYPT_MAX_KEY_SIZE];
    struct stat st;
    int r;

    if (lstat(path, &st) == 0 || !is_possible())
        return 0;
    r = random_bytes(key, sizeof key);
    if (r == 0)
        r = file_replace(path, (struct bytes){key, sizeof key}, 0600, FILE_FSYNC);
    explicit_bzero(key, sizeof key);
    return err_up(r);
}

bool encrypted_disk_is_offered(const char *lab)
{
    scope(text_free) char *path = mem_format("%s/" KEY_FILE, lab);

    return access(path, R_OK) == 0 && is_possible();
}

/* ---- disks */

static char *create_image(const char *image, const char *empty_dir)
{
    scope(text_free) char *draft = mem_format("%s.draft", image);
    char *problem = disk_image_format(draft, empty_dir);
    int r;

    if (problem)
        return problem;
    r = renameat2(AT_FDCWD, draft, AT_FDCWD, image, 0) < 0 ? -errno : directory_sync_parent(image);
    return r < 0 ? mem_format("%s: %s", image, strerror(-r)) : NULL;
}

/* fscrypt cannot encrypt a file system's root. So a directory is mounted at `path`, once it is
 * unlocked. */
static int bind_data(const char *root, int key_fd, const char *path)
{
    scope(text_free) char *data = mem_format("%s/data", root);
    uint8_t key[FSCRYPT_MAX_KEY_SIZE];
    int r;

    if (mkdir(data, 0755) == 0)
        chmod(data, 0755); /* Whatever the umask is. */
    r = read(key_fd, key, sizeof key) == sizeof key ? fscrypt_unlock(data, key) : err_new(-ENOKEY);
    explicit_bzero(key, sizeof key);
    if (r == 0)
        r = directory_make(path);
    if (r < 0)
        return err_up(r);
    return mount(data, path, NULL, MS_BIND, NULL) < 0 ? err_new(-errno) : 0;
}

static char *create_and_mount(const char *path, int key_fd)
{
    scope(text_free) char *image = mem_format("%s" DISK_IMAGE_SUFFIX, path);
    scope(text_free) char *root = mem_format("%s.root", path);
    char *problem = NULL;
    int r = disk_image_unmount(root); /* A killed process may have left it. */

    if (r == 0)
        r = directory_make(root);
    if (r == 0 && !disk_image_exists(path))
        problem = create_image(image, root);
    if (r == 0 && !problem)
        r = disk_image_mount_file(image, root, "discard,noinit_itable");
    if (r == 0 && !problem)
        r = bind_data(root, key_fd, path);
    umount2(root, MNT_DETACH | UMOUNT_NOFOLLOW);
    rmdir(root);
    if (r == -EEXIST || r == -ENOKEY)
        return mem_format("%s cannot be decrypted: put the lab's " KEY_FILE " back", image);
    return r < 0 ? mem_format("%s cannot be mounted: %s", image, strerror(-r)) : problem;
}

/* The lock keeps two workers from mounting one image twice. */
char *encrypted_disk_provide(const char *lab, const char *path)
{
    scope(text_free) char *key_path = mem_format("%s/" KEY_FILE, lab);
    scope(file_close) int key_fd = -1;

    if (disk_image_is_mounted(path))
        return NULL;
    key_fd = open(key_path, O_RDONLY | O_CLOEXEC);
    if (key_fd < 0 || !is_possible())
        return mem_string("encryption needs a lab with its " KEY_FILE ", " LAB_ENCRYPTION_NEEDS);
    if (flock(key_fd, LOCK_EX) < 0)
        return mem_format("%s: %s", key_path, strerror(errno));
    return disk_image_is_mounted(path) ? NULL : create_and_mount(path, key_fd);
}

/* ---- shared volumes */

bool volume_is_encrypted(const char *name)
{
    return fnmatch("rds-*" LAB_ENCRYPTED, name, 0) == 0 ||
           fnmatch("rds-data" LAB_ENCRYPTED ".*", name, 0) == 0;
}

char *volume_home(const char *dir, bool is_encrypted)
{
    return mem_format("%s%s", dir, is_encrypted ? "/encrypted" : "");
}

char *volume_home_of(const char *dir, const char *name)
{
    return volume_home(dir, volume_is_encrypted(name));
}

char *volume_home_provide(const char *dir, const char *name)
{
    scope(text_free) char *lab = mem_format("%s/..", dir), *home = volume_home(dir, true);

    return volume_is_encrypted(name) ? encrypted_disk_provide(lab, home) : NULL;
}
