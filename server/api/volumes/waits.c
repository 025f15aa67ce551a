#include "server/api/volumes/waits.h"

#include <errno.h>

#include "proto/operator_volumes.pb-c.h"
#include "server/api/volumes/advice.h"
#include "server/api/volumes/read.h"
#include "server/api/volumes/standby/standby.h"
#include "server/base/text.h"

enum { WAITS_LISTED = 100 };

const char *wait_reason_name(State__WaitReason reason)
{
    static const char *const names[] = {
        "worker_lost",    "worker_draining", "worker_removed",   "worker_unfit",
        "volume_missing", "volume_locked",   "volume_ambiguous", "volumes_apart",
    };

    return (size_t)reason < sizeof names / sizeof *names ? names[reason] : "unknown";
}

/* How commands name a wait's subjects. */
struct subjects {
    const char *worker;
    const char *volume; /* From volume_argument(). */
    const char *copy;   /* The volume, with the worker that has this copy. */
    bool has_backup, has_standby, follows_drain;
};

/* A member that starts empty copies its data from the others. The caller frees the result. */
static char *explain_without_backup(const State__Wait *wait, const struct subjects *subjects)
{
    const char *condition = wait->member ? ", but only while the other members are healthy" : "";

    if (wait->reason == STATE__WAIT_REASON__WAIT_WORKER_LOST)
        return mem_format("waits for worker %s, which has the volume %s and is lost. Start it "
                          "again: the volume has no backup. If it is gone for good, run `cais "
                          "workers remove %s`. Then give up the data with `cais volumes remove "
                          "%s`%s.",
                          subjects->worker, wait->volume, subjects->worker, subjects->copy,
                          condition);
    return mem_format("waits for the volume %s, which is no longer available on worker %s and has "
                      "no backup. To start empty, run `cais volumes remove %s`%s.",
                      wait->volume, subjects->worker, subjects->copy, condition);
}

/* The caller frees the result. */
static char *explain_with_standby(const State__Wait *wait, const struct subjects *subjects)
{
    const bool is_lost = wait->reason == STATE__WAIT_REASON__WAIT_WORKER_LOST;
    scope(text_free) char *cause =
        is_lost ? mem_format("worker %s, which has the volume %s and is lost. Start it again",
                             subjects->worker, wait->volume)
                : mem_format("the volume %s, which is no longer available on worker %s",
                             wait->volume, subjects->worker);

    return mem_format("waits for %s. To continue from the standby copy, without the newest writes, "
                      "%srun `cais volumes restore %s%s`. `cais volumes show %s` has that copy's "
                      "age.",
                      cause, is_lost ? "switch that machine off and " : "", subjects->volume,
                      is_lost ? " --gone" : "", subjects->volume);
}

/* The caller frees the result. */
static char *explain(const State__Service *service, const State__Wait *wait,
                     const struct subjects *subjects)
{
    const char *volume = wait->volume, *worker = subjects->worker, *argument = subjects->volume;
    bool is_deleted = service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE;

    if (!*volume || (is_deleted && wait->reason == STATE__WAIT_REASON__WAIT_WORKER_LOST))
        return mem_format("waits for worker %s, which is lost. Start it again. If it is gone for "
                          "good, run `cais workers remove %s`.",
                          worker, worker);
    if (subjects->has_standby && (wait->reason == STATE__WAIT_REASON__WAIT_WORKER_LOST ||
                                  wait->reason == STATE__WAIT_REASON__WAIT_WORKER_REMOVED ||
                                  wait->reason == STATE__WAIT_REASON__WAIT_VOLUME_MISSING))
        return explain_with_standby(wait, subjects);
    if (subjects->follows_drain && wait->reason == STATE__WAIT_REASON__WAIT_WORKER_DRAINING)
        return mem_format("leaves worker %s when the volume %s has moved to its standby copy.",
                          worker, volume);
    switch (wait->reason) {
    case STATE__WAIT_REASON__WAIT_WORKER_LOST:
        if (!subjects->has_backup)
            return explain_without_backup(wait, subjects);
        return mem_format("waits for worker %s, which has the volume %s and is lost. Start it "
                          "again. If it is gone for good, run `cais volumes restore %s`.",
                          worker, volume, argument);
    case STATE__WAIT_REASON__WAIT_WORKER_DRAINING:
        return mem_format("is held on worker %s, which takes no new tasks, by the volume %s. Run "
                          "`cais volumes move %s`, or activate the worker and its zone.",
                          worker, volume, argument);
    case STATE__WAIT_REASON__WAIT_WORKER_UNFIT:
        return mem_format("waits for worker %s, which has the volume %s but lacks capacity, a free "
                          "port or a required attribute. Make space there, set maximumPercent to "
                          "100, or run `cais volumes move %s`.",
                          worker, volume, argument);
    case STATE__WAIT_REASON__WAIT_WORKER_REMOVED:
    case STATE__WAIT_REASON__WAIT_VOLUME_MISSING:
        if (!subjects->has_backup)
            return explain_without_backup(wait, subjects);
        return mem_format("waits for the volume %s, which is no longer available on worker %s. Run "
                          "`cais volumes restore %s`, or give up its data with `cais volumes "
                          "remove %s`.",
                          volume, worker, argument, subjects->copy);
    case STATE__WAIT_REASON__WAIT_VOLUME_LOCKED:
        return mem_format("waits while the volume %s is moved or restored.", volume);
    case STATE__WAIT_REASON__WAIT_VOLUME_AMBIGUOUS:
        return mem_format("waits because several workers have a copy of the volume %s. See `cais "
                          "volumes show %s`, and remove the unwanted ones.",
                          volume, argument);
    default:
        return mem_format("waits because its volumes are on different workers. Run `cais volumes "
                          "move %s %s`.",
                          argument, worker);
    }
}

