/* Tests Certificate Manager's operations as clients send them. */
#include "server/api/acm/order.h"
#include "server/api/elbv2/tables_write.h"
#include "server/base/base64.h"
#include "server/base/text.h"
#include "server/manager/features/acm/attempt.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"
#include "tests/unit/certificate_make.h"

#define DAY_S 86400

static struct reply acm(const char *operation, const char *body)
{
    char *head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                            "X-Amz-Target: CertificateManager.%s\r\n",
                            operation);
    struct reply reply = ask(head, body);

    free(head);
    return reply;
}

/* Call an operation that must return 200. The caller calls json_decref() on the result. */
static json_t *acm_ok(const char *operation, const char *body)
{
    struct reply reply = acm(operation, body);
    json_t *json = json_loads(reply.body, 0, NULL);

    ck_assert_msg(reply.status == 200, "%s %s: %d %s", operation, body, reply.status, reply.body);
    ck_assert_ptr_nonnull(json);
    free(reply.body);
    return json;
}

static void acm_refused(const char *operation, const char *body, const char *type,
                        const char *piece)
{
    struct reply reply = acm(operation, body);

    ck_assert_refused(&reply, 400, type, piece);
    ck_assert_ptr_null(strstr(reply.body, "PRIVATE KEY"));
    free(reply.body);
}

/* Build an import request for this certificate. `more` holds further members, or "". The caller
 * frees the result. */
static char *import_request(const struct made_certificate *made, const char *more)
{
    scope(buffer_fini) struct buffer certificate = {0}, key = {0};

    base64_append((struct bytes){made->pem, strlen(made->pem)}, &certificate);
    base64_append((struct bytes){made->key_pem, strlen(made->key_pem)}, &key);
    return mem_format("{\"Certificate\":\"%s\",\"PrivateKey\":\"%s\"%s}", buffer_text(&certificate),
                      buffer_text(&key), more);
}

/* Import a certificate and return its ARN. The caller frees the result. */
static char *import(const struct made_certificate *made, const char *more)
{
    scope(text_free) char *body = import_request(made, more);
    json_t *answer = acm_ok("ImportCertificate", body);
    char *arn = mem_string(text_at(answer, "CertificateArn"));

    json_decref(answer);
    return arn;
}

static void import_refused(const struct made_certificate *made, const char *more, const char *piece)
{
    scope(text_free) char *body = import_request(made, more);

    acm_refused("ImportCertificate", body, "ValidationException", piece);
}

/* Return {"CertificateArn":"..."} with the members in `more`, in a static buffer. */
static const char *arn_request(const char *arn, const char *more)
{
    static char body[1000];

    snprintf(body, sizeof body, "{\"CertificateArn\":\"%s\"%s}", arn, more);
    return body;
}

static int64_t now_s(void)
{
    return (int64_t)world.time_ms / 1000;
}

