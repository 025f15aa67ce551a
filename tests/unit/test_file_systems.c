/* Tests for shared file systems: the worker's settings, resolving a volume against them, and its
 * root directory. */
#include <sys/stat.h>
#include <unistd.h>

#include "server/model/efs/efs_volume.h"
#include "server/worker/volumes/file_system_root.h"
#include "server/worker/volumes/file_system_settings.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"
#include "tests/unit/worker_bench.h"

static struct file_system_settings settings;
static Supervise__FileSystem *found;

static void free_found(void)
{
    if (found)
        message_free(&found->base);
    found = NULL;
}

static void set_up(void)
{
    scratch_make();
    settings = (struct file_system_settings){0};
}

static void tear_down(void)
{
    free_found();
    file_system_settings_fini(&settings);
    scratch_remove();
}

static char *add(const char *text)
{
    return strncmp(text, "fsap", 4) == 0 ? file_system_settings_add_access_point(&settings, text)
                                         : file_system_settings_add(&settings, text);
}

/* Set `found` and return NULL, or return an error message that the caller frees. */
static char *resolve(const char *members)
{
    scope(text_free) char *text =
        mem_format("{'volumes':[{'name':'v','efsVolumeConfiguration':{%s}}]}", members);
    Ecs__RegisterTaskDefinitionRequest *definition = bench_definition(text);
    char *problem;

    free_found();
    problem = file_system_settings_resolve(&settings, definition->volumes[0], &found);
    message_free(&definition->base);
    return problem;
}

/* Takes ownership of `text`. */
static void assert_has(char *text, const char *piece)
{
    ck_assert_msg(text && strstr(text, piece), "\"%s\" lacks \"%s\"", text ? text : "", piece);
    free(text);
}

static const struct {
    const char *text, *piece;
} wrong[] = {
    {"", "must be fs-"},
    {"data=/mnt", "\"data\" must be fs-"},
    {"fs-1", "write fs-1=HOST:/EXPORT"},
    {"fs-1=mnt/data", "neither HOST:/EXPORT nor an absolute path"},
    {"fs-1=nfs://files/data", "neither HOST:/EXPORT"},
    {"fs-1=-o:/data", "neither HOST:/EXPORT"},
    {"fs-1=/mnt/../data", "neither HOST:/EXPORT"},
    {"fs-1=files:/data,bg", "without its file system"},
    {"fs-1=/mnt/data,vers=4", "not a valid option for a directory"},
    {"fs-1=/mnt/data,mount=/mnt/da", "must be a directory that contains /mnt/data"},
    {"fs-1=files:/data,mount=/", "must be a directory that"},
    {"fs-1=/mnt,start-timeout=0", "from 1 to 50"},
    {"fs-1=/mnt,start-timeout=5s", "from 1 to 50"},
    {"fsap-1=/data", "write fsap-1=fs-ID:/PATH"},
    {"fsap-1=fs-1:/a/..", "without \"..\""},
    {"fsap-1=fs-1:/a,user=1000", "two numbers"},
    {"fsap-1=fs-1:/a,user=-1:0", "two numbers"},
    {"fsap-1=fs-1:/a,create=789", "permissions such as 750"},
    {"fsap-1=fs-1:/a,owner=1:1", "add create="},
    {"fsap-1=fs-1:/a,uid=1", "is not user=UID:GID"},
};

TEST(a_wrong_setting_names_its_fix, .rows = ROWS(wrong))
{
    assert_has(add(wrong[_i].text), wrong[_i].piece);
    ck_assert_uint_eq(settings.count + settings.access_point_count, 0);
}

static const struct {
    const char *text;
    bool is_encrypted;
} transports[] = {
    {"fs-1=files:/", false},
    {"fs-1=[fd00::1]:/data,xprtsec=tls", true},
    {"fs-1=files:/,xprtsec=mtls", true},
    {"fs-1=files:/,xprtsec=tls,xprtsec=none", false},
    {"fs-1=files:/,sec=krb5p", true},
    {"fs-1=files:/,sec=krb5p:sys", false},
    {"fs-1=/mnt,encrypted", true},
};

TEST(only_options_that_allow_nothing_else_count_as_encryption, .rows = ROWS(transports))
{
    ck_assert_pstr_eq(add(transports[_i].text), NULL);
    ck_assert_int_eq(settings.items[0].is_encrypted, transports[_i].is_encrypted);
}

