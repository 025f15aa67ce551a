#include "server/manager/dispatch/assignments.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/prefetch.pb-c.h"
#include "proto/state.pb-c.h"
#include "proto/worker.pb-c.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/iam/names.h"
#include "server/api/kit/peek.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/standby/standby.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/core_level.h"
#include "server/manager/dispatch/aws_start.h"
#include "server/manager/dispatch/connect_orders.h"
#include "server/manager/dispatch/environment_files.h"
#include "server/manager/dispatch/secret_reads.h"
#include "server/manager/dispatch/secrets.h"
#include "server/manager/manager_options.h"
#include "server/migrations/state/levels.h"
#include "server/model/arn/arn.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/image_volumes.h"
#include "server/model/task/listen_variables.h"
#include "server/model/task/member.h"
#include "server/model/task/secret_file.h"
#include "server/model/task/task_override.h"
#include "server/model/task/task_phase.h"
#include "server/model/task/task_requires.h"
#include "server/model/task/volume.h"
#include "server/services/ecr/manager/logins.h"
#include "server/services/efs/api/grants.h"
#include "storage/env/env.h"

enum {
    RECONNECT_COST_US =
        600, /* The leader's time per worker in a mass reconnect, with some margin. */
    RESOLVE_AGAIN_MS =
        1500, /* By this time clients and proxies have resolved a service's name again. */
    /* For workers to stop translating to a task, and for its requests to complete. */
    VIRTUAL_DRAIN_MS = 3000,
    MANAGER_GONE_MS = 10000, /* A manager that was only restarted is back by this time. */
};

/* ---- responses without orders */

static char *leader_address(const struct dispatch *dispatch)
{
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);
    const struct member *leader =
        member_find(members, count, raft_node_leader(dispatch->turn->raft));
    char text[MEMBER_ADDRESS];

    if (!leader || leader->id == dispatch->config->id)
        return mem_string("");
    return mem_string(member_address(leader, leader->rpc_port, text));
}

uint64_t dispatch_leader_term(const struct dispatch *dispatch)
{
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);
    uint64_t leader = raft_node_leader(dispatch->turn->raft);
    bool is_known = leader == dispatch->config->id ? dispatch->turn->ready
                                                   : member_find(members, count, leader) != NULL;

    return is_known ? raft_node_leader_term(dispatch->turn->raft) : 0;
}

/* Return the addresses of the managers' worker RPC, or of their API. The caller frees the
 * result. */
static char **manager_addresses(const struct dispatch *dispatch, bool api, size_t *out_count)
{
    const struct member *members = raft_node_members(dispatch->turn->raft, out_count, NULL);
    char **addresses = mem_new_array(char *, *out_count);
    char text[MEMBER_ADDRESS];

    for (size_t i = 0; i < *out_count; i++)
        addresses[i] = mem_string(
            member_address(&members[i], api ? members[i].api_port : members[i].rpc_port, text));
    return addresses;
}

static void add_port(Network__Listener **ports, size_t *count, const struct member *member,
                     uint32_t number, bool udp)
{
    Network__Listener *port = (Network__Listener *)message_new(&network__listener__descriptor);

    port->address = mem_string(member->host);
    port->port = number;
    port->udp = udp;
    ports[(*count)++] = port;
}

/* Return the sockets of all managers. Their records have no DNS port, so this manager's --dns-port
 * stands for theirs. The caller frees the result. */
static Network__Listener **manager_ports(const struct dispatch *dispatch, size_t *out_count)
{
    enum { PORTS_EACH = 5 };
    size_t member_count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &member_count, NULL);
    Network__Listener **ports = mem_new_array(Network__Listener *, PORTS_EACH * member_count);

    *out_count = 0;
    for (const struct member *member = members; member < members + member_count; member++) {
        const uint32_t dns_port =
            dispatch->config->dns_port ?: (uint32_t)member->api_port + MANAGER_DNS_OFFSET;

        add_port(ports, out_count, member, member->api_port, false);
        add_port(ports, out_count, member, member->rpc_port, false);
        add_port(ports, out_count, member, member->peer_port, false);
        if (dns_port == MANAGER_DNS_NONE)
            continue;
        add_port(ports, out_count, member, dns_port, false);
        add_port(ports, out_count, member, dns_port, true);
    }
    return ports;
}

