#include "tests/sim/sim_volumes.h"

#include <stdio.h>

struct sim_directory *sim_volumes_entry(struct sim_volumes *volumes, const char *name)
{
    struct sim_directory *directory = idmap_find_or_add(&volumes->directories, id_of_text(name));

    snprintf(directory->name, sizeof directory->name, "%s", name);
    return directory;
}

static void set_version(struct sim_volumes *volumes, struct sim_directory *directory,
                        uint64_t version, struct fact_id task_id)
{
    directory->version = version;
    volumes->report(volumes->context,
                    (struct fact){.kind = FACT_DIRECTORY,
                                  .volume = {directory->name, task_id, .version = version}});
}

void sim_volumes_write(struct sim_volumes *volumes, struct sim_directory *directory,
                       struct fact_id task_id)
{
    set_version(volumes, directory, volumes->is_unmounted ? 1 : directory->version + 1, task_id);
}

void sim_volumes_replace(struct sim_volumes *volumes, struct sim_directory *directory,
                         uint64_t version)
{
    if (directory->version != version)
        set_version(volumes, directory, version, (struct fact_id){0});
}

void sim_volumes_fail_over(struct sim_volumes *volumes, struct sim_directory *directory,
                           uint64_t version)
{
    directory->version = version;
    volumes->report(volumes->context,
                    (struct fact){.kind = FACT_DIRECTORY,
                                  .volume = {directory->name, .version = version, .warned = true}});
}

void sim_volumes_rename(struct sim_volumes *volumes, struct sim_directory *directory,
                        const char *name)
{
    sim_volumes_replace(volumes, sim_volumes_entry(volumes, name), directory->version);
    directory->version = 0;
}
