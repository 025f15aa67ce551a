/*
 * OpenID Connect providers: the issuers whose tokens trust policies may accept, and the audiences
 * that those tokens must have. Creating one contacts nobody.
 */
#pragma once

#include "server/api/kit/resource.h"
#include "server/api/kit/rules.h"
#include "server/api/operation.h"

/* Takes the account and the provider's name. */
#define OIDC_PROVIDER_ARN "arn:aws:iam::%s:oidc-provider/%s"

enum { OIDC_CLIENT_IDS_MAX = 100 };

RECORD(OidcProvider, oidc_provider);

extern const struct record_table oidc_provider_table;
extern const struct api_resource oidc_provider_kind; /* Finds by ARN. */

/* Return the provider's name within an issuer's URL, or NULL if that is NULL or invalid. */
const char *oidc_name_of_url(const char *url);

extern const struct field_rule oidc_provider_rules[];
access_collector access_oidc_provider;

int render_oidc_provider(struct render *render);
int render_oidc_providers(struct render *render);
int render_oidc_provider_tags(struct render *render);

command_applier apply_change_oidc_provider;