void dispatch_add_managers(const struct dispatch *dispatch, Worker__PullResponse *response)
{
    response->managers = manager_addresses(dispatch, false, &response->n_managers);
    response->apis = manager_addresses(dispatch, true, &response->n_apis);
    response->manager_ports = manager_ports(dispatch, &response->n_manager_ports);
}

uint64_t dispatch_managers_index(const struct dispatch *dispatch)
{
    uint64_t index;

    raft_node_members(dispatch->turn->raft, &(size_t){0}, &index);
    return index;
}

/* Workers spread their reconnects to the next leader over this time, because each needs a handshake
 * and a registration. It is short enough that none counts as lost while it waits. */
static uint32_t spread_ms(const struct dispatch *dispatch)
{
    size_t ms =
        dispatch->connected > SESSIONS_CROWD ? dispatch->connected * RECONNECT_COST_US / 1000 : 0;

    return (uint32_t)(ms < dispatch->config->worker_lost_ms / 2
                          ? ms
                          : dispatch->config->worker_lost_ms / 2);
}

static bool may_succeed(const struct dispatch *dispatch, const struct member *member)
{
    uint64_t last_seen_ms = raft_node_last_seen_ms(dispatch->turn->raft, member->id);

    return member->role == MEMBER_VOTER && member->id != dispatch->config->id &&
           dispatch->turn->now_ms < last_seen_ms + MANAGER_GONE_MS;
}

/* Return the probable next leader: the first of the other live voters, because it campaigns first
 * (raft_campaign.c). Returns "" if there are few workers and any manager will do. The caller frees
 * the result. */
static char *successor_address(const struct dispatch *dispatch)
{
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);
    char text[MEMBER_ADDRESS];

    if (spread_ms(dispatch) == 0)
        return mem_string("");
    for (size_t i = 0; i < count; i++)
        if (may_succeed(dispatch, &members[i]))
            return mem_string(member_address(&members[i], members[i].rpc_port, text));
    return mem_string("");
}

/* Return the follower that is to report the next leader: if possible, one that does not fail with
 * this manager's zone. Returns "" if the timeouts are fixed, or if workers must not all reconnect
 * at once. The caller frees the result. */
static char *lookout_address(const struct dispatch *dispatch)
{
    size_t count;
    const struct member *members = raft_node_members(dispatch->turn->raft, &count, NULL);
    const struct member *self = member_find(members, count, dispatch->config->id), *best = NULL;
    char text[MEMBER_ADDRESS];

    if (!self || dispatch->config->worker_lost_max_ms == 0 || dispatch_has_crowd(dispatch))
        return mem_string("");
    for (size_t i = 0; i < count; i++)
        if (may_succeed(dispatch, &members[i]) && (!best || text_equals(best->zone, self->zone)))
            best = &members[i];
    return mem_string(best ? member_address(best, best->rpc_port, text) : "");
}

Worker__RegisterResponse *dispatch_register_response(const struct dispatch *dispatch,
                                                     Worker__Outcome outcome)
{
    Worker__RegisterResponse *response = mem_new(Worker__RegisterResponse);

    worker__register_response__init(response);
    response->outcome = outcome;
    response->leader = leader_address(dispatch);
    response->message = mem_string("");
    response->container_instance_arn = mem_string("");
    response->term = dispatch->turn->term;
    response->heartbeat_ms = dispatch->config->worker_heartbeat_ms;
    response->lost_after_ms = dispatch->config->worker_lost_ms;
    response->spread_ms = spread_ms(dispatch);
    response->successor = successor_address(dispatch);
    response->managers = manager_addresses(dispatch, false, &response->n_managers);
    response->apis = manager_addresses(dispatch, true, &response->n_apis);
    response->manager_ports = manager_ports(dispatch, &response->n_manager_ports);
    return response;
}

