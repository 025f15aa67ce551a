/*
 * Conditions for `run until` and `expect`. Cluster state is read from the leader's tables.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/instance/flapping.h"
#include "server/api/elbv2/configuration_group.h"
#include "server/api/state/tables.h"
#include "server/base/must.h"
#include "tests/sim/script_internal.h"

/* ---- a service */

struct counts {
    uint64_t running, older, desired;
    bool is_steady, exists;
};

struct counting {
    struct counts *counts;
    uint64_t primary;
};

static int count_deployment(void *context, const State__Deployment *deployment)
{
    struct counting *counting = context;
    struct counts *counts = counting->counts;

    counts->running += deployment->running_count;
    if (deployment->seq != counting->primary)
        counts->older += deployment->running_count + deployment->stopping_count;
    return 0;
}

static void count_service(struct txn *txn, const char *name, struct counts *out)
{
    State__Cluster *cluster = NULL;
    State__Service *service = NULL;

    if (table_cluster_by_name(txn, "default", &cluster) == 0 &&
        table_service_by_name(txn, cluster->seq, name, &service) == 0) {
        struct counting counting = {out, service->primary_deployment_seq};

        out->exists = service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE;
        out->desired = service->desired_count;
        out->is_steady = service->steady;
        must_succeed(table_deployments(txn, service->seq, count_deployment, &counting));
    }
    if (service)
        state__service__free_unpacked(service, NULL);
    if (cluster)
        state__cluster__free_unpacked(cluster, NULL);
}

/* Open a read transaction on the leader's tables, or return NULL. */
static struct txn *read_leader_tables(struct script *script)
{
    struct sim_manager *leader = world_leader(script->world);
    struct txn *txn = NULL;

    if (!leader || sim_manager_read(leader, &txn) < 0)
        return NULL;
    return txn;
}

static struct counts counts_of(struct script *script, const char *name)
{
    scope(txn_abort) struct txn *txn = read_leader_tables(script);
    struct counts counts = {0};

    if (txn)
        count_service(txn, name, &counts);
    return counts;
}

/* ---- a task */

static bool task_is(struct script *script, const char *name, const char *state)
{
    scope(txn_abort) struct txn *txn = read_leader_tables(script);
    const char *id = transcript_task(&script->transcript, name);
    State__TaskStatus *status = NULL;
    State__TaskState wanted = !strcmp(state, "running")  ? STATE__TASK_STATE__TASK_RUNNING
                              : !strcmp(state, "drains") ? STATE__TASK_STATE__TASK_DEACTIVATING
                                                         : STATE__TASK_STATE__TASK_STOPPED;
    uint64_t seq;
    bool matches;

    if (!id) {
        script_fail(script, "%s: no such task was shown", name);
        return false;
    }
    if (!txn || table_task_seq(txn, id, &seq) != 0 || table_task_status(txn, seq, &status) != 0)
        return false;
    matches = status->state == wanted;
    state__task_status__free_unpacked(status, NULL);
    return matches;
}

/* ---- a manager */

static uint64_t term_of(const struct script *script)
{
    uint64_t term = 0;

    for (size_t i = 0; i < script->world->manager_count; i++) {
        struct core_status status;

        if (sim_manager_status(script->world->managers[i], &status) && status.term > term)
            term = status.term;
    }
    return term;
}

static bool is_caught_up(struct script *script, const struct core_status *status)
{
    struct core_status leading;
    struct sim_manager *leader = world_leader(script->world);

    return leader && sim_manager_status(leader, &leading) &&
           status->applied_index >= leading.applied_index;
}

static bool manager_is(struct script *script, const char *name, const char *how)
{
    size_t index = script_manager(script, name);
    struct sim_manager *manager = index == SIZE_MAX ? NULL : script->world->managers[index];
    struct core_status status;

    if (!manager)
        return false;
    if (!strcmp(how, "removed"))
        return sim_manager_was_removed(manager);
    if (!strcmp(how, "down"))
        return !sim_manager_is_up(manager);
    if (!sim_manager_status(manager, &status))
        return false;
    if (!strcmp(how, "votes"))
        return status.role == MEMBER_VOTER;
    if (!strcmp(how, "stands-by"))
        return status.role != MEMBER_VOTER;
    if (!strcmp(how, "leads"))
        return world_leader(script->world) == manager;
    if (!strcmp(how, "elected"))
        return status.leader == status.id;
    if (!strcmp(how, "level"))
        return is_caught_up(script, &status);
    if (strcmp(how, "up") != 0)
        script_fail(script, "a manager cannot be %s", how);
    return true;
}

static bool managers_are(struct script *script, const char *how)
{
    for (size_t i = 0; i < script->world->manager_count; i++) {
        char name[24];

        snprintf(name, sizeof name, "m%zu", i + 1);
        if (!sim_manager_was_removed(script->world->managers[i]) && !manager_is(script, name, how))
            return false;
    }
    return true;
}

/* "m5 term 3": the manager is in this term or a later one. */
static bool has_term(struct script *script, const char *name, const char *term)
{
    size_t index = script_manager(script, name);
    struct core_status status;

    return index != SIZE_MAX && sim_manager_status(script->world->managers[index], &status) &&
           status.term >= script_number(script, term);
}

/* ---- workers */

static size_t registered(const struct script *script)
{
    size_t count = 0;

    for (size_t i = 0; i < script->world->plan.workers; i++)
        count += sim_worker_is_registered(script->world->workers[i]);
    return count;
}

struct named_worker {
    const char *name;
    bool is_flapping;
};

