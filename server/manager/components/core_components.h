/*
 * The components that connect the core's own features (server/manager/features) to the manager.
 */
#pragma once

#include "server/manager/components/component.h"

extern const struct component acm_component, backups_component, cloudwatch_component,
    definitions_component, oidc_component, remote_write_component, scaler_component,
    volumes_component;
/* Capacity, the cluster's settings, and the probes of load balancers' listeners. */
extern const struct component cluster_component;
/* The audit trail, and the stores of metrics and log lines. */
extern const struct component records_component;
