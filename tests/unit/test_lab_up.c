/*
 * Tests that `cais lab up` fails with one clear error message and leaves nothing behind.
 */
#include <argp.h>
#include <arpa/inet.h>
#include <check.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/lab/lab_commands.h"
#include "server/lab/lab_dir.h"
#include "server/lab/ready.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"

enum { ARGS_MAX = 8 };

static char root[32];
static char dir[64];  /* root/lab */
static char port[32]; /* An endpoint that is probably free. */
static char error_output[1024];

static int hold_port(struct sockaddr_in *at)
{
    socklen_t size = sizeof *at;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    ck_assert_int_eq(bind(fd, (struct sockaddr *)at, sizeof *at), 0);
    ck_assert_int_eq(listen(fd, 1), 0);
    getsockname(fd, (struct sockaddr *)at, &size);
    return fd;
}

static void set_up(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

    strcpy(root, "/tmp/lab-up-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(root));
    snprintf(dir, sizeof dir, "%s/lab", root);
    close(hold_port(&at));
    snprintf(port, sizeof port, "127.0.0.1:%u", ntohs(at.sin_port) % 50000 + 10000);
}

static void tear_down(void)
{
    lab_dir_purge(root);
}

/* Run `up` in a child process, because a usage error exits. Store its standard error in
 * `error_output` and return the exit code. */
static int up(const char *first, ...)
{
    char *argv[ARGS_MAX + 4] = {(char *)"cais lab up", (char *)"--dir", dir};
    int argc = 3, ends[2], status;
    ssize_t n, len = 0;
    va_list args;
    pid_t pid;

    va_start(args, first);
    for (const char *arg = first; arg && argc < ARGS_MAX; arg = va_arg(args, const char *))
        argv[argc++] = (char *)arg;
    va_end(args);
    ck_assert_int_eq(pipe(ends), 0);
    pid = fork();
    if (pid == 0) {
        argp_err_exit_status = 2; /* As in server/main.c. */
        dup2(ends[1], STDERR_FILENO);
        exit(up_main(argc, argv));
    }
    close(ends[1]);
    while ((n = read(ends[0], error_output + len, sizeof error_output - 1 - (size_t)len)) > 0)
        len += n;
    error_output[len] = '\0';
    close(ends[0]);
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void expect_error_output(const char *expected)
{
    ck_assert_msg(strstr(error_output, expected) != NULL, "said: %s", error_output);
}

static const struct {
    const char *flag, *value, *words;
} misuses[] = {
    {"--managers", "8", "--managers 8"},
    {"--managers", "x", "--managers x"},
    {"--managers", "-1", "--managers -1"},
    {"--zones", "0", "--zones 0"},
    {"--workers", "100000", "--workers 100000: expected 0 to 750"},
    {"--workers", "751", "--workers 751"},
    {"--runtime", "docker", "--runtime docker"},
    {"--api", "nowhere", "--api nowhere"},
    {"--api", "127.0.0.1:65535", "--api 127.0.0.1:65535"},
    {"--account", "12", "--account 12"},
    {"--region", "Mars", "--region Mars"},
    {"--nothing", "1", "--nothing"},
};

TEST(misuse_names_the_flag, .rows = ROWS(misuses))
{
    ck_assert_int_eq(up(misuses[_i].flag, misuses[_i].value, NULL), 2);
    expect_error_output(misuses[_i].words);
    ck_assert_int_eq(access(dir, F_OK), -1);
}

TEST(a_busy_endpoint_is_named)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = hold_port(&at);

    snprintf(port, sizeof port, "127.0.0.1:%u", ntohs(at.sin_port));
    ck_assert_int_eq(up("--api", port, NULL), 1);
    expect_error_output(port);
    expect_error_output("in use");
    ck_assert_int_eq(access(dir, F_OK), -1);
    close(fd);
}

TEST(a_busy_place_of_a_manager_is_named)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(0x7f026501)};
    int fd = hold_port(&at);

    snprintf(port, sizeof port, "127.0.0.1:%u", ntohs(at.sin_port) - 2);
    ck_assert_int_eq(up("--api", port, NULL), 1);
    expect_error_output("127.2.101.1");
    expect_error_output("m2, peers");
    ck_assert_int_eq(access(dir, F_OK), -1);
    close(fd);
}

