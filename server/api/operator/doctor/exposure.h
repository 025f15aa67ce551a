/*
 * Findings about stored resources that are open to more clients than a new one would be.
 */
#pragma once

#include "server/api/render.h"
#include "server/model/doctor/findings.h"

int inspect_exposure(const struct render *render, Operator__Inspection *inspection);