TEST(a_volume_is_resolved_from_the_file_system_settings)
{
    ck_assert_pstr_eq(add("fs-1=/earlier,any-role"), NULL);
    ck_assert_pstr_eq(add(" fs-1 = files:/data , vers=4.2, start-timeout=9,"), NULL);
    ck_assert_pstr_eq(add("fs-2=/mnt//two/,mount=/mnt/,any-role"), NULL);
    ck_assert_pstr_eq(add("fsap-2=fs-2:/a/b/,user=5:6,create=2770"), NULL);

    ck_assert_pstr_eq(resolve("'fileSystemId':'fs-1','rootDirectory':'x/./y/'"), NULL);
    ck_assert_str_eq(found->source, "files:/data");
    ck_assert_str_eq(found->options, "retry=0,vers=4.2");
    ck_assert_str_eq(found->root, "/x/y");
    ck_assert_uint_eq(found->timeout_s, 9);
    ck_assert(!found->creates);

    ck_assert_pstr_eq(resolve("'fileSystemId':'fs-2','authorizationConfig':"
                              "{'accessPointId':'fsap-2','iam':'ENABLED'}"),
                      NULL);
    ck_assert_str_eq(found->source, "/mnt/two");
    ck_assert_str_eq(found->mount_point, "/mnt");
    ck_assert_str_eq(found->root, "/a/b");
    ck_assert_uint_eq(found->owner->gid, 6);
    ck_assert_uint_eq(found->mode, 02770);

    assert_has(resolve("'fileSystemId':'fs-3'"), "this worker has no fs-3");
    assert_has(resolve("'fileSystemId':'fs-1','transitEncryption':'ENABLED'"), "xprtsec=tls");
    assert_has(resolve("'fileSystemId':'fs-1','authorizationConfig':{'iam':'ENABLED'}"),
               "any-role");
    assert_has(resolve("'fileSystemId':'fs-1','authorizationConfig':{'accessPointId':'fsap-2'}"),
               "fsap-2 is an access point of fs-2");
    assert_has(resolve("'fileSystemId':'fs-1','authorizationConfig':{'accessPointId':'fsap-9'}"),
               "this worker has no fsap-9");
}

/* Open the root of `found`. Return NULL, or an error message that the caller frees. */
static char *open_root(void)
{
    int root;
    char *problem = file_system_root_open(found, "1", "unused", &root);

    if (!problem)
        close(root);
    return problem;
}

static unsigned mode_of(const char *name)
{
    struct stat st;

    ck_assert_int_eq(stat(scratch_path(name), &st), 0);
    return st.st_mode & 07777;
}

TEST(a_directory_is_created_once_and_an_interrupted_creation_is_completed)
{
    scope(text_free) char *lab = mem_string(scratch_path("all"));

    settings.lab = lab;
    ck_assert_pstr_eq(
        resolve("'fileSystemId':'fs-1','authorizationConfig':{'accessPointId':'fsap-1'}"), NULL);
    ck_assert_pstr_eq(open_root(), NULL);
    ck_assert_uint_eq(mode_of("all"), 0700);
    ck_assert_uint_eq(mode_of("all/fs-1/fsap-1"), 0777);
    ck_assert_int_eq(chmod(scratch_path("all/fs-1/fsap-1"), 0710), 0);
    ck_assert_pstr_eq(open_root(), NULL);
    ck_assert_uint_eq(mode_of("all/fs-1/fsap-1"), 0710);
    ck_assert_int_eq(chmod(scratch_path("all/fs-1/fsap-1"), 0), 0);
    ck_assert_pstr_eq(open_root(), NULL);
    ck_assert_uint_eq(mode_of("all/fs-1/fsap-1"), 0777);

    ck_assert_int_eq(symlink("..", scratch_path("all/fs-1/up")), 0);
    ck_assert_pstr_eq(resolve("'fileSystemId':'fs-1','rootDirectory':'/up/new'"), NULL);
    assert_has(open_root(), "a symbolic link");
    ck_assert_int_eq(access(scratch_path("all/new"), F_OK), -1);
}

TEST(an_empty_directory_is_no_file_system)
{
    scope(text_free) char *setting = mem_format("fs-1=%s", scratch_path("mnt"));

    ck_assert_int_eq(mkdir(scratch_path("mnt"), 0755), 0);
    ck_assert_pstr_eq(add(setting), NULL);
    ck_assert_pstr_eq(resolve("'fileSystemId':'fs-1'"), NULL);
    assert_has(open_root(), "nothing is mounted at");
}

TEST(a_definition_needs_each_attribute_once)
{
    Ecs__RegisterTaskDefinitionRequest *definition = bench_definition(
        "{'volumes':[{'efsVolumeConfiguration':{'fileSystemId':'fs-1','transitEncryption':"
        "'ENABLED'}},{'name':'other'},{'efsVolumeConfiguration':{'fileSystemId':'fs-1',"
        "'transitEncryption':'ENABLED','authorizationConfig':{'accessPointId':'fsap-1','iam':"
        "'ENABLED'}}}]}");
    struct efs_attributes needs;

    efs_attributes_of(definition, &needs);
    ck_assert_uint_eq(needs.count, 3);
    ck_assert_str_eq(needs.names[0], "cais.efs.fs-1.encrypted");
    ck_assert_str_eq(needs.names[1], "cais.efs.fs-1.any-role");
    ck_assert_str_eq(needs.names[2], "cais.efs.fsap-1");
    message_free(&definition->base);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