Worker__PullResponse *dispatch_pull_response(const struct dispatch *dispatch,
                                             Worker__Outcome outcome)
{
    Worker__PullResponse *response = mem_new(Worker__PullResponse);

    worker__pull_response__init(response);
    response->outcome = outcome;
    response->spread_ms = spread_ms(dispatch);
    response->successor = successor_address(dispatch);
    response->lookout = lookout_address(dispatch);
    response->is_encryption_due = core_level_has(dispatch->core, LEVEL_ENCRYPTION);
    response->leader = leader_address(dispatch);
    response->term = dispatch->turn->term;
    return response;
}

static Worker__ReportResponse *report_response(const struct dispatch *dispatch,
                                               Worker__Outcome outcome)
{
    Worker__ReportResponse *response = mem_new(Worker__ReportResponse);

    worker__report_response__init(response);
    response->outcome = outcome;
    response->leader = leader_address(dispatch);
    response->term = dispatch->turn->term;
    return response;
}

Lease__RenewResponse *dispatch_renew_response(const struct dispatch *dispatch,
                                              Worker__Outcome outcome)
{
    Lease__RenewResponse *response = mem_new(Lease__RenewResponse);

    lease__renew_response__init(response);
    response->outcome = outcome;
    response->leader = leader_address(dispatch);
    response->term = dispatch->turn->term;
    return response;
}

static Prefetch__PrefetchResponse *prefetch_response(Worker__Outcome outcome)
{
    Prefetch__PrefetchResponse *response = mem_new(Prefetch__PrefetchResponse);

    prefetch__prefetch_response__init(response);
    response->outcome = outcome;
    return response;
}

static Worker__AwaitLeaderResponse *await_leader_response(const struct dispatch *dispatch)
{
    Worker__AwaitLeaderResponse *response = mem_new(Worker__AwaitLeaderResponse);

    worker__await_leader_response__init(response);
    response->term = dispatch_leader_term(dispatch);
    response->leader = leader_address(dispatch);
    return response;
}

void dispatch_answer_certify(struct dispatch *dispatch, struct rpc *rpc, Worker__Outcome outcome,
                             char *message)
{
    Worker__CertifyResponse *response = mem_new(Worker__CertifyResponse);

    worker__certify_response__init(response);
    response->outcome = outcome;
    response->leader = leader_address(dispatch);
    response->message = message ? message : mem_string("");
    response->is_removed = rpc->is_removed;
    response->term = dispatch->turn->term;
    core_answer_rpc(dispatch->core, rpc, &response->base);
}

void dispatch_answer_outcome(struct dispatch *dispatch, struct rpc *rpc, Worker__Outcome outcome)
{
    switch (rpc->kind) {
    case RPC_CERTIFY:
        dispatch_answer_certify(dispatch, rpc, outcome, NULL);
        return;
    case RPC_REGISTER:
        core_answer_rpc(dispatch->core, rpc, &dispatch_register_response(dispatch, outcome)->base);
        return;
    case RPC_PULL:
        core_answer_rpc(dispatch->core, rpc, &dispatch_pull_response(dispatch, outcome)->base);
        return;
    case RPC_REPORT:
        core_answer_rpc(dispatch->core, rpc, &report_response(dispatch, outcome)->base);
        return;
    case RPC_RENEW:
        core_answer_rpc(dispatch->core, rpc, &dispatch_renew_response(dispatch, outcome)->base);
        return;
    case RPC_PREFETCH:
        core_answer_rpc(dispatch->core, rpc, &prefetch_response(outcome)->base);
        return;
    case RPC_AWAIT_LEADER:
        core_answer_rpc(dispatch->core, rpc, &await_leader_response(dispatch)->base);
        return;
    }
}

/* ---- what a worker should run */

struct assembly {
    struct dispatch *dispatch;
    State__Settings *settings;
    Worker__PullResponse *response;
    uint64_t worker_seq, since;
    const Worker__PullRequest *request;
    bool *starting; /* Per assignment: whether the worker will start its task. */
    /* The last ones read, cached because many tasks share them. */
    State__Cluster *cluster;
    State__ServiceRevision *revision;
};

static void append_pointer(void ***items, size_t *count, void *item)
{
    *items = mem_resize(*items, *count + 1, sizeof **items);
    (*items)[(*count)++] = item;
}

