#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/manager/manager_options.h"
#include "server/system/settings.h"
#include "server/worker/worker_options.h"
#include "tests/unit/cases.h"

static uint16_t port;
static const struct flag options[] = {
    {"api-port", "PORT", "", FLAG_AT(&port), .letter = 'a'},
    {"zone", "ZONE", "", .letter = 'z'},
    {"quiet", NULL, "", .letter = 'q'},
    {0},
};

static char path[32];
static char **last_argv; /* Result of the last call. */
static char *typed[] = {"cais manager", "--zone=c", NULL};

static void write_file(const char *text)
{
    int fd;

    unlink(path); /* Remove any earlier file, including this test's. */
    strcpy(path, "/tmp/settings-XXXXXX");
    fd = mkstemp(path);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
}

static int arguments(int typed_count, int *argc, char ***argv)
{
    int r;

    settings_free(last_argv);
    last_argv = NULL;
    r = settings_arguments(options, path, typed_count, typed, argc, argv);

    if (r == 0)
        last_argv = *argv;
    return r;
}

static void tear_down(void)
{
    settings_free(last_argv);
    last_argv = NULL;
    unlink(path);
    unsetenv("CAIS_API_PORT");
    unsetenv("CAIS_QUIET");
    unsetenv("CAIS_RUNTIME");
}

TEST(the_file_comes_first_then_variables_then_flags)
{
    char **argv;
    int argc;

    write_file("# a comment\n\n api-port = 1 \nzone=a\n");
    setenv("CAIS_API_PORT", "2", 1);
    ck_assert_int_eq(arguments(2, &argc, &argv), 0);
    ck_assert_int_eq(argc, 5);
    ck_assert_str_eq(argv[0], "cais manager");
    ck_assert_str_eq(argv[1], "--api-port=1");
    ck_assert_str_eq(argv[2], "--zone=a");
    ck_assert_str_eq(argv[3], "--api-port=2");
    ck_assert_str_eq(argv[4], "--zone=c");
    ck_assert_ptr_null(argv[5]);
}

TEST(a_switch_is_given_only_when_it_is_on)
{
    char **argv;
    int argc;

    write_file("quiet = false\n");
    ck_assert_int_eq(arguments(1, &argc, &argv), 0);
    ck_assert_int_eq(argc, 1);
    setenv("CAIS_QUIET", "true", 1);
    ck_assert_int_eq(arguments(1, &argc, &argv), 0);
    ck_assert_int_eq(argc, 2);
    ck_assert_str_eq(argv[1], "--quiet");
}

TEST(a_later_line_or_a_variable_turns_a_switch_off, .rows = 2)
{
    char **argv;
    int argc;

    write_file(_i ? "quiet = true\nzone = a\n" : "quiet = true\nzone = a\nquiet = false\n");
    if (_i)
        setenv("CAIS_QUIET", "false", 1);
    ck_assert_int_eq(arguments(1, &argc, &argv), 0);
    ck_assert_int_eq(argc, 2);
    ck_assert_str_eq(argv[1], "--zone=a");
}

TEST(another_commands_setting_is_passed_over)
{
    char **argv;
    int argc;

    write_file("runtime = process\n");
    setenv("CAIS_RUNTIME", "process", 1);
    ck_assert_int_eq(arguments(1, &argc, &argv), 0);
    ck_assert_int_eq(argc, 1);
}

TEST(a_line_without_an_equals_sign_is_refused)
{
    char **argv;
    int argc;

    write_file("zone a\n");
    ck_assert_int_eq(arguments(1, &argc, &argv), -EINVAL);
}

/* Return what settings_arguments() printed to standard error, in a static buffer; "" if it
 * succeeded. */
static char *stderr_of(const char *text)
{
    static char output[300];
    int argc, before = dup(STDERR_FILENO), r;
    FILE *to = tmpfile();
    char **argv;

    ck_assert_ptr_nonnull(to);
    write_file(text);
    dup2(fileno(to), STDERR_FILENO);
    r = arguments(1, &argc, &argv);
    dup2(before, STDERR_FILENO);
    close(before);
    rewind(to);
    memset(output, 0, sizeof output);
    ck_assert_int_eq(r, fread(output, 1, sizeof output - 1, to) > 0 ? -EINVAL : 0);
    fclose(to);
    return output;
}

