/*
 * Handles managers' requests to join. The leader checks the token, adds the manager as a member,
 * and responds once that configuration is committed. Any other manager redirects to the leader.
 *
 * Repeating a request is harmless: a joining manager is identified by its key.
 */
#include <stdlib.h>
#include <string.h>

#include "server/api/operator/tokens.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/core_level.h"
#include "server/consensus/core/proposals.h"
#include "server/consensus/members/membership.h"
#include "server/consensus/members/peers.h"
#include "server/manager/certificates/manager_certificates.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/join_token.h"
#include "server/system/log.h"

enum { JOINERS_MAX = 16 };

/* A joining manager that is waiting for its response. */
struct joiner {
    struct list link; /* In membership.joining, then in membership.admitted. */
    uint64_t guest;
    Peer__PeerFrame *request;
    Peer__PeerFrame *response; /* NULL until decided. */
    bool is_counting;          /* The use of its token was proposed. */
};

void membership_init(struct membership *membership, struct core *core,
                     const struct core_config *config, const struct turn *turn, struct rng *rng,
                     struct list *calls)
{
    *membership = (struct membership){
        .core = core, .config = config, .turn = turn, .rng = rng, .calls = calls};
    list_init(&membership->joining);
    list_init(&membership->admitted);
}

void admission_add(struct membership *membership, uint64_t guest, Peer__PeerFrame *frame)
{
    struct joiner *joiner = mem_new(struct joiner);

    joiner->guest = guest;
    joiner->request = frame;
    list_append(&membership->joining, &joiner->link);
}

/* ---- responses */

static Peer__Joined *new_response(struct membership *membership, struct joiner *joiner)
{
    Peer__PeerFrame *frame = mem_new(Peer__PeerFrame);

    peer__peer_frame__init(frame);
    frame->from = membership->config->id;
    frame->body_case = PEER__PEER_FRAME__BODY_JOINED;
    frame->joined = mem_new(Peer__Joined);
    peer__joined__init(frame->joined);
    joiner->response = frame;
    return frame->joined;
}

/* Takes ownership of `problem`. Always returns 0. */
static int refuse(struct membership *membership, struct joiner *joiner, char *problem)
{
    Peer__Joined *joined = new_response(membership, joiner);

    joined->problem = problem;
    joined->is_final = true;
    return 0;
}

static void redirect_to_leader(struct membership *membership, struct joiner *joiner)
{
    size_t count;
    const struct member *members = raft_node_members(membership->turn->raft, &count, NULL);
    const struct member *leader =
        member_find(members, count, raft_node_leader(membership->turn->raft));
    Peer__Joined *joined = new_response(membership, joiner);
    char text[MEMBER_ADDRESS];

    if (leader && leader->id != membership->config->id)
        joined->leader = mem_string(member_address(leader, leader->peer_port, text));
    else
        joined->problem = mem_string("there is no leader now");
}

static struct bytes bytes_of(const ProtobufCBinaryData *data)
{
    return (struct bytes){data->data, data->len};
}

/* Takes ownership of `buffer`. */
static void put_buffer(ProtobufCBinaryData *out, struct buffer *buffer)
{
    out->len = buffer->len;
    out->data = buffer->len > 0 ? mem_copy(buffer->base, buffer->len) : NULL;
    buffer_fini(buffer);
}

/* Sign a new member's certificate. Its request has already been checked. */
static int sign(struct membership *membership, const struct joiner *joiner, uint64_t id,
                struct buffer *out)
{
    const struct certify_params request = {.id = id,
                                           .request = bytes_of(&joiner->request->join->request)};
    const char *problem;

    return err_up(certify_sign(membership->core, &request, out, &problem));
}

