/*
 * The operations and commands of AWS Certificate Manager. operations.c has a row for each.
 */
#pragma once

#include "server/api/operation.h"

extern const struct api_definition certificates_api;

/* Is a request well formed? (validate_check.h) */
validate_operation validate_import_certificate;
validate_operation validate_delete_certificate;
validate_operation validate_add_tags_to_certificate;
validate_operation validate_remove_tags_from_certificate;
validate_operation validate_describe_certificate;
validate_operation validate_list_certificates;
validate_operation validate_get_certificate;
validate_operation validate_list_tags_for_certificate;

/* Builds the command: with an id, and of an import the files as certificate_tidy() leaves them, and
 * the certificate's terms (command_build.h). */
command_builder build_change_certificate;

/* Renderers: fill the answer from the tables (render.h). */
int render_describe_certificate(struct render *render);
int render_list_certificates(struct render *render);
int render_get_certificate(struct render *render);
int render_list_tags_for_certificate(struct render *render);

/* Apply a command of the log to the tables (state/apply_internal.h). */
command_applier apply_change_certificate;

/* What operations need of policies (access.h). */
access_asker access_certificate;
