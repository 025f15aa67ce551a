/*
 * Serves the vault (docs/dev/rds.md#the-vault) to workers, as restic's REST backend.
 */
#pragma once

#include "server/manager/http/proxy/gateway.h"

extern const struct gateway_service vault_gateway;
