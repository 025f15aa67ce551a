#include "server/api/volumes/departure.h"

#include "proto/codec/problem.h"
#include "proto/operator.pb-c.h"
#include "server/api/ecs/instance/apply.h"
#include "server/api/ecs/tables.h"
#include "server/api/volumes/standby/standby.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"

enum { NAMED_MAX = 3 };

struct copy_list {
    uint64_t worker_seq;
    size_t count;
    struct buffer text;
};

static int has_other_copy(struct txn *txn, const Volume__Copy *copy, bool *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &volume_copy_table, key_number(copy->volume_seq));
    const Volume__Copy *other;

    while (!*out && scan_next(&scan, &other))
        *out = other->worker_seq != copy->worker_seq && copy_has_data(other);
    return err_up(scan.error);
}

static int add_copy(void *context, struct txn *txn, uint64_t volume_seq)
{
    struct copy_list *list = context;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    bool has_other = false;
    int r = table_get(txn, &volume_copy_table, key_numbers(volume_seq, list->worker_seq), &copy);

    if (r == 0 && copy_is_usable(copy) && list->count++ < NAMED_MAX)
        r = table_get(txn, &volume_table, key_number(volume_seq), &volume);
    if (volume)
        r = has_other_copy(txn, copy, &has_other);
    if (volume && !has_other && standby_exists(volume))
        buffer_append_format(&list->text,
                             "%snewer data of the volume %.64s than its standby copy may have",
                             list->text.len ? "; " : "", volume->name);
    else if (volume)
        buffer_append_format(&list->text, "%s%s of the volume %.64s, which has %s backup",
                             list->text.len ? "; " : "",
                             has_other ? "its own version" : "the only copy", volume->name,
                             volume->backup && *volume->backup->snapshot ? "a" : "no");
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

static int add_last_standby(void *context, struct txn *txn, uint64_t volume_seq)
{
    struct copy_list *list = context;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(sites_fini) struct sites sites = {0};
    int r = table_get(txn, &volume_table, key_number(volume_seq), &volume);

    if (r == 0)
        r = sites_read(txn, volume, &sites);
    if (r == 0 && standby_is_best_left(&sites) && list->count++ < NAMED_MAX)
        buffer_append_format(
            &list->text, "%sthe standby copy of the volume %.64s, whose own copy is out of reach",
            list->text.len ? "; " : "", volume->name);
    return r < 0 ? err_up(r) : WALK_CONTINUE;
}

static int check_worker(struct txn *txn, const State__Worker *worker, const char *advice,
                        Command__Problem **out_problem)
{
    struct copy_list list = {.worker_seq = worker->seq};
    int r = table_volumes_of_worker(txn, worker->seq, add_copy, &list);

    if (r == 0)
        r = table_standbys_of_worker(txn, worker->seq, add_last_standby, &list);
    if (list.count > NAMED_MAX)
        buffer_append_format(&list.text, "; and %zu more", list.count - NAMED_MAX);
    if (r == 0 && list.count > 0)
        *out_problem = problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%.64s has %s. %s",
                                   worker->name, buffer_text(&list.text), advice);
    buffer_fini(&list.text);
    return err_up(r);
}

/* Here and below, apply refuses a request that names no worker. */
static int check_removal(struct txn *txn, const Operator__RemoveWorkerRequest *request,
                         Command__Problem **out_problem)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = request->abandon_volumes ? TABLE_ABSENT
                                     : worker_find_to_remove(txn, request->name, &worker);

    if (r != 0 || worker->removed_ms != 0)
        return r < 0 ? err_up(r) : 0;
    return err_up(check_worker(txn, worker,
                               "A removed worker can never return with its volumes, so move them "
                               "first. If its disk is lost, use --abandon-volumes",
                               out_problem));
}

static int check_deregistration(struct txn *txn,
                                const Ecs__DeregisterContainerInstanceRequest *request,
                                Command__Problem **out_problem)
{
    scope(text_free) char *cluster_name = NULL, *id = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq = 0;
    int r;

    if (request->force || !request->container_instance ||
        arn_parse_cluster(request->cluster, &cluster_name) != 0 ||
        arn_parse_member(request->container_instance, "container-instance", &id) != 0)
        return 0;
    r = table_cluster_by_name(txn, cluster_name, &cluster);
    if (r == 0)
        r = table_worker_seq(txn, id, &seq);
    if (r == 0)
        r = table_worker(txn, seq, &worker);
    if (r != 0 || worker->cluster_seq != cluster->seq ||
        worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return r < 0 ? err_up(r) : 0;
    return err_up(check_worker(txn, worker,
                               "Move its volumes first, or use force to go without them until the "
                               "worker restarts.",
                               out_problem));
}

int departure_check(struct txn *txn, const ProtobufCMessage *request,
                    Command__Problem **out_problem)
{
    if (request->descriptor == &operator__remove_worker_request__descriptor)
        return err_up(check_removal(txn, (const void *)request, out_problem));
    if (request->descriptor == &ecs__deregister_container_instance_request__descriptor)
        return err_up(check_deregistration(txn, (const void *)request, out_problem));
    return 0;
}
