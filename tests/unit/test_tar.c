/* The rules of `docker cp`, through an archive in a file. */
#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/mman.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/tar.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

enum { LONG_AGO = 1500000000, LARGE_BYTES = 200000 };

static void put(const char *path, const char *text)
{
    ck_assert_int_eq(file_write(path, O_CREAT | O_TRUNC, 0640, text_bytes(text)), 0);
}

static void make_tree(void)
{
    scratch_make();
    ck_assert_int_eq(chdir(scratch), 0);
    ck_assert(mkdir("dir", 0750) == 0 && mkdir("there", 0755) == 0);
    put("file", "new");
    put("old", "old");
    put("dir/inner", "new");
    ck_assert(symlink("file", "link") == 0 && symlink("there", "to-there") == 0);
}

SUITE(.set_up = make_tree, .tear_down = scratch_remove);

static int append_block(void *context, struct bytes block)
{
    return file_write_all(*(int *)context, block);
}

/* Return a descriptor at the start of the archive. */
static int packed(const char *path, const char *name, bool follows_link)
{
    int fd = memfd_create("archive", 0);

    ck_assert_pstr_eq(tar_pack(&(struct tar_source){.path = path,
                                                    .name = name,
                                                    .follows_link = follows_link,
                                                    .write = append_block,
                                                    .context = &fd}),
                      NULL);
    lseek(fd, 0, SEEK_SET);
    return fd;
}

/* Closes `fd`. The caller frees the result. */
static char *unpacked(int fd, const char *destination)
{
    char *problem = tar_unpack(&(struct tar_target){.fd = fd, .destination = destination});

    close(fd);
    ck_assert_int_eq(chdir(scratch), 0);
    return problem;
}

static void expect_text(const char *path, const char *expected)
{
    char text[16];

    file_read_text(path, text, sizeof text);
    ck_assert_str_eq(text, expected);
}

static const struct {
    const char *from, *to;
    const char *result, *problem; /* The path that then has the text "new", or the refusal. */
} copies[] = {
    {"file", "missing", .result = "missing"},
    {"file", "old", .result = "old"},
    {"file", "there", .result = "there/file"},
    {"file", "to-there", .result = "there/file"},
    {"link", "missing", .result = "missing"},
    {"dir", "missing", .result = "missing/inner"},
    {"dir", "missing/", .result = "missing/inner"},
    {"dir", "there", .result = "there/dir/inner"},
    {"dir/", "there", .result = "there/dir/inner"},
    {"dir/.", "there", .result = "there/inner"},
    {"dir/.", "missing", .result = "missing/inner"},
    {"file", "missing/", .problem = "No such file"},
    {"file", "missing/below", .problem = "No such file"},
    {"dir", "old", .problem = "is not a directory"},
};

TEST(the_destination_is_chosen_as_by_docker, .rows = ROWS(copies))
{
    scope(text_free) char *name = tar_top_name(copies[_i].from);
    scope(text_free) char *problem = unpacked(packed(copies[_i].from, name, false), copies[_i].to);

    if (copies[_i].problem) {
        ck_assert_msg(problem && strstr(problem, copies[_i].problem), "%s", problem);
        expect_text("old", "old");
    } else {
        ck_assert_pstr_eq(problem, NULL);
        expect_text(copies[_i].result, "new");
    }
}

TEST(modes_and_times_are_kept_except_those_of_the_destination)
{
    struct stat status;

    utimensat(AT_FDCWD, "dir/inner", (struct timespec[]){{LONG_AGO, 0}, {LONG_AGO, 0}}, 0);
    ck_assert_pstr_eq(unpacked(packed("dir/.", ".", false), "there"), NULL);
    ck_assert_int_eq(stat("there/inner", &status), 0);
    ck_assert(status.st_mtime == LONG_AGO && (status.st_mode & ALLPERMS) == 0640);
    ck_assert(stat("there", &status) == 0 && (status.st_mode & ALLPERMS) == 0755);
}

TEST(a_link_is_followed_only_on_request, .rows = 2)
{
    struct stat status;

    ck_assert_pstr_eq(unpacked(packed("link", "link", _i), "there"), NULL);
    ck_assert(lstat("there/link", &status) == 0 && S_ISREG(status.st_mode) == _i);
}

static const char *const interrupted[] = {"old", "missing"};