static size_t find_definition(const Worker__PullResponse *response, const State__Task *task)
{
    size_t at = 0;

    while (at < response->n_definitions &&
           (response->definitions[at]->revision != task->revision ||
            strcmp(response->definitions[at]->family, task->family) != 0))
        at++;
    return at;
}

/* Each revision is added only once, because its definition may be large. */
static int add_definition(struct assembly *all, const State__Task *task)
{
    size_t at = find_definition(all->response, task);
    State__TaskDefinition *found = NULL;
    Worker__Definition *definition;
    int r;

    if (at < all->response->n_definitions)
        return 0;
    r = table_task_definition(all->dispatch->turn->txn, task->family, task->revision, &found);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    definition = mem_new(Worker__Definition);
    worker__definition__init(definition);
    definition->family = mem_string(task->family);
    definition->revision = task->revision;
    definition->spec = steal(found->spec);
    state__task_definition__free_unpacked(found, NULL);
    append_pointer((void ***)&all->response->definitions, &all->response->n_definitions,
                   definition);
    return 0;
}

/* Get the service's name, or "" if there is no service. The caller frees *out. */
static int service_name(struct dispatch *dispatch, uint64_t service_seq, char **out)
{
    struct outline_member name = {0};
    int r = service_seq == 0 ? 0
                             : table_peek_field(dispatch->turn->txn, &ecs_service_table,
                                                service_seq, "name", &name);

    if (r < 0)
        return err_up(r);
    *out = mem_zeroed(1, name.content.len + 1);
    if (name.content.len > 0)
        memcpy(*out, name.content.base, name.content.len);
    return 0;
}

static int add_cluster(struct assembly *all, uint64_t cluster_seq, Worker__Assignment *assignment)
{
    const Ecs__CreateClusterRequest *spec;
    int r = 0;

    if (!all->cluster || all->cluster->seq != cluster_seq) {
        state__cluster__free_unpacked(all->cluster, NULL);
        all->cluster = NULL;
        r = table_cluster(all->dispatch->turn->txn, cluster_seq, &all->cluster);
    }
    if (r < 0)
        return err_up(r);
    assignment->cluster = mem_string(all->cluster ? all->cluster->name : "");
    spec = all->cluster ? all->cluster->spec : NULL;
    if (spec)
        assignment->no_listen_variables =
            listen_variables_are_off(listen_variables_tag(spec->n_tags, spec->tags), false);
    return 0;
}

/* Get the revision of the task's service, or NULL. *out is valid until the next call. */
static int find_revision(struct assembly *all, const State__Task *task,
                         const State__ServiceRevision **out)
{
    int r = 0;

    if (!all->revision || all->revision->service_seq != task->service_seq ||
        all->revision->deployment_seq != task->deployment_seq) {
        state__service_revision__free_unpacked(all->revision, NULL);
        all->revision = NULL;
        r = table_service_revision(all->dispatch->turn->txn, task->service_seq,
                                   task->deployment_seq, &all->revision);
    }
    *out = all->revision;
    return r < 0 ? err_up(r) : 0;
}

/* Add what the task's image names resolved to when the first task of its deployment started. */
static int add_images(struct assembly *all, const State__Task *task, Worker__Assignment *assignment)
{
    const State__ServiceRevision *revision = NULL;
    int r = task->service_seq ? find_revision(all, task, &revision) : 0;

    for (size_t i = 0; revision && i < revision->n_images; i++)
        append_pointer((void ***)&assignment->images, &assignment->n_images,
                       message_copy(&revision->images[i]->base));
    return err_up(r);
}

static int add_disk(struct assembly *all, const State__Task *task, Worker__Assignment *assignment)
{
    const State__ServiceRevision *revision = NULL;
    int r = task->service_seq ? find_revision(all, task, &revision) : 0;
    const Ecs__CreateServiceRequest *spec = revision ? revision->spec : NULL;

    if (spec && spec->n_volume_configurations > 0 &&
        spec->volume_configurations[0]->managed_ebs_volume)
        assignment->disk = (Ecs__ServiceManagedEbsVolume *)message_copy(
            &spec->volume_configurations[0]->managed_ebs_volume->base);
    return err_up(r);
}

