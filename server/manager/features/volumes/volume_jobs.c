#include "server/manager/features/volumes/volume_jobs.h"

#include <string.h>

#include "server/api/operation.h"
#include "server/api/volumes/apply.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/backups/off_site_plans.h"
#include "server/manager/features/volumes/standby_scan.h"
#include "server/system/log.h"

enum { SCAN_MS = 1000 };

struct volume_jobs {
    struct controller controller;
    unsigned pending_count; /* Commands that the core has not completed. */
    uint64_t scan_count;
};

/* Internal operations: clients cannot call them. */
static const struct operation advance_volume = {
    .name = "AdvanceVolume", .request = &volume__advance__descriptor, .kind = OPERATION_CHANGES};
static const struct operation place_standby = {.name = "PlaceStandby",
                                               .request = &volume__place_standby__descriptor,
                                               .kind = OPERATION_CHANGES};

static const struct operation *operation_of(const ProtobufCMessage *request)
{
    if (request->descriptor == &operator__move_volume_request__descriptor)
        return operation_named("MoveVolume");
    if (request->descriptor == &operator__restore_volume_request__descriptor)
        return operation_named("RestoreVolume");
    if (request->descriptor == &operator__backup_volume_request__descriptor)
        return operation_named("BackupVolume");
    return request->descriptor == advance_volume.request ? &advance_volume : &place_standby;
}

static struct volume_jobs *jobs_of(struct controller *controller)
{
    return list_entry(controller, struct volume_jobs, controller);
}

/* A refusal only means that the tables have changed since the scan. */
static void command_done(struct controller *controller, struct submission *submission)
{
    (void)submission;
    jobs_of(controller)->pending_count--;
}

static void submit(struct controller *controller, const struct operation *operation,
                   ProtobufCMessage *request)
{
    jobs_of(controller)->pending_count++;
    controller_submit(controller, operation, request, command_done, NULL);
}

/* The limits on backups count those in the tables, so a scan waits for the last one's commands. */
static uint64_t volume_jobs_run(struct controller *controller)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct volume_commands commands = {0};
    int r;

    if (jobs_of(controller)->pending_count > 0)
        return controller->now_ms + SCAN_MS;
    r = read_stale(controller->host.env, &txn);
    if (r == 0)
        r = volume_scan(txn, controller->wall_ms, &commands);
    if (r == 0)
        r = standby_scan(txn, controller->wall_ms, jobs_of(controller)->scan_count++, &commands);
    if (r == 0)
        r = off_site_plans_scan(txn, &commands);
    if (r < 0)
        log_error("volume_jobs.failed error=\"%s\"", strerror(-r));
    for (size_t i = 0; i < commands.count; i++)
        submit(controller, operation_of(commands.items[i]), commands.items[i]);
    return controller->now_ms + SCAN_MS;
}

static void volume_jobs_stop(struct controller *controller)
{
    jobs_of(controller)->pending_count = 0;
}

static void volume_jobs_free(struct controller *controller)
{
    free(jobs_of(controller));
}

struct controller *volume_jobs_new(void)
{
    static const struct controller_type type = {
        .name = "volume-jobs",
        .run = volume_jobs_run,
        .stop = volume_jobs_stop,
        .free = volume_jobs_free,
    };
    struct volume_jobs *jobs = mem_new(struct volume_jobs);

    jobs->controller.type = &type;
    return &jobs->controller;
}