TEST(a_certificate_is_imported_described_and_deleted)
{
    scope(made_certificate_fini) struct made_certificate root =
        make_certificate((struct certificate_options){.name = "Root"});
    scope(made_certificate_fini) struct made_certificate made = make_certificate(
        (struct certificate_options){.hosts = "DNS:www.example.com", .issuer = &root});
    scope(buffer_fini) struct buffer chain = {0};
    scope(text_free) char *more = NULL, *arn = NULL;
    json_t *answer;

    base64_append((struct bytes){root.pem, strlen(root.pem)}, &chain);
    more = mem_format(",\"CertificateChain\":\"%s\"", buffer_text(&chain));
    arn = import(&made, more);
    ck_assert_int_eq(
        strncmp(arn, "arn:aws:acm:us-east-1:000000000000:certificate/", strlen(arn) - 36), 0);
    answer = acm_ok("DescribeCertificate", arn_request(arn, ""));
    ck_assert_str_eq(text_at(answer, "Certificate.CertificateArn"), arn);
    ck_assert_str_eq(text_at(answer, "Certificate.DomainName"), "example.com");
    ck_assert_str_eq(text_at(answer, "Certificate.SubjectAlternativeNames.1"), "www.example.com");
    ck_assert_str_eq(text_at(answer, "Certificate.Issuer"), "Root");
    ck_assert_str_eq(text_at(answer, "Certificate.Status"), "ISSUED");
    ck_assert_str_eq(text_at(answer, "Certificate.Type"), "IMPORTED");
    ck_assert_ptr_nonnull(at(answer, "Certificate.NotAfter"));
    ck_assert_uint_eq(count_at(answer, "Certificate.InUseBy"), 0);
    json_decref(answer);
    answer = acm_ok("GetCertificate", arn_request(arn, ""));
    ck_assert_str_eq(text_at(answer, "Certificate"), made.pem);
    ck_assert_str_eq(text_at(answer, "CertificateChain"), root.pem);
    ck_assert_uint_eq(json_object_size(answer), 2);
    json_decref(answer);
    json_decref(acm_ok("DeleteCertificate", arn_request(arn, "")));
    acm_refused("DescribeCertificate", arn_request(arn, ""), "ResourceNotFoundException",
                "Could not find");
    acm_refused("GetCertificate", arn_request(arn, ""), "ResourceNotFoundException", arn);
    acm_refused("DeleteCertificate", arn_request(arn, ""), "ResourceNotFoundException", arn);
    acm_refused("ListTagsForCertificate", arn_request(arn, ""), "ResourceNotFoundException", arn);
}

TEST(one_is_imported_while_it_is_valid)
{
    scope(made_certificate_fini) struct made_certificate expired = make_certificate(
        (struct certificate_options){.from_s = now_s() - 2 * DAY_S, .to_s = now_s() - DAY_S});
    scope(made_certificate_fini) struct made_certificate early = make_certificate(
        (struct certificate_options){.from_s = now_s() + DAY_S, .to_s = now_s() + 2 * DAY_S});
    scope(made_certificate_fini) struct made_certificate expiring =
        make_certificate((struct certificate_options){.key = "2048", .to_s = now_s() + DAY_S});
    scope(text_free) char *arn = NULL;
    json_t *answer;

    import_refused(&expired, "",
                   "expired at 2023-11-13T22:13:20.000Z: import a renewed certificate");
    import_refused(&early, "", "is not valid before 2023-11-15T22:13:20.000Z");
    arn = import(&expiring, "");
    answer = acm_ok("DescribeCertificate", arn_request(arn, "")); /* Reads use the real clock. */
    ck_assert_str_eq(text_at(answer, "Certificate.Status"), "EXPIRED");
    json_decref(answer);
    answer = acm_ok("ListCertificates", "{\"CertificateStatuses\":[\"ISSUED\"]}");
    ck_assert_uint_eq(count_at(answer, "CertificateSummaryList"), 0);
    json_decref(answer);
}

static const struct {
    struct certificate_options order;
    const char *problem; /* NULL: it replaces the first certificate. */
} successors[] = {
    {{.usages = "digitalSignature,keyEncipherment", .extended_usages = "serverAuth,clientAuth"},
     NULL},
    {{.name = "other.com",
      .usages = "digitalSignature,keyAgreement",
      .extended_usages = "serverAuth"},
     NULL},
    {{.key = "secp384r1"}, "The key type and size cannot be changed"},
    {{.usages = "keyAgreement", .extended_usages = "serverAuth"},
     "keyUsage is missing DIGITAL_SIGNATURE"},
    {{.usages = "digitalSignature"}, "extendedKeyUsage is missing 1.3.6.1.5.5.7.3.1"},
};

