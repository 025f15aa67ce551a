/* Tests the leader's responses to valid and invalid join requests from managers. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/api/operator/tokens.h"
#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/consensus/core/core.h"
#include "server/consensus/members/peers.h"
#include "server/net/tls/join_token.h"
#include "server/net/tls/tls.h"
#include "tests/unit/cases.h"
#include "tests/unit/pki.h"

static struct {
    struct pki pki;
    struct buffer key, request; /* The joining manager's key and certificate request. */
    char request_key[IDENTITY_KEY_CHARS + 1];
    char dir[32];
    struct env *env;
    struct core *core;
    uint64_t now_ms;
    bool has_token;
    uint64_t guest;          /* Recipient of the last response. */
    Peer__PeerFrame *answer; /* The last response, or NULL. */
} world;

static const uint64_t WALL_MS = 1700000000000;
static uint32_t levels[] = {0, 2}; /* Lowest and highest level that the joining manager supports. */
static struct token token = {.role = TOKEN_MANAGER, .id = 7, .secret = {1, 2, 3}};

static void on_response(void *context, uint64_t guest, struct bytes frame)
{
    (void)context;
    ck_assert_ptr_null(world.answer);
    world.guest = guest;
    world.answer = peer__peer_frame__unpack(NULL, frame.len, frame.base);
    ck_assert_ptr_nonnull(world.answer);
    ck_assert_int_eq(world.answer->body_case, PEER__PEER_FRAME__BODY_JOINED);
}

static void on_token_created(void *context)
{
    (void)context;
    world.has_token = true;
}

static void send_frame(void *context, uint64_t to, struct bytes frame)
{
    (void)context, (void)to, (void)frame;
}

static void do_nothing(void *context)
{
    (void)context;
}

static void turn(void)
{
    world.now_ms++;
    ck_assert_int_eq(core_turn(world.core, world.now_ms, WALL_MS + world.now_ms), 0);
}

