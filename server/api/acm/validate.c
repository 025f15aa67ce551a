/* Validates AWS Certificate Manager requests (acm.proto). */
#include <string.h>

#include "proto/acm.pb-c.h"
#include "proto/limits/certificates.h"
#include "server/api/acm/api.h"
#include "server/api/acm/certificate.h"
#include "server/api/acm/names.h"
#include "server/api/validate_check.h"
#include "server/base/text.h"

enum { LABEL_CHARS = 63, DOMAIN_CHARS = 253, COMMON_NAME_CHARS = 64 };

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
    check_tags(check, "Tags", request->n_tags, request->tags);
    if (!check->problem && certificate_check(&files, problem) != 0)
        check_valid(check, "%s", problem);
}

/* Upper case is refused, so that a policy on acm:DomainNames sees each name in one spelling. */
static bool is_domain(const char *name)
{
    const char *label = name + (text_starts_with(name, "*.") ? 2 : 0);

    for (size_t count = 1;; count++) {
        size_t len = strspn(label, "abcdefghijklmnopqrstuvwxyz0123456789-");

        if (len == 0 || len > LABEL_CHARS || label[0] == '-' || label[len - 1] == '-')
            return false;
        if (label[len] != '.')
            return !label[len] && count > 1 && strspn(label, "0123456789") < len;
        label += len + 1;
    }
}

static void check_domain(struct check *check, const char *name)
{
    if (name && (strlen(name) > DOMAIN_CHARS || !is_domain(name)))
        check_valid(check,
                    "'" QUOTED "' is not a fully qualified domain name in lower case, such as "
                    "www.example.com or *.example.com.",
                    name);
}

static void check_request(struct check *check, const void *message)
{
    const Acm__RequestCertificateRequest *request = message;
    size_t count = 1;

    for (size_t i = 0; i < request->n_subject_alternative_names; i++)
        count += !text_equals(request->domain_name, request->subject_alternative_names[i]);
    if (count > LIMIT_CERTIFICATE_NAMES)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                     "A certificate must have at most %d domain names.", LIMIT_CERTIFICATE_NAMES);
    if (request->validation_method && request->certificate_authority_arn)
        check_valid(check, "The private authority validates nothing: omit ValidationMethod or "
                           "CertificateAuthorityArn.");
    check_tags(check, "Tags", request->n_tags, request->tags);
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

/* Only ACM's defaults, which Terraform modules send. */
static const struct field_rule option_rules[] = {
    {"certificate_transparency_logging_preference", .choices = CHOICES("ENABLED"),
     .error = "Options.CertificateTransparencyLoggingPreference must be ENABLED."},
    {"export", .choices = CHOICES("DISABLED"), .error = "Options.Export must be DISABLED."},
    {0},
};

const struct field_rule certificate_rules[] = {
    {.only = "ImportCertificate", .check = check_import},
    {"certificate_arn", .except = "ImportCertificate", .text = check_arn},
    {"options", .rules = option_rules},
    {"domain_name", .required = true, .min = 1, .max = COMMON_NAME_CHARS, .text = check_domain},
    {"subject_alternative_names", .max = 100, .text = check_domain},
    {"validation_method", .choices = CHOICES("DNS", "HTTP"),
     .error = "ValidationMethod {value} is not supported by Cais: use DNS or HTTP, or omit it."},
    {"key_algorithm", .choices = CHOICES("RSA_2048", "EC_prime256v1", "EC_secp384r1")},
    {"idempotency_token", .min = 1, .max = 32},
    {"certificate_authority_arn", .min = 20, .max = 2048},
    {.only = "RequestCertificate", .check = check_request},
    {"tags", .except = "ImportCertificate RequestCertificate", .required = true, .tags = true},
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
