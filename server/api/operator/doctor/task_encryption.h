/*
 * Findings about tasks' traffic that is not encrypted, or cannot pass because it would not be.
 */
#pragma once

#include "server/api/render.h"
#include "server/model/doctor/findings.h"

int inspect_task_encryption(const struct render *render, Operator__Inspection *inspection);
