/*
 * Which paths are one place. The table of mounts is written here; links are real ones.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/worker/volumes/mounts.h"
#include "server/worker/volumes/volume_places.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"
#include "tests/unit/worker_bench.h"

static struct mounts *mounts;

/* A disk with all of it, a part of which is in `bound` too; another disk at disk/inner; and a
 * server's files at `net`. */
static void set_up(void)
{
    static const char *const dirs[] = {"disk", "disk/a b", "disk/inner", "bound", "net"};
    FILE *file;

    scratch_make();
    for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++)
        ck_assert_int_eq(mkdir(scratch_path(dirs[i]), 0755), 0);
    file = fopen(scratch_path("table"), "we");
    ck_assert_ptr_nonnull(file);
    fprintf(file,
            "1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n"
            "2 1 8:2 / %s/disk/inner rw - xfs /dev/sda2 rw\n"
            "3 1 8:1 %s/disk/a\\040b %s/bound rw - ext4 /dev/sda1 rw\n"
            "4 1 0:40 / %s/net rw master:3 - nfs4 host:/export rw\n"
            "5 1 8:2 /deep %s/other rw - xfs /dev/sda2 rw\n"
            "nonsense\n",
            scratch, scratch, scratch, scratch, scratch);
    fclose(file);
    mounts = mounts_read(scratch_path("table"));
}

static void tear_down(void)
{
    mounts_free(mounts);
    scratch_remove();
}

static void link_to(const char *name, const char *target)
{
    ck_assert_int_eq(symlink(target, scratch_path(name)), 0);
}

static bool meet(const char *a, const char *b)
{
    struct places one = {0}, other = {0};
    bool result;

    mounts_places(mounts, scratch_path(a), &one);
    mounts_places(mounts, scratch_path(b), &other);
    result = places_meet(&one, &other);
    ck_assert_int_eq(places_meet(&other, &one), result);
    places_fini(&one);
    places_fini(&other);
    return result;
}

TEST(a_path_is_where_it_leads)
{
    static const struct {
        const char *a, *b;
        bool meet;
    } rows[] = {
        {"disk", "disk", true},
        {"disk", "disk/a b", true},    /* One in the other. */
        {"disk/a", "disk/a b", false}, /* Only their names begin alike. */
        {"disk/./a b//", "disk/inner/../a b", true},
        {"link", "disk/a b/x", true},
        {"relative/x", "disk/a b/x/y", true},
        {"loop", "disk", false},
        {"bound/x", "disk/a b/x", true}, /* By a bind mount. */
        {"bound/x", "disk/a b/y", false},
        {"bound", "disk", true},
        {"disk", "other", true}, /* A part of what is mounted below it. */
        {"disk/a b", "other", false},
        {"disk/inner/deep", "other/x", true},
        {"disk/inner/x", "other", false},
        {"net/link", "disk", false},      /* The server is not asked where it leads, */
        {"net/link/x", "net/link", true}, /* and what it has is told apart by names. */
        {"missing/x", "missing/x", true}, /* It is made when a task needs it. */
        {"missing/x", "missing/y", false},
        {"socket", "socket", false}, /* Nobody keeps anything there. */
    };
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    snprintf(at.sun_path, sizeof at.sun_path, "%s/socket", scratch);
    ck_assert_int_eq(bind(fd, (struct sockaddr *)&at, sizeof at), 0);
    close(fd);
    link_to("link", scratch_path("disk/a b"));
    link_to("net/link", scratch_path("disk/a b"));
    link_to("relative", "./disk/../disk/a b");
    link_to("loop", "loop");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        ck_assert_msg(meet(rows[i].a, rows[i].b) == rows[i].meet, "%s and %s", rows[i].a,
                      rows[i].b);
}

TEST(all_is_below_the_root)
{
    struct places root = {0}, other = {0};

    mounts_places(mounts, "/", &root);
    mounts_places(mounts, "/srv/db", &other);
    ck_assert(places_meet(&root, &other));
    places_fini(&root);
    places_fini(&other);
}

/* How many places a task of this definition writes to: each path is two. */
static size_t count(const char *json, bool as_processes)
{
    Ecs__RegisterTaskDefinitionRequest *definition = bench_definition(json);
    struct places places = {0};
    size_t found;

    volume_places(definition, "/nowhere", as_processes, &places);
    found = places.count;
    places_fini(&places);
    ecs__register_task_definition_request__free_unpacked(definition, NULL);
    return found;
}

#define TASK(volume, container)                                                                    \
    "{'family':'db','volumes':[{'name':'v'" volume "}],'containerDefinitions':[{'name':'a',"       \
    "'image':'x'" container "}]}"
#define HOST    ",'host':{'sourcePath':'/nowhere/db'}"
#define MOUNTED ",'mountPoints':[{'sourceVolume':'v','containerPath':'/v'}]"

TEST(volumes_that_others_have_too_and_that_are_written_count)
{
    ck_assert_uint_ne(count(TASK(HOST, MOUNTED), false), 0);
    ck_assert_uint_ne(
        count(TASK(",'dockerVolumeConfiguration':{'scope':'shared'}", MOUNTED), false), 0);
    ck_assert_uint_eq(count(TASK("", MOUNTED), false), 0);
    ck_assert_uint_eq(count(TASK(",'dockerVolumeConfiguration':{'scope':'task'}", MOUNTED), false),
                      0);
    ck_assert_uint_eq(count(TASK(HOST, ""), false), 0);
    ck_assert_uint_eq(count(TASK(HOST, ",'mountPoints':[{'sourceVolume':'v','containerPath':'/v',"
                                       "'readOnly':true}]"),
                            false),
                      0);
}

TEST(of_a_plain_process_its_directory_counts)
{
    ck_assert_uint_ne(count(TASK("", ",'workingDirectory':'/nowhere/db'"), true), 0);
    ck_assert_uint_eq(count(TASK("", ",'workingDirectory':'/nowhere/db'"), false), 0);
    ck_assert_uint_eq(count(TASK("", ",'workingDirectory':'/'"), true), 0);
    ck_assert_uint_eq(count(TASK("", ""), true), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
