/* Test when certificates are renewed, with fake clocks, real files and a real authority. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/manager/certificates/renewal.h"
#include "tests/unit/cases.h"
#include "tests/unit/pki.h"

enum { ID = 7, DAY_S = 24 * 3600, LIFE_S = 90 * DAY_S, SEED_COUNT = 40 };

static const int64_t START_S = 1800000000;

static struct {
    char dir[32];
    struct pki pki;
    struct credentials credentials;
    struct tls_identity *identity;
    struct renewal *renewal;
    int64_t life_s;
    uint64_t now_ms;
    int64_t wall_s;
    int request_count;
    bool alone; /* This field and the following ones come from the last request. */
    int64_t from_s, until_s;
    struct buffer request;
} world;

static void on_request(void *context, const struct certificate_request *request)
{
    (void)context;
    world.request_count++;
    world.alone = request->alone;
    world.from_s = request->from_s;
    world.until_s = request->until_s;
    buffer_clear(&world.request);
    buffer_append(&world.request, request->pem.base, request->pem.len);
}

/* Sign the last request as the leader would, with the leader's clock at `leader_s`. */
static void sign(int64_t leader_s, int64_t from_s, uint64_t id, struct buffer *out)
{
    struct authority_grant grant = {.cluster = "c",
                                    .role = IDENTITY_MANAGER,
                                    .id = id,
                                    .now_s = leader_s,
                                    .life_s = world.life_s,
                                    .from_s = from_s};

    ck_assert_int_eq(authority_issue(world.pki.authority, &grant, bytes_of(&world.request), out),
                     0);
}

static bool answer_as(int64_t leader_s, int64_t from_s, uint64_t id)
{
    scope(buffer_fini) struct buffer certificate = {0};

    sign(leader_s, from_s, id, &certificate);
    return renewal_handle_response(world.renewal, "", bytes_of(&certificate), world.now_ms,
                                   world.wall_s);
}

static bool answer(void)
{
    return answer_as(world.wall_s, 0, ID);
}

static void start_renewal(int64_t initial_life_s, int64_t wall_s, uint64_t seed)
{
    struct renewal_config config = {.dir = world.dir,
                                    .credentials = &world.credentials,
                                    .life_s = world.life_s,
                                    .seed = seed,
                                    .send_request = on_request};
    struct node_files node;
    struct tls_files files;
    struct authority_grant grant = grant_of("c", IDENTITY_MANAGER, ID);

    grant.now_s = START_S;
    grant.life_s = initial_life_s;
    node_files_init(&node, &world.pki, grant);
    buffer_append(&world.credentials.authority, world.pki.ca.base, world.pki.ca.len);
    buffer_append(&world.credentials.key, node.key.base, node.key.len);
    buffer_append(&world.credentials.certificate, node.certificate.base, node.certificate.len);
    node_files_fini(&node);
    files = credentials_files(&world.credentials);
    ck_assert_int_eq(tls_identity_new(&files, &world.identity), 0);
    config.identity = world.identity;
    world.now_ms = 1000;
    world.wall_s = wall_s;
    world.renewal = renewal_new(&config, world.now_ms, wall_s);
}

static void stop_renewal(void)
{
    renewal_free(world.renewal);
    tls_identity_free(world.identity);
    credentials_fini(&world.credentials);
    world.credentials = (struct credentials){0};
    world.renewal = NULL;
    world.identity = NULL;
}

static void set_up(void)
{
    char *identity;

    memset(&world, 0, sizeof world);
    world.life_s = LIFE_S;
    strcpy(world.dir, "/tmp/renewal-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(world.dir));
    identity = mem_format("%s/identity", world.dir);
    ck_assert_int_eq(mkdir(identity, 0700), 0);
    free(identity);
    pki_init(&world.pki, "c");
}

static void tear_down(void)
{
    static const char *const names[] = {"identity/current.pem", "identity/.draft", "identity", ""};

    stop_renewal();
    buffer_fini(&world.request);
    pki_fini(&world.pki);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char *path = mem_format("%s/%s", world.dir, names[i]);

        (void)remove(path);
        free(path);
    }
}

/* Advance both clocks together, polling the renewal at the interval that it requests. */
static void advance_clocks(int64_t seconds)
{
    uint64_t until = world.now_ms + (uint64_t)seconds * 1000;
    uint64_t step = renewal_interval_ms(world.renewal);

    for (uint64_t ms = 0; world.now_ms < until; world.now_ms += step) {
        renewal_turn(world.renewal, world.now_ms, world.wall_s);
        ms += step;
        world.wall_s += (int64_t)(ms / 1000);
        ms %= 1000;
    }
}