static int add_connect(struct assembly *all, const State__Task *task,
                       Worker__Assignment *assignment)
{
    const State__ServiceRevision *revision = NULL;
    int r = task->service_seq ? find_revision(all, task, &revision) : 0;

    if (revision)
        r = connect_orders_add(all->dispatch->turn->txn, revision, assignment);
    if (assignment->connect)
        assignment->connect->aws_speed = all->settings->aws_speed;
    return err_up(r);
}

/* Get the virtual address of the task's service, or 0, and whether tasks are ready there. */
static int read_virtual(struct assembly *all, const State__Task *task, uint32_t *out_address,
                        protobuf_c_boolean *out_is_served)
{
    Network__VirtualService *service = NULL;
    int r = table_get(all->dispatch->turn->txn, &map_virtual_table, key_number(task->service_seq),
                      &service);

    if (r < 0)
        return err_up(r);
    *out_address = service ? service->address : 0;
    *out_is_served = service && service->n_ready > 0;
    message_free((ProtobufCMessage *)service);
    return 0;
}

static int add_channel(struct assembly *all, const State__Task *task,
                       Worker__Assignment *assignment)
{
    scope(service_record_free) State__Service *service = NULL;
    int r = table_service(all->dispatch->turn->txn, task->service_seq, &service);

    if (r == 0)
        assignment->channel = steal(service->channel);
    return r < 0 ? err_up(r) : 0;
}

/* Delay stopping a task that is registered in Cloud Map or behind a virtual address, because
 * clients may still call it. The longer drain would only prolong an outage if no other task serves.
 */
static int delay_stop(struct assembly *all, const State__Task *task,
                      const State__TaskStatus *status, Worker__Assignment *assignment)
{
    State__Service *service = NULL;
    protobuf_c_boolean is_served = false;
    uint32_t virtual_address = 0;
    bool runs = status->state == STATE__TASK_STATE__TASK_RUNNING ||
                status->state == STATE__TASK_STATE__TASK_DEACTIVATING;
    int r = task->service_seq == 0 || !runs
                ? TABLE_ABSENT
                : table_service(all->dispatch->turn->txn, task->service_seq, &service);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = read_virtual(all, task, &virtual_address, &is_served);
    if (virtual_address || service->n_endpoint_seqs > 0 ||
        (service->spec && service->spec->n_service_registries > 0))
        assignment->stop_after_ms = is_served ? VIRTUAL_DRAIN_MS : RESOLVE_AGAIN_MS;
    state__service__free_unpacked(service, NULL);
    return err_up(r);
}

/* Set the role of a task that will be started, if that role exists. The task's definition must have
 * been added already. */
static int add_role(struct assembly *all, const State__Task *task, Worker__Assignment *assignment)
{
    size_t at = find_definition(all->response, task);
    bool has_definition = at < all->response->n_definitions;
    const char *requested = task_role_requested(
        assignment->overrides, has_definition ? all->response->definitions[at]->spec : NULL);
    scope(identity_record_free) State__Identity *role = NULL;
    int r = *requested ? task_role(all->dispatch->turn->txn, requested, &role) : TABLE_ABSENT;

    if (r == 0)
        assignment->role = identity_arn(all->settings, role);
    return r < 0 ? err_up(r) : 0;
}

static void add_pool_volume(const Volume__Volume *volume, Worker__Assignment *assignment)
{
    Worker__PoolVolume *pooled = (void *)message_new(&worker__pool_volume__descriptor);

    pooled->name = mem_string(volume->name);
    pooled->pool_id = mem_string(volume->pool_id);
    pooled->is_filled = volume->pool_is_filled;
    ADD(assignment, pool_volumes, pooled);
}

static int add_volume_if_known(struct txn *txn, const State__Task *task, const char *name,
                               Worker__Assignment *assignment)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    int r = table_volume_by_name(txn, task->cluster_seq, name, &volume);

    if (volume_is_pooled(volume)) {
        add_pool_volume(volume, assignment);
        return 0;
    }
    if (r == 0)
        r = table_get(txn, &volume_copy_table, key_numbers(volume->seq, task->worker_seq), &copy);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (copy->state == VOLUME__COPY_STATE__COPY_PRESENT ||
        copy->state == VOLUME__COPY_STATE__COPY_MISSING)
        ADD(assignment, existing_volumes, mem_string(name));
    return 0;
}

