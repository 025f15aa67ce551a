#include "server/services/rds/api/replicas.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/api/ecs/tables.h"
#include "server/base/text.h"
#include "server/model/task/attributes.h"
#include "server/model/task/interruption.h"
#include "server/model/task/task_phase.h"
#include "server/services/rds/api/member_lines.h"

/* ---- the stored state */

struct db_election db_election_of(const Database__Replication *replication)
{
    struct db_election election = {
        .term = replication->term,
        .stage = (enum db_stage)replication->stage,
        .primary = replication->primary,
        .is_planned = replication->is_planned,
        .attempts = replication->attempts,
        .since_ms = replication->since_ms,
        .stayed_ms = replication->stayed_ms,
    };

    for (size_t i = 0; i < replication->n_voters && i < DB_MEMBERS; i++) {
        snprintf(election.voters[i].id, DB_INCARNATION_SIZE, "%s", replication->voters[i]->id);
        election.voters[i].since_term = replication->voters[i]->since_term;
    }
    return election;
}

Database__Replication *db_replication_new(const struct db_election *election, uint64_t version)
{
    Database__Replication *out = (void *)message_new(&database__replication__descriptor);

    out->version = version;
    out->term = election->term;
    out->stage = election->stage;
    out->primary = election->primary;
    out->is_planned = election->is_planned;
    out->attempts = election->attempts;
    out->since_ms = election->since_ms;
    out->stayed_ms = election->stayed_ms;
    db_each_member (number) {
        Database__Voter *voter = (void *)message_new(&database__voter__descriptor);

        voter->id = mem_string(election->voters[number].id);
        voter->since_term = election->voters[number].since_term;
        ADD(out, voters, voter);
    }
    return out;
}

/* ---- the members */

static enum db_presence presence_of(const struct channel_member *member)
{
    if (member->status->state < STATE__TASK_STATE__TASK_RUNNING)
        return DB_DOWN;
    if (!task_is_silent(member->status))
        return DB_PRESENT;
    return strstr(member->worker->lost_reason, LOSS_UNREACHABLE) ? DB_DOWN : DB_AGENT_LOST;
}

static struct db_member member_of(const struct channel_member *member,
                                  const State__Service *service)
{
    return (struct db_member){
        .presence = presence_of(member),
        .is_leaving = !task_is_wanted(member->status) ||
                      member->worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE,
        .is_outdated = member->task->deployment_seq != service->primary_deployment_seq,
        .report = db_report_parse(member->status->member_report),
    };
}

int db_replicas_read(struct txn *txn, const Database__Instance *instance, struct db_replicas *out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_cluster_by_name(txn, instance->cluster, &cluster);

    out->election = db_election_of(instance->replication);
    if (r == 0)
        r = table_service_by_name(txn, cluster->seq, instance->part_name, &out->service);
    if (r == 0 &&
        (!out->service->channel || out->service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE))
        service_record_free(steal(out->service));
    for (uint32_t i = 0; i < DB_MEMBERS && out->service && r == 0; i++) {
        r = channel_member_read(txn, out->service->seq, i, &out->tasks[i]);
        if (out->tasks[i].task)
            out->members[i] = member_of(&out->tasks[i], out->service);
    }
    if (db_awaits_failover(instance) && out->election.primary != DB_NO_MEMBER)
        out->members[out->election.primary].is_leaving = true;
    return r < 0 ? err_up(r) : 0;
}

void db_replicas_fini(struct db_replicas *replicas)
{
    service_record_free(replicas->service);
    db_each_member (number)
        channel_member_fini(&replicas->tasks[number]);
}

/* The programs of one release differ by architecture. */
char *db_replicas_new_programs(const struct db_replicas *replicas)
{
    scope(buffer_fini) struct buffer versions = {0};
    bool is_new = false;

    db_each_member (number) {
        const State__Worker *worker = replicas->tasks[number].worker;
        const Ecs__Attribute *brought =
            worker ? attribute_find(worker, CHANNEL_PROGRAM_ATTRIBUTE) : NULL;

        if (!brought || !brought->value ||
            !text_equals(worker->version, replicas->tasks[0].worker->version))
            return NULL;
        buffer_append_format(&versions, "%s%s", number > 0 ? "," : "", brought->value);
        is_new |= !text_equals(replicas->members[number].report.program, brought->value);
    }
    return is_new ? mem_string(buffer_text(&versions)) : NULL;
}

