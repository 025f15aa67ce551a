#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "server/base/hex.h"
#include "tests/unit/cases.h"
#include "tests/unit/pki.h"

static const char cluster[] = "5f0c1d2e-cluster";
static struct pki pki;

static void set_up(void)
{
    pki_init(&pki, cluster);
}

static void tear_down(void)
{
    pki_fini(&pki);
}

TEST(a_certificate_carries_the_identity_of_its_node)
{
    struct authority_grant grant = grant_of(cluster, IDENTITY_MANAGER, 0x7123456789abcdefu);
    struct node_files node;
    struct identity identity;
    char key[IDENTITY_KEY_CHARS + 1];

    node_files_init(&node, &pki, grant);
    ck_assert_int_eq(identity_of_pem(bytes_of(&node.certificate), &identity), 0);
    ck_assert_str_eq(identity.cluster, cluster);
    ck_assert_int_eq(identity.role, IDENTITY_MANAGER);
    ck_assert_uint_eq(identity.id, 0x7123456789abcdefu);
    ck_assert_str_eq(identity.worker_id, "");
    ck_assert_int_eq(identity.not_before, grant.now_s - AUTHORITY_BACKDATE_S);
    ck_assert_int_eq(identity.not_after, grant.now_s + AUTHORITY_LIFE_S);
    ck_assert_int_eq(authority_request_key(bytes_of(&node.request), key), 0);
    ck_assert_str_eq(identity.key, key);
    node_files_fini(&node);
}

TEST(a_worker_has_an_id_of_its_own_kind_and_serves_nobody)
{
    scope(x509_free) X509 *certificate = NULL;
    struct node_files node;
    struct identity identity;

    node_files_init(&node, &pki, grant_of(cluster, IDENTITY_WORKER, 0));
    ck_assert_int_eq(identity_of_pem(bytes_of(&node.certificate), &identity), 0);
    ck_assert_int_eq(identity.role, IDENTITY_WORKER);
    ck_assert_str_eq(identity.worker_id, PKI_WORKER);
    certificate = pem_certificate(bytes_of(&node.certificate));
    ck_assert_int_eq(X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0), 1);
    ck_assert_int_eq(X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0), 0);
    node_files_fini(&node);
}

static const struct {
    const char *names;
    bool valid;
} sites[] = {
    {"api.example.org", true},
    {"*.example.org,10.0.0.1,fe80::1", true},
    {"", false},
    {"api.example.org,", false},
    {"a,,b", false},
    {"a b", false},
    {"a,IP:1.2.3.4", false},
    {"a\nb", false},
};

TEST(a_site_has_names_that_clients_know, .rows = ROWS(sites))
{
    ck_assert_int_eq(authority_names_are_valid(sites[_i].names), sites[_i].valid);
}

TEST(a_site_serves_its_names_and_is_nobody_in_the_cluster)
{
    scope(pem_wipe) struct buffer text = {0}, key = {0};
    scope(x509_free) X509 *certificate = NULL;
    struct identity identity;

    authority_issue_https(pki.authority, "api.example.org,10.0.0.1,fe80::1", time(NULL), 60, &text,
                          &key);
    certificate = pem_certificate(bytes_of(&text));
    ck_assert_int_eq(X509_check_host(certificate, "api.example.org", 0, 0, NULL), 1);
    ck_assert_int_eq(X509_check_ip_asc(certificate, "10.0.0.1", 0), 1);
    ck_assert_int_eq(X509_check_ip_asc(certificate, "fe80::1", 0), 1);
    ck_assert_int_eq(X509_check_host(certificate, "example.org", 0, 0, NULL), 0);
    ck_assert_int_eq(X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0), 1);
    ck_assert_int_eq(X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0), 0);
    ck_assert_int_eq(identity_of(certificate, &identity), IDENTITY_MALFORMED);
}

TEST(a_database_certificate_lasts_as_long_as_the_authority_and_is_no_identity)
{
    scope(buffer_fini) struct buffer text = {0}, key = {0};
    scope(x509_free) X509 *certificate = NULL, *root = pem_certificate(bytes_of(&pki.ca));
    struct identity identity;

    authority_issue_database(pki.authority, "shop.rds.internal", &text, &key);
    certificate = pem_certificate(bytes_of(&text));
    ck_assert_int_eq(X509_check_host(certificate, "shop.rds.internal", 0, 0, NULL), 1);
    ck_assert_int_eq(X509_check_host(certificate, AUTHORITY_MANAGER_NAME, 0, 0, NULL), 0);
    ck_assert_int_eq(X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0), 0);
    ck_assert_int_eq(X509_check_ca(certificate), 0);
    ck_assert_int_eq(identity_of(certificate, &identity), IDENTITY_MALFORMED);
    ck_assert_int_eq(ASN1_TIME_compare(X509_get0_notAfter(certificate), X509_get0_notAfter(root)),
                     0);
}