/* Fill in the assignment's lists of volumes. Reads nothing if `definition` has no shared volume. A
 * task that does not find one of them fails instead of starting on an empty directory. */
static int existing_volumes_add(const struct assembly *all, const State__Task *task,
                                const Ecs__RegisterTaskDefinitionRequest *definition,
                                Worker__Assignment *assignment)
{
    int r = 0;

    for (size_t i = 0; definition && i < definition->n_volumes && r == 0; i++) {
        scope(text_free) char *member = NULL, *name = NULL;
        bool is_lasting = false;

        if (!volume_is_shared(definition->volumes[i]) ||
            volume_use(definition, definition->volumes[i]) == VOLUME_UNUSED)
            continue;
        member = task_member_name(task);
        name = volume_stored_name(definition, definition->volumes[i], member);
        r = add_volume_if_known(all->dispatch->turn->txn, task, name, assignment);
        if (r == 0 && !settings_are_before(all->settings, LEVEL_STANDBYS))
            r = standby_is_lasting(all->dispatch->turn->txn, task, definition,
                                   definition->volumes[i], &is_lasting);
        if (is_lasting)
            ADD(assignment, lasting_volumes, mem_string(name));
    }
    return err_up(r);
}

/* The task's definition must have been added already. */
static int add_start_terms(struct assembly *all, const State__Task *task,
                           Worker__Assignment *assignment)
{
    const struct turn *turn = all->dispatch->turn;
    size_t at = find_definition(all->response, task);
    scope(worker_record_free) State__Worker *worker = NULL;
    const Ecs__RegisterTaskDefinitionRequest *spec;
    int r;

    if (at == all->response->n_definitions)
        return 0;
    spec = all->response->definitions[at]->spec;
    r = cluster_policies_of(all->settings).starts_like_aws
            ? table_worker(turn->txn, task->worker_seq, &worker)
            : 0;
    if (worker)
        r = aws_start_add(all->dispatch, all->settings, worker, spec, assignment);
    if (r >= 0)
        r = efs_grants_add(turn->txn, all->settings, spec, task->worker_seq, turn->wall_ms,
                           assignment);
    return err_up(r < 0 ? r : existing_volumes_add(all, task, spec, assignment));
}

/* The task's definition must have been added already. */
static int add_is_sole(struct assembly *all, const State__Task *task,
                       Worker__Assignment *assignment)
{
    size_t at = find_definition(all->response, task);
    const Ecs__RegisterTaskDefinitionRequest *spec =
        at < all->response->n_definitions ? all->response->definitions[at]->spec : NULL;
    scope(service_record_free) State__Service *service = NULL;
    int r = 0;

    if (task->service_seq && (docker_label_of_first(spec, SOLE_HOSTNAME_LABEL) ||
                              docker_label_of_first(spec, KEPT_VOLUMES_LABEL)))
        r = table_service(all->dispatch->turn->txn, task->service_seq, &service);
    assignment->is_sole =
        service && service->desired_count <= 1 && !daemon_requested(service->spec);
    return r < 0 ? err_up(r) : 0;
}

