/*
 * Any entries in an image's layers must be unpacked or refused with an error message, and what they
 * leave must be removable. libarchive parses the tar format, so the input lists entries instead:
 *
 *     f PATH     d PATH     s PATH TARGET     h PATH TARGET     p PATH     c PATH
 *
 * for a file, directory, symbolic link, hard link, FIFO and device. An empty line ends a layer. As
 * in a worker, a confined child unpacks them, which requires root.
 */
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <openssl/sha.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/hex.h"
#include "server/worker/files/unpack.h"
#include "server/worker/images/image_layer.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/file.h"
#include "tests/fuzz/parsers.h"

enum { SKIPPED = 77, LIMIT_BYTES = 64 << 10 };

/* libFuzzer's coverage counters, which the child passes to its parent. NULL without libFuzzer. A C
 * declaration of these symbols would hide the compiler's own. */
__asm__(".weak __start___sancov_cntrs, __stop___sancov_cntrs\n"
        ".pushsection .data\n"
        ".balign 8\n"
        "counters: .dc.a __start___sancov_cntrs\n"
        "counters_end: .dc.a __stop___sancov_cntrs\n"
        ".popsection");
extern __attribute__((visibility("hidden"))) uint8_t *counters, *counters_end;

static void add_entry(struct archive *archive, char *line)
{
    static const char kinds[] = "dspc";
    static const unsigned types[] = {AE_IFDIR, AE_IFLNK, AE_IFIFO, AE_IFCHR};
    struct archive_entry *entry = archive_entry_new();
    char kind = *strsep(&line, " ");
    const char *found = kind ? strchr(kinds, kind) : NULL, *path = strsep(&line, " ");

    archive_entry_set_filetype(entry, found ? types[found - kinds] : AE_IFREG);
    archive_entry_set_perm(entry, 0755);
    archive_entry_set_pathname(entry, path);
    archive_entry_set_symlink(entry, kind == 's' ? line : NULL);
    archive_entry_set_hardlink(entry, kind == 'h' ? line : NULL);
    archive_entry_set_size(entry, kind == 'f');
    if (archive_write_header(archive, entry) >= ARCHIVE_WARN)
        archive_write_data(archive, "x", 1);
    archive_entry_free(entry);
}

static la_ssize_t append_block(struct archive *archive, void *out, const void *base, size_t len)
{
    (void)archive;
    buffer_append(out, base, len);
    return (la_ssize_t)len;
}

/* Append the archive of the next layer, and advance *rest past its lines. */
static void pack_layer(char **rest, struct buffer *out)
{
    struct archive *archive = archive_write_new();

    archive_write_set_format_gnutar(archive);
    must(archive_write_open(archive, out, NULL, append_block, NULL) == ARCHIVE_OK);
    for (char *line; (line = strsep(rest, "\n")) && *line;)
        add_entry(archive, line);
    archive_write_free(archive);
}

static int apply_layer(char **rest, FILE *marks, struct image_layer_report *report)
{
    scope(buffer_fini) struct buffer tar = {0};
    scope(file_close) int fd = memfd_create("layer", MFD_CLOEXEC);
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof digest + 1];

    pack_layer(rest, &tar);
    hex_put(SHA256(tar.base, tar.len, digest), sizeof digest, hex);
    must(file_write_all(fd, buffer_bytes(&tar)) == 0 && lseek(fd, 0, SEEK_SET) == 0);
    return image_layer_apply(&(struct image_layer){fd, hex, LIMIT_BYTES, marks}, report);
}

/* Flatten the layers, or unpack the only one for overlayfs. Return the child's exit status. */
static int unpack(const char *root, char *text)
{
    FILE *marks = strstr(text, "\n\n") ? NULL : fdopen(memfd_create("marks", MFD_CLOEXEC), "w");
    struct image_layer_report report = {0};
    int r = 0;

    if (image_layer_confine(root) < 0)
        return SKIPPED;
    while (text && r == 0)
        r = apply_layer(&text, marks, &report);
    must(r == 0 || (r == IMAGE_LAYER_REFUSED && *report.problem) ||
         (r == IMAGE_LAYER_NEEDS_LOWER && marks));
    return 0;
}

/* The first layer is also the archive of a secret file, which has an unpacker of its own. */
static void unpack_as_secret(const char *dir, const char *text)
{
    scope(text_free) char *target = mem_format("%s/secret", dir), *lines = mem_string(text);
    scope(buffer_fini) struct buffer tar = {0};
    scope(text_free) char *problem = NULL;

    pack_layer(&(char *){lines}, &tar);
    problem = unpack_file(&(struct secret_file){.format = SECRET_FILE_TAR}, buffer_bytes(&tar), 0,
                          target);
    must(!text_equals(problem, "unpacking was killed"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t len = (uintptr_t)counters_end - (uintptr_t)counters;
    uint8_t *shared =
        mmap(NULL, len + 1, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    scope(text_free) char *text = sample_string(data, size);
    char root[] = "/dev/shm/fuzz-layer-XXXXXX";
    int status;
    pid_t pid;

    must(shared != MAP_FAILED && mkdtemp(root) != NULL);
    pid = fork();
    if (pid == 0) {
        status = unpack(root, text);
        if (len > 0)
            memcpy(shared, counters, len);
        _exit(status);
    }
    must(pid > 0 && TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) == pid);
    if (len > 0)
        memcpy(counters, shared, len);
    munmap(shared, len + 1);
    must(tree_remove(root) == 0 && mkdir(root, 0700) == 0);
    unpack_as_secret(root, text);
    must(tree_remove(root) == 0);
    if (WIFEXITED(status) && WEXITSTATUS(status) == SKIPPED)
        _exit(SKIPPED);
    must(status == 0);
    return 0;
}
