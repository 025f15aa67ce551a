#include "server/consensus/members/member_changes.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/problem.h"
#include "server/api/operator/settings/api.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/calls.h"
#include "server/consensus/core/core_level.h"
#include "server/consensus/core/core_space.h"
#include "server/consensus/members/membership.h"
#include "server/manager/certificates/manager_certificates.h"
#include "server/system/log.h"

enum {
    PROMOTE_LAG_ENTRIES = 1000, /* A new voter that is further behind would delay every commit. */
};

#define REFUSED COMMAND__ERROR_CODE__ERROR_CLIENT

/* ---- safety checks */

char *manage_names(const struct member *members, size_t count)
{
    struct buffer out = {0};

    for (size_t i = 0; i < count; i++)
        buffer_append_format(&out, "%s%s",
                             i == 0           ? ""
                             : i + 1 == count ? " and "
                                              : ", ",
                             members[i].name);
    buffer_append(&out, "", 1);
    return (char *)out.base;
}

char *manage_check_majority(const struct manage_view *view, size_t target,
                            enum manage_change change)
{
    static const char *const actions[] = {"removing", "promoting", "demoting"};
    size_t voters = 0, reachable = 0;

    for (size_t i = 0; i < view->count; i++) {
        bool votes = i == target ? change == MANAGE_PROMOTE : view->members[i].role == MEMBER_VOTER;

        voters += votes;
        reachable += votes && view->reachable[i];
    }
    if (view->members[target].role != MEMBER_VOTER && change != MANAGE_PROMOTE)
        return NULL;
    if (change == MANAGE_PROMOTE && view->members[target].role != MEMBER_VOTER &&
        !view->reachable[target])
        return mem_format("%s does not answer: it can be promoted when it does",
                          view->members[target].name);
    if (voters == 0)
        return mem_format("%s %s would leave no voters", actions[change],
                          view->members[target].name);
    if (reachable > voters / 2)
        return NULL;
    return mem_format("%s %s would leave %zu of %zu voters reachable, fewer than a majority: bring "
                      "another back%s",
                      actions[change], view->members[target].name, reachable, voters,
                      change == MANAGE_PROMOTE ? "" : ", or use --force");
}

char *manage_check_leader_change(const struct manage_view *view, size_t target,
                                 enum manage_change change)
{
    static const char *const actions[] = {"leave", "vote", "stop voting"};
    size_t voters = 0;

    for (size_t i = 0; i < view->count; i++)
        voters += view->members[i].role == MEMBER_VOTER;
    if (change == MANAGE_PROMOTE || voters != 2 || view->members[target].role != MEMBER_VOTER)
        return NULL;
    return mem_format("%s is the leader, and there is only one other voter: it may %s once that "
                      "one leads; transfer leadership first",
                      view->members[target].name, actions[change]);
}

/* ---- the leader's part */

/* A voter that is missing the state, or much of the log, would count toward commits that it cannot
 * acknowledge. */
static bool has_caught_up(const struct membership *membership, uint64_t id)
{
    uint64_t match = raft_node_match(membership->turn->raft, id);

    return match > 0 && match + PROMOTE_LAG_ENTRIES >= raft_node_last_index(membership->turn->raft);
}

static void finish(struct membership *membership, struct call *call,
                   const ProtobufCMessage *response)
{
    call->result = mem_new(Command__CommandResult);
    command__command_result__init(call->result);
    if (response) {
        call->result->answer.len = protobuf_c_message_get_packed_size(response);
        call->result->answer.data = mem_zeroed(1, call->result->answer.len + 1);
        protobuf_c_message_pack(response, call->result->answer.data);
    }
    call_collect(membership->core, call, call->result);
    call_finish(membership->core, call, CALL_DONE);
}

uint64_t manage_silent_ms(const struct membership *membership, const struct member *member)
{
    uint64_t heard_ms = raft_node_last_seen_ms(membership->turn->raft, member->id);

    if (member->id == raft_node_id(membership->turn->raft))
        return 0;
    return membership->turn->now_ms > heard_ms ? membership->turn->now_ms - heard_ms : 0;
}

bool manage_is_reachable(const struct membership *membership, const struct member *member)
{
    return manage_silent_ms(membership, member) < MEMBER_REACHABLE_MS;
}

static size_t find(const struct member *members, size_t count, const char *name)
{
    size_t i = 0;

    while (i < count && strcmp(members[i].name, name) != 0)
        i++;
    return i;
}

