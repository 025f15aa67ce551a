#include "proto/acm.pb-c.h"
#include "server/api/acm/api.h"
#include "server/api/operation.h"

#define OPERATION(Name, name)                                                                      \
    &certificates_api, "CertificateManager." #Name, &acm__##name##_request__descriptor,            \
        &acm__##name##_response__descriptor

static const struct operation operations[] = {
    {OPERATION(ImportCertificate, import_certificate), validate_import_certificate, render_managed,
     .way = OPERATION_CHANGES, .grows = true, .build = build_change_certificate},
    {OPERATION(DeleteCertificate, delete_certificate), validate_delete_certificate, render_managed,
     .way = OPERATION_CHANGES, .build = build_change_certificate},
    {OPERATION(AddTagsToCertificate, add_tags_to_certificate), validate_add_tags_to_certificate,
     render_managed, .way = OPERATION_CHANGES, .build = build_change_certificate},
    {OPERATION(RemoveTagsFromCertificate, remove_tags_from_certificate),
     validate_remove_tags_from_certificate, render_managed, .way = OPERATION_CHANGES,
     .build = build_change_certificate},
    {OPERATION(DescribeCertificate, describe_certificate), validate_describe_certificate,
     render_describe_certificate, .way = OPERATION_READS},
    {OPERATION(ListCertificates, list_certificates), validate_list_certificates,
     render_list_certificates, .way = OPERATION_READS, .access = access_any},
    {OPERATION(GetCertificate, get_certificate), validate_get_certificate, render_get_certificate,
     .way = OPERATION_READS},
    {OPERATION(ListTagsForCertificate, list_tags_for_certificate),
     validate_list_tags_for_certificate, render_list_tags_for_certificate, .way = OPERATION_READS},
};

static const struct error_row errors[] = {
    {"ImportCertificate", COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
     "InvalidParameterException"},
    {"AddTagsToCertificate", COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
     "InvalidParameterException"},
    {"RemoveTagsFromCertificate", COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
     "InvalidParameterException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "ValidationException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "InvalidArnException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "InternalFailure"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_CERTIFICATE, apply_change_certificate},
};

static const struct record_row records[] = {
    {TABLE_CERTIFICATE, &state__certificate__descriptor},
};

const struct api_definition certificates_api = {
    .service = "acm",
    .target = "CertificateManager.",
    .prefix = "CertificateManager.",
    .access = access_certificate,
    .operations = operations,
    .operation_count = sizeof operations / sizeof *operations,
    .errors = errors,
    .error_count = sizeof errors / sizeof *errors,
    .commands = commands,
    .command_count = sizeof commands / sizeof *commands,
    .records = records,
    .record_count = sizeof records / sizeof *records,
};
