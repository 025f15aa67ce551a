/* Tests Unix sockets addressed by directory and name: permissions and long paths. */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/net/local.h"
#include "tests/unit/cases.h"

static char base[] = "/tmp/local-XXXXXX";
static char deep[512];

static void set_up(void)
{
    strcpy(base, "/tmp/local-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(base));
    /* Longer than a socket address can hold. */
    ck_assert_int_gt(snprintf(deep, sizeof deep, "%s/%0120d", base, 0), 108);
    ck_assert_int_eq(mkdir(deep, 0700), 0);
}

static void tear_down(void)
{
    local_remove(base, "s");
    local_remove(deep, "s");
    ck_assert_int_eq(rmdir(deep), 0);
    ck_assert_int_eq(rmdir(base), 0);
}

static void check_socket_lifecycle(const char *dir)
{
    char path[600];
    struct stat st;
    int server, client;

    ck_assert_int_eq(local_dial(dir, "s", &client), -ENOENT);
    ck_assert_int_eq(local_listen(dir, "s", 4, &server), 0);
    snprintf(path, sizeof path, "%s/s", dir);
    ck_assert_int_eq(stat(path, &st), 0);
    ck_assert_uint_eq(st.st_mode & 07777u, 0600);
    ck_assert_int_eq(local_dial(dir, "s", &client), 0);
    close(client);
    close(server);
    ck_assert_int_eq(local_dial(dir, "s", &client), -ECONNREFUSED);
    ck_assert_int_eq(local_listen(dir, "s", 4, &server), 0); /* Replaces the stale socket. */
    ck_assert_int_eq(local_dial(dir, "s", &client), 0);
    close(client);
    close(server);
    local_remove(dir, "s");
    ck_assert_int_eq(stat(path, &st), -1);
    local_remove(dir, "s");
}

TEST(a_socket_serves_its_owner_until_it_is_removed)
{
    check_socket_lifecycle(base);
}

TEST(a_path_may_be_longer_than_an_address)
{
    check_socket_lifecycle(deep);
}

TEST(no_directory_is_an_error)
{
    int fd;

    ck_assert_int_eq(local_listen("/tmp/local-none", "s", 4, &fd), -ENOENT);
    deep[strlen(deep) - 1] = 'x';
    ck_assert_int_eq(local_listen(deep, "s", 4, &fd), -ENOENT);
    ck_assert_int_eq(local_dial(deep, "s", &fd), -ENOENT);
    deep[strlen(deep) - 1] = '0';
}

SUITE(.set_up = set_up, .tear_down = tear_down);