static int add_assignment(struct assembly *all, State__Task *task, const State__TaskStatus *status)
{
    /* A task keeps running while its targets drain. */
    bool stop = !task_is_wanted(status) && !task_drains(status);
    bool starts = status->state <= STATE__TASK_STATE__TASK_PENDING;
    Worker__Assignment *assignment = mem_new(Worker__Assignment);
    int r;

    worker__assignment__init(assignment);
    assignment->task_id = mem_string(task->id);
    assignment->stop = stop;
    all->starting = mem_grow(all->starting, all->response->n_assignments, sizeof *all->starting);
    all->starting[all->response->n_assignments] = starts && !stop;
    append_pointer((void ***)&all->response->assignments, &all->response->n_assignments,
                   assignment);
    r = task->member ? add_channel(all, task, assignment) : 0;
    if (r < 0)
        return err_up(r);
    if (stop)
        return err_up(delay_stop(all, task, status, assignment));
    r = add_cluster(all, task->cluster_seq, assignment);
    if (r == 0)
        r = service_name(all->dispatch, task->service_seq, &assignment->service);
    if (r < 0)
        return err_up(r);
    assignment->task_arn = arn_task(all->settings, assignment->cluster, task->id);
    assignment->family = mem_string(task->family);
    assignment->revision = task->revision;
    assignment->lease_ms = task->lease_ms;
    if (task->member) {
        assignment->member_name = task_member_name(task);
        assignment->member_number = task->member->number;
    }
    assignment->overrides = steal(task->overrides);
    assignment->attachment = steal(task->attachment);
    assignment->drains = task_drains(status);
    assignment->has_started = !starts;
    if (starts) {
        assignment->tags = steal(task->tags);
        assignment->n_tags = task->n_tags;
        task->n_tags = 0;
    }
    r = starts ? add_images(all, task, assignment) : 0;
    if (r == 0 && starts)
        r = add_connect(all, task, assignment);
    if (r == 0 && starts)
        r = add_disk(all, task, assignment);
    /* With a channel, the address depends on the route alone, also for the members themselves. */
    if (r == 0 && starts && assignment->attachment && !assignment->channel)
        r = read_virtual(all, task, &assignment->virtual_address,
                         &assignment->virtual_address_served);
    if (r == 0)
        r = add_definition(all, task);
    if (r == 0 && starts)
        r = add_start_terms(all, task, assignment);
    if (r == 0 && starts)
        r = add_is_sole(all, task, assignment);
    return r < 0 || !starts ? err_up(r) : err_up(add_role(all, task, assignment));
}

static bool has_changed(const struct assembly *all, const State__TaskStatus *status)
{
    return all->since == 0 || status->changed_index > all->since;
}

static bool may_be_wanted(const struct assembly *all, const State__TaskStatus *status)
{
    return status->state != STATE__TASK_STATE__TASK_STOPPED &&
           (has_changed(all, status) ||
            (all->request->n_deferred && status->state <= STATE__TASK_STATE__TASK_PENDING));
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    struct assembly *all = context;
    State__Task *task = NULL;
    State__TaskStatus *status = NULL;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && may_be_wanted(all, status)) {
        r = table_task(txn, seq, &task);
        if (r == 0 && (has_changed(all, status) ||
                       text_in_array(task->id, all->request->deferred, all->request->n_deferred)))
            r = add_assignment(all, task, status);
    }
    if (task)
        state__task__free_unpacked(task, NULL);
    if (status)
        state__task_status__free_unpacked(status, NULL);
    return r < 0 ? err_up(r) : 0;
}

static int add_tasks(struct assembly *all, uint64_t worker_seq,
                     const struct pending_orders *pending)
{
    uint64_t *seqs;
    size_t count;
    int r = 0;

    if (all->since == 0 || all->request->n_deferred ||
        !pending_orders_after(pending, all->since, &seqs, &count))
        return err_up(
            table_tasks_of_worker(all->dispatch->turn->txn, worker_seq, 0, each_task, all));
    for (size_t i = 0; i < count && r == 0; i++)
        r = each_task(all, all->dispatch->turn->txn, seqs[i]);
    free(seqs);
    return err_up(r);
}

static bool is_same(const char *role, const char *other)
{
    return role == other || (role && other && strcmp(role, other) == 0);
}

int dispatch_add_external_values(const struct dispatch *dispatch, const State__Settings *settings,
                                 const struct secrets_wanted *wanted,
                                 Worker__PullResponse *response)
{
    struct registry_hosts hosts = {.name = dispatch->config->registry};
    char **addresses;
    int r = dispatch_add_secrets(dispatch->turn->txn, settings, wanted, dispatch->turn->wall_ms,
                                 response);

    if (r == 0 && dispatch->config->has_store)
        r = dispatch_add_files(dispatch->turn->txn, settings, wanted, dispatch->turn->wall_ms,
                               response);
    if (r < 0 || !task_definition_uses_registries(wanted->definition))
        return err_up(r);
    hosts.addresses = addresses = manager_addresses(dispatch, true, &hosts.address_count);
    r = dispatch_add_logins(dispatch->turn->txn, settings, &hosts, wanted, dispatch->turn->wall_ms,
                            response);
    for (size_t i = 0; i < hosts.address_count; i++)
        free(addresses[i]);
    free(addresses);
    return err_up(r);
}

