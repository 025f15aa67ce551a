/*
 * Derives a resource's CloudTrail and CloudFormation type name from its ARN.
 */
#pragma once

#include "server/base/bytes.h"

/* Append "AWS::ECS::TaskDefinition" for arn:aws:ecs:REGION:ACCOUNT:task-definition/web:3. Append
 * nothing unless `arn` belongs to a service that Cais implements. */
void resource_type_append(const char *arn, struct buffer *out);
