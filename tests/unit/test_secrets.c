/* Test secrets for containers: the operator's files, in a temporary directory, and values supplied
 * by the managers. */
#include <check.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/spec/secrets.h"
#include "tests/unit/cases.h"

static char dir[] = "/tmp/cais-secrets-XXXXXX";

static void write_file(const char *name, const char *text)
{
    char *path = mem_format("%s/%s", dir, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
    free(path);
}

static void make_dir(const char *name)
{
    char *path = mem_format("%s/%s", dir, name);

    ck_assert_int_eq(mkdir(path, 0700), 0);
    free(path);
}

static void set_up(void)
{
    strcpy(strrchr(dir, '-'), "-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    make_dir("prod");
    make_dir("bucket");
    write_file("token", "abc\n");
    write_file("prod/db", "two\nlines\n\n");
    write_file("login", "{\"username\":\"u\",\"password\":\"p\",\"port\":5432}");
    write_file("bucket/a.env",
               "# a comment\nA=1\n\nB=with = and \"quotes\" \r\n=none\nnothing\nC=");
    write_file("bucket/windows.env", "\xef\xbb\xbf"
                                     "A=1\r\nB=two\rparts\r\n\r\nC=\r\n");
    write_file("windows", "\xef\xbb\xbf"
                          "abc\r\n");
}

static void tear_down(void)
{
    ck_assert_int_eq(tree_remove(dir), 0);
}

/* Return sources that consist of only this directory. */
static struct secret_sources only(const char *from)
{
    return (struct secret_sources){.dir = from};
}

static const struct {
    const char *value_from, *value;
} found[] = {
    {"token", "abc"},
    {"prod/db", "two\nlines\n"},
    {"windows", "abc"},
    {"/prod/db", "two\nlines\n"},
    {"arn:aws:ssm:us-east-1:000000000000:parameter/prod/db", "two\nlines\n"},
    {"arn:aws:secretsmanager:us-east-1:000000000000:secret:token", "abc"},
    {"arn:aws:secretsmanager:us-east-1:000000000000:secret:login:username::", "u"},
    {"arn:aws:secretsmanager:us-east-1:000000000000:secret:login:port::", "5432"},
};

TEST(a_secret_is_a_file_by_any_of_its_names, .rows = ROWS(found))
{
    struct secret_sources sources = only(dir);
    char *value = NULL, *problem = secret_read(&sources, found[_i].value_from, &value);

    ck_assert_msg(!problem, "%s", problem);
    ck_assert_str_eq(value, found[_i].value);
    free(value);
}

static const struct {
    const char *value_from, *message;
} refused[] = {
    {"absent", "secret absent: there is no such file in the worker's --secrets directory"},
    {"token-second",
     "secret token-second: there is no such file in the worker's --secrets directory"},
    {"../../etc/passwd",
     "secret ../../etc/passwd: there is no such file in the worker's --secrets directory"},
    {"bucket/../token",
     "secret bucket/../token: there is no such file in the worker's --secrets directory"},
    {"out", "secret out: there is no such file in the worker's --secrets directory"},
    {"prod", "secret prod: not a regular file in the worker's --secrets directory"},
    {"pipe", "secret pipe: not a regular file in the worker's --secrets directory"},
    {"large", "secret large: its file is too large"},
    {"arn:aws:secretsmanager:us-east-1:000000000000:secret:login:none::",
     "secret login: it is not a JSON object with a member \"none\""},
    {"arn:aws:secretsmanager:us-east-1:000000000000:secret:token:key::",
     "secret token: it is not a JSON object with a member \"key\""},
};

TEST(an_invalid_secret_file_is_reported_without_its_content, .rows = ROWS(refused))
{
    char *link = mem_format("%s/out", dir), *pipe = mem_format("%s/pipe", dir);
    char *large = mem_zeroed(1, SECRET_MAX_BYTES + 2);
    struct secret_sources sources = only(dir);
    char *value = NULL, *problem;

    memset(large, 'x', SECRET_MAX_BYTES + 1);
    write_file("large", large);
    ck_assert_int_eq(symlink("/etc/passwd", link), 0);
    ck_assert_int_eq(mkfifo(pipe, 0600), 0);
    problem = secret_read(&sources, refused[_i].value_from, &value);
    ck_assert_ptr_nonnull(problem);
    ck_assert_str_eq(problem, refused[_i].message);
    ck_assert_ptr_null(value);
    free(problem);
    free(large);
    free(link);
    free(pipe);
}

TEST(a_secret_that_becomes_a_file_keeps_every_byte)
{
    scope(text_free) char *large = mem_format("%*s", SECRET_MAX_BYTES + 1, ""), *problem = NULL;
    scope(buffer_fini) struct buffer content = {0};
    const struct secret_sources sources = only(dir);

    ck_assert_ptr_null(secret_read_bytes(&sources, "windows", &content));
    ck_assert_str_eq(buffer_text(&content), "\ufeffabc\r\n");
    write_file("large", large);
    problem = secret_read_bytes(&sources, "large", &content);
    ck_assert_pstr_eq(problem, "secret large: its file is too large");
}

TEST(a_login_has_a_name_and_a_password)
{
    struct secret_sources sources = only(dir);
    char *username = NULL, *password = NULL;
    char *problem = secret_read_login(&sources, "login", &username, &password);

    ck_assert_ptr_null(problem);
    ck_assert_str_eq(username, "u");
    ck_assert_str_eq(password, "p");
    free(username);
    free(password);
    problem = secret_read_login(&sources, "token", &username, &password);
    ck_assert_str_eq(problem,
                     "secret token: it is not a JSON object with \"username\" and \"password\"");
    free(problem);
}

static const struct {
    const char *value_from, *value, *problem; /* Exactly one of `value` and `problem` is set. */
} given_rows[] = {
    {"token", "abc", NULL}, /* The machine's own file takes precedence. */
    {"db", "of the managers", NULL},
    {"prod", "too", NULL}, /* A directory does not count as a file. */
    {"gone", NULL, "secret gone: it was deleted"},
    {"never", NULL, "secret never: there is no such file in the worker's --secrets directory"},
};

TEST(a_secret_that_is_not_a_file_comes_from_the_managers)
{
    Worker__Secret items[4], *list[4];
    struct secret_sources sources = {.dir = dir, .given = {list, 4}};

    for (size_t i = 0; i < 4; i++) {
        worker__secret__init(&items[i]);
        items[i].value_from = (char *)given_rows[i].value_from;
        items[i].value = (char *)(i == 0 ? "not this one" : i == 3 ? "" : given_rows[i].value);
        items[i].problem = (char *)(i == 3 ? "it was deleted" : "");
        list[i] = &items[i];
    }
    for (size_t i = 0; i < sizeof given_rows / sizeof *given_rows; i++) {
        char *value = NULL, *problem = secret_read(&sources, given_rows[i].value_from, &value);

        ck_assert_pstr_eq(value, given_rows[i].value);
        ck_assert_pstr_eq(problem, given_rows[i].problem);
        free(value);
        free(problem);
    }
}

static void collect(void *context, char *text)
{
    buffer_append_format(context, "[%s]", text);
    free(text);
}

TEST(a_login_for_the_managers_registry_is_no_secret)
{
    Worker__Secret any = WORKER__SECRET__INIT, own = WORKER__SECRET__INIT;
    Worker__Secret *items[] = {&own, &any};
    struct secret_sources sources = {.given = {items, 2}, .execution_role = "pulls"};
    scope(text_free) char *value = NULL, *problem = NULL;

    any.registry = own.registry = "h:1";
    any.value = "any";
    own.value = "own";
    own.execution_role = "pulls";
    ck_assert_ptr_eq(secret_login(&sources, "h:1/web:v7"), &own);
    sources.execution_role = NULL;
    ck_assert_ptr_eq(secret_login(&sources, "h:1/web:v7"), &any);
    ck_assert_ptr_null(secret_login(&sources, "h:10/web:v7"));
    ck_assert_ptr_null(secret_login(&sources, "busybox"));
    problem = secret_read(&sources, "", &value);
    ck_assert_ptr_nonnull(problem);
    ck_assert_ptr_null(value);
}

TEST(a_file_of_variables_is_lines)
{
    struct secret_sources none = only(NULL);
    struct buffer all = {0};
    char *problem = environment_file_read(&none, dir, "arn:aws:s3:::bucket/a.env", collect, &all);

    ck_assert_msg(!problem, "%s", problem);
    ck_assert_str_eq(buffer_text(&all), "[A=1][B=with = and \"quotes\" ][C=]");
    buffer_fini(&all);
}

static const char *const typed[][2] = {
    {" \tA=1", "[A=1]"},
    {"export  A=1", "[A=1]"},
    {"\texport A = 1 ", "[A=1 ]"},
    {"A= 1", "[A= 1]"},
    {"export=1\nexport =2\nexported=3", "[export=1][export=2][exported=3]"},
    {"  # A=1\n =2\nexport A", ""},
    {"# old\rA=1\rB=2\r", "[A=1][B=2]"},
    {"a name=1", "[a name=1]"},
};

TEST(a_file_of_variables_is_read_as_people_type_it, .rows = ROWS(typed))
{
    scope(buffer_fini) struct buffer all = {0};
    struct secret_sources none = only(NULL);

    write_file("bucket/typed.env", typed[_i][0]);
    ck_assert_ptr_null(
        environment_file_read(&none, dir, "arn:aws:s3:::bucket/typed.env", collect, &all));
    ck_assert_str_eq(buffer_text(&all), typed[_i][1]);
}

TEST(a_file_of_variables_may_come_from_windows)
{
    struct secret_sources none = only(NULL);
    struct buffer all = {0};
    char *problem =
        environment_file_read(&none, dir, "arn:aws:s3:::bucket/windows.env", collect, &all);

    ck_assert_msg(!problem, "%s", problem);
    ck_assert_str_eq(buffer_text(&all), "[A=1][B=two\rparts][C=]");
    buffer_fini(&all);
}

/* These names would pass a policy that allows everything except the objects in `prod`. */
static const char *const traversals[] = {
    "arn:aws:s3:::bucket/../prod/db",
    "arn:aws:s3:::./prod/db",
    "arn:aws:s3:::/prod/db",
};

TEST(an_object_s_name_does_not_lead_to_another_bucket, .rows = ROWS(traversals))
{
    const char *arn = traversals[_i];
    struct secret_sources none = only(NULL);
    char *text = NULL, *problem = object_read(&none, dir, "file", arn, &text);

    ck_assert_ptr_null(text);
    ck_assert_ptr_nonnull(strstr(problem, "there is no such file"));
    ck_assert(!environment_file_is_local(dir, arn));
    free(problem);
}

TEST(a_worker_without_secret_or_environment_directories_names_the_flag)
{
    struct secret_sources none = only(NULL);
    char *value = NULL, *problem = secret_read(&none, "token", &value);

    ck_assert_str_eq(problem, "secret token: this worker has no secrets directory (--secrets)");
    free(problem);
    problem = environment_file_read(&none, NULL, "arn:aws:s3:::bucket/a.env", collect, NULL);
    ck_assert_str_eq(problem,
                     "environment file bucket/a.env: this worker has no --environment-files "
                     "directory, and the managers have no object store (cais manager --s3)");
    free(problem);
    problem = environment_file_read(&none, dir, "bucket/a.env", collect, NULL);
    ck_assert_str_eq(problem, "environment file bucket/a.env: it is not arn:aws:s3:::BUCKET/KEY");
    free(problem);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
