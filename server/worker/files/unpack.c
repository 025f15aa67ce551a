#include "server/worker/files/unpack.h"

#define ZLIB_CONST
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/wait.h>
#include <unistd.h>
#include <zlib.h>

#include "server/base/mem.h"
#include "server/system/program.h"
#include "server/worker/images/image_layer.h"
#include "storage/files/file.h"

enum {
    MAX_BYTES = SECRET_FILES_MAX_MIB << 20,
    INFLATE_STEP = 1 << 16,
    GZIP_ONLY = MAX_WBITS + 16,
    MAX_DEPTH = 64,
    PROBLEM_BYTES = 400,
    TIMEOUT_MS = 120000,
};

struct owner {
    uid_t uid;
    gid_t gid;
    bool is_offset; /* These are added to the ids in the archive. */
};

static char *describe_error(int error)
{
    return error == ENOSPC
               ? mem_format("a task's files must unpack to at most %d MiB and %d entries",
                            SECRET_FILES_MAX_MIB, SECRET_FILES_MAX_INODES)
               : mem_string(strerror(error));
}

/* ---- gzip */

static bool is_gzip(struct bytes bytes)
{
    return bytes.len >= 2 && memcmp(bytes.base, "\x1f\x8b", 2) == 0;
}

/* Uses zlib because libarchive ignores the checksum, which detects parts of different versions. */
static char *gunzip(struct bytes in, struct buffer *out)
{
    z_stream stream = {.next_in = in.base, .avail_in = (uInt)in.len};
    int r = inflateInit2(&stream, GZIP_ONLY);

    while (r == Z_OK && out->len <= MAX_BYTES) {
        stream.next_out = buffer_extend(out, INFLATE_STEP);
        stream.avail_out = INFLATE_STEP;
        r = inflate(&stream, Z_NO_FLUSH);
        out->len -= stream.avail_out;
        if (r == Z_STREAM_END && stream.avail_in > 0)
            r = inflateReset(&stream);
    }
    inflateEnd(&stream);
    if (out->len > MAX_BYTES)
        return describe_error(ENOSPC);
    return r == Z_STREAM_END ? NULL : mem_string("its gzip data is invalid or incomplete");
}

/* ---- tar, in the child */

/* libarchive does not always pass on ENOSPC. */
static bool is_full(void)
{
    struct statfs fs;

    return statfs("/", &fs) == 0 && (fs.f_bfree == 0 || fs.f_ffree == 0);
}

static char *describe_archive_error(struct archive *archive)
{
    const char *text = archive_error_string(archive);

    return is_full() ? describe_error(ENOSPC) : mem_string(text ? text : "invalid tar archive");
}

static char *check_entry(struct archive_entry *entry)
{
    mode_t type = archive_entry_filetype(entry);
    size_t depth = 0;

    for (const char *at = archive_entry_pathname(entry); at && *at; at++)
        depth += *at == '/';
    if (depth > MAX_DEPTH)
        return mem_format("it must be at most %d directories deep", MAX_DEPTH);
    if (!S_ISREG(type) && !S_ISDIR(type) && !S_ISLNK(type) && !archive_entry_hardlink(entry))
        return mem_string("it must be a file, a directory or a link");
    return archive_entry_size(entry) > MAX_BYTES ? describe_error(ENOSPC) : NULL;
}

/* Also covers the parent directories, for which an archive need not have entries. */
static char *set_owner(const char *name, struct owner owner)
{
    scope(text_free) char *path = mem_format("/%s", name);

    for (; *path; *strrchr(path, '/') = '\0')
        if (lchown(path, owner.uid, owner.gid) < 0)
            return describe_error(errno);
    return NULL;
}

static char *shift_owner(struct archive_entry *entry, struct owner offset)
{
    const la_int64_t uid = archive_entry_uid(entry), gid = archive_entry_gid(entry);

    if (uid < 0 || uid >= ID_RANGE_SIZE || gid < 0 || gid >= ID_RANGE_SIZE)
        return mem_format("its owner and group must be below %d", ID_RANGE_SIZE);
    archive_entry_set_uid(entry, offset.uid + uid);
    archive_entry_set_gid(entry, offset.gid + gid);
    return NULL;
}

static char *extract_entry(struct archive *in, struct archive_entry *entry, struct archive *out,
                           struct owner owner)
{
    const char *name = archive_entry_pathname(entry) ? archive_entry_pathname(entry) : "";
    scope(text_free) char *problem = check_entry(entry);