TEST(an_interrupted_copy_leaves_the_old_file_and_no_part_of_the_new, .rows = ROWS(interrupted))
{
    scope(text_free) char *problem = NULL;
    glob_t found;
    int fd;

    ck_assert_int_eq(truncate("file", LARGE_BYTES), 0);
    fd = packed("file", "file", false);
    ck_assert_int_eq(ftruncate(fd, LARGE_BYTES / 2), 0);
    problem = unpacked(fd, interrupted[_i]);
    ck_assert_ptr_nonnull(problem);
    expect_text("old", "old");
    ck_assert_int_eq(glob("{old?,missing,.[!.]}*", GLOB_BRACE, NULL, &found), GLOB_NOMATCH);
}

TEST(a_pipe_is_not_replaced)
{
    scope(text_free) char *problem = NULL;
    struct stat status;

    ck_assert_int_eq(mkfifo("pipe", 0600), 0);
    problem = unpacked(packed("file", "file", false), "pipe");
    ck_assert_pstr_eq(problem,
                      "pipe is a device, a pipe or a socket, which a copy does not replace");
    ck_assert(lstat("pipe", &status) == 0 && S_ISFIFO(status.st_mode));
}

static const char *const outside_names[] = {"../old", "up/old"};

TEST(no_entry_is_written_outside_the_destination, .rows = ROWS(outside_names))
{
    scope(text_free) char *problem = NULL;

    ck_assert_int_eq(symlink("..", "there/up"), 0);
    problem = unpacked(packed("file", outside_names[_i], false), "there");
    ck_assert_ptr_nonnull(problem);
    expect_text("old", "old");
}

static enum tar_choice replace_by_link(void *target, const char *path, const struct stat *status)
{
    (void)status;
    ck_assert(rename(path, "moved") == 0 && symlink(target, path) == 0);
    return TAR_ADD;
}

static int discard_block(void *context, struct bytes block)
{
    (void)context, (void)block;
    return 0;
}

static char *const replacements[] = {"/dev/zero", "old"};

TEST(a_file_that_is_replaced_meanwhile_is_not_read, .rows = ROWS(replacements))
{
    scope(text_free) char *problem = tar_pack(&(struct tar_source){.path = "file",
                                                                   .name = "file",
                                                                   .choose = replace_by_link,
                                                                   .write = discard_block,
                                                                   .context = replacements[_i]});

    ck_assert_pstr_eq(problem, "file was replaced while it was read");
}

static void add_empty(struct archive *archive, const char *name, mode_t mode, const char *linked)
{
    struct archive_entry *entry = archive_entry_new();

    archive_entry_set_pathname(entry, name);
    archive_entry_set_mode(entry, mode);
    archive_entry_set_size(entry, 0);
    if (linked)
        archive_entry_set_hardlink(entry, linked);
    ck_assert_int_eq(archive_write_header(archive, entry), ARCHIVE_OK);
    archive_entry_free(entry);
}

/* An entry that follows top/ and top/a. */
static const struct {
    const char *name, *linked, *destination;
    const char *result; /* NULL: it is refused. */
} downloads[] = {
    {"old", NULL, ".", NULL},
    {"topmost", NULL, ".", NULL},
    {"top/b", "old", ".", NULL},
    {"top/b", "old", "missing", NULL},
    {"top/b", "top/a", "missing", "missing/b"},
};

TEST(a_download_stays_below_the_requested_name, .rows = ROWS(downloads))
{
    scope(file_close) int fd = memfd_create("archive", 0);
    scope(text_free) char *problem = NULL;
    struct archive *archive = archive_write_new();

    archive_write_set_format_gnutar(archive);
    archive_write_open_fd(archive, fd);
    add_empty(archive, "top", S_IFDIR | 0755, NULL);
    add_empty(archive, "top/a", S_IFREG | 0644, NULL);
    add_empty(archive, downloads[_i].name, S_IFREG | 0644, downloads[_i].linked);
    archive_write_free(archive);
    lseek(fd, 0, SEEK_SET);
    problem = tar_unpack(&(struct tar_target){
        .fd = fd, .destination = downloads[_i].destination, .top_name = "top"});
    ck_assert_pstr_eq(problem,
                      downloads[_i].result ? NULL : "the archive names a file outside top");
    ck_assert(!downloads[_i].result || access(downloads[_i].result, F_OK) == 0);
    expect_text("old", "old");
}
