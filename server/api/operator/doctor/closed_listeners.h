/*
 * The check of `cais doctor` for listeners that their security groups close to their clients.
 */
#pragma once

#include "server/api/render.h"
#include "server/model/doctor/findings.h"

int inspect_closed_listeners(const struct render *render, Operator__Inspection *inspection);