TEST(a_file_in_the_way_is_named)
{
    snprintf(dir, sizeof dir, "%s/file", root);
    fclose(fopen(dir, "w"));
    ck_assert_int_eq(up("--api", port, NULL), 1);
    expect_error_output(dir);
    snprintf(dir, sizeof dir, "%s/file/lab", root);
    ck_assert_int_eq(up("--api", port, NULL), 1);
    expect_error_output(dir);
}

TEST(other_peoples_files_are_left_alone)
{
    char file[96];

    ck_assert_int_eq(mkdir(dir, 0700), 0);
    snprintf(file, sizeof file, "%s/precious", dir);
    fclose(fopen(file, "w"));
    ck_assert_int_eq(up("--api", port, NULL), 1);
    expect_error_output("not empty");
    ck_assert_int_eq(access(file, F_OK), 0);
}

TEST(an_overlong_path_is_reported_before_anything_is_created)
{
    char longer[160];
    int len = snprintf(longer, sizeof longer, "%s/", dir);

    memset(longer + len, 'x', sizeof longer - 1 - (size_t)len);
    longer[sizeof longer - 1] = '\0';
    ck_assert_int_eq(up("--api", port, "--dir", longer, NULL), 1);
    expect_error_output("too long");
    ck_assert_int_eq(access(dir, F_OK), -1);
}

static void make_lab(unsigned workers)
{
    scope(record_free) struct record *record = NULL;
    struct layout_options options;
    size_t made;

    layout_options_default(&options);
    options.workers = workers;
    record = record_new(&options);
    ck_assert_int_eq(lab_dir_create(dir, &made), 0);
    ck_assert_int_eq(record_save(dir, record), 0);
}

TEST(a_lab_that_runs_is_not_started_again)
{
    int lock;

    make_lab(0);
    ck_assert_int_eq(lab_dir_lock(dir, &lock), 0);
    ck_assert_int_eq(up("--api", port, NULL), 1);
    expect_error_output("running");
    expect_error_output(dir);
    close(lock);
}

TEST(a_lab_comes_back_as_it_was_or_not_at_all)
{
    make_lab(4);
    ck_assert_int_eq(up("--workers", "3", NULL), 1);
    expect_error_output("--workers differs");
    ck_assert_int_eq(up("--zones", "2", NULL), 1);
    expect_error_output("--zones differs");
}

TEST(processes_left_by_a_killed_daemon_are_detected)
{
    scope(record_free) struct record *record = NULL;

    make_lab(0);
    ck_assert_int_eq(record_load(dir, &record), 0);
    ck_assert_int_eq(proc_identify(getpid(), &record->nodes[1]), 0);
    ck_assert_int_eq(record_save(dir, record), 0);
    ck_assert_int_eq(up(NULL), 1);
    expect_error_output("daemon was killed");
}

static void write_log(const char *node, const char *lines)
{
    scope(text_free) char *node_dir = mem_format("%s/%s", root, node);
    scope(text_free) char *path = mem_format("%s/log", node_dir);
    scope(file_fclose) FILE *file = mkdir(node_dir, 0700) == 0 ? fopen(path, "we") : NULL;

    ck_assert(file && fputs(lines, file) >= 0);
}

TEST(the_latest_warning_of_all_nodes_is_printed)
{
    FILE *out = fmemopen(error_output, sizeof error_output, "w");
    struct layout_options options;
    struct layout *layout;

    layout_options_default(&options);
    layout = layout_new(&options);
    write_log("m1", "10:01 m1 error first\n");
    write_log("w1", "10:03 w1 warning third\n10:04 w1 info fourth\n");
    write_log("w2", "10:02 w2 warning second\n");
    ready_print_logs(root, layout, out);
    fclose(out);
    layout_free(layout);
    ck_assert_str_eq(error_output, "  the last warning of a node: 10:03 w1 warning third\n");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
