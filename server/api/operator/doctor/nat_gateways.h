/*
 * Findings about services whose tasks call outside through a NAT gateway in another zone. They hold
 * on AWS and in a lab, where a gateway fails with its zone. Elsewhere each worker translates its
 * own tasks' addresses.
 */
#pragma once

#include "server/model/doctor/findings.h"
#include "storage/env/env.h"

int inspect_nat_gateways(struct txn *txn, Operator__Inspection *inspection);
