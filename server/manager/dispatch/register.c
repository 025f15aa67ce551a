#include "server/manager/dispatch/register.h"

#include <stdlib.h>
#include <string.h>

#include "proto/limits/rpc.h"
#include "server/api/ec2/map/map_encryption.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/dispatch/assignments.h"
#include "server/migrations/state/agent_version.h"
#include "server/model/arn/arn.h"
#include "server/model/task/quantity.h"

static char *instance_arn(struct txn *txn, uint64_t worker_seq)
{
    State__Settings *settings = NULL;
    State__Worker *worker = NULL;
    State__Cluster *cluster = NULL;
    char *arn = NULL;

    if (table_settings(txn, &settings) == 0 && table_worker(txn, worker_seq, &worker) == 0 &&
        table_cluster(txn, worker->cluster_seq, &cluster) == 0)
        arn = arn_container_instance(settings, cluster->name, worker->id);
    if (settings)
        state__settings__free_unpacked(settings, NULL);
    if (worker)
        state__worker__free_unpacked(worker, NULL);
    if (cluster)
        state__cluster__free_unpacked(cluster, NULL);
    return arn ? arn : mem_string("");
}

/* The applied changes are in the open transaction if there is one, and otherwise committed. */
static char *registered_arn(struct dispatch *dispatch, uint64_t worker_seq)
{
    scope(txn_abort) struct txn *txn = NULL;

    if (dispatch->turn->txn)
        return instance_arn(dispatch->turn->txn, worker_seq);
    return read_stale(dispatch->config->env, &txn) == 0 ? instance_arn(txn, worker_seq)
                                                        : mem_string("");
}

/* ---- two workers at one address: each tracks its fixed ports separately, so both may assign the
 * same one */

#define SHARED_ADDRESS_ADVICE                                                                      \
    "the same host port may be given to a task on each; give each worker its own address"

/* Return a worker other than `except` (which may be NULL) that is certainly alive at this address,
 * or NULL. */
static const struct session *find_neighbour(const struct dispatch *dispatch,
                                            const struct session *except, const char *address)
{
    const struct session *other = sessions_at_address(&dispatch->sessions, address);

    for (; other; other = other->next_at_address)
        if (other != except && other->connected &&
            dispatch->turn->now_ms < other->last_seen_ms + dispatch->config->worker_lost_ms)
            return other;
    return NULL;
}

/* Record the worker's address. Registered workers that share an address may continue. Returns a
 * warning, or "". The caller frees the result. */
static char *warn_of_address(struct session *session, struct dispatch *dispatch,
                             const Worker__RegisterRequest *request)
{
    const struct session *other = find_neighbour(dispatch, session, request->address);

    sessions_set_address(&dispatch->sessions, session, request->address);
    free(session->name);
    session->name = mem_string(request->name);
    return other ? mem_format("the worker %s also has --address %s: " SHARED_ADDRESS_ADVICE,
                              other->name, other->address)
                 : mem_string("");
}

/* If a new worker may not join at its address, set *out_problem to a message that the caller
 * frees. */
static int check_address(const struct dispatch *dispatch, const Worker__RegisterRequest *request,
                         char **out_problem)
{
    const struct session *other = find_neighbour(dispatch, NULL, request->address);
    uint64_t seq;
    int r = other ? table_worker_seq(dispatch->turn->txn, request->worker_id, &seq) : 0;

    if (r == TABLE_ABSENT)
        *out_problem = mem_format("the worker %s runs with --address %s: " SHARED_ADDRESS_ADVICE,
                                  other->name, other->address);
    return r < 0 ? err_up(r) : 0;
}

/* The same if calls to its ports could not be encrypted. A worker that has had this address keeps
 * it, so that its tasks keep running, and `cais doctor` reports it. */
static int check_family(struct txn *txn, const Worker__RegisterRequest *request, char **out_problem)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    Network__TaskEncryption encryption;
    uint64_t seq;
    int r;

    if (!address_evades_overlay(request->address))
        return 0;
    r = map_encryption(txn, &encryption);
    if (r < 0 || encryption != NETWORK__TASK_ENCRYPTION__ENCRYPTION_ON)
        return err_up(r);
    r = table_worker_seq(txn, request->worker_id, &seq) ?: table_worker(txn, seq, &worker);
    if (r >= 0 && !(worker && text_equals(worker->address, request->address)))
        *out_problem = mem_format(
            "--address %s is IPv6, so calls to this worker's ports would not be encrypted: give it "
            "an IPv4 address, or run `cais settings set task-encryption=off`",
            request->address);
    return r < 0 ? err_up(r) : 0;
}

/* Respond that the registration was applied. A later entry may already have declared the worker
 * lost; its next call is then answered with REGISTER. */
