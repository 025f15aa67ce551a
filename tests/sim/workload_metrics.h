/*
 * The controllers that measure the cluster and send its metrics to Prometheus.
 *
 * The linker replaces the metric store and receiver.h. All managers share one store, as if catching
 * up were instant. It keeps one series, the default cluster's CPUReservation, and it loses some
 * updates of the remote write position. The receiver takes time and sometimes fails.
 */
#pragma once

#include "tests/sim/workload.h"

struct workload *workload_metrics_new(struct world *world);
