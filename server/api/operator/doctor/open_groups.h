/*
 * Findings about rules of security groups that admit more clients than anybody asked for.
 */
#pragma once

#include "server/api/render.h"
#include "server/model/doctor/findings.h"

int inspect_open_groups(const struct render *render, Operator__Inspection *inspection);
