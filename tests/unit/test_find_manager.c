/* Tests for which local manager a CLI command connects to. */
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/find_manager.h"
#include "server/net/local.h"
#include "tests/unit/cases.h"

static char dir[40], *one, *lab;
static int fds[2];

/* Create DIR/NAME/m with a listening manager socket. Return DIR/NAME, which the caller frees. */
static char *serve(const char *name, int *out_fd)
{
    char *path = mem_format("%s/%s", dir, name);
    char *manager = mem_format("%s/m", path);

    ck_assert_int_eq(mkdir(path, 0700), 0);
    ck_assert_int_eq(mkdir(manager, 0700), 0);
    ck_assert_int_eq(local_listen(manager, ASK_SOCKET, 4, out_fd), 0);
    free(manager);
    return path;
}

static void set_up(void)
{
    strcpy(dir, "/tmp/find-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    one = serve("one", &fds[0]);
    lab = serve("lab", &fds[1]);
    unsetenv("CAIS_DIR");
    setenv("CAIS_LAB_DIR", lab, 1);
}

static void tear_down(void)
{
    char *const paths[] = {one, lab};

    for (int i = 0; i < 2; i++) {
        char *manager = mem_format("%s/m", paths[i]);

        close(fds[i]);
        local_remove(manager, ASK_SOCKET);
        ck_assert_int_eq(rmdir(manager), 0);
        ck_assert_int_eq(rmdir(paths[i]), 0);
        free(manager);
        free(paths[i]);
    }
    ck_assert_int_eq(rmdir(dir), 0);
}

static void assert_finds(const char *flag, const char *holder)
{
    char *setting = find_manager_setting(flag);
    char *found = find_manager(setting, ASK_SOCKET);
    char *expected = holder ? mem_format("%s/m", holder) : NULL;

    ck_assert_pstr_eq(found, expected);
    free(setting);
    free(found);
    free(expected);
}

TEST(a_flag_wins_over_a_setting_and_a_setting_over_a_lab)
{
    assert_finds(NULL, lab);
    setenv("CAIS_DIR", one, 1);
    assert_finds(NULL, one);
    assert_finds(lab, lab);
    setenv("CAIS_DIR", dir, 1); /* If no manager answers there, there is no fallback to another. */
    assert_finds(NULL, NULL);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
