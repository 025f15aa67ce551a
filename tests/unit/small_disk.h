/*
 * A small disk for out-of-space tests.
 */
#pragma once

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "storage/files/file.h"

/* Mount a private /tmp that disappears with the test's process. */
static inline void small_tmp_open(const char *options)
{
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    ck_assert_int_eq(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    ck_assert_int_eq(mount("none", "/tmp", "tmpfs", 0, options), 0);
}

/* Use up all space on the directory's disk by writing DIR/filler. */
static inline void fill_disk(const char *dir)
{
    static const char block[4096] = "x";
    scope(text_free) char *path = mem_format("%s/filler", dir);
    scope(file_close) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    ck_assert_int_ge(fd, 0);
    while (write(fd, block, sizeof block) > 0)
        continue;
    ck_assert_int_eq(errno, ENOSPC);
}