static void refuse_unknown(struct membership *membership, struct call *call, const char *name)
{
    size_t count;
    const struct member *members = raft_node_members(membership->turn->raft, &count, NULL);
    char *names = manage_names(members, count);

    call_refuse(membership->core, call,
                problem_new(COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                            "there is no manager \"%s\": there %s %s", name,
                            count == 1 ? "is" : "are", names));
    free(names);
}

/* ---- ListManagers */

static Operator__Manager *describe(const struct membership *membership, const struct member *member)
{
    Operator__Manager *out = mem_new(Operator__Manager);
    uint64_t last = raft_node_last_index(membership->turn->raft);
    uint64_t match = raft_node_match(membership->turn->raft, member->id);
    const struct manager_level level = core_level_of(membership->core, member->id);
    char address[MEMBER_ADDRESS];

    operator__manager__init(out);
    out->leader = member->id == raft_node_id(membership->turn->raft);
    if (out->leader)
        match = last;
    out->name = mem_string(member->name);
    out->id = mem_format("%016llx", (unsigned long long)member->id);
    out->zone = mem_string(member->zone);
    out->address = mem_string(member_address(member, member->peer_port, address));
    out->role = mem_string(member->role == MEMBER_VOTER ? "voter" : "standby");
    out->has_held = true;
    out->held = member->held;
    out->has_leader = out->has_silent_ms = out->has_match_index = out->has_lag = true;
    out->silent_ms = (int64_t)manage_silent_ms(membership, member);
    out->match_index = (int64_t)match;
    out->lag = last > match ? (int64_t)(last - match) : 0;
    out->has_disk_full = true;
    out->disk_full = core_is_short_of_space(membership->core, member->id);
    out->release = level.id ? mem_string(level.release) : NULL;
    out->has_highest_level = level.id != 0;
    out->highest_level = (int32_t)level.highest;
    out->has_certificate_ends_at = certify_ends_s(membership->core, member->id) != 0;
    out->certificate_ends_at = certify_ends_s(membership->core, member->id) * 1000;
    return out;
}

static void add_differing_settings(const Operator__StoredSettings *stored, Operator__Manager *out)
{
    Operator__ManagerDifferences *found = stored_settings_compare(stored, out->id);

    for (size_t i = 0; i < found->n_differences; i++)
        ADD(out, differing_settings, steal(found->differences[i]->name));
    message_free(&found->base);
}

static int list_managers(struct membership *membership, struct call *call)
{
    scope(stored_settings_free) Operator__StoredSettings *stored = NULL;
    Operator__ListManagersResponse response = OPERATOR__LIST_MANAGERS_RESPONSE__INIT;
    Operator__Manager *managers[LIMIT_MANAGERS];
    size_t count;
    const struct member *members = raft_node_members(membership->turn->raft, &count, NULL);
    int r = stored_settings_get(membership->turn->txn, &stored);

    if (r < 0)
        return err_up(r);
    response.has_term = response.has_last_index = response.has_applied_index = true;
    response.term = (int64_t)membership->turn->term;
    response.has_level = true;
    response.level = (int32_t)core_level_now(membership->core);
    response.last_index = (int64_t)raft_node_last_index(membership->turn->raft);
    response.applied_index = (int64_t)raft_node_applied_index(membership->turn->raft);
    for (size_t i = 0; i < count && i < LIMIT_MANAGERS; i++) {
        managers[i] = describe(membership, &members[i]);
        add_differing_settings(stored, managers[i]);
        if (managers[i]->leader)
            response.leader = managers[i]->name;
        response.n_managers++;
    }
    response.managers = managers;
    finish(membership, call, &response.base);
    for (size_t i = 0; i < response.n_managers; i++)
        operator__manager__free_unpacked(managers[i], NULL);
    return 0;
}

/* ---- membership changes */

static void keep_waiting(struct membership *membership, struct call *call)
{
    call->term = membership->turn->term;
    list_append(membership->calls, &call->link);
}

/* Handle the result of starting a membership change. On success the call waits for the commit. */
static int handle_start_result(struct membership *membership, struct call *call, int r)
{
    switch (r) {
    case 0:
        keep_waiting(membership, call);
        return 0;
    case RAFT_NODE_EXISTS:
        finish(membership, call, NULL);
        return 0;
    case RAFT_NODE_BUSY:
        call_refuse(membership->core, call,
                    problem_new(COMMAND__ERROR_CODE__ERROR_CONFLICT,
                                "another membership change is in progress: try again"));
        return 0;
    case RAFT_NODE_LAST_VOTER:
        call_refuse(membership->core, call, problem_new(REFUSED, "it is the last voter"));
        return 0;
    case RAFT_NODE_NOT_LEADER:
        call_finish(membership->core, call, CALL_NO_LEADER);
        return 0;
    default:
        if (r > 0)
            call_refuse(membership->core, call,
                        problem_new(REFUSED, "the members have changed: try again"));
        return r < 0 ? err_up(r) : 0;
    }
}