static void confirm_registration(struct dispatch *dispatch, struct rpc *rpc, uint64_t worker_seq)
{
    const Worker__RegisterRequest *request = (const Worker__RegisterRequest *)rpc->request;
    Worker__RegisterResponse *response = dispatch_register_response(dispatch, WORKER__OUTCOME__OK);
    struct session *session = sessions_get(&dispatch->sessions, worker_seq);

    liveness_agent_called(&session->liveness, dispatch->turn->now_ms);
    session->last_seen_ms = dispatch->turn->now_ms;
    session->losing = session->is_outdated = false;
    session->is_back = true;
    session->is_rejoining = true;
    session->members = dispatch_managers_index(dispatch);
    free(response->message);
    response->message = warn_of_address(session, dispatch, request);
    free(response->container_instance_arn);
    response->container_instance_arn = registered_arn(dispatch, worker_seq);
    core_answer_rpc(dispatch->core, rpc, &response->base);
}

static void refuse(struct dispatch *dispatch, struct rpc *rpc, char *message)
{
    Worker__RegisterResponse *response =
        dispatch_register_response(dispatch, WORKER__OUTCOME__REFUSED);

    free(response->message);
    response->message = message;
    response->is_removed = rpc->is_removed;
    core_answer_rpc(dispatch->core, rpc, &response->base);
}

static void register_applied(void *context, struct proposal *proposal,
                             const Command__CommandResult *result)
{
    struct dispatch *dispatch = context;
    struct rpc *rpc;

    if (list_is_empty(&proposal->rpcs))
        return;
    rpc = list_entry(proposal->rpcs.next, struct rpc, link);
    list_remove(&rpc->link);
    if (!result) {
        dispatch_answer_outcome(dispatch, rpc, WORKER__OUTCOME__NOT_LEADER);
        return;
    }
    if (result->problem) {
        refuse(dispatch, rpc, mem_string(result->problem->text));
        return;
    }
    confirm_registration(dispatch, rpc, result->seq);
}

/* ---- environment files: a worker without its own can fetch them if this manager has an object
 * store */

static const char env_files_attribute[] = "ecs.capability.env-files.s3";

static bool names_files(Ecs__Attribute *const *attributes, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (attributes[i]->name && strcmp(attributes[i]->name, env_files_attribute) == 0)
            return true;
    return false;
}

static bool gets_files(const struct dispatch *dispatch, const Worker__RegisterRequest *request)
{
    return dispatch->config->has_store && request->fetches_files &&
           request->n_attributes < LIMIT_ATTRIBUTES &&
           !names_files(request->attributes, request->n_attributes);
}

/* Operators may have added or removed the store since the worker registered. */
static bool is_up_to_date(const struct dispatch *dispatch, const Worker__RegisterRequest *request,
                          const State__Worker *worker)
{
    return names_files(worker->attributes, worker->n_attributes) ==
           (names_files(request->attributes, request->n_attributes) ||
            gets_files(dispatch, request));
}

static Ecs__Attribute *attribute_new(const char *name, const char *value)
{
    Ecs__Attribute *attribute = mem_new(Ecs__Attribute);

    ecs__attribute__init(attribute);
    attribute->name = mem_string(name);
    attribute->value = mem_string(value);
    return attribute;
}

/* ---- the worker's record */

int dispatch_find_caller(struct dispatch *dispatch, struct rpc *rpc, const char *worker_id,
                         State__Worker **out)
{
    uint64_t seq;
    int r = table_worker_seq(dispatch->turn->txn, worker_id, &seq);

    *out = NULL;
    if (r == 0)
        r = table_worker(dispatch->turn->txn, seq, out);
    rpc->is_removed = *out && (*out)->removed_ms != 0 && strcmp((*out)->key, rpc->key) == 0;
    return r < 0 ? err_up(r) : 0;
}

/* Refuse a removed worker without a log entry. The caller frees *out_problem, if it is set. */
static int check_removal(struct dispatch *dispatch, struct rpc *rpc, char **out_problem)
{
    const Worker__RegisterRequest *request = (const Worker__RegisterRequest *)rpc->request;
    State__Worker *worker;
    int r = dispatch_find_caller(dispatch, rpc, request->worker_id, &worker);

    if (rpc->is_removed)
        *out_problem = mem_string(DISPATCH_REMOVED);
    if (worker)
        state__worker__free_unpacked(worker, NULL);
    return err_up(r);
}

/* Find this exact registration in the tables by its session number, which the agent chooses at
 * random on each start. *out_seq is 0 if it is not there, or if the worker is being declared
 * lost. */
static int find_registered(struct dispatch *dispatch, const struct rpc *rpc, uint64_t *out_seq)
{
    const Worker__RegisterRequest *request = (const Worker__RegisterRequest *)rpc->request;
    State__Worker *worker = NULL;
    struct session *session;
    int r = sessions_identify(&dispatch->sessions, dispatch->turn->txn, request->worker_id,
                              request->session, &session);

    *out_seq = 0;
    if (r < 0 || !session || session->losing)
        return err_up(r);
    r = table_worker(dispatch->turn->txn, session->worker_seq, &worker);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (strcmp(worker->key, rpc->key) == 0 && worker->removed_ms == 0 &&
        is_up_to_date(dispatch, request, worker))
        *out_seq = worker->seq;
    state__worker__free_unpacked(worker, NULL);
    return 0;
}

