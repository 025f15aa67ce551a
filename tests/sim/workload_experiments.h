/*
 * Experiments of the Fault Injection Service. A client keeps starting experiments that wait twice
 * and have a log. The log store is simulated: a request may fail, or lose its response.
 */
#pragma once

#include "tests/sim/workload.h"

struct workload *workload_experiments_new(struct world *world);
