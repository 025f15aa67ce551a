/*
 * Operations of the Security Token Service (STS). operations.c has a table row for each.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition sts_api;
extern const struct field_rule sts_rules[];

/* Renderers: fill in the response from the tables (render.h). */
int render_get_caller_identity(struct render *render);
int render_assume_role(struct render *render);
int render_get_session_token(struct render *render);

/* Declare what AssumeRole requires of the caller's policies and the role's trust policy
 * (access.h). */
access_collector access_assume_role;
