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

/* AssumeRoleWithWebIdentity. Both rely on the front end to verify the token's signature, after
 * which the caller is a web identity. */
access_collector access_web_identity;
int render_web_identity(struct render *render);

/* Return whether the caller has presented a valid token. Its name is then its provider's. */
static inline bool caller_is_web_identity(const struct caller *caller)
{
    return caller->kind == CALLER_ANONYMOUS && *caller->name;
}