static int read_if_named(void *context, struct txn *txn, uint64_t seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    struct named_worker *named = context;

    must_succeed(table_worker(txn, seq, &worker));
    if (!strcmp(worker->name, named->name))
        named->is_flapping = worker_is_flapping(worker);
    return 0;
}

static bool is_flapping(struct script *script, const char *name)
{
    scope(txn_abort) struct txn *txn = read_leader_tables(script);
    struct named_worker named = {name, false};

    if (txn)
        must_succeed(table_all_workers(txn, 0, read_if_named, &named));
    return named.is_flapping;
}

static bool worker_is(struct script *script, const char *name, const char *how)
{
    struct sim_worker *worker = script_worker(script, name);

    if (!strcmp(how, "flapping"))
        return is_flapping(script, name);
    if (!strcmp(how, "registered"))
        return sim_worker_is_registered(worker);
    if (!strcmp(how, "idle"))
        return sim_worker_running(worker) == 0;
    script_fail(script, "a worker cannot be %s", how);
    return false;
}

/* ---- load balancers */

/* Count the healthy targets that the leader offers to nodes as their first choice. */
static size_t serving_targets(struct script *script)
{
    scope(txn_abort) struct txn *txn = read_leader_tables(script);
    scope(message_free) ProtobufCMessage *message =
        message_new(&balancer__configuration__descriptor);
    Balancer__Configuration *configuration = (Balancer__Configuration *)message;
    const struct arns groups = {.items = (char *[]){script->world->group}, .count = 1};
    const State__Worker node = STATE__WORKER__INIT;
    size_t count = 0;

    if (txn)
        must_succeed(configuration_add_groups(txn, NULL, &node, &groups, configuration));
    for (size_t i = 0; configuration->n_groups > 0 && i < configuration->groups[0]->n_targets;
         i++) {
        const Balancer__Target *target = configuration->groups[0]->targets[i];

        count += target->health == STATE__HEALTH_STATE__HEALTH_HEALTHY && !target->draining &&
                 !target->is_on_lost_worker && !target->is_on_flapping_worker;
    }
    return count;
}

/* ---- parsing conditions */

static bool service_is(struct script *script, const struct statement *statement, size_t at,
                       size_t *out_end)
{
    struct counts counts = counts_of(script, statement->words[at]);
    const char *how = statement->words[at + 1];

    *out_end = at + 2;
    if (!strcmp(how, "steady"))
        return counts.exists && counts.is_steady;
    if (!strcmp(how, "deployed"))
        return counts.exists && counts.older == 0 && counts.running == counts.desired;
    if (!strcmp(how, "gone"))
        return !counts.exists && counts.running == 0;
    if (strcmp(how, "running") != 0 || !statement->words[at + 2]) {
        script_fail(script, "nothing can be %s", how);
        return false;
    }
    *out_end = at + 3;
    return counts.running == script_number(script, statement->words[at + 2]);
}

/* "workers 4", "starts 3", "targets 2", "lost 0" */
static bool number_is(struct script *script, const char *what, uint64_t number)
{
    if (!strcmp(what, "targets"))
        return serving_targets(script) == number;
    if (!strcmp(what, "workers"))
        return registered(script) == number;
    if (!strcmp(what, "starts"))
        return script->starts == number;
    return script->lost == number;
}

static bool is_counter_name(const char *word)
{
    return !strcmp(word, "workers") || !strcmp(word, "targets") || !strcmp(word, "starts") ||
           !strcmp(word, "lost");
}

static bool leader_is_new(struct script *script)
{
    struct sim_manager *leader = world_leader(script->world);
    struct core_status status;

    return leader && sim_manager_status(leader, &status) && status.term > script->term;
}

static bool has_seen_fact(struct script *script, const char *name)
{
    for (enum fact_kind kind = 0; kind < FACT_KINDS; kind++)
        if (!strcmp(fact_name(kind), name))
            return script->has_seen[kind];
    script_fail(script, "there is no such fact: %s", name);
    return false;
}

static bool is_task(const char *word)
{
    return *word == 't' && word[1] && strspn(word + 1, "0123456789") == strlen(word + 1);
}

bool script_holds(struct script *script, const struct statement *statement, size_t at,
                  size_t *out_end)
{
    const char *word = statement->words[at];
    const char *next = word ? statement->words[at + 1] : NULL;

    if (word && !strcmp(word, "not"))
        return !script_holds(script, statement, at + 1, out_end);
    *out_end = at + 1;
    if (word && !strcmp(word, "answer"))
        return !script->is_waiting;
    if (word && !strcmp(word, "leader") && (!next || !strcmp(next, "within")))
        return world_leader(script->world) != NULL;
    if (!word || !next) {
        script_fail(script, "what is to be so?");
        return false;
    }
    *out_end = at + 2;
    if (!strcmp(word, "new") && !strcmp(next, "leader"))
        return leader_is_new(script);
    if (!strcmp(word, "fact"))
        return has_seen_fact(script, next);
    if (is_counter_name(word))
        return number_is(script, word, script_number(script, next));
    if (!strcmp(word, "balancers"))
        return *script->world->group != '\0';
    if (!strcmp(word, "managers"))
        return managers_are(script, next);
    if (is_task(word))
        return task_is(script, word, next);
    if (script_is_manager(word) && !strcmp(next, "term") && statement->words[at + 2]) {
        *out_end = at + 3;
        return has_term(script, word, statement->words[at + 2]);
    }
    if (script_is_manager(word))
        return manager_is(script, word, next);
    if (script_worker(script, word))
        return worker_is(script, word, next);
    return service_is(script, statement, at, out_end);
}

void script_note_term(struct script *script)
{
    script->term = term_of(script);
}
