/* Requests of AWS Certificate Manager (acm.proto). */
#include <string.h>

#include "proto/acm.pb-c.h"
#include "proto/limits/certificates.h"
#include "server/api/acm/api.h"
#include "server/api/acm/certificate.h"
#include "server/api/acm/names.h"
#include "server/api/validate_check.h"

#define check_valid(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

/* ---- members that several requests have */

static void check_arn(struct check *check, const char *arn)
{
    if (!certificate_id(arn))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "'" QUOTED "' is no certificate's ARN: that is "
                     "arn:aws:acm:REGION:ACCOUNT:certificate/ID.",
                     arn ? arn : "");
}

static void check_some_tags(struct check *check, size_t count, Secrets__Tag *const *tags)
{
    if (count == 0)
        check_parameter(check, "Tags can not be empty.");
    check_plain_tags(check, count, tags);
}

/* ---- changes */

static void check_file(struct check *check, const char *member, bool has,
                       const ProtobufCBinaryData *file, size_t most)
{
    if (!has || file->len == 0)
        check_valid(check, "%s is missing.", member);
    else if (file->len > most)
        check_valid(check, "%s has more than %zu bytes.", member, most);
}

void validate_import_certificate(struct check *check, const void *message)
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
            check_parameter(check, "You can not apply tags when reimporting a certificate: "
                                   "AddTagsToCertificate does that.");
    }
    check_plain_tags(check, request->n_tags, request->tags);
    if (!check->problem && certificate_check(&files, problem) != 0)
        check_valid(check, "%s", problem);
}

void validate_delete_certificate(struct check *check, const void *message)
{
    check_arn(check, ((const Acm__DeleteCertificateRequest *)message)->certificate_arn);
}

void validate_add_tags_to_certificate(struct check *check, const void *message)
{
    const Acm__AddTagsToCertificateRequest *request = message;

    check_arn(check, request->certificate_arn);
    check_some_tags(check, request->n_tags, request->tags);
}

void validate_remove_tags_from_certificate(struct check *check, const void *message)
{
    const Acm__RemoveTagsFromCertificateRequest *request = message;

    check_arn(check, request->certificate_arn);
    check_some_tags(check, request->n_tags, request->tags);
}

/* ---- questions */

void validate_describe_certificate(struct check *check, const void *message)
{
    check_arn(check, ((const Acm__DescribeCertificateRequest *)message)->certificate_arn);
}

void validate_get_certificate(struct check *check, const void *message)
{
    check_arn(check, ((const Acm__GetCertificateRequest *)message)->certificate_arn);
}

void validate_list_tags_for_certificate(struct check *check, const void *message)
{
    check_arn(check, ((const Acm__ListTagsForCertificateRequest *)message)->certificate_arn);
}

static void check_words(struct check *check, const char *member, size_t count, char *const *words,
                        const char *const *known)
{
    for (size_t i = 0; i < count && !check->problem; i++) {
        size_t at = 0;

        while (known[at] && strcmp(words[i], known[at]) != 0)
            at++;
        if (!known[at])
            check_valid(check, "%s has no value '" QUOTED "'.", member, words[i]);
    }
}

static void check_word(struct check *check, const char *member, char *word,
                       const char *const *known)
{
    if (word && *word)
        check_words(check, member, 1, &word, known);
}

void validate_list_certificates(struct check *check, const void *message)
{
    static const char *const statuses[] = {"PENDING_VALIDATION",   "ISSUED",  "INACTIVE", "EXPIRED",
                                           "VALIDATION_TIMED_OUT", "REVOKED", "FAILED",   NULL};
    static const char *const types[] = {"RSA_1024",     "RSA_2048",     "RSA_3072",      "RSA_4096",
                                        "EC_secp384r1", "EC_secp521r1", "EC_prime256v1", NULL};
    static const char *const keys[] = {"CREATED_AT", NULL};
    static const char *const orders[] = {"ASCENDING", "DESCENDING", NULL};
    const Acm__ListCertificatesRequest *request = message;

    check_words(check, "CertificateStatuses", request->n_certificate_statuses,
                request->certificate_statuses, statuses);
    if (request->includes)
        check_words(check, "keyTypes", request->includes->n_key_types, request->includes->key_types,
                    types);
    check_word(check, "SortBy", request->sort_by, keys);
    check_word(check, "SortOrder", request->sort_order, orders);
    if ((request->sort_by && *request->sort_by) != (request->sort_order && *request->sort_order))
        check_valid(check, "SortBy and SortOrder are given together, or not at all.");
    check_range(check, "MaxItems", request->has_max_items, request->max_items, 1,
                LIMIT_CERTIFICATES_PAGE);
}