#define OTHER_COMMENT ":1: start a comment after a value with #, or put the whole value in quotes\n"

static const struct {
    const char *text, *message;
} wrong[] = {
    {"zone = a\n\napi-prot = 1\n",
     ":3: unknown setting \"api-prot\": did you mean \"api-port\"?\n"},
    {"--API_PORT = 1\n", ":1: unknown setting \"--API_PORT\": did you mean \"api-port\"?\n"},
    {"zone == a\n", ":1: not of the form `name = value`\n"},
    {"zone = \"a\n", ":1: the value lacks its closing quote\n"},
    {"zone = \u201ca\u201d\n", ":1: the line contains curly quotes; use straight ones (\" or ')\n"},
    {"zone = a\u200b\n", ":1: the line contains a zero-width space (U+200B); retype the line\n"},
    {"quiet = maybe\n", ":1: quiet must be true or false, not \"maybe\"\n"},
    {"\xff\xfez", ":1: the file is UTF-16: save it as UTF-8\n"},
    {"# a\rzone = a\r", ":1: the file has CR line endings: save it with LF or CRLF\n"},
    {"quiet\n", ":1: not of the form `name = value`\n"},
    {"zone = room=a // old\n", OTHER_COMMENT},
    {"zone = a\t//old\n", OTHER_COMMENT},
    {"zone = a// old\n", OTHER_COMMENT},
    {"zone = \"a\" // old\n", OTHER_COMMENT},
    {"zone = a /* old */\n", OTHER_COMMENT},
    {"zone = a; old\n", OTHER_COMMENT},
    {"zone = a ;old\n", OTHER_COMMENT},
    {"zone = a# old\n",
     ":1: put a space before the # of a comment, or put the whole value in quotes\n"},
    {"zone = rack=7; # old\n",
     ":1: remove the ; at the end of the line, or put the whole value in quotes\n"},
};

TEST(a_settings_error_is_reported_with_its_line, .rows = ROWS(wrong))
{
    char *output = stderr_of(wrong[_i].text);

    ck_assert_int_eq(strncmp(output, path, strlen(path)), 0);
    ck_assert_str_eq(output + strlen(path), wrong[_i].message);
}

TEST(a_variable_that_nothing_knows_is_refused)
{
    setenv("CAIS_BNID", "::1", 1);
    ck_assert_str_eq(stderr_of(""), "CAIS_BNID: unknown environment variable\n");
    unsetenv("CAIS_BNID");
    setenv("CAIS_TASK_ID", "1", 1);
    ck_assert_str_eq(stderr_of(""), "");
}

static const char *const saved[] = {
    "zone = a b\nquiet = true\n",
    "zone = a b\r\nquiet = true\r\n",
    "\xef\xbb\xbfzone = a b\nquiet = true",
    "\tzone\t=\ta b \t \n  quiet=yes  \n",
    "zone = \"a b\"\nquiet = 'on'\n",
    "zone = a b # where it is\nquiet = True\t# hush\n",
    ("zone =\xc2\xa0"
     "a b\xc2\xa0\nquiet = true\n"),
    "zone = 'a b' # where it is\nquiet = 1\n",
    "; The zone\nzone = a b\u00a0# where it is\nquiet = on\n",
};

TEST(a_file_is_read_however_people_save_it, .rows = ROWS(saved))
{
    char **argv;
    int argc;

    write_file(saved[_i]);
    ck_assert_int_eq(arguments(1, &argc, &argv), 0);
    ck_assert_int_eq(argc, 3);
    ck_assert_str_eq(argv[1], "--zone=a b");
    ck_assert_str_eq(argv[2], "--quiet");
}