static void set_up(void)
{
    static struct member self;
    struct core_config config = {.id = 1,
                                 .first = &self,
                                 .first_count = 1,
                                 .cluster = "c",
                                 .region = "us-east-1",
                                 .account = "000000000000",
                                 .election_ms = 300,
                                 .raft_heartbeat_ms = 50,
                                 .worker_heartbeat_ms = 1000,
                                 .worker_lost_ms = 3000,
                                 .seed = 1,
                                 .levels = {.highest = 3},
                                 .highest_level = 2,
                                 .token_id = token.id,
                                 .token_made = on_token_created,
                                 .send = send_frame,
                                 .push = do_nothing,
                                 .wake = do_nothing,
                                 .answer = on_response};

    memset(&world, 0, sizeof world);
    self = (struct member){.id = 1, .role = MEMBER_VOTER};
    ck_assert_int_eq(member_parse("m1 z 10.0.0.1 3 2 1 -", &self), 0);
    tokens_digest((struct bytes){token.secret, sizeof token.secret}, config.token_digest);
    pki_init(&world.pki, "c");
    authority_request(&world.key, &world.request);
    ck_assert_int_eq(authority_request_key(bytes_of(&world.request), world.request_key), 0);
    config.authority = bytes_of(&world.pki.ca);
    config.authority_key = bytes_of(&world.pki.ca_key);
    strcpy(world.dir, "/tmp/admission-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(world.dir));
    ck_assert_int_eq(env_open(world.dir, 16 << 20, table_names, TABLE_COUNT, &world.env), 0);
    config.env = world.env;
    ck_assert_int_eq(core_open(&config, 0, WALL_MS, &world.core), 0);
    for (int i = 0; i < 2000 && !world.has_token; i++)
        turn();
    ck_assert(world.has_token);
}

static void tear_down(void)
{
    static const char *const files[] = {"data.mdb", "lock.mdb"};

    if (world.answer)
        peer__peer_frame__free_unpacked(world.answer, NULL);
    core_free(world.core);
    env_free(world.env);
    pki_fini(&world.pki);
    buffer_fini(&world.key);
    buffer_fini(&world.request);
    for (size_t i = 0; i < 2; i++) {
        char *path = mem_format("%s/%s", world.dir, files[i]);

        unlink(path);
        free(path);
    }
    rmdir(world.dir);
}

static void submit(uint64_t guest, const char *token_text, const char *record, uint32_t version)
{
    Peer__PeerFrame *frame = mem_new(Peer__PeerFrame);

    peer__peer_frame__init(frame);
    frame->body_case = PEER__PEER_FRAME__BODY_JOIN;
    frame->join = mem_new(Peer__Join);
    peer__join__init(frame->join);
    frame->join->version = version;
    frame->join->lowest_level = levels[0];
    frame->join->highest_level = levels[1];
    frame->join->token = mem_string(token_text);
    frame->join->record = mem_format("%s%s", record, strchr(record, ' ') ? world.request_key : "");
    if (*frame->join->record && frame->join->record[strlen(record) - 1] == '-')
        frame->join->record[strlen(record)] = '\0';
    frame->join->request.data = mem_copy(world.request.base, world.request.len);
    frame->join->request.len = world.request.len;
    core_join(world.core, guest, frame);
}

static const Peer__Joined *request_join(const char *token_text, const char *record,
                                        uint32_t version)
{
    if (world.answer)
        peer__peer_frame__free_unpacked(world.answer, NULL);
    world.answer = NULL;
    submit(5, token_text, record, version);
    for (int i = 0; i < 10 && !world.answer; i++)
        turn();
    ck_assert_ptr_nonnull(world.answer);
    ck_assert_uint_eq(world.guest, 5);
    return world.answer->joined;
}

#define SECOND "m2 z 10.0.0.2 3 2 1 " /* The key is appended. */

TEST(a_manager_with_a_token_joins_and_a_repeated_request_changes_nothing)
{
    char text[TOKEN_TEXT];
    const Peer__Joined *joined = request_join(token_format(&token, text), SECOND, PEERS_VERSION);
    uint64_t id = joined->id;

    ck_assert_str_eq(joined->problem, "");
    ck_assert(member_id_is_valid(id));
    ck_assert_str_eq(joined->cluster, "c");
    ck_assert_uint_eq(request_join(text, SECOND, PEERS_VERSION)->id, id);
}

TEST(it_is_given_the_authority_and_a_certificate_for_what_it_now_is)
{
    char text[TOKEN_TEXT];
    const Peer__Joined *joined = request_join(token_format(&token, text), SECOND, PEERS_VERSION);
    const struct tls_files files = {{joined->ca.data, joined->ca.len},
                                    {joined->certificate.data, joined->certificate.len},
                                    bytes_of(&world.key)};
    scope(tls_identity_free) struct tls_identity *identity = NULL;
    const struct identity *self;

    ck_assert_int_eq(tls_identity_new(&files, &identity), 0);
    self = tls_identity_self(identity);
    ck_assert_uint_eq(self->id, joined->id);
    ck_assert_str_eq(self->cluster, "c");
    ck_assert_str_eq(self->key, world.request_key);
    ck_assert_int_eq(self->role, IDENTITY_MANAGER);
}

TEST(the_key_of_the_record_is_the_one_that_is_proved)
{
    char text[TOKEN_TEXT];

    token_format(&token, text);
    world.request_key[0] = world.request_key[0] == '0' ? '1' : '0';
    ck_assert_ptr_nonnull(
        strstr(request_join(text, SECOND, PEERS_VERSION)->problem, "does not prove"));
    buffer_clear(&world.request);
    buffer_append_text(&world.request, "nonsense");
    ck_assert_ptr_nonnull(
        strstr(request_join(text, SECOND, PEERS_VERSION)->problem, "does not prove"));
    ck_assert(world.answer->joined->is_final);
}

TEST(an_invalid_join_request_is_refused_permanently_with_a_reason)
{
    static const struct {
        const char *record;
        uint32_t version;
        bool other_secret, other_id, worker;
        const char *expected_error;
    } cases[] = {
        {SECOND, PEERS_VERSION + 1, false, false, false, "protocol version is incompatible"},
        {SECOND, PEERS_VERSION, true, false, false, "this token is not valid"},
        {SECOND, PEERS_VERSION, false, true, false, "this token is not valid"},
        {SECOND, PEERS_VERSION, false, false, true, "this is not a manager's token"},
        {"", PEERS_VERSION, false, false, false, "cannot be read"},
        {"m2 z 10.0.0.2 3 2 1 -", PEERS_VERSION, false, false, false, "cannot be read"},
        {"m2 z 10.0.0.2 0 2 1 ", PEERS_VERSION, false, false, false, "cannot be read"},
        {"m1 z 10.0.0.2 3 2 1 ", PEERS_VERSION, false, false, false, "called m1 already"},
        {"m2 z 10.0.0.1 3 2 1 ", PEERS_VERSION, false, false, false, "has the address 10.0.0.1:3"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct token other = token;
        char text[TOKEN_TEXT];
        const Peer__Joined *joined;

        other.secret[0] ^= cases[i].other_secret;
        other.id += cases[i].other_id;
        other.role = cases[i].worker ? TOKEN_WORKER : TOKEN_MANAGER;
        joined = request_join(token_format(&other, text), cases[i].record, cases[i].version);
        ck_assert_msg(strstr(joined->problem, cases[i].expected_error), "%s", joined->problem);
        ck_assert(joined->is_final);
        ck_assert_uint_eq(joined->id, 0);
    }
    ck_assert(request_join("", SECOND, PEERS_VERSION)->is_final);
}

TEST(a_program_that_is_too_old_or_much_too_new_stays_out)
{
    char text[TOKEN_TEXT];

    token_format(&token, text);
    levels[1] = 1;
    ck_assert_str_eq(request_join(text, SECOND, PEERS_VERSION)->problem,
                     "its version is older than the cluster's: it supports level 1, and level 2 is "
                     "needed; start a newer version, without --max-level");
    ck_assert(world.answer->joined->is_final);
    levels[0] = 3;
    levels[1] = 4;
    ck_assert_str_eq(request_join(text, SECOND, PEERS_VERSION)->problem,
                     "its version is much newer than the cluster's, which is at level 2: upgrade "
                     "the cluster's managers first");
    levels[0] = 1;
    ck_assert(member_id_is_valid(request_join(text, SECOND, PEERS_VERSION)->id));
}

TEST(stopping_the_core_releases_pending_join_requests)
{
    submit(1, "", SECOND, PEERS_VERSION);
    core_stop(world.core);
    ck_assert_ptr_null(world.answer);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
