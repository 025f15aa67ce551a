/*
 * Manager certificates. Each manager requests its next certificate from the leader over the
 * existing links, and reports when its current one expires. Every member is entitled to one. The
 * subject comes from the member list and the link, not from the request.
 *
 * The authority's key is in every manager's tables, so that any leader can sign. Nobody accepts
 * connections from a manager whose certificate has expired, so it signs its own
 * (docs/dev/decisions/0017).
 */
#include <stdlib.h>
#include <string.h>

#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/must.h"
#include "server/consensus/core/core_internal.h"
#include "server/manager/certificates/sign.h"

/* Repeated because frames can be lost and a new leader starts without this data. */
enum { REPORT_INTERVAL_MS = 2000 };

/* ---- input */

void core_certificate(struct core *core, int64_t ends_s)
{
    core->certify.ends_s = ends_s;
    core->certify.is_reported = false;
}

void core_certify(struct core *core, const struct certificate_request *request)
{
    struct certify *certify = &core->certify;

    buffer_clear(&certify->request);
    buffer_append(&certify->request, request->pem.base, request->pem.len);
    certify->alone = request->alone;
    certify->from_s = request->from_s;
    certify->until_s = request->until_s;
}

/* Return the member's slot, reusing that of a former member if needed, or NULL if `id` is not a
 * member. */
static struct certify_slot *slot_of(struct core *core, uint64_t id)
{
    size_t count;
    const struct member *members = raft_node_members(core->turn.raft, &count, NULL);
    struct certify_slot *free_slot = NULL;

    if (!member_find(members, count, id))
        return NULL;
    for (size_t i = 0; i < LIMIT_MANAGERS; i++) {
        struct certify_slot *slot = &core->certify.slots[i];

        if (slot->id == id)
            return slot;
        if (slot->id == 0 || !member_find(members, count, slot->id))
            free_slot = slot;
    }
    must(free_slot);
    free_slot->id = id;
    free_slot->ends_s = 0;
    buffer_clear(&free_slot->request);
    return free_slot;
}

static void handle_certificate(struct core *core, uint64_t from, const Peer__Certificate *frame)
{
    struct certify_slot *slot = raft_node_leads(core->turn.raft) ? slot_of(core, from) : NULL;

    if (!slot)
        return;
    slot->ends_s = frame->ends_s;
    if (frame->request.len == 0 || frame->request.len > IDENTITY_PEM_BYTES)
        return;
    buffer_clear(&slot->request);
    buffer_append(&slot->request, frame->request.data, frame->request.len);
}

static void set_response(struct core *core, const char *problem, struct bytes certificate)
{
    struct certify *certify = &core->certify;

    buffer_clear(&certify->problem);
    buffer_append_text(&certify->problem, problem);
    buffer_append(&certify->problem, "", 1);
    buffer_clear(&certify->certificate);
    buffer_append(&certify->certificate, certificate.base, certificate.len);
    certify->is_answered = true;
}

bool certify_receive(struct core *core, const Peer__PeerFrame *frame)
{
    if (frame->body_case == PEER__PEER_FRAME__BODY_CERTIFICATE) {
        handle_certificate(core, frame->from, frame->certificate);
        return true;
    }
    if (frame->body_case != PEER__PEER_FRAME__BODY_CERTIFIED)
        return false;
    set_response(
        core, frame->certified->problem,
        (struct bytes){frame->certified->certificate.data, frame->certified->certificate.len});
    return true;
}

/* ---- signing */

int certify_sign(const struct core *core, const struct certify_params *params, struct buffer *out,
                 const char **out_problem)
{
    const struct authority_grant grant = {
        .cluster = core->config.cluster,
        .role = IDENTITY_MANAGER,
        .id = params->id,
        .now_s = (int64_t)(core->turn.wall_ms / 1000),
        .life_s = core->config.certificate_life_s,
        .from_s = params->from_s,
        .until_s = params->until_s,
    };
    State__Settings *settings = NULL;
    int r = table_settings(core->turn.txn, &settings);

    if (r < 0)
        return err_up(r);
    if (r == 0)
        *out_problem = sign_certificate(settings, &grant, params->request, out);
    else
        *out_problem = "this manager does not have the cluster's state yet";
    if (settings)
        state__settings__free_unpacked(settings, NULL);
    return 0;
}

/* ---- the leader's turn */

