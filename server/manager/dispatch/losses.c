#include "server/manager/dispatch/losses.h"

#include <inttypes.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "server/api/ecs/instance/flapping.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/manager/dispatch/dispatch.h"
#include "server/system/log.h"

/* A worker that has not called this leader yet may be starting after an outage of everything. */
uint32_t losses_declare(const struct dispatch *dispatch, struct session *session,
                        const char *reason, unsigned silent_ms, bool is_outage)
{
    session->losses.reason = reason;
    session->losses.silent_ms = silent_ms;
    return is_outage || !session->is_back ? 0 : dispatch->config->worker_flapping_ms;
}

static void log_changes(const struct session *session, const State__Worker *worker)
{
    const struct losses *before = &session->losses;

    if (!session->connected && before->reason) {
        log_warning("worker.declared_lost worker=\"%s\" reason=\"%s\" silent_ms=%u", worker->name,
                    before->reason, before->silent_ms);
        if (worker_is_flapping(worker))
            log_warning("worker.flapping worker=\"%s\" losses=%" PRIu32 " stable_after_ms=%" PRIu64,
                        worker->name, worker->recent_losses, worker->flapping_ms);
    }
    if (before->is_flapping && !worker_is_flapping(worker))
        log_info("worker.stable worker=\"%s\"", worker->name);
}

/* The wall clock tells how much of the wait had passed under earlier leaders. A clock that was set
 * back can only make it start again. */
static uint64_t end_of(const struct turn *turn, const State__Worker *worker)
{
    uint64_t passed_ms = turn->wall_ms - MIN(worker->returned_ms, turn->wall_ms);

    return turn->now_ms + worker->flapping_ms - MIN(passed_ms, worker->flapping_ms);
}

int losses_refresh(const struct dispatch *dispatch, struct session *session)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    struct losses *losses = &session->losses;
    int r = table_worker(dispatch->turn->txn, session->worker_seq, &worker);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    log_changes(session, worker);
    if (!session->connected)
        losses->reason = NULL;
    if (!session->connected || !worker_is_flapping(worker))
        losses->end_ms = 0;
    else if (losses->end_ms == 0 || losses->count != worker->loss_count)
        losses->end_ms = end_of(dispatch->turn, worker);
    losses->is_read = true;
    losses->is_flapping = worker_is_flapping(worker);
    losses->count = worker->loss_count;
    return 0;
}

/* If the command was not applied, losses_check() proposes it again. */
static void end_applied(void *context, struct proposal *proposal,
                        const Command__CommandResult *result)
{
    (void)context, (void)proposal, (void)result;
}

int losses_check(struct dispatch *dispatch, struct session *session)
{
    struct losses *losses = &session->losses;
    int r = session->is_back && !losses->is_read ? losses_refresh(dispatch, session) : 0;
    Command__Command *command;

    if (r < 0 || losses->end_ms == 0 || dispatch->turn->now_ms < losses->end_ms ||
        !session->is_back || session->losing)
        return err_up(r);
    losses->end_ms = dispatch->turn->now_ms + DISPATCH_APPLY_MS;
    command = command_new(dispatch->core);
    command->body_case = COMMAND__COMMAND__BODY_END_FLAPPING;
    command->end_flapping = (void *)message_new(&command__end_flapping__descriptor);
    command->end_flapping->worker_seq = session->worker_seq;
    command->end_flapping->loss_count = losses->count;
    propose(dispatch->core, command, end_applied, NULL);
    return 0;
}