static void propose_worker(struct dispatch *dispatch, struct rpc *rpc)
{
    const Worker__RegisterRequest *request = (const Worker__RegisterRequest *)rpc->request;
    Command__Command *command = command_new(dispatch->core);
    Command__RegisterWorker *body = mem_new(Command__RegisterWorker);

    command__register_worker__init(body);
    body->id = mem_string(request->worker_id);
    body->session = request->session;
    body->cluster = mem_string(request->cluster);
    body->name = mem_string(request->name);
    body->zone = mem_string(request->zone);
    body->address = mem_string(request->address);
    body->cpu = request->cpu;
    body->memory = request->memory;
    body->version = mem_string(request->version);
    body->key = mem_string(rpc->key);
    body->capacity_provider = mem_string(request->capacity_provider);
    body->attributes = mem_new_array(Ecs__Attribute *, request->n_attributes + 1);
    for (size_t i = 0; i < request->n_attributes; i++)
        body->attributes[body->n_attributes++] =
            attribute_new(request->attributes[i]->name, request->attributes[i]->value);
    if (gets_files(dispatch, request))
        body->attributes[body->n_attributes++] = attribute_new(env_files_attribute, "");
    body->n_resources = request->n_resources;
    body->resources = quantities_copy(request->resources, request->n_resources);
    command->body_case = COMMAND__COMMAND__BODY_REGISTER_WORKER;
    command->register_worker = body;
    list_append(&propose(dispatch->core, command, register_applied, dispatch)->rpcs, &rpc->link);
}

/* Check whether the cluster exists for a worker to join; "default" is created for its first worker.
 * A worker without a cluster retries constantly, so this is checked without a log entry. */
static int has_cluster(struct dispatch *dispatch, const char *name, bool *out)
{
    State__Cluster *cluster = NULL;
    int r = 0;

    *out = !*name || strcmp(name, "default") == 0;
    if (!*out)
        r = table_cluster_by_name(dispatch->turn->txn, name, &cluster);
    if (cluster) {
        *out = cluster->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE;
        state__cluster__free_unpacked(cluster, NULL);
    }
    return r < 0 ? err_up(r) : 0;
}

/* If this worker may not register, set *out_problem to a message that the caller frees. */
static int check_registration(struct dispatch *dispatch, const Worker__RegisterRequest *request,
                              char **out_problem)
{
    bool exists = false;
    int r = has_cluster(dispatch, request->cluster, &exists);

    if (r == 0 && exists)
        return err_up(check_address(dispatch, request, out_problem));
    if (r == 0)
        *out_problem = mem_format("there is no cluster \"%.255s\": create it, or start this worker "
                                  "with another --cluster",
                                  request->cluster);
    return err_up(r);
}

/* Return NULL if this manager can serve such a worker now, or else a message that the caller frees.
 */
static char *version_problem(struct dispatch *dispatch, const Worker__RegisterRequest *request)
{
    const char *oldest = dispatch->config->levels.previous_release;
    uint64_t suppressed;

    if (!version_is_before(request->version, oldest))
        return dispatch->turn->upgrading ? mem_string(LEVEL_UPGRADING) : NULL;
    if (log_quota_admits(&dispatch->old_workers, dispatch->turn->now_ms, &suppressed))
        log_warning("worker.too_old worker=\"%.64s\" version=\"%.40s\" unsaid=%llu", request->name,
                    request->version, (unsigned long long)suppressed);
    return mem_format(
        "this worker's version %.40s is too old for the managers, which need %s or later: upgrade "
        "it and restart it; until then it counts as lost, and its tasks are replaced",
        request->version, oldest);
}

int dispatch_register(struct dispatch *dispatch, struct rpc *rpc)
{
    const Worker__RegisterRequest *request = (const Worker__RegisterRequest *)rpc->request;
    char *problem = version_problem(dispatch, request);
    uint64_t seq = 0;
    int r = problem ? 0 : find_registered(dispatch, rpc, &seq);

    if (r == 0 && seq == 0 && !problem)
        r = check_removal(dispatch, rpc, &problem);
    if (r == 0 && seq == 0 && !problem)
        r = check_registration(dispatch, request, &problem);
    if (r == 0 && seq == 0 && !problem)
        r = check_family(dispatch->turn->txn, request, &problem);
    if (r < 0)
        return err_up(r);
    if (seq != 0)
        confirm_registration(dispatch, rpc, seq);
    else if (problem)
        refuse(dispatch, rpc, problem);
    else
        propose_worker(dispatch, rpc);
    return 0;
}
