/*
 * What ECR adds to a running manager.
 */
#pragma once

#include "server/manager/components/component.h"

extern const struct component ecr_component, ecr_blobs_component;
