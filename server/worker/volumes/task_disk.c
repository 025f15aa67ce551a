#include "server/worker/volumes/task_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/program.h"
#include "server/system/program_path.h"
#include "server/worker/volumes/fscrypt.h"
#include "storage/files/file.h"

enum { PROGRAM_TIMEOUT_MS = 120000 };

bool task_disk_is_offered(void)
{
    scope(text_free) char *mkfs = program_path("mkfs.ext4");

    return mkfs && access("/dev/loop-control", R_OK | W_OK) == 0;
}

static char *run(const char *const *argv)
{
    const struct program program = {.argv = argv, .timeout_ms = PROGRAM_TIMEOUT_MS};
    char *problem = NULL;

    program_run(&program, NULL, &problem);
    return problem;
}

/* There is no journal, because the disk does not outlive a crash of the machine. */
static char *format(const char *image, int32_t size_gib)
{
    scope(text_free) char *mkfs = program_path("mkfs.ext4");
    scope(file_close) int fd = open(image, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0 || ftruncate(fd, (off_t)size_gib << 30) < 0)
        return mem_format("%s: %s", image, strerror(errno));
    return run((const char *[]){mkfs ? mkfs : "mkfs.ext4", "-qF", "-b4096", "-m0",
                                "-Oencrypt,sparse_super2,^has_journal,^resize_inode",
                                "-Elazy_itable_init,nodiscard,num_backup_sb=0", image, NULL});
}

static int encrypt_directory(const char *path)
{
    uint8_t key[FSCRYPT_MAX_KEY_SIZE];
    int r = getentropy(key, sizeof key) < 0 ? err_new(-errno) : fscrypt_unlock(path, key);

    explicit_bzero(key, sizeof key);
    return err_up(r);
}

/* The directory gets its name last, so that nothing can find it unencrypted. */
static char *create_data(const char *path, bool encrypts)
{
    scope(text_free) char *draft = mem_format("%s/draft", path);
    scope(text_free) char *data = mem_format("%s/" TASK_DISK_DATA, path);
    int r;

    if (mkdir(draft, 0700) < 0 || chmod(draft, 0777) < 0) /* For containers of any user. */
        return mem_format("%s: %s", draft, strerror(errno));
    r = encrypts ? encrypt_directory(draft) : 0;
    if (r < 0)
        return mem_format("the EBS volume cannot be encrypted with fscrypt: %s", strerror(-r));
    if (renameat2(AT_FDCWD, draft, AT_FDCWD, data, RENAME_NOREPLACE) < 0)
        return mem_format("%s: %s", data, strerror(errno));
    return NULL;
}

char *task_disk_create(const Ecs__ServiceManagedEbsVolume *disk, const char *path)
{
    scope(text_free) char *image = mem_format("%s.img", path);
    char *problem;

    if (mkdir(path, 0700) < 0)
        return mem_format("%s: %s", path, strerror(errno));
    problem = format(image, disk->size_in_gib);
    if (!problem)
        problem = run((const char *[]){"mount", "-t", "ext4", "-o",
                                       "loop,nodev,discard,noinit_itable", image, path, NULL});
    unlink(image);
    return problem ? problem : create_data(path, disk->encrypted);
}