static void log_change(const struct member *member, enum manage_change change)
{
    unsigned long long id = member->id;
    const char *reason = "requested by the operator";

    if (change == MANAGE_REMOVE)
        log_info("member.removed id=%llu name=%s zone=%s reason=\"%s\"", id, member->name,
                 member->zone, reason);
    else if (change == MANAGE_PROMOTE)
        log_info("member.promoted id=%llu name=%s zone=%s reason=\"%s\"", id, member->name,
                 member->zone, reason);
    else
        log_info("member.demoted id=%llu name=%s zone=%s reason=\"%s\"", id, member->name,
                 member->zone, reason);
}

static int execute(struct membership *membership, struct call *call, struct member member,
                   enum manage_change change)
{
    int r;

    if (change == MANAGE_REMOVE)
        r = raft_node_remove(membership->turn->raft, member.id, &call->index);
    else if (change == MANAGE_PROMOTE)
        r = raft_node_assign(membership->turn->raft, member.id, MEMBER_VOTER, &call->index);
    else
        r = raft_node_hold_as_standby(membership->turn->raft, member.id, &call->index);
    if (r == 0)
        log_change(&member, change);
    return err_up(handle_start_result(membership, call, r));
}

/* Return whether the change is safe with only the members that have acknowledged `round`. */
static bool is_confirmed(const struct membership *membership, size_t target,
                         enum manage_change change, uint64_t round)
{
    bool acked[LIMIT_MANAGERS] = {0};
    size_t count;
    const struct member *members = raft_node_members(membership->turn->raft, &count, NULL);
    scope(text_free) char *error = NULL;

    for (size_t i = 0; i < count; i++)
        acked[i] = raft_node_has_acked(membership->turn->raft, members[i].id, round);
    error = manage_check_majority(&(struct manage_view){members, acked, count}, target, change);
    return !error;
}

/* Runs in every turn until the change is confirmed, or a member that it needs is unreachable. */
static int change_members(struct membership *membership, struct call *call, const char *name,
                          bool force, enum manage_change change)
{
    bool reachable[LIMIT_MANAGERS] = {0};
    size_t count;
    const struct member *members = raft_node_members(membership->turn->raft, &count, NULL);
    struct manage_view view = {members, reachable, count};
    size_t target = find(members, count, name);
    uint64_t id;
    char *error;

    if (target == count) {
        refuse_unknown(membership, call, name);
        return 0;
    }
    for (size_t i = 0; i < count && i < LIMIT_MANAGERS; i++)
        reachable[i] = manage_is_reachable(membership, &members[i]);
    id = members[target].id;
    error = force ? NULL : manage_check_majority(&view, target, change);
    if (!error && id == raft_node_id(membership->turn->raft))
        error = manage_check_leader_change(&view, target, change);
    if (!error && change == MANAGE_PROMOTE && members[target].role != MEMBER_VOTER &&
        !has_caught_up(membership, id))
        error = mem_format("%s has not caught up yet: try again", name);
    if (error) {
        call_refuse(membership->core, call, problem_new(REFUSED, "%s", error));
        free(error);
        return 0;
    }
    if (call->round == 0 || call->term != membership->turn->term)
        call->round = raft_node_next_round(membership->turn->raft);
    if (!force && !is_confirmed(membership, target, change, call->round)) {
        keep_waiting(membership, call);
        return 0;
    }
    call->round = 0;
    return err_up(execute(membership, call, members[target], change));
}

/* ---- TransferLeadership */

static char *check_can_lead(const struct membership *membership, const struct member *member)
{
    uint64_t silent = manage_silent_ms(membership, member);

    if (member->role != MEMBER_VOTER)
        return mem_format("%s is a standby: it must be promoted before it can lead", member->name);
    if (silent >= MEMBER_REACHABLE_MS)
        return mem_format("%s has been silent for %llu s, so it cannot take over", member->name,
                          (unsigned long long)silent / 1000);
    return NULL;
}

