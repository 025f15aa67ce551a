/*
 * The image registry that clients see. `docker login`, `push` and `pull` talk to Cais, which
 * forwards to the operator's registry whatever the caller's policies allow. Images that the
 * managers store (api/stored.h) can only be pulled here.
 *
 * Clients log in with a token from GetAuthorizationToken. The repository must exist
 * (CreateRepository). Each manifest that the operator's registry accepts is recorded in the
 * replicated state before the client gets its response, so all managers list the same images.
 */
#pragma once

#include "server/manager/http/proxy/gateway.h"

extern const struct gateway_service registry_gateway;