TEST(only_a_compatible_certificate_replaces_an_imported_one, .rows = ROWS(successors))
{
    scope(made_certificate_fini) struct made_certificate first =
        make_certificate(successors[0].order);
    scope(made_certificate_fini) struct made_certificate next =
        make_certificate(successors[_i].order);
    scope(text_free) char *arn = import(&first, ",\"Tags\":[{\"Key\":\"a\",\"Value\":\"b\"}]");
    scope(text_free) char *more = mem_format(",\"CertificateArn\":\"%s\"", arn);
    const struct made_certificate *stored = successors[_i].problem ? &first : &next;
    json_t *answer;

    if (successors[_i].problem) {
        import_refused(&next, more, successors[_i].problem);
    } else {
        scope(text_free) char *same = import(&next, more);

        ck_assert_str_eq(same, arn);
    }
    answer = acm_ok("GetCertificate", arn_request(arn, ""));
    ck_assert_str_eq(text_at(answer, "Certificate"), stored->pem);
    json_decref(answer);
    answer = acm_ok("ListTagsForCertificate", arn_request(arn, ""));
    ck_assert_str_eq(text_at(answer, "Tags.0.Value"), "b");
    json_decref(answer);
}

TEST(a_successor_brings_no_usages_to_one_that_had_none)
{
    scope(made_certificate_fini) struct made_certificate first =
        make_certificate((struct certificate_options){0});
    scope(made_certificate_fini) struct made_certificate next =
        make_certificate((struct certificate_options){.usages = "digitalSignature"});
    scope(text_free) char *arn = import(&first, "");
    scope(text_free) char *more = mem_format(",\"CertificateArn\":\"%s\"", arn);
    scope(text_free) char *tagged = mem_format("%s,\"Tags\":[{\"Key\":\"a\"}]", more);
    scope(text_free) char *body = import_request(&first, tagged);

    import_refused(&next, more, "has the extension keyUsage");
    acm_refused("ImportCertificate", body, "InvalidParameterException",
                "can not apply tags when reimporting");
    json_decref(acm_ok("DeleteCertificate", arn_request(arn, "")));
    free(body);
    body = import_request(&first, more);
    acm_refused("ImportCertificate", body, "ResourceNotFoundException", arn);
}

TEST(tags_are_added_and_removed)
{
    scope(made_certificate_fini) struct made_certificate made =
        make_certificate((struct certificate_options){0});
    scope(text_free) char *arn = import(&made, ",\"Tags\":[{\"Key\":\"a\",\"Value\":\"1\"}]");
    json_t *answer;

    json_decref(
        acm_ok("AddTagsToCertificate",
               arn_request(arn, ",\"Tags\":[{\"Key\":\"b\",\"Value\":\"2\"},{\"Key\":\"c\"}]")));
    /* The value given for b does not match, so b stays. */
    json_decref(
        acm_ok("RemoveTagsFromCertificate",
               arn_request(arn, ",\"Tags\":[{\"Key\":\"a\"},{\"Key\":\"b\",\"Value\":\"3\"},"
                                "{\"Key\":\"c\",\"Value\":\"\"}]")));
    answer = acm_ok("ListTagsForCertificate", arn_request(arn, ""));
    ck_assert_uint_eq(count_at(answer, "Tags"), 1);
    ck_assert_str_eq(text_at(answer, "Tags.0.Key"), "b");
    json_decref(answer);
    acm_refused("AddTagsToCertificate", arn_request(arn, ""), "InvalidParameterException", "empty");
}

/* Return the listed names, each followed by a space, in a static buffer. `token` receives the next
 * page's token or "". */
static const char *listed(const char *body, char token[200])
{
    static char names[200];
    json_t *answer = acm_ok("ListCertificates", body), *one;
    size_t i;

    *names = '\0';
    json_array_foreach(at(answer, "CertificateSummaryList"), i, one)
    {
        strcat(names, text_at(one, "DomainName"));
        strcat(names, " ");
    }
    snprintf(token, 200, "%s", at(answer, "NextToken") ? text_at(answer, "NextToken") : "");
    json_decref(answer);
    return names;
}