static void send_certified(struct core *core, uint64_t to, const char *problem,
                           const struct buffer *certificate)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Certified certified = PEER__CERTIFIED__INIT;

    certified.problem = (char *)(problem ? problem : "");
    certified.certificate.data = certificate->base;
    certified.certificate.len = certificate->len;
    frame.from = core->config.id;
    frame.body_case = PEER__PEER_FRAME__BODY_CERTIFIED;
    frame.certified = &certified;
    core_hold(core, to, &frame);
}

static int sign_for_slot(struct core *core, struct certify_slot *slot)
{
    scope(buffer_fini) struct buffer certificate = {0};
    const struct certify_params params = {.id = slot->id,
                                          .request = {slot->request.base, slot->request.len}};
    const char *problem;
    int r = certify_sign(core, &params, &certificate, &problem);

    if (r < 0)
        return err_up(r);
    send_certified(core, slot->id, problem, &certificate);
    buffer_clear(&slot->request);
    return 0;
}

static int sign_pending(struct core *core)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < LIMIT_MANAGERS; i++)
        if (core->certify.slots[i].request.len > 0)
            r = sign_for_slot(core, &core->certify.slots[i]);
    return err_up(r);
}

/* ---- this manager's certificate */

static int sign_own(struct core *core)
{
    struct certify *certify = &core->certify;
    scope(buffer_fini) struct buffer certificate = {0};
    const struct certify_params params = {
        .id = core->config.id,
        .request = {certify->request.base, certify->request.len},
        .from_s = certify->alone ? certify->from_s : 0,
        .until_s = certify->alone ? certify->until_s : 0,
    };
    const char *problem;
    int r = certify_sign(core, &params, &certificate, &problem);

    if (r < 0)
        return err_up(r);
    set_response(core, problem ? problem : "", (struct bytes){certificate.base, certificate.len});
    buffer_clear(&certify->request);
    return 0;
}

/* The request is sent once; renewal.c retries if no certificate arrives. */
static void report_to_leader(struct core *core, uint64_t leader)
{
    struct certify *certify = &core->certify;
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Certificate body = PEER__CERTIFICATE__INIT;

    body.ends_s = certify->ends_s;
    body.request.data = certify->request.base;
    body.request.len = certify->request.len;
    frame.from = core->config.id;
    frame.body_case = PEER__PEER_FRAME__BODY_CERTIFICATE;
    frame.certificate = &body;
    core_hold(core, leader, &frame);
    buffer_clear(&certify->request);
    certify->is_reported = true;
    certify->reported_to = leader;
    certify->reported_ms = core->turn.now_ms;
}

static bool needs_report(const struct core *core, uint64_t leader)
{
    const struct certify *certify = &core->certify;

    return !certify->is_reported || certify->reported_to != leader || certify->request.len > 0 ||
           core->turn.now_ms >= certify->reported_ms + REPORT_INTERVAL_MS;
}

int certify_turn(struct core *core)
{
    struct certify *certify = &core->certify;
    uint64_t leader = raft_node_leader(core->turn.raft);
    bool signs = core->turn.ready || core->turn.upgrading;
    int r = 0;

    if (certify->request.len > 0 && (certify->alone || signs))
        r = sign_own(core);
    if (r == 0 && signs)
        r = sign_pending(core);
    if (r < 0)
        return err_up(r);
    if (leader != 0 && leader != core->config.id && certify->ends_s != 0 &&
        needs_report(core, leader))
        report_to_leader(core, leader);
    return 0;
}

/* ---- output */

void certify_finish(struct core *core)
{
    struct certify *certify = &core->certify;

    if (!certify->is_answered)
        return;
    certify->is_answered = false;
    if (core->config.certified)
        core->config.certified(core->config.context, (const char *)certify->problem.base,
                               (struct bytes){certify->certificate.base, certify->certificate.len});
}

int64_t certify_ends_s(const struct core *core, uint64_t id)
{
    if (id == core->config.id)
        return core->certify.ends_s;
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        if (core->certify.slots[i].id == id)
            return core->certify.slots[i].ends_s;
    return 0;
}

void certify_fini(struct core *core)
{
    struct certify *certify = &core->certify;

    buffer_fini(&certify->request);
    buffer_fini(&certify->problem);
    buffer_fini(&certify->certificate);
    for (size_t i = 0; i < LIMIT_MANAGERS; i++)
        buffer_fini(&certify->slots[i].request);
}
