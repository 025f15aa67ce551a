/*
 * Tests that a task's secret files are kept in memory, for new and already running tasks, and that
 * cleanup works without them.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/runtime/private_files.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

#define ID "0123456789abcdef0123456789abcdef"

static char variable[] = "DB=correct-horse";
static char *path; /* The task's directory. */

static void put_file(const char *name, const char *content)
{
    scope(text_free) char *file = mem_format("%s/%s", path, name);
    FILE *stream = fopen(file, "we");

    ck_assert_ptr_nonnull(stream);
    fputs(content, stream);
    ck_assert_int_eq(fclose(stream), 0);
}

static void make_dir(const char *name)
{
    scope(text_free) char *dir = mem_format("%s/%s", path, name);

    ck_assert_int_eq(mkdir(dir, 0700), 0);
}

static void put_spec(void)
{
    Ecs__RegisterTaskDefinitionRequest definition = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Worker__Assignment assignment = WORKER__ASSIGNMENT__INIT;
    Supervise__Container container = SUPERVISE__CONTAINER__INIT;
    Supervise__Spec spec = SUPERVISE__SPEC__INIT;
    Ecs__Volume volume = ECS__VOLUME__INIT;

    volume.name = "data";
    definition.volumes = (Ecs__Volume *[]){&volume};
    definition.n_volumes = 1;
    container.environment = (char *[]){variable};
    container.n_environment = 1;
    spec.task_id = ID;
    spec.runtime = "/usr/bin/crun";
    spec.containers = (Supervise__Container *[]){&container};
    spec.n_containers = 1;
    spec.definition = &definition;
    spec.assignment = &assignment;
    ck_assert_int_eq(task_dir_write_spec(path, &spec), 0);
}

static void set_up(void)
{
    scratch_make();
    ck_assert_int_eq(task_dir_init(scratch), 0);
    ck_assert_int_eq(task_dir_create(scratch, ID), 0);
    path = task_dir_path(scratch, ID);
}

/* Simulate a reboot, which empties the tmpfs. */
static void lose_memory(void)
{
    scope(text_free) char *link = mem_format("%s/memory", scratch);
    scope(text_free) char *memory_dir = realpath(link, NULL);

    if (memory_dir)
        ck_assert_int_eq(tree_remove(memory_dir), 0);
}

static void tear_down(void)
{
    lose_memory();
    free(path);
    scratch_remove();
}

static bool open_memory_dir(void)
{
    const char *worker_id = strrchr(scratch, '/') + 1; /* Must be unique on the machine. */
    scope(text_free) char *problem = private_files_open(scratch, worker_id);

    if (problem)
        ck_assert_ptr_nonnull(strstr(problem, "tmpfs"));
    return !problem;
}

/* Set by scan_file() if a file on disk contains the secret. */
static bool is_on_disk;

static int scan_file(const char *file, const struct stat *st, int kind, struct FTW *at)
{
    char content[4096];
    int fd = kind == FTW_F ? open(file, O_RDONLY | O_CLOEXEC) : -1;
    ssize_t len = fd < 0 ? 0 : read(fd, content, sizeof content);

    (void)st, (void)at;
    file_close(fd);
    is_on_disk |= len > 0 && memmem(content, (size_t)len, variable, strlen(variable));
    return 0;
}

static bool secret_is_on_disk(void)
{
    is_on_disk = false;
    ck_assert_int_eq(nftw(scratch, scan_file, 16, FTW_PHYS), 0);
    return is_on_disk;
}

static size_t count_variables(void)
{
    Supervise__Spec *spec = NULL;
    size_t count;

    ck_assert_int_eq(task_dir_read_spec(path, &spec), 0);
    count = spec->n_containers ? spec->containers[0]->n_environment : 0;
    ck_assert_str_eq(spec->runtime, "/usr/bin/crun");
    ck_assert_str_eq(spec->definition->volumes[0]->name, "data");
    supervise__spec__free_unpacked(spec, NULL);
    return count;
}

TEST(a_task_begins_with_them)
{
    if (!open_memory_dir())
        return;
    ck_assert_int_eq(private_files_create(path), 0);
    put_spec();
    ck_assert(!secret_is_on_disk());
    ck_assert_uint_eq(count_variables(), 1);
}

TEST(a_task_that_runs_gets_them)
{
    scope(text_free) char *config = mem_format("%s/containers/main/config.json", path);
    scope(text_free) char *status = mem_format("%s/runtime/main/status", path);

    put_spec();
    put_file("prepared", variable);
    make_dir("containers");
    make_dir("containers/main");
    put_file("containers/main/config.json", variable);
    make_dir("runtime");
    make_dir("runtime/main");
    put_file("runtime/main/status", variable);
    ck_assert(secret_is_on_disk());
    for (int i = 0; i < 2; i++) { /* The second agent finds them already moved. */
        if (!open_memory_dir())
            return;
        ck_assert(!secret_is_on_disk());
        ck_assert_uint_eq(count_variables(), 1);
        ck_assert_int_eq(access(config, R_OK), 0);
        ck_assert_int_eq(access(status, R_OK), 0);
    }
}

TEST(a_restart_of_the_machine_leaves_what_clears_up)
{
    if (!open_memory_dir())
        return;
    put_spec();
    make_dir("containers");
    make_dir("containers/main");
    put_file("containers/main/config.json", variable);
    ck_assert_int_eq(private_files_create(path), 0);
    lose_memory();
    ck_assert(!private_files_exist(path));
    ck_assert_uint_eq(count_variables(), 0);
    ck_assert(open_memory_dir());
    ck_assert_uint_eq(count_variables(), 0);
}

TEST(they_go_with_the_task_and_the_place_with_the_last)
{
    scope(text_free) char *link = mem_format("%s/memory", scratch);
    scope(text_free) char *memory_dir = NULL;

    if (!open_memory_dir())
        return;
    memory_dir = realpath(link, NULL);
    ck_assert_int_eq(private_files_create(path), 0);
    put_spec();
    private_files_close(scratch);
    ck_assert_uint_eq(count_variables(), 1);
    ck_assert_int_eq(task_dir_retire(scratch, ID), 0);
    private_files_close(scratch);
    ck_assert_int_lt(access(memory_dir, F_OK), 0);
    ck_assert_int_eq(private_files_remove(path), 0);
}

TEST(a_folder_moves_with_its_files)
{
    scope(text_free) char *dir = mem_format("%s/balancer/certificates", scratch);
    scope(text_free) char *file = mem_format("%s/one.pem", dir);
    scope(text_free) char *balancer = mem_format("%s/balancer", scratch);

    if (!open_memory_dir())
        return;
    ck_assert_int_eq(mkdir(balancer, 0700), 0);
    ck_assert_int_eq(private_files_move_dir(dir, false), 0);
    put_file("../../balancer/certificates/one.pem", variable);
    ck_assert(secret_is_on_disk());
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(private_files_move_dir(dir, true), 0);
        ck_assert(!secret_is_on_disk());
        ck_assert_int_eq(access(file, R_OK), 0);
    }
    ck_assert_int_eq(private_files_move_dir(dir, false), 0);
    ck_assert(secret_is_on_disk());
    lose_memory();
    ck_assert_int_eq(access(file, R_OK), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