#define EC    "\"Includes\":{\"keyTypes\":[\"EC_prime256v1\"]}"
#define ORDER "\"SortBy\":\"CREATED_AT\",\"SortOrder\":\"DESCENDING\""

TEST(certificates_are_listed_by_key_and_status_in_pages)
{
    static const char *const names[] = {"a", "b", "c", "d"};
    char token[200], body[400];

    for (size_t i = 0; i < 4; i++) {
        scope(made_certificate_fini) struct made_certificate made = make_certificate(
            (struct certificate_options){.name = names[i], .key = i == 3 ? "2048" : NULL});

        free(import(&made, ""));
    }
    ck_assert_str_eq(listed("{}", token), "d ");
    ck_assert_str_eq(listed("{" EC "}", token), "a b c ");
    ck_assert_str_eq(token, "");
    ck_assert_str_eq(listed("{" EC "," ORDER "}", token), "c b a ");
    ck_assert_str_eq(listed("{" EC "," ORDER ",\"MaxItems\":2}", token), "c b ");
    snprintf(body, sizeof body, "{" EC "," ORDER ",\"NextToken\":\"%s\"}", token);
    ck_assert_str_eq(listed(body, token), "a ");
    ck_assert_str_eq(listed("{" EC ",\"MaxItems\":1}", token), "a ");
    snprintf(body, sizeof body, "{" EC ",\"MaxItems\":2,\"NextToken\":\"%s\"}", token);
    ck_assert_str_eq(listed(body, token), "b c ");
    ck_assert_str_eq(token, "");
    ck_assert_str_eq(listed("{" EC ",\"CertificateStatuses\":[\"EXPIRED\",\"FAILED\"]}", token),
                     "");
    acm_refused("ListCertificates", "{\"NextToken\":\"x\"}", "ValidationException",
                "Invalid token");
}

/* Store a load balancer with a listener that uses this certificate. */
static void attach_to_listener(const char *arn)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__LoadBalancer balancer = STATE__LOAD_BALANCER__INIT;
    Elbv2__CreateLoadBalancerRequest balancer_spec = ELBV2__CREATE_LOAD_BALANCER_REQUEST__INIT;
    State__Listener listener = STATE__LISTENER__INIT;
    Elbv2__CreateListenerRequest spec = ELBV2__CREATE_LISTENER_REQUEST__INIT;
    Elbv2__Certificate certificate = ELBV2__CERTIFICATE__INIT;
    Elbv2__Certificate *twice[] = {&certificate, &certificate};

    balancer_spec.name = "web";
    balancer_spec.type = BALANCER_APPLICATION;
    balancer.seq = listener.load_balancer_seq = 1;
    balancer.id = listener.id = "0123456789abcdef";
    balancer.spec = &balancer_spec;
    certificate.certificate_arn = (char *)arn;
    spec.certificates = twice;
    spec.n_certificates = 2;
    listener.seq = 2;
    listener.spec = &spec;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put_load_balancer(txn, &balancer), 0);
    ck_assert_int_eq(table_put(txn, &listener_table, &listener), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

TEST(one_that_a_listener_uses_stays)
{
    scope(made_certificate_fini) struct made_certificate made =
        make_certificate((struct certificate_options){.key = "2048"});
    scope(text_free) char *arn = import(&made, ""), *other = import(&made, "");
    static const char user[] = "arn:aws:elasticloadbalancing:us-east-1:000000000000:loadbalancer/"
                               "app/web/0123456789abcdef";
    json_t *answer;

    attach_to_listener(arn);
    answer = acm_ok("DescribeCertificate", arn_request(arn, ""));
    ck_assert_uint_eq(count_at(answer, "Certificate.InUseBy"), 1);
    ck_assert_str_eq(text_at(answer, "Certificate.InUseBy.0"), user);
    json_decref(answer);
    answer = acm_ok("ListCertificates", "{}");
    ck_assert(json_is_true(at(answer, "CertificateSummaryList.0.InUse")));
    ck_assert(json_is_false(at(answer, "CertificateSummaryList.1.InUse")));
    json_decref(answer);
    acm_refused("DeleteCertificate", arn_request(arn, ""), "ResourceInUseException", user);
    json_decref(acm_ok("DeleteCertificate", arn_request(other, "")));
}

TEST(listeners_find_it_by_its_arn_with_its_key)
{
    scope(made_certificate_fini) struct made_certificate made =
        make_certificate((struct certificate_options){0});
    scope(text_free) char *arn = import(&made, "");
    scope(txn_abort) struct txn *txn = NULL;
    scope(certificate_record_free) State__Certificate *record = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(certificate_find(txn, "arn:aws:acm:::certificate/x", &record), TABLE_ABSENT);
    ck_assert_int_eq(certificate_find(txn, NULL, &record), TABLE_ABSENT);
    ck_assert_int_eq(certificate_find(txn, arn, &record), 0);
    ck_assert_uint_eq(record->private_key.len, strlen(made.key_pem));
    ck_assert_int_eq(memcmp(record->private_key.data, made.key_pem, strlen(made.key_pem)), 0);
}

/* ---- requested certificates */

#define DAY_MS (DAY_S * UINT64_C(1000))

/* Return the ARN, which the caller frees. */
static char *request(const char *more)
{
    scope(text_free) char *body = mem_format("{\"DomainName\":\"example.com\"%s}", more);
    json_t *answer = acm_ok("RequestCertificate", body);
    char *arn = mem_string(text_at(answer, "CertificateArn"));

    json_decref(answer);
    return arn;
}

static State__CertificateOrder *order_of(const char *arn)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__CertificateOrder *order = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(order_find(txn, strrchr(arn, '/') + 1, &order), 0);
    ck_assert_ptr_nonnull(order);
    return order;
}

