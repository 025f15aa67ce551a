/* How a worker comes by its certificates, without any manager. */
#include <errno.h>
#include <string.h>

#include "server/net/tls/join_token.h"
#include "server/worker/session/enrolment.h"
#include "tests/unit/cases.h"
#include "tests/unit/pki.h"

enum { DAY_S = 24 * 3600 };

static struct pki pki, next_pki;
static struct token token;
static char token_text[TOKEN_TEXT];
static Supervise__Credentials *kept;
static int keep_fails;
static int64_t now_s;
static const struct tls_pass pass = {.name = "name", .key = "key"};

static int keep(void *context, const Supervise__Credentials *credentials)
{
    size_t len = supervise__credentials__get_packed_size(credentials);
    uint8_t *packed = malloc(len);

    (void)context;
    if (keep_fails == 0) {
        supervise__credentials__pack(credentials, packed);
        if (kept)
            supervise__credentials__free_unpacked(kept, NULL);
        kept = supervise__credentials__unpack(NULL, len, packed);
    }
    free(packed);
    return keep_fails;
}

/* Of this authority's cluster, for workers. */
static const char *token_of(const struct pki *of)
{
    token = (struct token){.role = TOKEN_WORKER, .id = 1};
    ck_assert_int_eq(identity_pem_digest(bytes_of(&of->ca), token.authority), 0);
    return token_format(&token, token_text);
}

static struct enrolment *open_with(const char *text)
{
    const struct enrolment_config config = {
        .worker_id = PKI_WORKER, .token = text, .kept = kept, .seed = 1, .keep = keep};
    struct enrolment *enrolment = NULL;

    ck_assert_int_eq(enrolment_new(&config, &enrolment), 0);
    return enrolment;
}

/* Is a connection good for a Certify alone? */
static bool is_first(struct enrolment *enrolment)
{
    struct tls_dial dial;
    bool first;

    ck_assert_int_eq(enrolment_dial(enrolment, now_s, &dial, &first), 0);
    ck_assert_int_eq(dial.protocol, TLS_RPC);
    ck_assert(first == (dial.identity == NULL));
    ck_assert(first == (dial.authority != NULL));
    ck_assert(first == (dial.pass == NULL));
    if (dial.pass)
        ck_assert_mem_eq(dial.pass, &pass, sizeof pass);
    return first;
}

/* The managers sign what is asked, for this worker; and that is taken up, or why not. */
static const char *ask(struct enrolment *enrolment, const struct pki *of, const char *worker_id)
{
    scope(buffer_fini) struct buffer certificate = {0};
    struct authority_grant grant = grant_of("c", IDENTITY_WORKER, 0);
    Worker__CertifyResponse response = WORKER__CERTIFY_RESPONSE__INIT;
    Worker__CertifyRequest request;

    grant.worker_id = worker_id;
    grant.now_s = now_s;
    (void)is_first(enrolment); /* Dialled before anything is asked. */
    enrolment_ask(enrolment, 0, &request);
    ck_assert_str_eq(request.worker_id, PKI_WORKER);
    ck_assert_int_eq(authority_issue(of->authority, &grant,
                                     (struct bytes){request.request.data, request.request.len},
                                     &certificate),
                     0);
    response.certificate = (ProtobufCBinaryData){certificate.len, certificate.base};
    response.ca = (ProtobufCBinaryData){of->ca.len, of->ca.base};
    response.pass = (ProtobufCBinaryData){sizeof pass, (uint8_t *)&pass};
    return enrolment_take(enrolment, &response, now_s);
}

static void set_up(void)
{
    now_s = time(NULL);
    keep_fails = 0;
    pki_init(&pki, "c");
    pki_init(&next_pki, "c");
}

static void tear_down(void)
{
    if (kept)
        supervise__credentials__free_unpacked(kept, NULL);
    kept = NULL;
    pki_fini(&pki);
    pki_fini(&next_pki);
}

TEST(without_a_token_nobody_is_dialled, .rows = 3)
{
    static const char *const texts[] = {NULL, "CAIS1-worker-12", ""};
    struct enrolment *enrolment = open_with(texts[_i]);
    struct tls_dial dial;
    bool first;

    ck_assert_int_eq(enrolment_dial(enrolment, now_s, &dial, &first), -ENOKEY);
    enrolment_free(enrolment);
}

