#include "tests/sim/join.h"
#include "proto/level/level.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "server/api/operator/tokens.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/members/peers.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/join_token.h"
#include "tests/sim/sim_manager.h"

enum {
    CONNECT_US = 2000 * SIM_MS,
    RESPONSE_TIMEOUT_US = 8000 * SIM_MS,
    RETRY_FIRST_US = 50 * SIM_MS,
    RETRY_MAX_US = 3000 * SIM_MS,
    TOKEN_ID = 1,
};

static const struct token token = {.role = TOKEN_MANAGER, .id = TOKEN_ID, .secret = {7}};

struct join {
    struct join_config config;
    struct member member;
    struct pipe *pipe;
    size_t to; /* The host being contacted. */
    struct event timer;
    bool in_progress;
    uint64_t retry_us;
};

uint32_t join_token(uint8_t out_digest[32])
{
    tokens_digest((struct bytes){token.secret, sizeof token.secret}, out_digest);
    return TOKEN_ID;
}

static void disconnect(struct join *join)
{
    pipe_close(steal(join->pipe));
    join->in_progress = false;
}

static void retry(struct join *join)
{
    disconnect(join);
    join->to = join->config.via;
    sim_set(join->config.sim, &join->timer, join->config.sim->now_us + join->retry_us);
    join->retry_us = join->retry_us * 2 < RETRY_MAX_US ? join->retry_us * 2 : RETRY_MAX_US;
}

static void connect_and_request(struct join *join);

/* Follow a redirect. `address` is the leader's "HOST:PORT". */
static void follow_redirect(struct join *join, char *address)
{
    disconnect(join);
    *strchrnul(address, ':') = '\0';
    join->to = join->config.find(join->config.context, address);
    connect_and_request(join);
}

static void handle_response(struct join *join, const Peer__Joined *response)
{
    struct manager_identity self = {.member = join->member};

    if (*response->leader) {
        follow_redirect(join, response->leader);
    } else if (response->id != 0) {
        disconnect(join);
        sim_unset(join->config.sim, &join->timer);
        self.member.id = response->id;
        snprintf(self.cluster, sizeof self.cluster, "%s", response->cluster);
        join->config.joined(join->config.context, &self);
    } else if (response->is_final) {
        disconnect(join);
        sim_unset(join->config.sim, &join->timer);
        sim_trace(join->config.sim, "m%u is refused: %s", join->config.number, response->problem);
        join->config.refused(join->config.context);
    } else {
        retry(join);
    }
}

static void received(void *context, struct packet *packet)
{
    Peer__PeerFrame *frame = peer__peer_frame__unpack(&unpacking, packet->len, packet->bytes);

    must(frame);
    must(frame->body_case == PEER__PEER_FRAME__BODY_JOINED);
    handle_response(context, frame->joined);
    peer__peer_frame__free_unpacked(frame, NULL);
}

static void ended(void *context, enum net_reason reason)
{
    struct join *join = context;

    (void)reason;
    join->pipe = NULL;
    retry(join);
}

static void send_join(struct join *join)
{
    Peer__PeerFrame frame = PEER__PEER_FRAME__INIT;
    Peer__Join body = PEER__JOIN__INIT;
    char record[MEMBER_TEXT], text[TOKEN_TEXT];
    uint8_t *packed;
    size_t len;

    body.version = PEERS_VERSION;
    body.lowest_level = levels_known.lowest;
    body.highest_level = levels_known.highest;
    body.token = (char *)token_format(&token, text);
    body.record = (char *)member_format(&join->member, record);
    body.request.data = (uint8_t *)join_requests[join->config.number - 1];
    body.request.len = strlen(join_requests[join->config.number - 1]);
    frame.body_case = PEER__PEER_FRAME__BODY_JOIN;
    frame.join = &body;
    len = peer__peer_frame__get_packed_size(&frame);
    packed = mem_new_array(uint8_t, len);
    peer__peer_frame__pack(&frame, packed);
    pipe_send(join->pipe, &(struct parcel){.bytes = packed, .len = len});
    free(packed);
}

static void connect_and_request(struct join *join)
{
    struct pipe_owner owner = {.received = received, .ended = ended, .context = join};

    join->pipe =
        net_dial(join->config.net, join->config.host, join->to, NET_PEER, CONNECT_US, &owner);
    join->in_progress = true;
    send_join(join);
    sim_set(join->config.sim, &join->timer, join->config.sim->now_us + RESPONSE_TIMEOUT_US);
}

static void timer_due(struct event *event)
{
    struct join *join = list_entry(event, struct join, timer);

    if (join->in_progress)
        retry(join);
    else
        connect_and_request(join);
}

struct join *join_new(const struct join_config *config)
{
    struct join *join = mem_new(struct join);
    const char *request = join_requests[config->number - 1];

    must(config->number <= PLAN_MANAGERS);
    join->config = *config;
    join->to = config->via;
    join->retry_us = RETRY_FIRST_US;
    join->timer.due = timer_due;
    sim_manager_describe(config->number, config->zone, &join->member);
    must_succeed(authority_request_key((struct bytes){request, strlen(request)}, join->member.key));
    sim_set(config->sim, &join->timer, 0);
    return join;
}

void join_free(struct join *join)
{
    if (!join)
        return;
    sim_unset(join->config.sim, &join->timer);
    free(join);
}
