/*
 * Test fixture: a worker directory with an image store, and helpers to inspect it.
 */
#pragma once

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/worker/images/image_internal.h"
#include "server/worker/images/image_view.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/supervisor/root.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/layout.h"

#define TASK      "00000000000000000000000000000001"
#define TASK_2    "00000000000000000000000000000002"
#define NO_CONFIG "{}"

/* Two layers with different contents. */
static const struct layout_entry plain[][LAYOUT_ENTRIES] = {{HAS("etc/motd", "hello")}};
static const struct layout_entry other[][LAYOUT_ENTRIES] = {{HAS("etc/motd", "goodbye")}};

static char world[] = "/tmp/test_images.XXXXXX"; /* The worker's directory. */

/* Return the reason to skip these tests, or NULL if they can run. */
static inline const char *image_world_missing(void)
{
    if (geteuid() != 0)
        return "unpacking images takes root";
    if (access("/usr/bin/skopeo", X_OK) < 0)
        return "there is no skopeo: deploy/install-deps";
    return NULL;
}

static inline char *world_path(const char *name)
{
    return mem_format("%s/%s", world, name);
}

static inline void world_mkdir(const char *name)
{
    scope(text_free) char *path = world_path(name);

    ck_assert_int_eq(mkdir(path, 0755), 0);
}

static inline void image_world_setup(void)
{
    ck_assert_ptr_nonnull(mkdtemp(world));
    world_mkdir("tasks");
    world_mkdir("tasks/" TASK);
    world_mkdir("tasks/" TASK_2);
}

static inline void image_world_teardown(void)
{
    ck_assert_int_eq(tree_remove(world), 0);
}

static inline bool world_has(const char *name)
{
    scope(text_free) char *path = world_path(name);
    struct stat st;

    return lstat(path, &st) == 0;
}

/* Return the number of entries in a directory. */
static inline size_t world_count(const char *name)
{
    scope(text_free) char *path = world_path(name);
    scope(directory_close) DIR *dir = opendir(path);
    size_t count = 0;

    while (dir && readdir(dir))
        count++;
    return count > 2 ? count - 2 : 0;
}

static inline size_t store_count(void)
{
    return world_count("images/by-digest");
}

/* Put a fake skopeo script first in PATH. It runs `commands` in the worker's directory. */
static inline void install_fake_skopeo(const char *commands)
{
    scope(text_free) char *script = mem_format("#!/bin/sh\ncd %s\n%s\n", world, commands);
    scope(text_free) char *dir = world_path("bin"), *file = world_path("bin/skopeo");
    scope(text_free) char *path = mem_format("%s:%s", dir, getenv("PATH"));

    world_mkdir("bin");
    layout_write(dir, "skopeo", script);
    ck_assert_int_eq(chmod(file, 0755), 0);
    setenv("PATH", path, 1);
}

/* Install a fake skopeo that copies the tests' layouts in a tenth of the time, for tests with many
 * images. */
static inline void install_copying_skopeo(void)
{
    install_fake_skopeo(
        "command=$1; while [ $# -gt 2 ]; do\n"
        "[ $1 = --dest-shared-blob-dir ] && blobs=$2; shift; done\n"
        "if [ $command = inspect ]; then from=${2#oci:}\n"
        "exec cat $from/blobs/sha256/$(sed 's/.*sha256:\\([0-9a-f]*\\).*/\\1/' "
        "$from/index.json); fi\n"
        "from=${1#oci:}; to=${2#oci:}; to=${to%:image}; mkdir -p $to $blobs/sha256 &&\n"
        "cp -r $from/blobs/sha256 $to/new && mv $to/new/* $blobs/sha256 &&\n"
        "cp $from/index.json $to");
}

/* Create the layout `name` in the worker's directory and return its reference. The caller frees the
 * result. */
static inline char *world_layout(const char *name, const char *config,
                                 const struct layout_entry (*layers)[LAYOUT_ENTRIES], size_t count)
{
    scope(text_free) char *path = world_path(name);

    layout_make(path, config, layers, count);
    return mem_format("oci:%s", path);
}

/* Acquire an image. Return NULL on success, or an error message. The caller frees the message and
 * *out. */
static inline char *world_acquire(const char *reference, const char *task_id, Oci__Image **out)
{
    struct image_request request = {.reference = reference, .task_id = task_id};
    char *problem = NULL;
    int r = image_acquire(world, &request, out, &problem);

    ck_assert_int_eq(r, problem ? IMAGE_REFUSED : 0);
    return problem;
}

/* Acquire an image or fail the test. The caller frees the result. */
static inline Oci__Image *world_image(const char *reference, const char *task_id)
{
    Oci__Image *image = NULL;
    scope(text_free) char *problem = world_acquire(reference, task_id, &image);

    ck_assert_msg(!problem, "%s", problem);
    return image;
}

static inline void world_configure(Oci__PullBehavior behavior, uint64_t unpacked_limit)
{
    Oci__Settings settings = OCI__SETTINGS__INIT;

    settings.pull_behavior = behavior;
    settings.unpacked_limit = unpacked_limit;
    settings.keep_free_percent = 1; /* Independent of how full this machine's disk is. */
    ck_assert_int_eq(image_configure(world, &settings), 0);
}

static inline char *read_text(const char *dir, const char *name)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);
    char text[200] = {0};
    int fd = open(path, O_RDONLY | O_NOFOLLOW);

    if (fd < 0)
        return NULL;
    ck_assert_int_ge(read(fd, text, sizeof text - 1), 0);
    close(fd);
    return mem_string(text);
}

/* Read a file of the image as a container sees it. Return NULL if it is not a regular file. The
 * caller frees the result. */
static inline char *image_text(const Oci__Image *image, const char *path)
{
    scope(file_close) int files = image_view_open(image);
    scope(text_free) char *root = mem_format("/proc/self/fd/%d", files);
    scope(file_close) int fd = root_open(root, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
    char text[200] = {0};
    struct stat st;

    ck_assert_int_ge(files, 0);
    if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        return NULL;
    ck_assert_int_ge(read(fd, text, sizeof text - 1), 0);
    return mem_string(text);
}

/* Return the image's directory in the store. The caller frees the result. */
static inline char *stored_image_dir(const Oci__Image *image)
{
    return mem_format("%s/images/by-digest/%s", world, strchr(image->digest, ':') + 1);
}

static inline bool image_is_stored(const Oci__Image *image)
{
    scope(text_free) char *dir = stored_image_dir(image);

    return access(dir, F_OK) == 0;
}

/* Acquire the image for TASK and check its /etc/motd. A NULL `motd` expects a failure. */
static inline void expect_motd(const char *reference, const char *motd)
{
    Oci__Image *image = NULL;
    scope(text_free) char *problem = world_acquire(reference, TASK, &image);
    scope(text_free) char *text = image ? image_text(image, "etc/motd") : NULL;

    ck_assert_msg(!problem == !!motd, "%s", problem);
    ck_assert_pstr_eq(text, motd);
    image_free(image);
}

/* Remove unused images and check how many were removed. */
static inline void collect(bool all, size_t expected)
{
    scope(image_store_fini) struct image_store store = {0};
    size_t count;

    ck_assert_int_eq(image_store_open(world, &store), 0);
    ck_assert_int_eq(image_collect(&store, all, &count), 0);
    ck_assert_uint_eq(count, expected);
}
