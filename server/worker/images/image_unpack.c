/*
 * Unpacks layers in a child process that is chrooted to the new directory and lacks the privileges
 * to leave it, so that paths and links in an image cannot escape.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <locale.h>
#include <openssl/evp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/program.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/images/image_layer.h"
#include "storage/files/file.h"

enum { UNPACK_MAX_MS = 3600 * 1000 };

struct unpacking {
    const struct image_files *wanted;
    int files[IMAGE_LAYERS_MAX];
    size_t file_count;
    struct image_layer_report *report; /* Shared with the child. */
};

/* ---- the child */

static int keep_capabilities(uint64_t kept)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[2] = {0};

    for (int i = 0; i < 2; i++)
        data[i].effective = data[i].permitted = (uint32_t)(kept >> 32 * i);
    return syscall(SYS_capset, &header, data) < 0 ? -errno : 0;
}

/* First loads the locale (for UTF-8 names) and OpenSSL's
 * digest, both of which need the host's files. */
int image_layer_confine(const char *root)
{
    static const uint64_t kept = 1ULL << CAP_CHOWN | 1ULL << CAP_DAC_OVERRIDE | 1ULL << CAP_FOWNER |
                                 1ULL << CAP_FSETID | 1ULL << CAP_SETFCAP;
    uint8_t digest[EVP_MAX_MD_SIZE];

    setlocale(LC_CTYPE, "C.UTF-8");
    EVP_Digest("", 0, digest, NULL, EVP_sha256(), NULL);
    umask(022);
    if (chroot(root) < 0 || chdir("/") < 0)
        return -errno;
    return keep_capabilities(kept);
}

static _Noreturn void child(const struct unpacking *unpacking, pid_t parent)
{
    const struct image_files *wanted = unpacking->wanted;
    struct image_layer_report *report = unpacking->report;
    int r;

    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    r = getppid() == parent ? image_layer_confine(wanted->root) : -ESRCH;
    if (r < 0) {
        snprintf(report->problem, sizeof report->problem, "unpacking requires root: %s",
                 strerror(-r));
        _exit(IMAGE_LAYER_REFUSED);
    }
    for (size_t i = 0; i < unpacking->file_count && r == 0; i++) {
        const struct image_layer layer = {.fd = unpacking->files[i],
                                          .hex = wanted->layers[i],
                                          .limit = wanted->store->settings->unpacked_limit,
                                          .marks = wanted->marks};

        report->layer = i;
        r = image_layer_apply(&layer, report);
    }
    _exit(r);
}

/* ---- the parent */

static bool report_progress(void *context, pid_t pid)
{
    const struct unpacking *unpacking = context;
    const struct image_request *request = unpacking->wanted->request;

    (void)pid;
    if (request->progress)
        request->progress(request->context,
                          &(struct image_progress){.phase = IMAGE_UNPACKING,
                                                   .bytes = unpacking->report->sum.bytes});
    return true;
}

/* Run the child. Return its exit status as an outcome, or -ECHILD if it was killed. */
static int run(struct unpacking *unpacking)
{
    struct program limits = {
        .timeout_ms = UNPACK_MAX_MS, .should_continue = report_progress, .context = unpacking};
    pid_t parent = getpid(), pid = fork();
    int status;

    if (pid < 0)
        return err_new(-errno);
    if (pid == 0)
        child(unpacking, parent);
    setpgid(pid, pid); /* Both processes do this, because either may run first. */
    if (!program_await(&limits, pid, &status) || !WIFEXITED(status))
        return err_new(-ECHILD);
    return WEXITSTATUS(status);
}

static char *blob_path(const struct image_store *store, const char *hex)
{
    return mem_format("%s/blobs/sha256/%s", store->path, hex);
}

/* Open the layers' blobs, which the child cannot reach. Return IMAGE_DAMAGED if one is missing. */
static int open_layers(struct unpacking *unpacking)
{
    const struct image_files *wanted = unpacking->wanted;

    for (; unpacking->file_count < wanted->layer_count; unpacking->file_count++) {
        scope(text_free) char *file =
            blob_path(wanted->store, wanted->layers[unpacking->file_count]);
        int fd = open(file, O_RDONLY | O_CLOEXEC);

        if (fd < 0)
            return errno == ENOENT ? IMAGE_DAMAGED : err_new(-errno);
        unpacking->files[unpacking->file_count] = fd;
    }
    return 0;
}

static int unpack(struct unpacking *unpacking, char **out_problem)
{
    int r = open_layers(unpacking);

    if (r == 0)
        r = run(unpacking);
    switch (r) {
    case IMAGE_LAYER_REFUSED:
        *out_problem = mem_string(unpacking->report->problem);
        return IMAGE_REFUSED;
    case IMAGE_LAYER_DAMAGED: {
        const struct image_files *wanted = unpacking->wanted;
        scope(text_free) char *file =
            blob_path(wanted->store, wanted->layers[unpacking->report->layer]);

        unlink(file);
        return IMAGE_DAMAGED;
    }
    case IMAGE_LAYER_NEEDS_LOWER:
        return IMAGE_NEEDS_LOWER;
    default:
        return r < 0 ? err_up(r) : r;
    }
}

int image_unpack(const struct image_files *wanted, struct image_sum *sum, char **out_problem)
{
    struct unpacking unpacking = {.wanted = wanted};
    void *shared = mmap(NULL, sizeof *unpacking.report, PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int r;

    if (shared == MAP_FAILED || mkdir(wanted->root, 0755) < 0)
        return err_new(-errno);
    unpacking.report = shared;
    unpacking.report->sum = *sum;
    r = unpack(&unpacking, out_problem);
    if (r == 0)
        *sum = unpacking.report->sum;
    for (size_t i = 0; i < unpacking.file_count; i++)
        file_close(unpacking.files[i]);
    munmap(shared, sizeof *unpacking.report);
    return r < 0 ? err_up(r) : r;
}