/* Make an attempt as a leader without an ACME server. Return whether it was recorded. */
static bool attempt(const State__CertificateOrder *order, const State__IssuerKeys *keys)
{
    const struct acme_client acme = {.options = &(struct acme_options){0}};
    scope(text_free) char *problem = NULL;
    Command__ChangeCertificate body = COMMAND__CHANGE_CERTIFICATE__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    Command__CommandResult *result;
    bool is_recorded;

    body.request_case = COMMAND__CHANGE_CERTIFICATE__REQUEST_RECORD_ATTEMPT;
    body.record_attempt = attempt_run(order, keys, &acme, world.time_ms, &problem);
    command.body_case = COMMAND__COMMAND__BODY_CHANGE_CERTIFICATE;
    command.change_certificate = &body;
    result = world_apply(&command);
    is_recorded = !result->problem;
    message_free(&result->base);
    message_free(&body.record_attempt->base);
    return is_recorded;
}

static void assert_described(const char *arn, const char *path, const char *expected)
{
    json_t *answer = acm_ok("DescribeCertificate", arn_request(arn, ""));

    ck_assert_str_eq(text_at(at(answer, "Certificate"), path), expected);
    json_decref(answer);
}

#define CLUSTER_ID "0123456789abcdef0123456789abcdef"
#define FAST_KEY   ",\"KeyAlgorithm\":\"EC_prime256v1\""

TEST(an_attempt_is_recorded_once_and_only_while_its_certificate_exists)
{
    scope(issuer_keys_record_free) State__IssuerKeys *keys =
        issuer_keys_new(CLUSTER_ID, world.time_ms);
    scope(text_free) char *arn = request(FAST_KEY);
    scope(certificate_order_record_free) State__CertificateOrder *first = order_of(arn),
                                                                 *second = NULL;

    acm_refused("GetCertificate", arn_request(arn, ""), "RequestInProgressException",
                "not been issued");
    acm_refused("RenewCertificate", arn_request(arn, ""), "RequestInProgressException",
                "PENDING_VALIDATION");
    ck_assert(attempt(first, keys));
    ck_assert(!attempt(first, keys));
    assert_described(arn, "RenewalEligibility", "ELIGIBLE");
    json_decref(acm_ok("RenewCertificate", arn_request(arn, "")));
    assert_described(arn, "RenewalSummary.RenewalStatus", "PENDING_AUTO_RENEWAL");
    second = order_of(arn);
    json_decref(acm_ok("DeleteCertificate", arn_request(arn, "")));
    ck_assert(!attempt(second, keys));
}