TEST(quoted_values_urls_and_commands_keep_slashes_and_semicolons)
{
    char **argv;
    int argc;

    write_file("zone = 'a // b;'\nzone = http://a;b//c\nreboot-command = sync ; reboot;\n");
    ck_assert_int_eq(arguments(1, &argc, &argv), 0);
    ck_assert_str_eq(argv[1], "--zone=a // b;");
    ck_assert_str_eq(argv[2], "--zone=http://a;b//c");
}

TEST(values_keep_inner_hashes_equals_signs_and_spaces)
{
    char **argv;
    int argc;

    write_file("zone = a#b\nzone = x=\"1\"\nzone = \"a\" \"b\"\n");
    ck_assert_int_eq(arguments(1, &argc, &argv), 0);
    ck_assert_str_eq(argv[1], "--zone=a#b");
    ck_assert_str_eq(argv[2], "--zone=x=\"1\"");
    ck_assert_str_eq(argv[3], "--zone=\"a\" \"b\"");
}

/* Return the error that a command prints about api-port before it exits. */
static char *refusal(int typed_count, char **flags)
{
    static const struct syntax syntax = {.flags = options};
    static char output[300];
    FILE *to = tmpfile();
    char **argv;
    int argc;

    ck_assert_ptr_nonnull(to);
    ck_assert_int_eq(settings_arguments(options, path, typed_count, flags, &argc, &argv), 0);
    if (fork() == 0) {
        dup2(fileno(to), STDERR_FILENO);
        flags_parse(&syntax, argc, argv, NULL);
        _exit(0);
    }
    ck_assert_int_gt(wait(NULL), 0);
    rewind(to);
    memset(output, 0, sizeof output);
    ck_assert_uint_gt(fread(output, 1, sizeof output - 1, to), 0);
    fclose(to);
    settings_free(argv);
    return output;
}

TEST(an_invalid_value_is_reported_with_its_source)
{
    char *flags[] = {"cais manager", "--api-port=y", NULL};
    char expected[200];

    write_file("zone = a\napi-port = x\n");
    snprintf(expected, sizeof expected,
             "%s: %s:2: --api-port: \"x\" is not a number from 1 to 65535\n", "cais manager", path);
    ck_assert_str_eq(refusal(2, flags), expected);
    write_file("zone = a\napi-port = 1\n");
    ck_assert_ptr_nonnull(strstr(refusal(2, flags), "cais manager: --api-port: \"y\" is not"));
    setenv("CAIS_API_PORT", "z", 1);
    ck_assert_ptr_nonnull(strstr(refusal(1, flags), ": CAIS_API_PORT: --api-port: \"z\" is not"));
}

static void run_help(bool worker)
{
    char *flags[] = {"cais", "--help", NULL};
    struct manager_options manager;
    struct worker_options options_of_worker;

    if (worker)
        worker_options_parse(2, flags, &options_of_worker);
    else
        manager_options_parse(2, flags, &manager);
}

TEST(each_flag_is_a_setting_that_all_commands_know, .rows = 2)
{
    FILE *to = tmpfile();
    char line[300], name[100];
    int count = 0;

    ck_assert_ptr_nonnull(to);
    if (fork() == 0) {
        dup2(fileno(to), STDOUT_FILENO);
        run_help(_i);
    }
    ck_assert_int_gt(wait(NULL), 0);
    rewind(to);
    while (fgets(line, sizeof line, to)) {
        char *flag = strstr(line, " --");

        if (strspn(line, " ") > 6 || !flag || sscanf(flag, " --%99[a-z0-9-]", name) != 1 ||
            strcmp(name, "help") == 0 || strcmp(name, "usage") == 0 || strcmp(name, "version") == 0)
            continue;
        ck_assert_msg(settings_is_known(name, NULL), "%s: its table needs FLAGS_ARE_SETTINGS()",
                      name);
        count++;
    }
    fclose(to);
    ck_assert_int_gt(count, 20);
}

/* A `cais` started with an unknown variable would exit immediately. CMake's options are no
 * variables. */
