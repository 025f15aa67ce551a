/*
 * Tests which paths overlap on disk. The mount table is fake; the symlinks are real.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/worker/volumes/mounts.h"
#include "server/worker/volumes/volume_locations.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"
#include "tests/unit/worker_bench.h"

static struct mounts *mounts;

/* Create a root file system with one directory bind-mounted at `bound`, a second disk at
 * disk/inner, and an NFS mount at `net`. */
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

static bool overlaps(const char *a, const char *b)
{
    struct locations one = {0}, other = {0};
    bool result;

    mounts_locations(mounts, scratch_path(a), &one);
    mounts_locations(mounts, scratch_path(b), &other);
    result = locations_overlap(&one, &other);
    ck_assert_int_eq(locations_overlap(&other, &one), result);
    locations_fini(&one);
    locations_fini(&other);
    return result;
}

TEST(a_path_is_where_it_leads)
{
    static const struct {
        const char *a, *b;
        bool overlaps;
    } rows[] = {
        {"disk", "disk", true},
        {"disk", "disk/a b", true},    /* One contains the other. */
        {"disk/a", "disk/a b", false}, /* Only a common name prefix. */
        {"disk/./a b//", "disk/inner/../a b", true},
        {"link", "disk/a b/x", true},
        {"relative/x", "disk/a b/x/y", true},
        {"loop", "disk", false},
        {"bound/x", "disk/a b/x", true}, /* Through a bind mount. */
        {"bound/x", "disk/a b/y", false},
        {"bound", "disk", true},
        {"disk", "other", true}, /* Part of a file system mounted below `disk`. */
        {"disk/a b", "other", false},
        {"disk/inner/deep", "other/x", true},
        {"disk/inner/x", "other", false},
        {"net/link", "disk", false},      /* Symlinks on NFS are not resolved. */
        {"net/link/x", "net/link", true}, /* Paths on NFS are compared by name. */
        {"missing/x", "missing/x", true}, /* Created when a task needs it. */
        {"missing/x", "missing/y", false},
        {"socket", "socket", false}, /* A socket stores no data. */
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
        ck_assert_msg(overlaps(rows[i].a, rows[i].b) == rows[i].overlaps, "%s and %s", rows[i].a,
                      rows[i].b);
}

TEST(all_is_below_the_root)
{
    struct locations root = {0}, other = {0};

    mounts_locations(mounts, "/", &root);
    mounts_locations(mounts, "/srv/db", &other);
    ck_assert(locations_overlap(&root, &other));
    locations_fini(&root);
    locations_fini(&other);
}

/* Count the locations that a task with this definition writes to; each path counts twice. */
static size_t count(const char *json, bool as_processes)
{
    Ecs__RegisterTaskDefinitionRequest *definition = bench_definition(json);
    struct locations places = {0};
    size_t found;

    volume_locations(definition, "", "/nowhere", as_processes, &places);
    found = places.count;
    locations_fini(&places);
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

TEST(two_members_write_to_different_volumes)
{
    Ecs__RegisterTaskDefinitionRequest *definition =
        bench_definition(TASK(",'dockerVolumeConfiguration':{'scope':'shared'}", MOUNTED));
    struct locations first = {0}, successor = {0}, other = {0};

    volume_locations(definition, "db-1", "/nowhere", false, &first);
    volume_locations(definition, "db-1", "/nowhere", false, &successor);
    volume_locations(definition, "db-10", "/nowhere", false, &other);
    ck_assert(locations_overlap(&first, &successor));
    ck_assert(!locations_overlap(&first, &other));
    locations_fini(&first);
    locations_fini(&successor);
    locations_fini(&other);
    ecs__register_task_definition_request__free_unpacked(definition, NULL);
}

TEST(of_a_plain_process_its_directory_counts)
{
    ck_assert_uint_ne(count(TASK("", ",'workingDirectory':'/nowhere/db'"), true), 0);
    ck_assert_uint_eq(count(TASK("", ",'workingDirectory':'/nowhere/db'"), false), 0);
    ck_assert_uint_eq(count(TASK("", ",'workingDirectory':'/'"), true), 0);
    ck_assert_uint_eq(count(TASK("", ""), true), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