TEST(another_request_is_for_the_same_key)
{
    scope(buffer_fini) struct buffer key = {0}, first = {0}, again = {0};
    char keys[2][IDENTITY_KEY_CHARS + 1];

    authority_request(&key, &first);
    ck_assert_int_eq(authority_request_again(bytes_of(&key), &again), 0);
    ck_assert_int_eq(authority_request_key(bytes_of(&first), keys[0]), 0);
    ck_assert_int_eq(authority_request_key(bytes_of(&again), keys[1]), 0);
    ck_assert_str_eq(keys[0], keys[1]);
    ck_assert_int_eq(authority_request_again(bytes_of(&first), &again), AUTHORITY_MALFORMED);
}

TEST(no_two_certificates_have_one_serial)
{
    scope(buffer_fini) struct buffer again = {0};
    struct authority_grant grant = grant_of(cluster, IDENTITY_MANAGER, 1);
    uint8_t digests[2][IDENTITY_DIGEST_BYTES];
    struct node_files node;

    node_files_init(&node, &pki, grant);
    ck_assert_int_eq(authority_issue(pki.authority, &grant, bytes_of(&node.request), &again), 0);
    ck_assert_int_eq(identity_pem_digest(bytes_of(&node.certificate), digests[0]), 0);
    ck_assert_int_eq(identity_pem_digest(bytes_of(&again), digests[1]), 0);
    ck_assert_mem_ne(digests[0], digests[1], sizeof digests[0]);
    node_files_fini(&node);
}

TEST(a_key_that_is_not_the_authority_s_opens_nothing)
{
    struct authority *authority = NULL;
    struct node_files node;
    struct pki other;

    pki_init(&other, cluster);
    node_files_init(&node, &pki, grant_of(cluster, IDENTITY_MANAGER, 1));
    ck_assert_int_eq(authority_open(bytes_of(&pki.ca), bytes_of(&other.ca_key), &authority),
                     AUTHORITY_MALFORMED);
    ck_assert_int_eq(authority_open(bytes_of(&node.certificate), bytes_of(&node.key), &authority),
                     AUTHORITY_MALFORMED); /* A node certificate is not a CA certificate. */
    ck_assert_int_eq(authority_open((struct bytes){"", 0}, (struct bytes){"", 0}, &authority),
                     AUTHORITY_MALFORMED);
    ck_assert_ptr_null(authority);
    node_files_fini(&node);
    pki_fini(&other);
}

/* Create a certificate request for `key`, signed by `signer`. */
static void create_request(struct buffer *out, EVP_PKEY *key, EVP_PKEY *signer)
{
    scope(x509_req_free) X509_REQ *request = X509_REQ_new();

    ck_assert_int_eq(X509_REQ_set_pubkey(request, key), 1);
    ck_assert_int_gt(X509_REQ_sign(request, signer, EVP_sha256()), 0);
    pem_put_request(out, request);
}

static int try_issue(struct bytes request)
{
    scope(buffer_fini) struct buffer out = {0};
    struct authority_grant grant = grant_of(cluster, IDENTITY_MANAGER, 1);
    int r = authority_issue(pki.authority, &grant, request, &out);

    ck_assert(r == 0 || out.len == 0);
    return r;
}

TEST(only_a_proven_key_of_our_kind_is_signed)
{
    scope(pkey_free) EVP_PKEY *ours = EVP_EC_gen("P-256"), *others = EVP_EC_gen("P-256");
    scope(pkey_free) EVP_PKEY *rsa = EVP_RSA_gen(2048), *curve = EVP_EC_gen("P-384");
    scope(buffer_fini) struct buffer good = {0}, stolen = {0}, rsa_request = {0},
                                     p384_request = {0};
    scope(buffer_fini) struct buffer large = {0};

    create_request(&good, ours, ours);
    create_request(&stolen, ours, others);
    create_request(&rsa_request, rsa, rsa);
    create_request(&p384_request, curve, curve);
    ck_assert_int_eq(try_issue(bytes_of(&good)), 0);
    ck_assert_int_eq(try_issue(bytes_of(&stolen)), AUTHORITY_MALFORMED);
    ck_assert_int_eq(try_issue(bytes_of(&rsa_request)), AUTHORITY_MALFORMED);
    ck_assert_int_eq(try_issue(bytes_of(&p384_request)), AUTHORITY_MALFORMED);
    ck_assert_int_eq(try_issue((struct bytes){"nonsense", 8}), AUTHORITY_MALFORMED);
    ck_assert_int_eq(try_issue((struct bytes){NULL, 0}), AUTHORITY_MALFORMED);
    memset(buffer_extend(&large, IDENTITY_PEM_BYTES), '\n', IDENTITY_PEM_BYTES);
    buffer_append(&large, good.base, good.len);
    ck_assert_int_eq(try_issue(bytes_of(&large)), AUTHORITY_MALFORMED);
}

TEST(a_certificate_is_renewed_between_half_and_four_fifths_of_its_life)
{
    struct identity identity = {.not_before = 1000, .not_after = 2000};

    ck_assert_int_eq(identity_renewal(&identity, 0), 1500);
    ck_assert_int_eq(identity_renewal(&identity, 300), 1800);
    ck_assert_int_eq(identity_renewal(&identity, 301), 1500);
    for (uint64_t draw = 0; draw < 1000; draw++) {
        ck_assert_int_ge(identity_renewal(&identity, draw * 7919), 1500);
        ck_assert_int_le(identity_renewal(&identity, draw * 7919), 1800);
    }
}

