/*
 * `cais lab container TABLE RUNTIME ARGUMENT...`: adds the preloaded library to a container, then
 * executes its OCI runtime.
 *
 * The library runs this command instead of the runtime. It runs in the bundle directory, in a mount
 * namespace that ends with the container (server/worker/oci/bundle.h). If anything fails, the
 * container starts without the library, and faults report it as not reached.
 */
#include <errno.h>
#include <glob.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/lab/disks_clocks/defect_table.h"
#include "server/lab/lab_commands.h"
#include "server/worker/oci/oci_json.h"

#define MOUNT_POINT "/.cais-lab" /* Where DIR/hardware is mounted in the container. */

static bool has_library(const char *root, const char *name)
{
    scope(text_free) char *pattern = mem_format("%s/{,usr/}lib{,64,/*-linux-gnu}/%s", root, name);
    glob_t found = {0};
    bool has = glob(pattern, GLOB_BRACE | GLOB_NOSORT, NULL, &found) == 0;

    globfree(&found);
    return has;
}

/* Return the libraries to preload, or NULL if the image has no C library that the preloaded one can
 * use. Before version 2.34, glibc has dlsym() and threads in separate libraries. */
static const char *libraries_for(const char *root)
{
    if (has_library(root, "ld-musl-*"))
        return MOUNT_POINT "/" PRELOAD_LIBRARY;
    if (has_library(root, "libdl.so.2") && has_library(root, "libpthread.so.0"))
        return MOUNT_POINT "/" PRELOAD_LIBRARY " libdl.so.2 libpthread.so.0";
    return NULL;
}

/* This one file is writable. Without it the container's calls are not counted. */
static void mount_hits(const char *dir, const char *place)
{
    scope(text_free) char *from = mem_format("%s/" DEFECT_HITS_FILE, dir);
    scope(text_free) char *to = mem_format("%s/" DEFECT_HITS_FILE, place);

    mount(from, to, NULL, MS_BIND, NULL);
}

static bool mount_tables(const char *root, const char *dir)
{
    scope(text_free) char *place = mem_format("%s" MOUNT_POINT, root);
    struct stat status;

    mkdir(place, 0755); /* It already exists in a restarting container. */
    if (lstat(place, &status) < 0 || !S_ISDIR(status.st_mode) ||
        mount(dir, place, NULL, MS_BIND, NULL) < 0)
        return false;
    if (mount(NULL, place, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV, NULL) ==
        0) {
        mount_hits(dir, place);
        return true;
    }
    umount2(place, MNT_DETACH);
    return false;
}

/* Return the first variable that starts with `prefix`, or NULL. */
static json_t *find_variable(const json_t *variables, const char *prefix)
{
    for (size_t i = 0; i < json_array_size(variables); i++) {
        const char *text = json_string_value(json_array_get(variables, i));

        if (text && text_starts_with(text, prefix))
            return json_array_get(variables, i);
    }
    return NULL;
}

static void add_variables(json_t *variables, const char *libraries, const char *node,
                          const char *task)
{
    json_t *own = find_variable(variables, "LD_PRELOAD=");
    scope(text_free) char *all =
        mem_format("LD_PRELOAD=%s%s%s", libraries, own ? " " : "",
                   own ? json_string_value(own) + strlen("LD_PRELOAD=") : "");

    if (own)
        json_string_set(own, all);
    else
        json_array_append_new(variables, json_string(all));
    json_array_append_new(variables,
                          json_sprintf(DEFECT_TABLE_VARIABLE "=" MOUNT_POINT "/%s", node));
    json_array_append_new(variables, json_sprintf(DEFECT_TABLE_TASK_VARIABLE "=%s", task));
}

/* The file contains the task's secrets, so the new one must be as private as the old. */
static void save(const json_t *config)
{
    mode_t before = umask(077);

    if (oci_json_save(config, "config.draft") < 0 || rename("config.draft", "config.json") < 0)
        unlink("config.draft");
    umask(before);
}

static void add_library(const char *table_path, const char *task)
{
    json_auto_t *config = oci_json_read("config.json");
    json_t *variables = json_object_get(json_object_get(config, "process"), "env");
    const char *root = json_string_value(json_object_get(json_object_get(config, "root"), "path"));
    const char *libraries = root ? libraries_for(root) : NULL;
    scope(text_free) char *dir = mem_string(table_path);
    char *slash = strrchr(dir, '/');

    if (!libraries || !slash)
        return;
    *slash = '\0';
    if (!mount_tables(root, dir) || find_variable(variables, DEFECT_TABLE_VARIABLE "="))
        return;
    add_variables(variables, libraries, slash + 1, task);
    save(config);
}

int container_main(int argc, char **argv)
{
    const char *task = getenv("CAIS_TASK_ID");

    if (argc < 3 || !task)
        return cli_failed(argv[0], "this command is only started by a lab's supervisors");
    add_library(argv[1], task);
    execv(argv[2], argv + 2);
    return cli_failed(argv[0], "%s: %s", argv[2], strerror(errno));
}
