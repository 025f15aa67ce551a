/* Validates AWS Certificate Manager requests (acm.proto). */
#include <string.h>

#include "proto/acm.pb-c.h"
#include "proto/limits/certificates.h"
#include "server/api/acm/api.h"
#include "server/api/acm/certificate.h"
#include "server/api/acm/names.h"
#include "server/api/validate_check.h"

#define check_valid(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

static void check_arn(struct check *check, const char *arn)
{
    if (!certificate_id(arn))
        check_refuse(
            check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
            "'" QUOTED
            "' is not a certificate ARN: expected arn:aws:acm:REGION:ACCOUNT:certificate/ID.",
            arn ? arn : "");
}

static void check_file(struct check *check, const char *member, bool has,
                       const ProtobufCBinaryData *file, size_t max_bytes)
{
    if (!has || file->len == 0)
        check_valid(check, "%s is missing.", member);
    else if (file->len > max_bytes)
        check_valid(check, "%s must have at most %zu bytes.", member, max_bytes);
}

static void check_import(struct check *check, const void *message)
{
    const Acm__ImportCertificateRequest *request = message;
    const ProtobufCBinaryData *certificate = &request->certificate, *key = &request->private_key,
                              *chain = &request->certificate_chain;
    const struct certificate_files files = {
        .certificate = {certificate->data, certificate->len},
        .private_key = {key->data, key->len},
        .chain = {chain->data, request->has_certificate_chain ? chain->len : 0},
    };
    char problem[CERTIFICATE_PROBLEM_CHARS];

    check_file(check, "Certificate", request->has_certificate, certificate,
               LIMIT_CERTIFICATE_BYTES);
    check_file(check, "PrivateKey", request->has_private_key, key, LIMIT_CERTIFICATE_KEY_BYTES);
    if (files.chain.len > 0)
        check_file(check, "CertificateChain", true, chain, LIMIT_CERTIFICATE_CHAIN_BYTES);
    if (request->certificate_arn && *request->certificate_arn) {
        check_arn(check, request->certificate_arn);
        if (request->n_tags > 0)
            check_parameter(
                check,
                "You can not apply tags when reimporting a certificate: use AddTagsToCertificate.");
    }
    check_plain_tags(check, request->n_tags, request->tags);
    if (!check->problem && certificate_check(&files, problem) != 0)
        check_valid(check, "%s", problem);
}

static void check_order(struct check *check, const void *message)
{
    const Acm__ListCertificatesRequest *request = message;

    if ((request->sort_by && *request->sort_by) != (request->sort_order && *request->sort_order))
        check_valid(check, "SortBy and SortOrder must be specified together.");
}

static const struct field_rule filter_rules[] = {
    {"key_types", .choices = CHOICES("RSA_1024", "RSA_2048", "RSA_3072", "RSA_4096", "EC_secp384r1",
                                     "EC_secp521r1", "EC_prime256v1")},
    {0},
};

const struct field_rule certificate_rules[] = {
    {.only = "ImportCertificate", .check = check_import},
    {"certificate_arn", .except = "ImportCertificate", .text = check_arn},
    {"tags", .except = "ImportCertificate", .required = true, .tags = true},
    {"certificate_statuses",
     .choices = CHOICES("PENDING_VALIDATION", "ISSUED", "INACTIVE", "EXPIRED",
                        "VALIDATION_TIMED_OUT", "REVOKED", "FAILED")},
    {"includes", .rules = filter_rules},
    {"sort_by", .choices = CHOICES("", "CREATED_AT")},
    {"sort_order", .choices = CHOICES("", "ASCENDING", "DESCENDING")},
    {.only = "ListCertificates", .check = check_order},
    {"max_items", .min = 1, .max = LIMIT_CERTIFICATES_PAGE},
    {0},
};