static int welcome(struct membership *membership, struct joiner *joiner, uint64_t id)
{
    State__Settings *settings = NULL;
    struct buffer certificate = {0};
    Peer__Joined *joined;
    int r = table_settings(membership->turn->txn, &settings);

    if (r != 0)
        return r < 0 ? err_up(r) : 0; /* No settings yet: retry in a later turn. */
    if (settings->ca_certificate.len > 0)
        r = sign(membership, joiner, id, &certificate);
    joined = new_response(membership, joiner);
    joined->id = id;
    joined->cluster = mem_string(membership->config->cluster);
    if (settings->ca_certificate.len > 0) {
        joined->ca.len = settings->ca_certificate.len;
        joined->ca.data = mem_copy(settings->ca_certificate.data, settings->ca_certificate.len);
    }
    put_buffer(&joined->certificate, &certificate);
    state__settings__free_unpacked(settings, NULL);
    return err_up(r);
}

/* Return whether the certificate request is for the key in the manager's record. */
static bool csr_matches_key(const Peer__Join *join, const struct member *wanted)
{
    char key[IDENTITY_KEY_CHARS + 1];

    return authority_request_key(bytes_of(&join->request), key) == 0 &&
           strcmp(key, wanted->key) == 0;
}

/* ---- the leader's decision */

static const struct member *find_key(const struct member *members, size_t count, const char *key)
{
    for (size_t i = 0; i < count; i++)
        if (*key && strcmp(members[i].key, key) == 0)
            return &members[i];
    return NULL;
}

/* Return NULL, or an error message that says why this manager cannot join. The caller frees the
 * result. */
static char *find_conflict(const struct membership *membership, const struct member *wanted)
{
    size_t count;
    const struct member *members = raft_node_members(membership->turn->raft, &count, NULL);
    char text[MEMBER_ADDRESS];

    for (size_t i = 0; i < count; i++) {
        if (strcmp(members[i].name, wanted->name) == 0)
            return mem_format(
                "a manager called %s already exists: remove it first, or choose another name",
                wanted->name);
        if (strcmp(members[i].host, wanted->host) == 0 && members[i].peer_port == wanted->peer_port)
            return mem_format("the manager %s already has the address %s", members[i].name,
                              member_address(wanted, wanted->peer_port, text));
    }
    if (count == LIMIT_MANAGERS)
        return mem_format("the cluster already has the maximum of %u managers", LIMIT_MANAGERS);
    return NULL;
}

static int add(struct membership *membership, struct joiner *joiner, struct member *wanted)
{
    char *problem = find_conflict(membership, wanted);
    uint64_t index;
    int r;

    if (problem)
        return refuse(membership, joiner, problem);
    do
        wanted->id = rng_next(membership->rng) & INT64_MAX;
    while (!member_id_is_valid(wanted->id));
    r = raft_node_add(membership->turn->raft, wanted, &index);
    if (r == 0)
        log_info("member.added id=%llu name=%s zone=%s host=%s", (unsigned long long)wanted->id,
                 wanted->name, wanted->zone, wanted->host);
    return r < 0 ? err_up(r) : 0; /* If Raft is busy, retry in a later turn. */
}

/* Return an outcome of tokens_check(). Sets *out_problem for a refusal, and otherwise to NULL. */
static int check_token(struct membership *membership, const char *text, const char *key,
                       struct token *out, const char **out_problem)
{
    int r;

    *out_problem = "this is not a manager's token";
    if (token_parse(text, out) != 0 || out->role != TOKEN_MANAGER)
        return TOKENS_UNKNOWN;
    r = tokens_check(membership->turn->txn, out->id,
                     (struct bytes){out->secret, sizeof out->secret},
                     STATE__TOKEN_ROLE__TOKEN_MANAGER, key, membership->turn->wall_ms);
    *out_problem = r > 0 && r != TOKENS_UNCOUNTED ? tokens_reason(r) : NULL;
    return r < 0 ? err_up(r) : r;
}

/* A later turn finds the result in the tables. */
static void ignore_result(void *context, struct proposal *proposal,
                          const Command__CommandResult *result)
{
    (void)context, (void)proposal, (void)result;
}