static void answer_leader(struct membership *membership, struct call *call, const char *name)
{
    Operator__TransferLeadershipResponse response = OPERATOR__TRANSFER_LEADERSHIP_RESPONSE__INIT;

    response.leader = (char *)name;
    finish(membership, call, &response.base);
}

static int begin_transfer(struct membership *membership, struct call *call, uint64_t to)
{
    /* Submit waiting commands first: Raft accepts none during a transfer. */
    int r = proposals_submit(membership->core);

    if (r == 0)
        r = raft_node_transfer(membership->turn->raft, to);
    if (r == RAFT_NODE_ABSENT) {
        call_refuse(membership->core, call,
                    problem_new(REFUSED, "there is no other voter that could lead"));
        return 0;
    }
    call->transfers = r == 0;
    return err_up(handle_start_result(membership, call, r));
}

static int transfer(struct membership *membership, struct call *call,
                    const Operator__TransferLeadershipRequest *request)
{
    size_t count, target;
    const struct member *members = raft_node_members(membership->turn->raft, &count, NULL);
    char *error;

    if (!request->name)
        return err_up(begin_transfer(membership, call, 0));
    target = find(members, count, request->name);
    if (target == count) {
        refuse_unknown(membership, call, request->name);
        return 0;
    }
    if (members[target].id == raft_node_id(membership->turn->raft)) {
        answer_leader(membership, call, request->name); /* It is already the leader. */
        return 0;
    }
    error = check_can_lead(membership, &members[target]);
    if (!error)
        return err_up(begin_transfer(membership, call, members[target].id));
    call_refuse(membership->core, call, problem_new(REFUSED, "%s", error));
    free(error);
    return 0;
}

/* The transfer counts as done once any other manager leads, even if it is not the one that was
 * named. */
static void check_transfer(struct membership *membership, struct call *call)
{
    uint64_t leader = raft_node_leader(membership->turn->raft);
    size_t count;
    const struct member *members = raft_node_members(membership->turn->raft, &count, NULL);
    const struct member *member = member_find(members, count, leader);

    if (member && leader != raft_node_id(membership->turn->raft)) {
        list_remove(&call->link);
        answer_leader(membership, call, member->name);
    } else if (raft_node_ready(membership->turn->raft) &&
               !raft_node_transferring(membership->turn->raft)) {
        list_remove(&call->link);
        call_refuse(
            membership->core, call,
            problem_new(REFUSED, "no manager took over in time: this manager remains the leader"));
    }
}

/* ---- the actions */

int manage_begin(struct membership *membership, struct call *call)
{
    const ProtobufCMessageDescriptor *type = call->request->descriptor;

    call->index = 0; /* The answer need not wait until an entry is applied here. */
    if (type == &operator__remove_manager_request__descriptor) {
        const Operator__RemoveManagerRequest *request =
            (const Operator__RemoveManagerRequest *)call->request;

        return err_up(
            change_members(membership, call, request->name, request->force, MANAGE_REMOVE));
    }
    if (type == &operator__promote_manager_request__descriptor) {
        const Operator__PromoteManagerRequest *request =
            (const Operator__PromoteManagerRequest *)call->request;

        return err_up(change_members(membership, call, request->name, false, MANAGE_PROMOTE));
    }
    if (type == &operator__demote_manager_request__descriptor) {
        const Operator__DemoteManagerRequest *request =
            (const Operator__DemoteManagerRequest *)call->request;

        return err_up(
            change_members(membership, call, request->name, request->force, MANAGE_DEMOTE));
    }
    if (type == &operator__transfer_leadership_request__descriptor)
        return err_up(
            transfer(membership, call, (const Operator__TransferLeadershipRequest *)call->request));
    return err_up(list_managers(membership, call));
}

/* A leader that removes itself steps down when the change is committed, possibly a turn before it
 * is applied. So only a new term makes the outcome unknown. */
static void check_change(struct membership *membership, struct call *call)
{
    if (raft_node_applied_index(membership->turn->raft) >= call->index &&
        membership->turn->term == call->term) {
        list_remove(&call->link);
        call->index = 0;
        finish(membership, call, NULL);
    } else if (membership->turn->term != call->term) {
        list_remove(&call->link);
        call_finish(membership->core, call, CALL_UNKNOWN);
    }
}

void manage_turn(struct membership *membership)
{
    list_each (link, membership->calls) {
        struct call *call = list_entry(link, struct call, link);

        if (call->round != 0)
            call_requeue(membership->core, call);
        else if (call->transfers)
            check_transfer(membership, call);
        else
            check_change(membership, call);
    }
}