static int64_t expiry_s(void)
{
    return tls_identity_self(world.identity)->not_after;
}

TEST(renewal_starts_between_half_and_four_fifths_of_the_lifetime)
{
    bool early = false, late = false;

    for (uint64_t seed = 1; seed <= SEED_COUNT; seed++) {
        int64_t day = 0;

        start_renewal(LIFE_S, START_S, seed);
        for (world.request_count = 0; world.request_count == 0 && day <= 90; day++)
            renewal_turn(world.renewal, world.now_ms, START_S + day * DAY_S);
        ck_assert_int_ge(day, 45);
        ck_assert_int_le(day, 74);
        early = early || day < 55;
        late = late || day > 65;
        stop_renewal();
    }
    ck_assert(early && late);
}

TEST(a_new_key_and_certificate_replace_the_old_ones)
{
    struct credentials stored = {0};
    char old[IDENTITY_KEY_CHARS + 1];

    start_renewal(LIFE_S, START_S + 80 * DAY_S, 1);
    strcpy(old, tls_identity_self(world.identity)->key);
    renewal_turn(world.renewal, world.now_ms, world.wall_s);
    ck_assert_int_eq(world.request_count, 1);
    ck_assert(!world.alone);
    ck_assert(answer());
    ck_assert_int_eq(expiry_s(), START_S + 80 * DAY_S + LIFE_S);
    ck_assert_str_ne(tls_identity_self(world.identity)->key, old);
    ck_assert_int_eq(credentials_load(world.dir, &stored), -ENOENT); /* Only ca.pem is missing. */
    ck_assert_uint_eq(stored.key.len, world.credentials.key.len);
    ck_assert_int_eq(memcmp(stored.key.base, world.credentials.key.base, stored.key.len), 0);
    credentials_fini(&stored);
    ck_assert(!answer()); /* A second response is ignored. */
}

TEST(a_renewal_without_a_response_is_retried_with_the_same_key_and_a_delay)
{
    scope(buffer_fini) struct buffer request = {0};

    start_renewal(LIFE_S, START_S + 75 * DAY_S, 1);
    advance_clocks(1);
    ck_assert_int_eq(world.request_count, 1);
    buffer_append(&request, world.request.base, world.request.len);
    advance_clocks(DAY_S);
    ck_assert_int_ge(world.request_count, DAY_S / 600);
    ck_assert_int_le(world.request_count, DAY_S / 120);
    ck_assert_uint_eq(request.len, world.request.len);
    ck_assert_int_eq(memcmp(request.base, world.request.base, request.len), 0);
    ck_assert(!world.alone);
    ck_assert(answer());
}

TEST(an_expired_certificate_is_requested_from_the_leader_and_then_self_signed)
{
    const int64_t off_s = START_S + 400 * DAY_S;
    int64_t began;

    start_renewal(LIFE_S, off_s, 1);
    began = tls_identity_self(world.identity)->not_before;
    for (int i = 0; i < RENEWAL_TRIES_BEFORE_SELF_SIGN; i++) {
        renewal_turn(world.renewal, world.now_ms, world.wall_s);
        ck_assert_int_eq(world.request_count, i + 1);
        ck_assert(!world.alone);
        world.now_ms += 10000;
    }
    renewal_turn(world.renewal, world.now_ms, world.wall_s);
    ck_assert(world.alone);
    ck_assert_int_eq(world.from_s, began);
    ck_assert(answer_as(off_s, world.from_s, ID));
    ck_assert_int_eq(tls_identity_self(world.identity)->not_before, began);
    /* Peers accept the manager again, so it soon requests a regular certificate from the leader. */
    world.request_count = 0;
    world.life_s = LIFE_S;
    world.now_ms += 3600 * 1000;
    renewal_turn(world.renewal, world.now_ms, world.wall_s);
    ck_assert_int_eq(world.request_count, 1);
    ck_assert(!world.alone);
}

TEST(one_of_ten_years_is_replaced_soon_and_serves_until_then)
{
    start_renewal(3650 * DAY_S, START_S + 100 * DAY_S, 1);
    advance_clocks(1);
    ck_assert_int_eq(world.request_count,
                     0); /* Not immediately, because other nodes are starting too. */
    advance_clocks(3700);
    ck_assert_int_gt(world.request_count, 0);
    ck_assert(answer());
    ck_assert_int_lt(expiry_s(), world.wall_s + LIFE_S + DAY_S);
    world.request_count = 0;
    advance_clocks(30 * DAY_S);
    ck_assert_int_eq(world.request_count, 0);
}