/* A removed worker's name may also belong to its successor. The caller frees the result. */
static char *copy_argument(const char *volume, const State__Worker *worker)
{
    if (!worker)
        return mem_string(volume);
    return mem_format("%s --worker %s", volume,
                      worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE ? worker->id
                                                                              : worker->name);
}

int wait_text(struct txn *txn, const State__Service *service, const State__Wait *wait,
              bool is_exact, char **out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(text_free) char *argument = NULL, *copy = NULL, *text = NULL;
    int r = table_cluster(txn, service->cluster_seq, &cluster);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    r = wait->worker_seq ? table_worker(txn, wait->worker_seq, &worker) : 0;
    if (r >= 0 && *wait->volume)
        r = table_volume_by_name(txn, service->cluster_seq, wait->volume, &volume);
    if (r < 0)
        return err_up(r);
    argument = volume_argument(wait->volume, cluster->name);
    copy = copy_argument(argument, is_exact ? worker : NULL);
    text = explain(service, wait,
                   &(struct subjects){
                       worker ? worker->name : "(removed)", argument, copy,
                       !is_exact || (volume && volume->backup && volume->backup_plan),
                       volume && standby_exists(volume), volume && standby_follows_drain(volume)});
    *out = wait->member ? mem_format("(service %s) (member %u) %s", service->name,
                                     wait->member->number, text)
                        : mem_format("(service %s) %s", service->name, text);
    return 0;
}

/* ---- ListWaits */

static int add_wait(struct render *render, const State__Service *service, const char *cluster,
                    const State__Wait *wait)
{
    const Operator__ListWaitsRequest *request = render->request;
    Operator__ListWaitsResponse *response = render->response;
    scope(worker_record_free) State__Worker *worker = NULL;
    Operator__TaskWait *out;
    int r = wait->worker_seq ? table_worker(render->txn, wait->worker_seq, &worker) : 0;

    if (r < 0)
        return err_up(r);
    if ((request->zone && !(worker && text_equals(worker->zone, request->zone))) ||
        response->wait_count++ >= WAITS_LISTED)
        return 0;
    out = (Operator__TaskWait *)message_new(&operator__task_wait__descriptor);
    ADD(response, waits, out);
    out->cluster = mem_string(cluster);
    out->service = mem_string(service->name);
    out->reason = mem_string(wait_reason_name(wait->reason));
    out->worker = worker ? mem_string(worker->name) : NULL;
    out->zone = worker ? mem_string(worker->zone) : NULL;
    out->volume = *wait->volume ? mem_string(wait->volume) : NULL;
    if (wait->member)
        SET(out, member, as_count(wait->member->number));
    SET_TIME(out, since, wait->since_ms);
    return err_up(wait_text(render->txn, service, wait, true, &out->text));
}

static int add_service(void *context, const State__Service *service)
{
    struct render *render = context;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r;

    if (!service->waits || service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return WALK_CONTINUE;
    r = table_cluster(render->txn, service->cluster_seq, &cluster);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    for (size_t i = 0; i < service->waits->n_items && r == 0; i++)
        r = add_wait(render, service, cluster->name, service->waits->items[i]);
    return err_up(r);
}

static int add_named_service(struct render *render, uint64_t cluster_seq, const char *name)
{
    scope(service_record_free) State__Service *service = NULL;
    int r = table_service_by_name(render->txn, cluster_seq, name, &service);

    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND,
                             "there is no service \"" QUOTED "\"", name);
    return err_up(r < 0 ? r : add_service(render, service));
}

int render_list_waits(struct render *render)
{
    const Operator__ListWaitsRequest *request = render->request;
    const char *cluster = request->cluster || !request->service ? request->cluster : "default";
    Operator__ListWaitsResponse *response = render->response;
    uint64_t cluster_seq;
    int r = render_cluster_filter(render, cluster, &cluster_seq);

    if (r != 0)
        return render_up(r);
    response->has_wait_count = true;
    if (request->service)
        return render_up(add_named_service(render, cluster_seq, request->service));
    return err_up(table_services(render->txn, cluster_seq, 0, add_service, render));
}