    if (!owner.is_offset)
        archive_entry_set_perm(entry, archive_entry_perm(entry) & 01777);
    else if (!problem)
        problem = shift_owner(entry, owner);
    if (!problem && archive_read_extract2(in, entry, out) != ARCHIVE_OK)
        problem = describe_archive_error(in);
    if (!problem && !owner.is_offset)
        problem = set_owner(name, owner);
    return problem ? mem_format("entry \"%.100s\": %s", name, problem) : NULL;
}

static char *extract_all(struct bytes tar, struct owner owner)
{
    struct archive *in = archive_read_new(), *out = archive_write_disk_new();
    struct archive_entry *entry;
    char *problem = NULL;
    int r;

    mem_must_have(in);
    mem_must_have(out);
    archive_read_support_format_tar(in);
    archive_write_disk_set_options(
        out, ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_SECURE_SYMLINKS |
                 ARCHIVE_EXTRACT_SECURE_NODOTDOT | ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS |
                 (owner.is_offset ? ARCHIVE_EXTRACT_OWNER : 0));
    r = archive_read_open_memory(in, tar.base, tar.len);
    while (!problem && r != ARCHIVE_EOF) {
        if (r != ARCHIVE_FATAL)
            r = archive_read_next_header(in, &entry);
        if (r == ARCHIVE_OK || r == ARCHIVE_WARN) /* A warning: the name is not UTF-8. */
            problem = extract_entry(in, entry, out, owner);
        else if (r != ARCHIVE_EOF)
            problem = describe_archive_error(in);
    }
    if (!problem && archive_write_close(out) != ARCHIVE_OK)
        problem = describe_archive_error(out);
    archive_read_free(in);
    archive_write_free(out);
    return problem;
}

static _Noreturn void run_child(struct bytes tar, struct owner owner, const char *target,
                                char out_problem[PROBLEM_BYTES])
{
    const char *problem;
    int r;

    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    r = image_layer_confine(target);
    problem = r < 0 ? strerror(-r) : extract_all(tar, owner);
    for (size_t i = 0; problem && problem[i] && i < PROBLEM_BYTES - 1; i++)
        out_problem[i] = problem[i] >= ' ' && problem[i] <= '~' ? problem[i] : '?';
    _exit(problem != NULL);
}

/* ---- the parent */

static char *create_directory(struct bytes tar, struct owner owner, const char *target)
{
    char *shared, *problem = NULL;
    int status;
    pid_t pid;

    if (mkdir(target, 0) < 0 || chmod(target, 0755) < 0)
        return describe_error(errno);
    shared = mmap(NULL, PROBLEM_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        return describe_error(errno);
    pid = fork();
    if (pid == 0)
        run_child(tar, owner, target, shared);
    if (pid < 0)
        problem = describe_error(errno);
    else if (!program_await(&(struct program){.timeout_ms = TIMEOUT_MS}, pid, &status) ||
             status != 0)
        problem = mem_format("%.*s", PROBLEM_BYTES, *shared ? shared : "unpacking was killed");
    munmap(shared, PROBLEM_BYTES);
    return problem;
}

static char *create_file(struct bytes content, const char *target)
{
    int r = file_write(target, O_CREAT | O_EXCL, 0600, content);

    return r < 0 ? describe_error(-r) : NULL;
}

char *unpack_file(const struct secret_file *file, struct bytes stored, uint32_t first_id,
                  const char *target)
{
    const struct owner owner = {first_id + file->uid, first_id + file->gid,
                                file->format == SECRET_FILE_ARCHIVE};
    bool is_tar = file->format == SECRET_FILE_TAR || file->format == SECRET_FILE_ARCHIVE;
    scope(buffer_fini) struct buffer inflated = {0};
    struct bytes content = stored;
    char *problem = NULL;

    if (file->format == SECRET_FILE_GZIP || (is_tar && is_gzip(stored))) {
        problem = gunzip(stored, &inflated);
        content = (struct bytes){inflated.base, inflated.len};
    }
    if (!problem)
        problem = is_tar ? create_directory(content, owner, target) : create_file(content, target);
    if (!problem && chown(target, owner.uid, owner.gid) < 0)
        return mem_format("uid:%u,gid:%u: %s", file->uid, file->gid, strerror(errno));
    if (!problem && (!is_tar || file->has_mode) && chmod(target, file->mode) < 0)
        return describe_error(errno);
    return problem;
}
