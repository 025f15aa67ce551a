#include "server/encryption/key_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/directory_lock.h"
#include "server/system/disk_secret.h"
#include "server/system/log.h"
#include "server/system/program.h"
#include "server/system/settings.h"
#include "storage/env/disk_key.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { TPM_TIMEOUT_MS = 60000 };

/* ---- the TPM */

static char *run(const char *const *argv, struct bytes input, struct buffer *out)
{
    const struct program program = {
        .argv = argv, .input = input, .timeout_ms = TPM_TIMEOUT_MS, .is_foreign = true};
    char *problem = NULL;
    int r = program_run(&program, out, &problem);

    return r < 0 ? mem_format("%s: %s", argv[0], strerror(-r)) : problem;
}

static bool has_tpm(void)
{
    static const char *const argv[] = {"systemd-creds", "has-tpm2", "--quiet", NULL};
    scope(text_free) char *problem = run(argv, (struct bytes){0}, NULL);

    return !problem;
}

static char *unseal(struct bytes sealed, struct buffer *out)
{
    static const char *const argv[] = {"systemd-creds", "decrypt", "--name=cais", "-", "-", NULL};

    return run(argv, sealed, out);
}

static char *seal(const char *pcrs, struct bytes secret, struct buffer *out)
{
    const char *const argv[] = {
        "systemd-creds", "encrypt", "--name=cais", "--with-key=tpm2", pcrs, "-", "-", NULL};
    scope(disk_secret_fini) struct buffer again = {0};
    char *problem = run(argv, secret, out);

    if (!problem)
        problem = unseal(buffer_bytes(out), &again);
    if (!problem && (again.len < secret.len || memcmp(again.base, secret.base, secret.len) != 0))
        problem = mem_string("systemd-creds does not return what it has sealed");
    return problem;
}

/* systemd's defaults would bind the key to PCR 7, to a signed policy for the kernel and to the
 * machine's id. An update of the firmware or the kernel could then lose it. But systemd 252 cannot
 * unseal what it has sealed without any PCR. It gets PCR 22, which only a dynamic launch (Intel
 * TXT) can change. */
static bool try_seal(struct bytes secret, struct buffer *out)
{
    scope(text_free) char *problem = NULL;

    if (!has_tpm())
        return false;
    problem = seal("--tpm2-pcrs=", secret, out);
    if (problem) {
        free(problem);
        buffer_clear(out);
        problem = seal("--tpm2-pcrs=22", secret, out);
    }
    if (problem)
        log_warning("disk.key_unsealed error=\"%s\"", problem);
    return !problem;
}

/* ---- the folders */

char *key_folder_path(const char *dir, enum key_folder folder)
{
    scope(text_free) char *real = NULL;

    if (folder == KEY_FOLDER_MACHINE)
        return mem_string(SETTINGS_DIR "/keys");
    if (folder == KEY_FOLDER_INSIDE)
        return mem_format("%s/keys", dir);
    real = realpath(dir, NULL);
    if (!real) /* `cais restore` has yet to create it. */
        real = mem_string(dir);
    return mem_format("%s/.cais-keys", dirname(real));
}

char *key_folder_recovery_name(uint64_t manager_id)
{
    return mem_format(KEY_FOLDER_RECOVERY "%016" PRIx64, manager_id);
}

static char *file_in(const char *dir, enum key_folder folder, const char *name)
{
    scope(text_free) char *path = key_folder_path(dir, folder);

    return mem_format("%s/%s", path, name);
}

enum key_folder key_folder_find(const char *dir, const char *name)
{
    enum key_folder folder = KEY_FOLDER_MACHINE;

    for (; folder < KEY_FOLDER_COUNT; folder++) {
        scope(text_free) char *path = key_folder_path(dir, folder);

        if (directory_has(path, name))
            break;
    }
    return folder;
}

/* If in doubt, it is one. */
static bool is_mount_point(const char *dir)
{
    struct statx found;

    return statx(AT_FDCWD, dir, 0, 0, &found) < 0 ||
           !(found.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) ||
           found.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

/* Create the folder. In a parent such as /tmp, another user may have done so first. */
static int prepare(const char *dir, enum key_folder folder)
{
    scope(text_free) char *path = key_folder_path(dir, folder);
    struct stat found;
    int r;

    if (folder == KEY_FOLDER_BESIDE && is_mount_point(dir))
        return -EACCES;
    r = directory_make(path);
    if (r < 0)
        return err_up(r);
    if (stat(path, &found) < 0 || access(path, W_OK) < 0)
        return err_new(-errno);
    return found.st_uid == geteuid() || folder == KEY_FOLDER_INSIDE ? 0 : -EACCES;
}

static bool is_denied(int r)
{
    return r == -EACCES || r == -EPERM || r == -EROFS;
}

int key_folder_write(const char *dir, bool is_set_up, const char *name, struct bytes secret)
{
    enum key_folder folder = is_set_up ? KEY_FOLDER_MACHINE : KEY_FOLDER_BESIDE;
    scope(buffer_fini) struct buffer sealed = {0};
    scope(text_free) char *path = NULL;
    int r = prepare(dir, folder);

    while (is_denied(r) && folder < KEY_FOLDER_INSIDE)
        r = prepare(dir, ++folder);
    if (r < 0)
        return err_new(r);
    if (folder == KEY_FOLDER_MACHINE && try_seal(secret, &sealed))
        secret = buffer_bytes(&sealed);
    path = file_in(dir, folder, name);
    return err_up(file_replace(path, secret, 0600, FILE_FSYNC));
}

char *key_folder_read(const char *dir, enum key_folder folder, const char *name, struct buffer *out)
{
    scope(text_free) char *path = file_in(dir, folder, name);
    scope(buffer_fini) struct buffer sealed = {0};
    scope(text_free) char *problem = disk_secret_read(path, NULL, out);

    if (problem || generated_secret_find(buffer_bytes(out)))
        return steal(problem);
    sealed = *out;
    *out = (struct buffer){0};
    problem = unseal(buffer_bytes(&sealed), out);
    return problem ? mem_format("%s is damaged, or this machine's TPM does not unseal it: %s", path,
                                problem)
                   : NULL;
}

static int erase_file(const char *path)
{
    static const char zeroes[GENERATED_SECRET_CHARS];
    scope(file_close) int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0)
        return err_new(-errno);
    /* Only some file systems and disks overwrite in place, so a failure changes little. */
    if (file_write_all(fd, (struct bytes){zeroes, sizeof zeroes}) == 0)
        (void)fsync(fd);
    return unlink(path) < 0 ? err_new(-errno) : err_up(directory_sync_parent(path));
}

int key_folder_erase(const char *dir, enum key_folder first, const char *name)
{
    int r = 0;

    for (enum key_folder folder = first; r == 0 && folder < KEY_FOLDER_COUNT; folder++) {
        scope(text_free) char *path = file_in(dir, folder, name);

        r = access(path, F_OK) == 0 ? erase_file(path) : 0;
    }
    return err_up(r);
}