TEST(a_certificate_is_kept_and_found_again)
{
    struct enrolment *enrolment = open_with(token_of(&pki));

    ck_assert(is_first(enrolment));
    ck_assert(!enrolment_is_due(enrolment, 0, now_s));
    ck_assert_ptr_null(ask(enrolment, &pki, PKI_WORKER));
    ck_assert(!is_first(enrolment));
    enrolment_free(enrolment);
    enrolment = open_with(NULL);
    ck_assert(!is_first(enrolment));
    enrolment_free(enrolment);
}

TEST(what_is_not_ours_is_not_taken)
{
    struct enrolment *enrolment = open_with(token_of(&pki));

    ck_assert_ptr_nonnull(strstr(ask(enrolment, &pki, "ffffffffffffffffffffffffffffffff"), "else"));
    ck_assert_ptr_nonnull(strstr(ask(enrolment, &next_pki, PKI_WORKER), "another authority's"));
    keep_fails = -ENOSPC;
    ck_assert_ptr_nonnull(strstr(ask(enrolment, &pki, PKI_WORKER), "could not be stored"));
    ck_assert(is_first(enrolment));
    enrolment_free(enrolment);
}

TEST(it_is_renewed_in_the_second_half_of_its_life_by_the_same_key)
{
    struct enrolment *enrolment = open_with(token_of(&pki));
    struct identity before, after;

    ck_assert_ptr_null(ask(enrolment, &pki, PKI_WORKER));
    identity_of_pem((struct bytes){kept->certificate.data, kept->certificate.len}, &before);
    ck_assert(!enrolment_is_due(enrolment, 0, now_s + 44 * DAY_S));
    now_s += 73 * DAY_S;
    ck_assert(enrolment_is_due(enrolment, 0, now_s));
    ck_assert(!is_first(enrolment));
    ck_assert_ptr_null(ask(enrolment, &pki, PKI_WORKER));
    ck_assert(!enrolment_is_due(enrolment, 0, now_s));
    identity_of_pem((struct bytes){kept->certificate.data, kept->certificate.len}, &after);
    ck_assert_str_eq(before.key, after.key);
    ck_assert_int_eq(after.not_after - before.not_after, 73 * DAY_S);
    enrolment_free(enrolment);
}

TEST(who_asks_in_vain_asks_ever_more_seldom)
{
    struct enrolment *enrolment = open_with(token_of(&pki));
    uint64_t now_ms = 0;
    unsigned asked = 0;

    ck_assert_ptr_null(ask(enrolment, &pki, PKI_WORKER));
    for (now_s += 80 * DAY_S; now_ms < 3600000; now_ms += 1000) {
        Worker__CertifyRequest request;

        if (!enrolment_is_due(enrolment, now_ms, now_s))
            continue;
        enrolment_ask(enrolment, now_ms, &request);
        asked++;
    }
    ck_assert_uint_gt(asked, 8);
    ck_assert_uint_lt(asked, 40);
    enrolment_free(enrolment);
}

/* No token is needed: the managers know the key, and the worker their authority. */
TEST(one_that_has_run_out_begins_anew_without_a_token)
{
    struct enrolment *enrolment = open_with(token_of(&pki));

    ck_assert_ptr_null(ask(enrolment, &pki, PKI_WORKER));
    enrolment_free(enrolment);
    enrolment = open_with(NULL);
    now_s += 100 * DAY_S;
    ck_assert(is_first(enrolment));
    ck_assert_ptr_null(ask(enrolment, &pki, PKI_WORKER));
    ck_assert(!is_first(enrolment));
    enrolment_free(enrolment);
}

TEST(a_token_of_a_new_authority_takes_the_worker_over)
{
    struct enrolment *enrolment = open_with(token_of(&pki));

    ck_assert_ptr_null(ask(enrolment, &pki, PKI_WORKER));
    enrolment_free(enrolment);
    enrolment = open_with(token_of(&next_pki));
    ck_assert(is_first(enrolment));
    ck_assert_ptr_null(ask(enrolment, &next_pki, PKI_WORKER));
    ck_assert(!is_first(enrolment));
    enrolment_free(enrolment);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
