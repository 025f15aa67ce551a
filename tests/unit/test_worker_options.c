/* Tests a worker's settings file, as people type it. */
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/model/task/quantity.h"
#include "server/worker/worker_options.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"

static char dir[] = "/tmp/worker-options-XXXXXX";
static char path[64];
static struct worker_options options;

/* The manager's own table is not linked into this test. */
static const struct flag a_managers_flags[] = {{.name = "worker-lost-ms"}, {0}};
FLAGS_ARE_SETTINGS(a_managers_flags, "manager");

static void set_up(void)
{
    ck_assert_ptr_nonnull(mkdtemp(dir));
}

static void tear_down(void)
{
    unlink(path);
    rmdir(dir);
}

/* Write a file that starts with these lines. */
static void write_settings(const char *name, const char *lines)
{
    scope(file_fclose) FILE *file = NULL;

    snprintf(path, sizeof path, "%s/%s", dir, name);
    file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    fprintf(file, "%s\ndir = /d\nname = w\nzone = z\naddress = ::1\nruntime = hollow\n%s", lines,
            strstr(lines, "managers") ? "" : "managers = 127.0.0.1:1\n");
}

static void parse(void)
{
    worker_options_parse(3, (char *[]){"worker", "--config", path, NULL}, &options);
}

static const char *const attributes[] = {
    "attribute = disk=fast ssd",          "attribute = disk = fast ssd # NVMe",
    "attribute = disk=\"fast ssd\"",      "attribute = 'disk = fast ssd'",
    "attribute=disk\u00a0= 'fast ssd'\r",
};

TEST(an_attribute_loses_the_spaces_and_quotes_around_its_parts, .rows = ROWS(attributes))
{
    write_settings("worker.conf", attributes[_i]);
    parse();
    ck_assert_str_eq(options.attributes[0]->name, "disk");
    ck_assert_str_eq(options.attributes[0]->value, "fast ssd");
    worker_options_fini(&options);
}

TEST(lists_and_resources_may_have_spaces)
{
    write_settings("worker.conf", "managers = 127.0.0.1:1 ,\u00a0\"127.0.0.2:2\",\n"
                                  "allow-host-paths = /a , /b:ro\nresource = GPU = 2");
    parse();
    ck_assert_uint_eq(options.manager_count, 2);
    ck_assert_str_eq(options.managers[1], "127.0.0.2:2");
    ck_assert_str_eq(options.allow[HOST_PATH], "/a,/b:ro");
    ck_assert_uint_eq(quantity_of(options.resources, options.resource_count, "GPU"), 2);
    worker_options_fini(&options);
}

TEST(a_shared_file_may_have_a_managers_settings)
{
    write_settings("cais.conf", "worker-lost-ms = 5000\ncpu = 4096");
    parse();
    ck_assert_uint_eq(options.cpu, 4096);
    worker_options_fini(&options);
}

static const struct {
    const char *lines, *place, *fix;
} refusals[] = {
    {"attribute = a=1, b=2\nattribute = c=3", ":1: ", "repeat the setting"},
    {"attribute = disk == ssd", ":1: ", "must be one NAME=VALUE"},
    {"attribute = disk=\u201cssd\u201d", ":1: ", "no = or quote"},
    {"attribute = disk type=ssd", ":1: ", "a name of letters"},
    {"attribute = a=1\nattribute = a=2", ":2: ", "already has the value \"1\""},
    {"insecure-registry = a:1,b:2", ":1: ", "repeat the setting"},
    {"allow-host-paths = /a\nallow-host-paths = /b", ":2: ", "worker.conf:1: write one line"},
    {"\nallow-host-paths = /a, b", ":2: ", "\"b\" is not"},
    {"\nallow-image-paths = /a, b", ":2: ", "is not a list of absolute paths"},
    {"cpu = 4", ":1: ", "4096 for 4 cores"},
    {"memory = 16", ":1: ", "4096 for 4 GiB"},
    {"memory = 4G", ":1: ", "in MiB without a unit"},
    {"worker-lost-ms = 5000", ":1: ", "move it to manager.conf"},
    {"managers = 127.0.0.1:1, 127.0.0.2", ":1: ", "\"127.0.0.2\" has no port"},
    {"file-system = fs-1=relative\nfile-system = fs-2=/b", ":1: ", "--file-system: "},
    {"balancer-ipv6 = 10.0.0.1", ":1: ", "must be a unicast IPv6 address"},
    {"secrets = ~/secrets", ":1: ", "write the whole path"},
    {"secrets = /s ; mine", ":1: ", "with #"},
};

TEST(a_refusal_names_the_line_and_the_fix, .rows = ROWS(refusals))
{
    scope(file_fclose) FILE *errors = tmpfile();
    scope(text_free) char *place = NULL;
    char output[1024] = "";
    int status;

    write_settings("worker.conf", refusals[_i].lines);
    if (fork() == 0) {
        dup2(fileno(errors), STDERR_FILENO);
        parse();
        _exit(0);
    }
    ck_assert_int_gt(wait(&status), 0);
    ck_assert_int_gt(pread(fileno(errors), output, sizeof output - 1, 0), 0);
    place = mem_format("%s%s", path, refusals[_i].place);
    ck_assert_msg(WEXITSTATUS(status) == 2 && strstr(output, place) &&
                      strstr(output, refusals[_i].fix),
                  "%s", output);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
