/*
 * A private /run that disappears with the test's process.
 */
#pragma once

#include <check.h>
#include <sched.h>
#include <sys/mount.h>

static inline void own_run_open(void)
{
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    ck_assert_int_eq(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    ck_assert_int_eq(mount("none", "/run", "tmpfs", 0, NULL), 0);
}
