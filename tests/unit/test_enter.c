/* Tests for executing a command in a container's environment, and for its optional terminal. */
#include <check.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/worker/remote/enter_main.h"
#include "server/worker/remote/terminal.h"
#include "server/worker/runtime/task_dir.h"
#include "tests/unit/cases.h"

enum { ARGS_MAX = 8 };

static char dir[40];
static struct buffer captured;

static void write_spec(void)
{
    char *environment[] = {"PATH=/usr/bin:/bin", "HUE=blue"};
    Supervise__Container container = SUPERVISE__CONTAINER__INIT, *containers[] = {&container};
    Supervise__Spec spec = SUPERVISE__SPEC__INIT;

    container.name = "main";
    container.environment = environment;
    container.n_environment = 2;
    container.directory = "/usr";
    spec.containers = containers;
    spec.n_containers = 1;
    ck_assert_int_eq(task_dir_write_spec(dir, &spec), 0);
}

static void set_up(void)
{
    strcpy(dir, "/tmp/enter-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    write_spec();
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

static void tear_down(void)
{
    nftw(dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    buffer_fini(&captured);
}

static _Noreturn void enter(const char *const *args, int output)
{
    char *argv[ARGS_MAX + 2] = {"enter"};
    int argc = 1;

    for (; args[argc - 1]; argc++)
        argv[argc] = (char *)(uintptr_t)args[argc - 1];
    if (chdir(dir) < 0 || dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0)
        _exit(99);
    close(output);
    _exit(enter_main(argc, argv));
}

/* Run the command and append its output to `captured`. Return the exit status. */
static int run(const char *const *args)
{
    int ends[2], status;
    pid_t pid;
    ssize_t n;

    ck_assert_int_eq(pipe2(ends, O_CLOEXEC), 0);
    pid = fork();
    if (pid == 0)
        enter(args, ends[1]);
    close(ends[1]);
    do {
        n = read(ends[0], buffer_extend(&captured, 512), 512);
        captured.len -= 512 - (n > 0 ? (size_t)n : 0);
    } while (n > 0);
    close(ends[0]);
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static const struct {
    const char *why;
    const char *args[ARGS_MAX];
    int code;
    const char *captured;
} cases[] = {
    {"its environment and directory",
     {"main", "sh", "-c", "echo $HUE; pwd; exit 3"},
     3,
     "blue\n/usr\n"},
    {"no such container", {"other", "true"}, 126, "the container does not exist yet\n"},
    {"no such program", {"main", "/nope"}, 127, "exec /nope: No such file or directory\n"},
};

TEST(a_command_runs_as_the_container_does, .rows = ROWS(cases))
{
    ck_assert_msg(run(cases[_i].args) == cases[_i].code, "%s", cases[_i].why);
    ck_assert_str_eq(buffer_text(&captured), cases[_i].captured);
}

TEST(a_terminal_has_the_size_it_is_given)
{
    struct winsize size;
    int master, slave;

    ck_assert_int_eq(terminal_open(77, 33, &master, &slave), 0);
    ck_assert(isatty(slave));
    ck_assert_int_eq(ioctl(slave, TIOCGWINSZ, &size), 0);
    ck_assert_int_eq(size.ws_col, 77);
    ck_assert_int_eq(size.ws_row, 33);
    terminal_resize(master, 100, 50);
    ck_assert_int_eq(ioctl(slave, TIOCGWINSZ, &size), 0);
    ck_assert_int_eq(size.ws_col, 100);
    close(master);
    close(slave);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
