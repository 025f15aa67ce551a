#include "tests/sim/workload_backups.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/operator/backups.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/features/backups/backup_directory.h"
#include "server/manager/features/backups/backups.h"
#include "server/system/program.h"
#include "tests/sim/api_client.h"
#include "tests/sim/idmap.h"
#include "tests/sim/sim_manager_internal.h"
#include "tests/sim/world.h"

#define DIGEST "0123456789abcdef" /* Of every file. */

enum {
    WRITE_US = 3 * SIM_S,      /* From this to twice this. */
    PROGRAM_US = 200 * SIM_MS, /* On average. */
    WRITE_FAILS_PPM = 100000,
    PROGRAM_FAILS_PPM = 30000,
};

static const struct backup_options options = {
    .schedule = "rate(1 minute)", .dir = "/backups", .copy = "/copies", .keep = 2};

struct archive {
    struct workload workload;
    struct api_client client;
    /* The files of the target (FACT_TARGET), and of each manager by its number. */
    struct name_list places[PLAN_MANAGERS + 1];
    struct backups *backups[PLAN_MANAGERS + 1]; /* Of each manager's latest process. */
};

/* ---- files */

static size_t find_file(const struct name_list *files, const char *name)
{
    size_t index = 0;

    while (index < files->count && strcmp(files->names[index], name) != 0)
        index++;
    return index;
}

static bool has_file(const struct archive *archive, uint32_t place, const char *name)
{
    return find_file(&archive->places[place], name) < archive->places[place].count;
}

static void report_file(struct archive *archive, enum fact_kind kind, uint32_t place,
                        const char *name)
{
    if (!strstr(name, BACKUP_DRAFT))
        world_report_fact(
            archive->workload.world,
            &(struct fact){.kind = kind, .node = place, .backup.id = id_of_text(name)});
}

static void add_file(struct archive *archive, uint32_t place, const char *name)
{
    struct name_list *files = &archive->places[place];

    if (!has_file(archive, place, name)) {
        files->names = mem_resize(files->names, files->count + 1, sizeof *files->names);
        files->names[files->count++] = mem_string(name);
    }
    report_file(archive, place == FACT_TARGET ? FACT_COPIED : FACT_WRITTEN, place, name);
}

static void remove_file(struct archive *archive, uint32_t place, const char *name)
{
    if (!has_file(archive, place, name))
        return;
    report_file(archive, FACT_UNLINKED, place, name);
    name_list_drop(&archive->places[place], find_file(&archive->places[place], name));
}

/* ---- the target */

static uint32_t own_place(void)
{
    return sim_controller_manager()->config.number;
}

/* Return the file name in the argument at this distance from the end. */
static const char *file_argument(const struct program *program, size_t from_end)
{
    size_t count = 0;

    while (program->argv[count])
        count++;
    return strrchr(program->argv[count - from_end], '/') + 1;
}

static bool run_program(struct workload *workload, const struct program *program,
                        struct buffer *output)
{
    struct archive *archive = (struct archive *)workload;
    const struct name_list *copies = &archive->places[FACT_TARGET];
    const char *name = program->argv[0], *file = file_argument(program, 1);

    if (strcmp(name, "realpath") == 0) /* The simulated disks have no links. */
        return false;
    if (!sim_program_takes(program, sim_around(&workload->rng, PROGRAM_US)) ||
        workload_injects(workload, PROGRAM_FAILS_PPM))
        return false;
    if (strcmp(name, "cp") == 0 || strcmp(name, "mv") == 0) {
        const bool moves = strcmp(name, "mv") == 0;
        const char *source = file_argument(program, 2);

        if (!has_file(archive, moves ? FACT_TARGET : own_place(), source))
            return false;
        if (moves)
            remove_file(archive, FACT_TARGET, source);
        add_file(archive, FACT_TARGET, file);
    } else if (strcmp(name, "rm") == 0) {
        remove_file(archive, FACT_TARGET, file);
    } else if (strcmp(name, "sha256sum") == 0) {
        buffer_append_text(output, DIGEST);
    } else if (strcmp(name, "ls") == 0) {
        for (size_t i = 0; i < copies->count; i++)
            buffer_append_format(output, "%s\n", copies->names[i]);
    }
    return true;
}

/* ---- a manager's directory */

/* What backups_open() gets as its runner. */
struct runner {
    struct workload *workload;
    struct sim_manager *manager;
};

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
__typeof__(runner_add) __wrap_runner_add;
__typeof__(backup_directory_check) __wrap_backup_directory_check;
__typeof__(backup_directory_write) __wrap_backup_directory_write;
__typeof__(backup_directory_prune) __wrap_backup_directory_prune;
__typeof__(backup_directory_remove) __wrap_backup_directory_remove;