TEST(a_request_for_acme_never_falls_back_and_times_out)
{
    scope(issuer_keys_record_free) State__IssuerKeys *keys =
        issuer_keys_new(CLUSTER_ID, world.time_ms);
    scope(text_free) char *arn = request(FAST_KEY ",\"ValidationMethod\":\"HTTP\"");
    unsigned count = 0;

    for (; count < 100; count++) {
        scope(certificate_order_record_free) State__CertificateOrder *order = order_of(arn);
        uint64_t due_ms = order_due_ms(order, keys->id, world.time_ms);

        if (due_ms == ORDER_NEVER)
            break;
        if (due_ms > world.time_ms)
            world.time_ms = due_ms;
        ck_assert(attempt(order, keys));
    }
    ck_assert_uint_eq(count, 5 + 72);
    assert_described(arn, "Status", "VALIDATION_TIMED_OUT");
}

TEST(an_authority_that_is_not_valid_issues_nothing, .rows = 2)
{
    scope(issuer_keys_record_free) State__IssuerKeys *keys =
        issuer_keys_new(CLUSTER_ID, world.time_ms + DAY_MS);
    scope(certificate_order_record_free) State__CertificateOrder *order = NULL;
    scope(text_free) char *arn = request(FAST_KEY);

    world.time_ms += _i == 0 ? 0 : DAY_MS * 365 * 20;
    order = order_of(arn);
    ck_assert(attempt(order, keys));
    assert_described(arn, "FailureReason", "OTHER");
}

TEST(a_clock_that_was_ahead_does_not_delay_renewal)
{
    State__CertificateOrder order = STATE__CERTIFICATE_ORDER__INIT;

    order.issuer = STATE__CERTIFICATE_ISSUER__ISSUER_PRIVATE;
    order.issued_count = 1;
    order.not_before_ms = 100 * DAY_MS;
    order.not_after_ms = 190 * DAY_MS;
    ck_assert_uint_eq(order_due_ms(&order, 0, 100 * DAY_MS), 160 * DAY_MS);
    ck_assert_uint_eq(order_due_ms(&order, 0, 99 * DAY_MS), 0);
    order.failure_count = 1000;
    order.updated_ms = 200 * DAY_MS;
    ck_assert_uint_eq(order_due_ms(&order, 0, 200 * DAY_MS), 200 * DAY_MS + 3600000);
    ck_assert_uint_eq(order_due_ms(&order, 0, 170 * DAY_MS), 0);
}

TEST(an_unused_acme_certificate_is_renewed_only_on_request)
{
    State__CertificateOrder order = STATE__CERTIFICATE_ORDER__INIT;

    order.issuer = STATE__CERTIFICATE_ISSUER__ISSUER_ACME;
    ck_assert(!order_is_idle(&order, false));
    order.issued_count = 1;
    ck_assert(order_is_idle(&order, false));
    order.is_renewal_requested = true;
    order.failure_count = 4;
    ck_assert(!order_is_idle(&order, false));
    order.failure_count = 5;
    ck_assert(order_is_idle(&order, false));
    ck_assert(!order_is_idle(&order, true));
    order.issuer = STATE__CERTIFICATE_ISSUER__ISSUER_PRIVATE;
    ck_assert(!order_is_idle(&order, false));
}