static void refuse_start(Worker__Assignment *assignment, const char *problem)
{
    if (!assignment->aws_start)
        assignment->aws_start = (void *)message_new(&worker__aws_start__descriptor);
    message_set_text(&assignment->aws_start->error, mem_string("ResourceInitializationError"));
    message_set_text(&assignment->aws_start->problem,
                     mem_format("unable to use the execution role: %s", problem));
}

/* Add the secrets for the tasks that will start with this definition, most of which have the same
 * role. Running tasks already have theirs. */
static int add_secrets_of(struct assembly *all, const Worker__Definition *definition,
                          bool may_defer)
{
    const struct turn *turn = all->dispatch->turn;
    scope(text_free) char *refusal = NULL;
    struct secrets_wanted wanted = {0};
    int r = 0;

    for (size_t i = 0; i < all->response->n_assignments && r == 0; i++) {
        Worker__Assignment *assignment = all->response->assignments[i];
        const char *role = task_execution_role(definition->spec, assignment->overrides);

        if (!all->starting[i] || assignment->revision != definition->revision ||
            strcmp(assignment->family, definition->family) != 0)
            continue;
        if (!wanted.definition || !is_same(role, wanted.execution_role)) {
            if (may_defer && !dispatch_secrets_fit(definition->spec, all->response)) {
                append_pointer((void ***)&all->response->deferred, &all->response->n_deferred,
                               mem_string(assignment->task_id));
                continue;
            }
            wanted = (struct secrets_wanted){definition->spec, role};
            free(steal(refusal));
            r = dispatch_check_role(turn->txn, all->settings, &wanted, turn->wall_ms, &refusal);
            if (r == 0)
                r = dispatch_add_external_values(all->dispatch, all->settings, &wanted,
                                                 all->response);
        }
        if (refusal)
            refuse_start(assignment, refusal);
        if (r == 0)
            r = secret_reads_report(all->dispatch, all->settings, all->worker_seq, assignment,
                                    &wanted, all->response);
    }
    return err_up(r);
}

static int add_secrets(struct assembly *all, bool with_files)
{
    int r = 0;

    for (size_t i = 0; i < all->response->n_definitions && r == 0; i++)
        if (all->response->definitions[i]->spec &&
            secret_files_are_used(all->response->definitions[i]->spec) == with_files)
            r = add_secrets_of(all, all->response->definitions[i], with_files);
    return err_up(r);
}

int dispatch_orders(struct dispatch *dispatch, uint64_t worker_seq,
                    const Worker__PullRequest *request, const struct pending_orders *pending,
                    Worker__PullResponse **out)
{
    struct assembly all = {.dispatch = dispatch,
                           .worker_seq = worker_seq,
                           .since = request->version,
                           .request = request};
    int r = table_settings(dispatch->turn->txn, &all.settings);

    *out = NULL;
    if (r < 0)
        return err_up(r);
    if (r == TABLE_ABSENT)
        return 0; /* No settings yet: this leader is about to write them. */
    all.response = dispatch_pull_response(dispatch, WORKER__OUTCOME__OK);
    all.response->version = pending->newest ? pending->newest : 1;
    all.response->complete = all.since == 0;
    r = add_tasks(&all, worker_seq, pending);
    if (r == 0)
        r = add_secrets(&all, false);
    if (r == 0) /* Only these can be deferred. */
        r = add_secrets(&all, true);
    state__settings__free_unpacked(all.settings, NULL);
    free(all.starting);
    state__cluster__free_unpacked(all.cluster, NULL);
    state__service_revision__free_unpacked(all.revision, NULL);
    if (r < 0) {
        worker__pull_response__free_unpacked(all.response, NULL);
        return err_up(r);
    }
    *out = all.response;
    return 0;
}
