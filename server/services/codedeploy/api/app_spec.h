/*
 * Parses the AppSpec file of an ECS deployment, in JSON or YAML.
 *
 *     version: 0.0
 *     Resources:
 *       - TargetService:
 *           Type: AWS::ECS::Service
 *           Properties:
 *             TaskDefinition: "arn:aws:ecs:us-east-1:000000000000:task-definition/web:2"
 *             LoadBalancerInfo: {ContainerName: web, ContainerPort: 80}
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/base/bytes.h"

/* Member names are case-insensitive. Return the AppSpec, or NULL with an error message in
 * *out_problem. The caller frees either. */
Command__AppSpec *app_spec_read(struct bytes text, char **out_problem);