TEST(a_short_life_is_backdated_by_a_tenth)
{
    struct authority_grant grant = grant_of(cluster, IDENTITY_MANAGER, 1);
    struct node_files node;
    struct identity identity;

    grant.life_s = 10;
    node_files_init(&node, &pki, grant);
    ck_assert_int_eq(identity_of_pem(bytes_of(&node.certificate), &identity), 0);
    ck_assert_int_eq(identity.not_before, grant.now_s - 1);
    ck_assert_int_eq(identity.not_after, grant.now_s + 10);
    node_files_fini(&node);
}

TEST(an_authority_s_certificate_is_no_node_s)
{
    struct identity identity;

    ck_assert_int_eq(identity_of_pem(bytes_of(&pki.ca), &identity), IDENTITY_MALFORMED);
    ck_assert_int_eq(identity_of_pem((struct bytes){"x", 1}, &identity), IDENTITY_MALFORMED);
}

static X509_NAME *name_of(const char *const *parts, int type)
{
    static const int nids[] = {NID_organizationName, NID_organizationalUnitName, NID_commonName,
                               NID_commonName};
    X509_NAME *name = X509_NAME_new();

    for (int i = 0; i < 4; i++)
        if (parts[i])
            ck_assert_int_eq(X509_NAME_add_entry_by_NID(name, nids[i], type,
                                                        (const unsigned char *)parts[i], -1, -1, 0),
                             1);
    return name;
}

static const struct {
    const char *label;
    const char *parts[4]; /* O, OU, CN, CN again. */
    int type;
    int outcome;
} subjects[] = {
    {"as it should be", {"c", "manager", "000000000000000a"}, V_ASN1_UTF8STRING, 0},
    {"no cluster", {NULL, "manager", "000000000000000a"}, V_ASN1_UTF8STRING, IDENTITY_MALFORMED},
    {"no role", {"c", NULL, "000000000000000a"}, V_ASN1_UTF8STRING, IDENTITY_MALFORMED},
    {"no id", {"c", "manager", NULL}, V_ASN1_UTF8STRING, IDENTITY_MALFORMED},
    {"two ids", {"c", "manager", "000000000000000a", "000000000000000b"}, V_ASN1_UTF8STRING, 1},
    {"an id of 0", {"c", "manager", "0000000000000000"}, V_ASN1_UTF8STRING, IDENTITY_MALFORMED},
    {"a short id", {"c", "manager", "a"}, V_ASN1_UTF8STRING, IDENTITY_MALFORMED},
    {"capitals", {"c", "manager", "000000000000000A"}, V_ASN1_UTF8STRING, IDENTITY_MALFORMED},
    {"unknown role", {"c", "boss", "000000000000000a"}, V_ASN1_UTF8STRING, IDENTITY_MALFORMED},
    {"a blank", {"c d", "manager", "000000000000000a"}, V_ASN1_UTF8STRING, IDENTITY_MALFORMED},
    {"a worker", {"c", "worker", PKI_WORKER}, V_ASN1_UTF8STRING, 0},
    {"a worker with a manager's id", {"c", "worker", "000000000000000a"}, V_ASN1_UTF8STRING, 1},
    {"a manager with a worker's", {"c", "manager", PKI_WORKER}, V_ASN1_UTF8STRING, 1},
    {"another kind of text",
     {"c", "manager", "000000000000000a"},
     V_ASN1_T61STRING,
     IDENTITY_MALFORMED},
};

TEST(a_subject_is_read_strictly, .in = "texts", .rows = ROWS(subjects))
{
    scope(x509_free) X509 *certificate = X509_new();
    scope(pkey_free) EVP_PKEY *key = EVP_EC_gen("P-256");
    X509_NAME *name = name_of(subjects[_i].parts, subjects[_i].type);
    struct identity identity;

    X509_set_pubkey(certificate, key);
    X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
    X509_gmtime_adj(X509_getm_notAfter(certificate), 60);
    X509_set_subject_name(certificate, name);
    X509_NAME_free(name);
    ck_assert_msg(identity_of(certificate, &identity) == subjects[_i].outcome, "%s",
                  subjects[_i].label);
}

TEST(hex_is_read_strictly, .in = "texts")
{
    uint8_t bytes[3] = {0};
    char text[7];

    ck_assert_str_eq(hex_put((const uint8_t *)"\x00\xa9\xff", 3, text), "00a9ff");
    ck_assert(hex_get("00a9ff and more", 3, bytes));
    ck_assert_mem_eq(bytes, "\x00\xa9\xff", 3);
    ck_assert(!hex_get("00a9f", 3, bytes));
    ck_assert(!hex_get("00A9ff", 3, bytes));
    ck_assert(!hex_get("", 1, bytes));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
CASE("texts");
