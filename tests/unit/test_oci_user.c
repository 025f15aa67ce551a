#include "server/worker/users/oci_user.h"

#include <check.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/worker/runtime/tree.h"
#include "tests/unit/cases.h"

static char root[] = "/tmp/cais-root-XXXXXX";

static void write_file(const char *name, const char *text)
{
    char path[64];
    FILE *file;

    snprintf(path, sizeof path, "%s/%s", root, name);
    file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
    fclose(file);
}

static void set_up(void)
{
    char path[64];

    strcpy(strrchr(root, '-'), "-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(root));
    snprintf(path, sizeof path, "%s/etc", root);
    ck_assert_int_eq(mkdir(path, 0755), 0);
    write_file("etc/passwd", "root:x:0:0::/:/bin/sh\nwww:x:33:34::/srv:/bin/sh\n");
    write_file("etc/group", "root:x:0:\nwww:x:34:\nlogs:x:50:other,www\n");
}

static void tear_down(void)
{
    tree_remove(root);
}

static const struct {
    const char *text;
    uint32_t uid, gid;
    size_t groups;
    const char *home;
} users[] = {
    {"", 0, 0, 0, "/"},
    {"www", 33, 34, 1, "/srv"},
    {"33", 33, 34, 1, "/srv"},
    {"77", 77, 0, 0, "/"},
    {"www:logs", 33, 50, 0, "/srv"},
    {"www:7", 33, 7, 0, "/srv"},
    {"77:www", 77, 34, 0, "/"},
    {":", 0, 0, 0, "/"},
    {"www:", 33, 34, 1, "/srv"},
};

TEST(users_and_groups_are_those_of_the_image, .rows = ROWS(users))
{
    struct oci_user user = {0};
    char *problem = oci_user_find(root, users[_i].text, &user);

    ck_assert_msg(!problem, "%s", problem);
    ck_assert_uint_eq(user.uid, users[_i].uid);
    ck_assert_uint_eq(user.gid, users[_i].gid);
    ck_assert_uint_eq(user.group_count, users[_i].groups);
    ck_assert_str_eq(user.home, users[_i].home);
    if (user.group_count)
        ck_assert_uint_eq(user.groups[0], 50);
    oci_user_fini(&user);
}

TEST(an_unknown_user_or_group_is_named)
{
    static const char *const unknown[] = {"daemon", "www:daemon"};
    struct oci_user user = {0};

    for (size_t i = 0; i < 2; i++) {
        char *problem = oci_user_find(root, unknown[i], &user);

        ck_assert_ptr_nonnull(problem);
        ck_assert_ptr_nonnull(strstr(problem, unknown[i]));
        free(problem);
    }
}

TEST(added_groups_are_numbers_or_those_of_the_image)
{
    struct oci_user user = {0};
    char *problem = oci_user_add_groups(root, "logs,999,video", &user);

    ck_assert_str_eq(problem, "group video: the image has no such group");
    ck_assert_uint_eq(user.group_count, 2);
    ck_assert_uint_eq(user.groups[0], 50);
    ck_assert_uint_eq(user.groups[1], 999);
    free(problem);
    oci_user_fini(&user);
}

/* The host has a user `daemon`. */
TEST(a_link_leads_to_no_file_of_this_machine)
{
    struct oci_user user = {0};
    char path[64], *problem;

    snprintf(path, sizeof path, "%s/etc/passwd", root);
    ck_assert_int_eq(unlink(path), 0);
    ck_assert_int_eq(symlink("/../../../etc/passwd", path), 0);
    problem = oci_user_find(root, "daemon", &user);
    ck_assert_ptr_nonnull(problem);
    free(problem);
}

TEST(a_huge_file_is_not_searched)
{
    struct oci_user user = {0};
    char path[64], *problem;

    snprintf(path, sizeof path, "%s/etc/passwd", root);
    ck_assert_int_eq(truncate(path, 1 << 30), 0);
    problem = oci_user_find(root, "www", &user);
    ck_assert_ptr_nonnull(problem);
    free(problem);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
