#include "server/worker/volumes/jobs/steps.h"

#include <signal.h>
#include <stdlib.h>

#include "base/mem.h"
#include "server/system/log.h"
#include "server/system/program_path.h"
#include "server/worker/volumes/jobs/archive/archiver.h"
#include "server/worker/volumes/jobs/backup/backup.h"
#include "server/worker/volumes/jobs/incoming.h"
#include "server/worker/volumes/jobs/move/move.h"

char *steps_require(const char *program)
{
    scope(text_free) char *path = program_path(program);

    return path ? NULL : mem_format("%s is not installed: apt-get install %s", program, program);
}

static char *perform(const struct step *step, Volume__StepResult *result)
{
    const Volume__Order *order = step->order;

    if (order->step == VOLUME__STEP__STEP_INSTALL)
        return incoming_install(step, &result->size_bytes);
    if (order->kind == VOLUME__JOB_KIND__JOB_MOVE)
        return order->is_source ? move_send(step) : move_receive(step);
    if (order->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        return volume_backup_save(step, &result->snapshot);
    if (order->plan && order->plan->archive)
        return order->is_source ? archive_save(step, &result->mark) : archive_restore(step, result);
    return volume_backup_restore(step, &result->snapshot, &result->snapshot_ms);
}

static void run(const struct step *step)
{
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT;
    scope(text_free) char *problem = NULL;

    log_setup(STEP_COMMAND, LOG_INFO);
    (void)signal(SIGPIPE, SIG_IGN);
    setenv("LC_ALL", "C", 1); /* Errors of rsync are recognized by their text. */
    problem = perform(step, &result);
    if (problem)
        step_fail("%s", problem);
    else
        step_report(&result);
}

int steps_main(int argc, char **argv)
{
    return step_main(argc, argv, run);
}