TEST(a_wait_binds_one_server_and_no_wrong_clock)
{
    State__CertificateOrder order = STATE__CERTIFICATE_ORDER__INIT;
    State__AcmeWait wait = STATE__ACME_WAIT__INIT;

    wait.server = "https://one";
    wait.until_ms = 100 * DAY_MS;
    order.wait = &wait;
    ck_assert(order_must_wait(&order, "https://one", 93 * DAY_MS));
    ck_assert(!order_must_wait(&order, "https://one", 100 * DAY_MS));
    ck_assert(!order_must_wait(&order, "https://one", 90 * DAY_MS));
    ck_assert(!order_must_wait(&order, "https://two", 99 * DAY_MS));
    ck_assert(!order_must_wait(&order, NULL, 99 * DAY_MS));
}

TEST(a_token_repeats_the_same_request_for_an_hour)
{
#define TOKEN ",\"IdempotencyToken\":\"t\""
    scope(text_free) char *first = request(TOKEN), *again = request(TOKEN), *later = NULL;
    scope(text_free) char *other = request(TOKEN ",\"SubjectAlternativeNames\":[\"a.test\"]");

    ck_assert_str_eq(first, again);
    ck_assert_str_ne(first, other);
    world.time_ms += 3600000;
    later = request(TOKEN);
    ck_assert_str_ne(first, later);
}

TEST(a_requested_one_is_not_reimported_and_an_imported_one_is_not_renewed)
{
    scope(made_certificate_fini) struct made_certificate made =
        make_certificate((struct certificate_options){0});
    scope(text_free) char *imported = import(&made, ""), *requested = request("");
    scope(text_free) char *more = mem_format(",\"CertificateArn\":\"%s\"", requested);

    import_refused(&made, more, "cannot be reimported");
    acm_refused("RenewCertificate", arn_request(imported, ""), "InvalidArnException",
                "import its successor");
}

/* The time is day 100. */
static const struct {
    const char *hosts;
    int64_t from_day, to_day;
    const char *response; /* Instead of the certificate. */
    bool has_other_key;
    const char *problem;
} responses[] = {
    {"DNS:example.com", 100, 190, .problem = NULL},
    {"DNS:other.example.com", 100, 190, .problem = "not valid for example.com"},
    {"DNS:example.com", 101, 190, .problem = "check the clocks"},
    {"DNS:example.com", 20, 110, .problem = "check the clocks"},
    {"DNS:example.com", 100, 190, .has_other_key = true, .problem = "does not belong"},
    {"DNS:example.com", 100, 190, "", .problem = "not PEM"},
    {"DNS:example.com", 100, 190, "<html>", .problem = "not PEM"},
};

TEST(only_a_usable_certificate_is_accepted_from_an_issuer, .rows = ROWS(responses))
{
    const struct certificate_options options = {.hosts = responses[_i].hosts,
                                                .from_s = responses[_i].from_day * DAY_S,
                                                .to_s = responses[_i].to_day * DAY_S};
    scope(made_certificate_fini) struct made_certificate made = make_certificate(options),
                                                         other = make_certificate(options);
    scope(text_free) char *arn = request("");
    scope(certificate_order_record_free) State__CertificateOrder *order = order_of(arn);
    scope(message_free) ProtobufCMessage *out =
        message_new(&command__certificate_attempt__descriptor);
    const char *pem = responses[_i].response ? responses[_i].response : made.pem;
    const char *key = responses[_i].has_other_key ? other.key_pem : made.key_pem;
    scope(text_free) char *problem =
        attempt_accept(order, text_bytes(pem), text_bytes(key), 100 * DAY_MS, (void *)out);

    ck_assert(message_has_value(out, "terms") == !responses[_i].problem);
    if (responses[_i].problem)
        ck_assert_msg(strstr(problem, responses[_i].problem), "%s", problem);
}