TEST(a_clock_that_jumps_makes_no_storm)
{
    int renewed = 0;

    start_renewal(LIFE_S, START_S, 1);
    for (int minute = 0; minute < 10 * 60; minute++) {
        int request_count = world.request_count;

        world.now_ms += 60000;
        world.wall_s = START_S + (minute % 2 ? 0 : 1000 * DAY_S);
        renewal_turn(world.renewal, world.now_ms, world.wall_s);
        if (world.request_count > request_count)
            renewed += answer();
    }
    ck_assert_int_ge(renewed, 2);
    /* Each hour, one renewal for the wrong time and one for the right time. */
    ck_assert_int_le(renewed, 22);
    ck_assert_int_le(world.request_count, 24);
}

TEST(one_from_the_future_is_replaced_when_the_clock_is_right_again)
{
    start_renewal(LIFE_S, START_S - 10 * DAY_S, 1);
    renewal_turn(world.renewal, world.now_ms, world.wall_s);
    ck_assert_int_eq(world.request_count, 1);
    ck_assert(!world.alone);
    ck_assert(answer());
    ck_assert_int_eq(expiry_s(), START_S - 10 * DAY_S + LIFE_S);
}

TEST(one_signed_by_a_clock_that_was_ahead_does_not_lock_its_manager_out)
{
    int64_t ends_s;

    start_renewal(LIFE_S, START_S + 100 * DAY_S, 1);
    advance_clocks(1);
    ck_assert(answer());
    ends_s = expiry_s();
    world.wall_s = START_S; /* Peers refuse it now, so no leader answers. */
    advance_clocks(60);
    ck_assert(world.alone);
    ck_assert_int_eq(world.until_s, ends_s);
}

TEST(an_unusable_renewal_response_is_not_accepted)
{
    scope(buffer_fini) struct buffer other_key = {0}, other_request = {0};
    const struct tls_identity *identity;
    int64_t old;

    start_renewal(LIFE_S, START_S + 80 * DAY_S, 1);
    identity = world.identity;
    old = expiry_s();
    renewal_turn(world.renewal, world.now_ms, world.wall_s);
    ck_assert(!renewal_handle_response(world.renewal, "no", (struct bytes){"", 0}, world.now_ms,
                                       world.wall_s));
    ck_assert(!renewal_handle_response(world.renewal, "", (struct bytes){"nonsense", 8},
                                       world.now_ms, world.wall_s));
    ck_assert(!answer_as(world.wall_s, 0, ID + 1));
    ck_assert(!answer_as(world.wall_s + 40 * DAY_S, 0, ID)); /* The leader's clock is ahead. */
    ck_assert(!answer_as(world.wall_s - 91 * DAY_S, 0, ID)); /* The leader's clock is behind. */
    authority_request(&other_key, &other_request);
    buffer_clear(&world.request);
    buffer_append(&world.request, other_request.base, other_request.len);
    ck_assert(!answer()); /* The certificate is for another key. */
    ck_assert_int_eq(expiry_s(), old);
    ck_assert_ptr_eq(identity, world.identity);
}

TEST(a_certificate_that_cannot_be_stored_is_not_used_and_renewal_is_retried)
{
    char *temp_path = mem_format("%s/identity/.draft", world.dir);

    start_renewal(LIFE_S, START_S + 80 * DAY_S, 1);
    ck_assert_int_eq(mkdir(temp_path, 0700), 0);
    renewal_turn(world.renewal, world.now_ms, world.wall_s);
    ck_assert(!answer());
    ck_assert_int_eq(expiry_s(), START_S + LIFE_S);
    ck_assert_int_eq(rmdir(temp_path), 0);
    advance_clocks(10);
    ck_assert_int_gt(world.request_count, 1);
    ck_assert(answer());
    free(temp_path);
}

TEST(short_lived_certificates_are_checked_often)
{
    world.life_s = 5;
    start_renewal(5, START_S, 1);
    ck_assert_uint_eq(renewal_interval_ms(world.renewal), 100);
    for (int renewed = 0; renewed < 20; renewed++) {
        int64_t from = world.wall_s;

        for (world.request_count = 0; world.request_count == 0;)
            advance_clocks(1);
        ck_assert_int_le(world.wall_s - from, 5);
        ck_assert(answer());
    }
}

SUITE(.set_up = set_up, .tear_down = tear_down);