void __wrap_runner_add(struct runner *runner, struct controller *controller)
{
    sim_controllers_add(runner->manager, runner->workload, controller);
}

char *__wrap_backup_directory_check(const struct backup_directory *directory)
{
    (void)directory;
    return NULL;
}

/* The file appears first, so that a crash leaves one that the cluster does not know. */
char *__wrap_backup_directory_write(const struct backup_directory *directory, struct env *env,
                                    const struct disk_kek *lock, uint64_t now_ms,
                                    State__Backup **out)
{
    struct workload *workload = sim_controller_workload();
    scope(text_free) char *name = backup_name(directory->cluster, directory->manager, now_ms);

    (void)env, (void)lock;
    if (workload_injects(workload, WRITE_FAILS_PPM))
        return mem_string("simulated failure");
    add_file((struct archive *)workload, own_place(), name);
    if (!sim_controller_sleep(sim_between(&workload->rng, WRITE_US, 2 * WRITE_US)))
        return mem_string("the manager has stopped");
    *out = (State__Backup *)message_new(&state__backup__descriptor);
    (*out)->name = steal(name);
    (*out)->directory = mem_string(directory->path);
    (*out)->sha256 = mem_string(DIGEST);
    (*out)->made_ms = now_ms;
    return NULL;
}

char *__wrap_backup_directory_prune(const struct backup_directory *directory, const char *newest,
                                    const char *spared, size_t keep, struct backup_names *out)
{
    struct archive *archive = (struct archive *)sim_controller_workload();
    const struct name_list *files = &archive->places[own_place()];

    *out = (struct backup_names){.cluster = directory->cluster, .manager = directory->manager};
    for (size_t i = 0; i < files->count; i++)
        backup_names_add(out, files->names[i]);
    if (!backup_names_rank(out, newest))
        return mem_format("%s is missing", newest);
    for (size_t i = out->complete.count; i-- > keep;) {
        if (spared && strcmp(out->complete.names[i], spared) == 0)
            continue;
        remove_file(archive, own_place(), out->complete.names[i]);
        name_list_drop(&out->complete, i);
    }
    return NULL;
}

char *__wrap_backup_directory_remove(const struct backup_directory *directory, const char *name)
{
    (void)directory;
    remove_file((struct archive *)sim_controller_workload(), own_place(), name);
    return NULL;
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- the workload */

static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    const Command__ReportBackup *report = command->report_backup;

    (void)txn;
    if (command->body_case != COMMAND__COMMAND__BODY_REPORT_BACKUP ||
        report->what_case != COMMAND__REPORT_BACKUP__WHAT_MADE)
        return;
    world_report_fact(workload->world,
                      &(struct fact){.kind = FACT_BACKUP,
                                     .backup = {id_of_text(report->made->name),
                                                report->made->due_ms, command->time_ms}});
}

static char *recovery_key(struct txn *txn, const State__Settings *settings)
{
    scope(backups_record_free) State__Backups *backups = NULL;

    (void)settings;
    must_succeed(table_backups(txn, &backups));
    return *backups->recovery_key ? mem_string(backups->recovery_key) : NULL;
}

/* No backup is copied until the operator has saved the key that the first one has created. */
static const struct api_step export = {"ExportRecoveryKey", "'isSaved':true,'secret':'$'",
                                       recovery_key};

static uint64_t tick(struct workload *workload)
{
    (void)api_client_poll(&((struct archive *)workload)->client);
    return SIM_S;
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    struct backups **backups = &((struct archive *)workload)->backups[manager->config.number];
    struct runner runner = {workload, manager};
    const struct backups_config config = {.options = &options,
                                          .manager = manager->name,
                                          .cluster = "sim",
                                          .runner = &runner,
                                          .env = manager->env};

    backups_close(*backups);
    *backups = backups_open(&config);
}

static void archive_free(struct workload *workload)
{
    struct archive *archive = (struct archive *)workload;

    for (size_t i = 0; i <= PLAN_MANAGERS; i++) {
        backups_close(archive->backups[i]);
        while (archive->places[i].count > 0)
            name_list_drop(&archive->places[i], 0);
        free(archive->places[i].names);
    }
    free(archive);
}

struct workload *workload_backups_new(struct world *world)
{
    static const struct workload_type type = {.tick = tick,
                                              .applied = applied,
                                              .add_controllers = add_controllers,
                                              .run_program = run_program,
                                              .free = archive_free};
    struct archive *archive = mem_new(struct archive);

    archive->workload.type = &type;
    api_client_init(&archive->client, world, "backups", &export, 1);
    return &archive->workload;
}