/* A manager that cannot be added does not use up one of the token's joins. */
static int count_join(struct membership *membership, struct joiner *joiner,
                      const struct member *wanted, uint32_t token_id)
{
    char *problem = find_conflict(membership, wanted);
    Command__Command *command;

    if (problem)
        return refuse(membership, joiner, problem);
    if (joiner->is_counting)
        return 0;
    joiner->is_counting = true;
    command = command_new(membership->core);
    tokens_set_use(command, token_id, wanted->key);
    propose(membership->core, command, ignore_result, NULL);
    return 0;
}

static int decide(struct membership *membership, struct joiner *joiner)
{
    const Peer__Join *join = joiner->request->join;
    struct member wanted = {.role = MEMBER_STANDBY};
    const struct member *members, *known;
    const char *problem;
    struct token token;
    char *level_error;
    uint64_t index;
    size_t count;
    int r;

    if (!peers_version_supported(join->oldest_version, join->version))
        return refuse(membership, joiner, mem_string("its protocol version is incompatible"));
    level_error = core_level_check_join(membership->core, join);
    if (level_error)
        return refuse(membership, joiner, level_error);
    if (member_parse(join->record, &wanted) != 0 || !*wanted.key)
        return refuse(membership, joiner, mem_string("its record cannot be read"));
    if (!csr_matches_key(join, &wanted))
        return refuse(membership, joiner, mem_string("it does not prove that it owns its key"));
    r = check_token(membership, join->token, wanted.key, &token, &problem);
    if (r < 0)
        return err_up(r);
    if (problem)
        return refuse(membership, joiner, mem_string(problem));
    members = raft_node_members(membership->turn->raft, &count, &index);
    known = find_key(members, count, wanted.key);
    if (!known && r == TOKENS_UNCOUNTED)
        return err_up(count_join(membership, joiner, &wanted, token.id));
    if (!known)
        return err_up(add(membership, joiner, &wanted));
    if (index <= raft_node_commit_index(membership->turn->raft))
        return err_up(welcome(membership, joiner, known->id));
    return 0;
}

int admission_turn(struct membership *membership)
{
    size_t waiting = 0;

    list_each (link, &membership->joining) {
        struct joiner *joiner = list_entry(link, struct joiner, link);
        int r = 0;

        if (!raft_node_leads(membership->turn->raft))
            redirect_to_leader(membership, joiner);
        else if (waiting == JOINERS_MAX)
            new_response(membership, joiner)->problem =
                mem_string("too many managers are joining at once");
        else if (membership->turn->ready)
            r = decide(membership, joiner);
        if (r < 0)
            return err_up(r);
        waiting += joiner->response == NULL;
        if (!joiner->response)
            continue;
        list_remove(link);
        list_append(&membership->admitted, link);
    }
    return 0;
}

/* ---- after the commit */

static void joiner_free(struct joiner *joiner)
{
    peer__peer_frame__free_unpacked(joiner->request, NULL);
    if (joiner->response)
        peer__peer_frame__free_unpacked(joiner->response, NULL);
    free(joiner);
}

static void send_response(struct membership *membership, const struct joiner *joiner)
{
    size_t len = peer__peer_frame__get_packed_size(joiner->response);
    uint8_t *packed = mem_new_array(uint8_t, len);

    peer__peer_frame__pack(joiner->response, packed);
    membership->config->answer(membership->config->context, joiner->guest,
                               (struct bytes){packed, len});
    free(packed);
}

void admission_finish(struct membership *membership)
{
    list_each (link, &membership->admitted) {
        struct joiner *joiner = list_entry(link, struct joiner, link);

        list_remove(link);
        send_response(membership, joiner);
        joiner_free(joiner);
    }
}

void admission_stop(struct membership *membership)
{
    struct list *lists[] = {&membership->joining, &membership->admitted};

    for (size_t i = 0; i < 2; i++) {
        list_each (link, lists[i]) {
            list_remove(link);
            joiner_free(list_entry(link, struct joiner, link));
        }
    }
}