static const struct {
    const char *operation, *body, *type, *piece;
} refusals[] = {
    {"ImportCertificate", "{}", "ValidationException", "Certificate is missing"},
    {"ImportCertificate", "{\"Certificate\":\"eA==\"}", "ValidationException",
     "PrivateKey is missing"},
    {"ImportCertificate", "{\"Certificate\":\"eA==\",\"PrivateKey\":\"eA==\"}",
     "ValidationException", "Certificate is not PEM"},
    {"DescribeCertificate", "{}", "InvalidArnException", "is not a certificate ARN"},
    {"DeleteCertificate", "{\"CertificateArn\":\"arn:aws:acm:us-east-1:0:certificate/x\"}",
     "InvalidArnException", "certificate/x' is not a certificate ARN"},
    {"ListCertificates", "{\"SortBy\":\"CREATED_AT\"}", "ValidationException",
     "specified together"},
    {"ListCertificates", "{\"MaxItems\":0}", "ValidationException", "MaxItems"},
    {"ListCertificates", "{\"Includes\":{\"keyTypes\":[\"RSA\"]}}", "ValidationException",
     "keyTypes cannot have the value 'RSA'"},
    {"ListCertificates", "{\"Includes\":{\"keyUsage\":[\"ANY\"]}}", "ValidationException",
     "keyUsage is not supported by Cais"},
    {"RequestCertificate", "{}", "InvalidParameterException", "DomainName"},
    {"RequestCertificate", "{\"DomainName\":\"shop\"}", "InvalidParameterException",
     "not a fully qualified"},
    {"RequestCertificate", "{\"DomainName\":\"*.test\"}", "InvalidParameterException",
     "not a fully qualified"},
    {"RequestCertificate", "{\"DomainName\":\"A.test\"}", "InvalidParameterException",
     "not a fully qualified"},
    {"RequestCertificate", "{\"DomainName\":\"a.test.\"}", "InvalidParameterException",
     "not a fully qualified"},
    {"RequestCertificate", "{\"DomainName\":\"a-.test\"}", "InvalidParameterException",
     "not a fully qualified"},
    {"RequestCertificate", "{\"DomainName\":\"a.*.test\"}", "InvalidParameterException",
     "not a fully qualified"},
    {"RequestCertificate", "{\"DomainName\":\"10.0.0.10\"}", "InvalidParameterException",
     "not a fully qualified"},
    {"RequestCertificate", "{\"DomainName\":\"a.test,b.test\"}", "InvalidParameterException",
     "not a fully qualified"},
    {"RequestCertificate", "{\"DomainName\":\"a.test\",\"SubjectAlternativeNames\":[\"\"]}",
     "InvalidParameterException", "not a fully qualified"},
    {"RequestCertificate",
     "{\"DomainName\":\"a.test\",\"SubjectAlternativeNames\":[\"a.b\",\"b.b\",\"c.b\",\"d.b\",\"e."
     "b\",\"f.b\",\"g.b\",\"h.b\",\"i.b\",\"j.b\"]}",
     "LimitExceededException", "at most 10"},
    {"RequestCertificate", "{\"DomainName\":\"a.test\",\"KeyAlgorithm\":\"RSA_1024\"}",
     "InvalidParameterException", "KeyAlgorithm"},
    {"RequestCertificate", "{\"DomainName\":\"a.test\",\"ValidationMethod\":\"EMAIL\"}",
     "InvalidParameterException", "EMAIL is not supported"},
    {"RequestCertificate", "{\"DomainName\":\"a.test\",\"Options\":{\"Export\":\"ENABLED\"}}",
     "InvalidParameterException", "Options"},
    {"RequestCertificate",
     "{\"DomainName\":\"a.test\",\"CertificateAuthorityArn\":\"arn:aws:acm-pca:us-east-1:0:"
     "certificate-authority/x\"}",
     "InvalidArnException", "certificate-authority/cluster"},
};

TEST(invalid_certificate_requests_are_refused_with_a_reason, .rows = ROWS(refusals))
{
    acm_refused(refusals[_i].operation, refusals[_i].body, refusals[_i].type, refusals[_i].piece);
}

SUITE(.set_up = open_cluster, .tear_down = world_close);
