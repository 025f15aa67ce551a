/*
 * The operations and commands of AWS Certificate Manager. operations.c has a row for each.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition certificates_api;

/* Validation rules for requests (kit/rules.h). */
extern const struct field_rule certificate_rules[];

/* Build the command, with an id for a new certificate. For an import, add its terms, and normalize
 * the files with certificate_normalize() (command_build.h). */
command_builder build_change_certificate;

/* Renderers: fill the response from the tables (render.h). */
int render_describe_certificate(struct render *render);
int render_list_certificates(struct render *render);
int render_get_certificate(struct render *render);

/* Apply a command from the Raft log to the tables (state/apply_internal.h). */
command_applier apply_change_certificate;

/* IAM permissions that the operations require (access.h). */
access_collector access_certificate;