/* ---- the status */

const char *db_replicas_state(const struct db_replicas *replicas, int number)
{
    const struct db_member *member = &replicas->members[number];
    const State__TaskStatus *status = replicas->tasks[number].status;

    if (!status)
        return "stopped";
    if (task_is_silent(status))
        return "unreachable";
    /* It has not yet received the order that ends the role that it reports. */
    if (member->report.state == DB_MEMBER_UNKNOWN ||
        (member->report.state >= DB_MEMBER_STANDBY &&
         member->report.term != replicas->election.term))
        return "starting";
    return db_member_state_name(member->report.state);
}

bool db_replicas_lag(const struct db_replicas *replicas, int number, uint64_t *out_bytes)
{
    int primary = db_replicas_primary(replicas);

    if (primary == DB_NO_MEMBER || replicas->members[primary].presence != DB_PRESENT ||
        !replicas->members[primary].report.has_lag[number])
        return false;
    *out_bytes = replicas->members[primary].report.lag_bytes[number];
    return true;
}

char *db_replicas_describe(const struct db_replicas *replicas, int number)
{
    const struct db_member *member = &replicas->members[number];
    const State__Worker *worker = replicas->tasks[number].worker;
    scope(buffer_fini) struct buffer line = {0};
    uint64_t lag;

    buffer_append_format(&line, "member %d", number);
    if (worker)
        buffer_append_format(&line, " on %s (%s)", worker->name, worker->zone);
    buffer_append_format(&line, ": %s", db_replicas_state(replicas, number));
    if (member->presence == DB_PRESENT && member->report.activity != DB_ACTIVITY_NONE)
        buffer_append_format(&line, ", %s", db_activity_describe(member->report.activity));
    if (member->presence == DB_PRESENT && member->report.percent > 0)
        buffer_append_format(&line, " (%u%%)", member->report.percent);
    if (db_replicas_lag(replicas, number, &lag))
        buffer_append_format(&line, ", %" PRIu64 " bytes behind", lag);
    if (member->presence == DB_PRESENT && member->report.disk_percent > 0)
        buffer_append_format(&line, ", disk %u%% full", member->report.disk_percent);
    if (member->presence == DB_PRESENT && *member->report.problem)
        buffer_append_format(&line, ", problem: %s", member->report.problem);
    return mem_string(buffer_text(&line));
}

char *db_replicas_outage(const struct db_replicas *replicas)
{
    int primary = replicas->election.primary;

    switch (db_election_outage(&replicas->election, replicas->members)) {
    case DB_SERVES:
        return NULL;
    case DB_AWAITS_COPIES:
        return mem_string("it waits until all three members have the initial data");
    case DB_AWAITS_VOTES:
        return mem_string("it elects a primary, and waits for the last primary or for two members "
                          "with their data, because another might lack acknowledged commits");
    case DB_AWAITS_PROMOTION:
        return mem_format("it waits until member %d runs as the primary", primary);
    case DB_AWAITS_STANDBY:
        return mem_format("member %d is the primary, but commits wait for a standby", primary);
    default:
        return mem_format("the primary, member %d, has failed. It waits for that member or for "
                          "both others, because one alone might lack acknowledged commits",
                          primary);
    }
}

char *db_replicas_risk(const struct db_replicas *replicas)
{
    char *outage = db_replicas_outage(replicas);

    if (outage)
        return outage;
    db_each_member (number) {
        const char *state = db_replicas_state(replicas, number);

        if (!db_election_relies_on(&replicas->election, replicas->members, number))
            return mem_format("member %d is %s", number,
                              text_equals(state, "standby") ? "catching up" : state);
    }
    db_each_member (number) {
        const char *zone = replicas->tasks[number].worker->zone;

        if (text_equals(zone, replicas->tasks[(number + 1) % DB_MEMBERS].worker->zone))
            return mem_format("two members are in the zone %s", zone);
    }
    db_each_member (number) {
        const unsigned percent = replicas->members[number].report.disk_percent;

        if (percent >= DB_DISK_FULL_PERCENT)
            return mem_format("the disk of member %d is %u%% full", number, percent);
    }
    return NULL;
}
