/* Tests for GPUs as described by a machine's CDI files. /dev/null and similar devices stand in for
 * real ones. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/oci/gpus.h"
#include "server/worker/oci/oci_edits.h"
#include "server/worker/runtime/tree.h"
#include "tests/unit/cases.h"

static char dir[] = "/tmp/cais-gpus-XXXXXX";
static const char *places[] = {dir, NULL, NULL};

/* Sample output of `nvidia-ctk cdi generate`. */
static const char nvidia[] = "---\n"
                             "cdiVersion: 0.5.0\n"
                             "containerEdits:\n"
                             "  env:\n"
                             "  - NVIDIA_VISIBLE_DEVICES=void\n"
                             "  - OF=all\n"
                             "  deviceNodes:\n"
                             "  - path: /dev/ctl\n"
                             "    hostPath: /dev/null\n"
                             "  hooks:\n"
                             "  - args:\n"
                             "    - nvidia-ctk\n"
                             "    - hook\n"
                             "    hookName: createContainer\n"
                             "    path: /usr/bin/nvidia-ctk\n"
                             "  mounts:\n"
                             "  - containerPath: /usr/lib/libcuda.so.1\n"
                             "    hostPath: /usr/lib/libcuda.so.1\n"
                             "    options: [ro, nosuid, bind]\n"
                             "devices:\n"
                             "- containerEdits:\n"
                             "    deviceNodes:\n"
                             "    - path: /dev/zero\n"
                             "  name: \"0\"\n"
                             "- containerEdits:\n"
                             "    deviceNodes:\n"
                             "    - path: /dev/gpu1\n"
                             "      hostPath: /dev/full\n"
                             "      permissions: rw\n"
                             "  name: 1\n"
                             "- containerEdits: {}\n"
                             "  name: all\n"
                             "kind: nvidia.com/gpu\n";
static const char others[] =
    "{\"cdiVersion\":\"0.5.0\",\"kind\":\"vendor.example/gpu\",\"devices\":["
    "{\"name\":\"all\"},{\"name\":\"card-a\",\"containerEdits\":{\"env\":[\"CARD=a\"]}},"
    "{\"name\":\"card-b\",\"containerEdits\":{\"env\":[\"CARD=b\"]}}]}";
static const char no_gpu[] = "{\"kind\":\"vendor.example/net\",\"devices\":[{\"name\":\"0\"}]}";

static void write_file(const char *name, const char *text)
{
    char *path = mem_format("%s/%s", dir, name);
    FILE *file = fopen(path, "we");

    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
    ck_assert_int_eq(fclose(file), 0);
    free(path);
}

static void set_up(void)
{
    strcpy(strrchr(dir, '-'), "-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
}

static void tear_down(void)
{
    ck_assert_int_eq(tree_remove(dir), 0);
}

/* Return the config.json of a container with these GPUs, and any error in `out_problem`. The caller
 * frees both. */
static json_t *config_with(uint32_t *gpus, size_t count, char **out_problem)
{
    char *own[] = {"NVIDIA_VISIBLE_DEVICES=0,1"};
    Supervise__Container container = SUPERVISE__CONTAINER__INIT;
    json_t *config = json_pack("{s:{s:[s], s:{}}, s:{s:{s:[]}}}", "process", "env", own[0], "user",
                               "linux", "resources", "devices");
    json_t *edits = NULL;

    container.gpus = gpus;
    container.n_gpus = count;
    container.environment = own;
    container.n_environment = 1;
    *out_problem = gpus_find(&container, places, &edits);
    oci_edits_apply(edits, &container, config);
    json_decref(edits);
    return config;
}

static void check(uint32_t *gpus, size_t count, const char *where, const char *expected)
{
    char *problem = NULL, *text;
    json_t *config = config_with(gpus, count, &problem), *found = config;
    char *path = mem_string(where), *rest = path, *step;

    ck_assert_msg(!problem, "%s", problem);
    while (found && (step = strsep(&rest, ".")))
        found = json_object_get(found, step);
    text = found ? json_dumps(found, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY) : NULL;
    ck_assert_pstr_eq(text, expected);
    free(text);
    free(path);
    json_decref(config);
}

TEST(a_container_has_what_its_gpus_need)
{
    uint32_t first[] = {0}, both[] = {0, 1};

    write_file("nvidia.yaml", nvidia);
    write_file("net.json", no_gpu);
    check(first, 1, "process.env", "[\"NVIDIA_VISIBLE_DEVICES=0,1\",\"OF=all\"]");
    check(first, 1, "mounts",
          "[{\"destination\":\"/usr/lib/libcuda.so.1\",\"options\":[\"ro\",\"nosuid\",\"bind\"],"
          "\"source\":\"/usr/lib/libcuda.so.1\",\"type\":\"bind\"}]");
    check(first, 1, "hooks",
          "{\"createContainer\":[{\"args\":[\"nvidia-ctk\",\"hook\"],\"path\":\"/usr/bin/"
          "nvidia-ctk\"}]}");
    check(both, 2, "linux.devices",
          "[{\"major\":1,\"minor\":3,\"path\":\"/dev/ctl\",\"type\":\"c\"},"
          "{\"major\":1,\"minor\":5,\"path\":\"/dev/zero\",\"type\":\"c\"},"
          "{\"major\":1,\"minor\":7,\"path\":\"/dev/gpu1\",\"type\":\"c\"}]");
    check(both + 1, 1, "linux.resources.devices",
          "[{\"access\":\"rwm\",\"allow\":true,\"major\":1,\"minor\":3,\"type\":\"c\"},"
          "{\"access\":\"rw\",\"allow\":true,\"major\":1,\"minor\":7,\"type\":\"c\"}]");
}

TEST(a_container_without_gpus_gets_no_devices)
{
    write_file("nvidia.yaml", nvidia);
    check(NULL, 0, "linux", "{\"resources\":{\"devices\":[]}}");
}

TEST(devices_without_numbers_are_indexed_in_their_order)
{
    uint32_t second[] = {1};

    write_file("others.json", others);
    check(second, 1, "process.env", "[\"NVIDIA_VISIBLE_DEVICES=0,1\",\"CARD=b\"]");
}

static const struct {
    const char *file, *text;
    uint32_t gpu;
    const char *problem;
} problems[] = {
    {"a.json", no_gpu, 77, "GPU 77: /dev/nvidia77 does not exist, and neither"},
    {"a.yaml", "{[", 77, "GPU 77: /dev/nvidia77 does not exist, and neither"},
    {"a.yaml", nvidia, 7, "GPU 7 is not among the GPUs described in /etc/cdi and /var/run/cdi"},
    {"a.json",
     "{\"kind\":\"a.b/gpu\",\"devices\":[{\"name\":\"0\",\"containerEdits\":{\"deviceNodes\":["
     "{\"path\":\"/dev/none\"}]}}]}",
     0, "device /dev/none: No such file"},
};

TEST(a_missing_gpu_or_specification_is_named, .rows = ROWS(problems))
{
    uint32_t gpu = problems[_i].gpu;
    char *problem = NULL;

    write_file(problems[_i].file, problems[_i].text);
    json_decref(config_with(&gpu, 1, &problem));
    ck_assert_ptr_nonnull(problem);
    ck_assert_msg(!strncmp(problem, problems[_i].problem, strlen(problems[_i].problem)), "%s",
                  problem);
    free(problem);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