TEST(each_variable_that_the_project_speaks_of_is_known)
{
    FILE *found = tmpfile();
    char name[200];

    ck_assert_ptr_nonnull(found);
    if (fork() == 0) {
        dup2(fileno(found), STDOUT_FILENO);
        execlp("grep", "grep", "-rhoE", "--exclude-dir=cmake", "\\bCAIS_[A-Z_0-9]+",
               TESTS_DIR "/e2e", TESTS_DIR "/run", TESTS_DIR "/bench", TESTS_DIR "/crash",
               TESTS_DIR "/sim", TESTS_DIR "/vm", TESTS_DIR "/../deploy", TESTS_DIR "/../docs",
               NULL);
        _exit(127);
    }
    ck_assert_int_gt(wait(NULL), 0);
    rewind(found);
    while (fscanf(found, "%199s", name) == 1)
        /* In help texts, CAIS_FLAG stands for the variable of any flag. */
        ck_assert_msg(settings_is_known_variable(name) || strcmp(name, "CAIS_FLAG") == 0,
                      "%s: add it to server/system/settings_known.c", name);
    fclose(found);
}

TEST(a_file_that_cannot_be_opened_is_reported)
{
    char **argv, target[sizeof path], output[200] = "";
    int argc, before = dup(STDERR_FILENO), r;
    FILE *to = tmpfile();

    ck_assert_ptr_nonnull(to);
    write_file(""); /* Only to get a unique path. */
    strcpy(target, path);
    unlink(path);
    ck_assert_int_eq(symlink(target, path), 0); /* The symlink points to itself. */
    dup2(fileno(to), STDERR_FILENO);
    r = arguments(1, &argc, &argv);
    dup2(before, STDERR_FILENO);
    close(before);
    rewind(to);
    ck_assert_ptr_nonnull(fgets(output, sizeof output, to));
    fclose(to);
    unlink(path);
    ck_assert_int_eq(r, -ELOOP);
    ck_assert_ptr_nonnull(strstr(output, path));
}

TEST(a_file_that_cannot_be_read_is_refused)
{
    char **argv;
    int argc;

    write_file(""); /* Only to get a unique path. */
    unlink(path);
    ck_assert_int_eq(mkdir(path, 0700), 0); /* A directory can be opened but not read. */
    ck_assert_int_eq(arguments(1, &argc, &argv), -EISDIR);
    rmdir(path);
}

TEST(no_file_is_fine)
{
    char **argv;
    int argc;

    strcpy(path, "/nonexistent/cais.conf");
    ck_assert_int_eq(arguments(2, &argc, &argv), 0);
    ck_assert_int_eq(argc, 2);
}

static const char *const naming[][2] = {
    {"--config", "%s"}, {"--config=%s", "-q"}, {"--conf", "%s"}, {"-q", "--config=%s"}};

TEST(a_named_file_is_read_in_place_of_the_usual_one, .rows = ROWS(naming))
{
    char first[64], second[64], *args[] = {"cais", first, second, NULL};
    int argc;

    write_file("zone = named\n");
    for (int i = 0; i < 2; i++)
        snprintf(args[i + 1], sizeof first, "%.*s%s", (int)strcspn(naming[_i][i], "%"),
                 naming[_i][i], strchr(naming[_i][i], '%') ? path : "");
    ck_assert_int_eq(settings_arguments(options, "/", 3, args, &argc, &last_argv), 0);
    ck_assert_str_eq(last_argv[1], "--zone=named");
}

TEST(a_named_file_has_to_exist_and_cannot_name_another)
{
    char *absent[] = {"cais", "--config", "/nonexistent", NULL};
    char *after_dashes[] = {"cais", "--", "--config", "/nonexistent", NULL}, **argv;
    int argc;

    ck_assert_int_eq(settings_arguments(options, "/dev/null", 3, absent, &argc, &argv), -ENOENT);
    ck_assert_int_eq(settings_arguments(options, "/dev/null", 4, after_dashes, &argc, &last_argv),
                     0);
    write_file("config = /dev/null\n");
    ck_assert_int_eq(arguments(1, &argc, &argv), -EINVAL);
}

SUITE(.tear_down = tear_down);
