/*
 * MoveVolume, RestoreVolume and PlaceStandby: checks or chooses the target by the current view,
 * before the command is proposed. Apply has no view, so it cannot tell whether the volume's tasks
 * could run.
 */
#include "scheduler/placement/fit.h"
#include "server/api/render.h"
#include "server/api/volumes/job_draft.h"
#include "server/api/volumes/standby/standby_target.h"
#include "server/manager/planning/planning.h"

static char *reason_text(const struct fit_result *fit)
{
    switch (fit->reason) {
    case PLACE_POOL:
        return mem_string("the worker is not in its capacity provider");
    case PLACE_ATTRIBUTE:
        return mem_format("it needs %.200s", fit->missing);
    case PLACE_MEMBER_OF:
        return mem_string("a placement constraint excludes the worker");
    case PLACE_DISTINCT:
        return mem_string("it has a task there, and the constraint distinctInstance");
    case PLACE_CPU:
        return mem_string("too little CPU is free");
    case PLACE_MEMORY:
        return mem_string("too little memory is free");
    case PLACE_PORTS:
        return mem_string("a host port is in use");
    default:
        return place_reason_text(fit->reason, fit->missing);
    }
}

static char *fit_obstacle(void *context, const uint64_t *service_seqs, size_t count,
                          uint64_t worker_seq)
{
    struct fit_result fit = fit_services(context, service_seqs, count, worker_seq);
    scope(text_free) char *reason = fit.reason == PLACE_OK ? NULL : reason_text(&fit);

    return reason ? mem_format("service \"%.64s\" could not run (%s)", fit.service, reason) : NULL;
}

static int pin_target(struct txn *txn, uint64_t worker_seq, char **request_worker)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, worker_seq, &worker);

    if (r == 0)
        message_set_text(request_worker, mem_string(worker->id));
    return r < 0 ? err_up(r) : 0;
}

bool planning_chooses_target(const ProtobufCMessage *request)
{
    return request->descriptor == &operator__move_volume_request__descriptor ||
           request->descriptor == &operator__restore_volume_request__descriptor ||
           request->descriptor == &volume__place_standby__descriptor;
}

/* Most reviews change nothing, and are refused so that they cost no entry in the log. */
static int place_standby(struct planning *planning, const struct job_fit *fit,
                         Volume__PlaceStandby *command, Command__Problem **out_problem)
{
    bool changes;
    int r =
        standby_target_choose(planning->turn->txn, fit, planning->turn->wall_ms, command, &changes);

    if (r == 0 && !changes)
        *out_problem = problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "nothing changes");
    return err_up(r);
}

int planning_volume_target(struct planning *planning, Command__ChangeVolume *body,
                           Command__Problem **out_problem)
{
    scope(job_draft_fini) struct job_draft draft = {0};
    const struct job_fit fit = {fit_obstacle, planning->turn->view};
    bool is_move = body->request_case == COMMAND__CHANGE_VOLUME__REQUEST_MOVE_VOLUME;
    int r;

    if (body->request_case == COMMAND__CHANGE_VOLUME__REQUEST_PLACE_STANDBY)
        return err_up(place_standby(planning, &fit, body->place_standby, out_problem));
    r = is_move ? job_draft_move(planning->turn->txn, body->move_volume, &fit, &draft)
                : job_draft_restore(planning->turn->txn, body->restore_volume, &fit, &draft);
    if (r < 0)
        return err_up(r);
    *out_problem = steal(draft.problem);
    if (*out_problem || draft.job->to_pool)
        return 0;
    return err_up(pin_target(planning->turn->txn, draft.job->target_seq,
                             is_move ? &body->move_volume->worker : &body->restore_volume->worker));
}
